/** Which entries of a suite need root, and the warnings for a user who lacks it. */

import { whyNoMounts } from "../../cluster/disks/mounts.ts";
import { withTarget } from "../../plan/overrides.ts";
import { readTarget } from "../../plan/target.ts";
import { type RootNeed, rootNeedOf } from "../../run/launch/privileges.ts";
import { type Entry, isBugPlan } from "../entry.ts";
import { entryKind, needsPrevious } from "../kinds/catalogue.ts";
import { jobsOf } from "../schedule.ts";
import type { Suite } from "../suite.ts";

/** The greatest need of these entries on any of their builds, or null. */
export function entryRootNeed(entries: readonly Entry[], { against }: Suite): RootNeed | null {
  const launched = entries
    .filter(({ whyUnfit }) => whyUnfit === undefined)
    .flatMap((entry) =>
      launchedBuilds(entry, against).flatMap((name) => {
        const { registry } = entry;
        const onBuild = withTarget(entry.plan, readTarget(name, registry.targets, "suite"), registry);
        const plan = entryKind(entry).launchedPlan({ plan: onBuild, registry });
        return plan === null ? [] : [{ plan, registry }];
      }),
    );
  return rootNeedOf(launched);
}

/** An upgrade's cluster is set up for the build on which it starts. */
function launchedBuilds(entry: Entry, against: string | null): readonly string[] {
  if (against === null || !needsPrevious(entry)) return [entry.target];
  return entryKind(entry).startsOnPrevious ? [against] : [entry.target, against];
}

export function privilegeText({ orUserNamespaces }: RootNeed): string {
  return orUserNamespaces ? "root or user namespaces" : "root";
}

/** Names the entries that this user cannot run, in one warning for each reason, and then the remedy. */
export function rootWarnings(suite: Suite): readonly string[] {
  if (process.getuid?.() === 0) return [];
  const all = jobsOf(suite, []).flatMap(({ entry }) => {
    const need = entryRootNeed([entry], suite);
    return need === null ? [] : [{ entry, ...need }];
  });
  const hasNamespaces = all.some(({ orUserNamespaces }) => orUserNamespaces) && whyNoMounts() === null;
  const unmet = all.filter(({ orUserNamespaces }) => !(orUserNamespaces && hasNamespaces));
  if (unmet.length === 0) return [];

  const namesByWarning = new Map<string, Set<string>>();
  for (const { entry, ...need } of unmet) {
    const warning = isBugPlan(entry)
      ? "these plans of old bugs need root, and cannot run"
      : `${need.reason} needs ${privilegeText(need)}, so these entries cannot run`;
    namesByWarning.set(warning, (namesByWarning.get(warning) ?? new Set<string>()).add(entry.name));
  }
  return [
    ...[...namesByWarning].map(([warning, names]) => `${warning}: ${[...names].join(", ")}`),
    "to run them, start faultline as root on Linux, or give the GitHub action `root: true`",
  ];
}
