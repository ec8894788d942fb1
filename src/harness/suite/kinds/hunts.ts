/** The entries that run `faultline hunt`: random plans, for a budget of their own. */

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { testedStoreText } from "../../model/build.ts";
import { headlineOf } from "../../model/outcome.ts";
import { withProxies } from "../../model/proxies.ts";
import { kindOf } from "../../run/launch/extra-targets.ts";
import { requireConfined } from "../../stored/confined-path.ts";
import { newestHuntPage } from "../../stored/hunt-files.ts";
import type { Attempt } from "../attempt.ts";
import { type HuntSpec, ownBudgetMs, type PortableEntry } from "../entry.ts";
import { knownCheckErrors } from "../file/known-errors.ts";
import { LIVENESS, withKnownFindings } from "../result/known.ts";
import type { HuntReport } from "../run/child.ts";
import { planArguments } from "./arguments.ts";
import type { EntryKind } from "./kind.ts";

/** Keeps a file name valid if the target is a long path. */
const FOLDER_NAME_MAX = 200;

export const HUNTS: EntryKind<HuntSpec> = {
  part: "hunts",
  label: "hunt",
  isSelfCheck: false,
  takesThresholds: false,
  // A hunt has its own rule for undecided runs.
  isRetried: false,
  emptyPlanName: "hunt",
  launchesAs: "a hunt",
  specOf: (common, { name, plan, includeKnownBugs }) => ({
    ...common,
    kind: "hunts",
    name: name ?? `hunt ${plan}`.trim(),
    ...(includeKnownBugs === true && { includeKnownBugs }),
  }),
  previousUse: () => "never",
  purpose: () => "hunt",
  injectedFaults: () => [],
  launchedPlan({ plan, registry }) {
    // Only blackholes can require privileges: a hunt uses them if its plan has one, but skips unavailable disk faults.
    const faults = plan.faults.filter(({ fault }) => kindOf(fault.kind, registry)?.dropsPackets?.(fault) === true);
    return withProxies({ ...plan, faults });
  },
  knownErrors: ({ registry }, known, path) =>
    knownCheckErrors(known, [...registry.checks.map(({ name }) => name), LIVENESS], registry, path),
  expectedMs: (entry) => ownBudgetMs(entry) ?? 0,
  shortestMs: (entry) => ownBudgetMs(entry) ?? 0,
  isTimed: () => false,
  arguments: (spec, run) => [
    ...["hunt", "--target", run.target],
    ...(spec.argument === "" ? [] : ["--plan", spec.argument]),
    ...planArguments(spec, run, spec.includeKnownBugs ? ["--include-known-bugs"] : []),
  ],
  // Its runs share one folder, and its findings outlive the suite run, so that the next one continues from them.
  outArguments: (entry, folder) => [
    ...["--out", requireConfined(folder, folderName(entry))],
    ...["--findings", requireConfined(dirname(folder), `${folderName(entry)}.json`)],
  ],
  read(report, attempt, { entry, folder }) {
    if (!("kinds" in report)) return attempt;
    const own = folderName(entry);
    return { ...attempt, ...findingsOf(report), folder: existsSync(join(folder, own)) ? own : null };
  },
  withKnown: withKnownFindings,
  keepsFolder: () => true,
  pageOf: newestHuntPage,
};

function folderName({ name, target }: PortableEntry): string {
  return `${name} on ${target}`.replace(/[^\w.@+]+/g, "-").slice(-FOLDER_NAME_MAX);
}

function findingsOf({ outcome, kinds, groups, stores: [store] = [] }: HuntReport): Partial<Attempt> {
  const causes = groups.map(({ cause, symptoms }) => [
    cause,
    symptoms.flatMap(({ failure, isWaived }) => (isWaived ? [] : failure)),
  ]);
  const findings = groups
    .flatMap(({ symptoms }) => symptoms)
    .flatMap(({ failure, isWaived, folder }) => (isWaived || folder === "" ? [] : { failure, folder }));
  return {
    ...(findings.length > 0 && { findings }),
    ...(store && { version: testedStoreText(store) }),
    headline: headlineOf(outcome, "Nothing found"),
    broken: [...new Set(kinds.flatMap(({ cause }) => (cause.kind === "violation" ? [cause.check] : [])))],
    causes: Object.fromEntries(causes),
  };
}
