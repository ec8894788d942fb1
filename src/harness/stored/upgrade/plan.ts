/**
 * Upgrades a stored plan.json. Up to 0.10.0, a plugin could have a name that faultline had taken later. `report` and
 * `pack` load no plugin, so only the stored values can tell such a plugin's settings from faultline's own.
 */

import { withNames } from "../../model/fault-names.ts";
import { inStandardSpelling, PLAN_POSITION } from "../../model/old-spellings.ts";
import type { Plan } from "../../model/plan.ts";

/** The keys of plans that a plugin's workload could take, each with a test for faultline's own value. */
const REPLACEABLE_KEYS: ReadonlyMap<string, (stored: unknown) => boolean> = new Map([
  ["apps", Array.isArray],
  ["costs", (stored: unknown) => ["versions", "leaseKeys"].every((key) => key in Object(stored))],
  ["epochs", (stored: unknown) => ["everyMs", "keepMegabytes"].every((key) => key in Object(stored))],
  ["topology", (stored: unknown) => ["sites", "rttMs"].every((key) => key in Object(stored))],
]);

/** The only fault with old spellings whose name a plugin could take. */
const REPLACEABLE_FAULT = "cut-link";

export function upgradedPlan(stored: Plan): Plan {
  const plan = inStandardSpelling(withStoredWorkloadKeys(stored), PLAN_POSITION);
  // A plugin's settings have no standard spelling, so a fault that may be a plugin's stays as it was stored.
  const faults = stored.faults.map((planned, i) =>
    stored.plugins !== undefined && planned.fault.kind === REPLACEABLE_FAULT ? planned : (plan.faults[i] ?? planned),
  );
  // Release f09421d did not store fault names.
  return { ...plan, faults: withNames(faults, plan.phases) };
}

/** Moves a workload's settings to the key `workload:NAME`, where the harness does not take them for its own. */
function withStoredWorkloadKeys(stored: Plan): Plan {
  const entries = Object.entries(stored).map(([key, value]) => {
    // A workload's settings are a map, or null if it is off.
    const isWorkload = typeof value === "object" && REPLACEABLE_KEYS.get(key)?.(value) === false;
    return [isWorkload ? `workload:${key}` : key, value];
  });
  return Object.fromEntries(entries);
}
