/**
 * What `fixed --new-set` may change. A plan that has lost its faults, its load or a check passes whether or not the bug
 * is fixed, so everything that is not listed here must stay, including the keys of plugins and of later releases.
 */
import { isDeepStrictEqual } from "node:util";
import type { App } from "../../apps/model/app.ts";
import type { Plan } from "../../model/plan.ts";
import { quotaBytesOf } from "../../model/quota.ts";
import { traitsOf } from "../../model/store-traits.ts";
import { effectiveSettings } from "../../plan/effective-settings.ts";

/** The store and its settings, and what has no effect on the test. Every run has another seed anyway. */
const FREE_IN_PLAN = [
  "target",
  "flags",
  "env",
  "resources",
  "peerTls",
  "clientTls",
  "logLevel",
  "name",
  "description",
  "seed",
];
/** An application's program and its settings. */
const FREE_IN_APP: readonly (keyof App)[] = [
  "command",
  "prepare",
  "dir",
  "files",
  "env",
  "passEnv",
  "publicSettings",
  "path",
  "user",
  "image",
  "tls",
];

/** What the resolved plan `changed` no longer tests as `old` does, such as "faults". Null if there is nothing. */
export function changedTest(old: Plan, changed: Plan): string | null {
  const lost = old.checks.find((check) => !changed.checks.includes(check));
  if (lost !== undefined) return `check ${lost}`;
  if (changed.members < old.members) return "members";
  // A full store may reject writes, so a lower quota takes them out of the test.
  const quotaOf = (plan: Plan): number => quotaBytesOf(effectiveSettings(plan).quota);
  if (quotaOf(changed) < quotaOf(old)) return "quota";
  return (
    changedKey(old, changed, [...FREE_IN_PLAN, "checks", "members", "apps"]) ??
    changedApps(old.apps ?? [], changed.apps ?? []) ??
    changedTraits(old, changed)
  );
}

function changedApps(old: readonly App[], changed: readonly App[]): string | null {
  if (old.length !== changed.length) return "apps";
  for (const app of old) {
    const other = changed.find(({ name }) => name === app.name);
    if (other === undefined) return `apps.${app.name}`;
    // An application without a command does not run.
    const key =
      app.command !== undefined && other.command === undefined ? "command" : changedKey(app, other, FREE_IN_APP);
    if (key !== null) return `apps.${app.name}.${key}`;
  }
  return null;
}

/** A target's profile shapes the load, so even a wider one makes another test. So does another deviation. */
function changedTraits(old: Plan, changed: Plan): string | null {
  const { profile, deviations } = traitsOf(old.target);
  if (profile !== traitsOf(changed.target).profile) return `profile ${profile}`;
  const added = traitsOf(changed.target).deviations.find((deviation) => !deviations.includes(deviation));
  return added === undefined ? null : `rule against ${added}`;
}

function changedKey<Settings extends object>(old: Settings, changed: Settings, free: readonly string[]): string | null {
  const keys = Object.keys({ ...old, ...changed }) as (keyof Settings & string)[];
  return keys.find((key) => !free.includes(key) && !isDeepStrictEqual(old[key] ?? null, changed[key] ?? null)) ?? null;
}
