/** Fingerprints what a plan measures, so that a suite's history compares only values of the same benchmark. */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { hadLateTimers, hadPreciseTimers } from "../../model/earlier-timers.ts";
import { inOldSpelling, PLAN_POSITION } from "../../model/old-spellings.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import type { PlanFingerprint } from "../../model/suite-run.ts";
import { isFields, type SchemaNode } from "../../plan/json-schema.ts";
import { parsePlan } from "../../plan/plan.ts";
import { fromStoredPlan, withoutDefaults } from "../../plan/record.ts";
import { planSchemas } from "../../plan/schema.ts";
import { BUILT_IN, type Registry } from "../../registry.ts";
import { spareCount } from "../../run/launch/extra-targets.ts";

/** The keys that label or evaluate a run without changing its load. Each target has its own series anyway. */
const UNMEASURED_KEYS = ["name", "description", "target", "seed", "checks", "failOnLog", "thresholds", "plugins"];

/** The ids of the plans that shipped in `e8000bac`, the last release whose histories have no fingerprints. */
const RELEASED_IDS = `
5e6951d7 68aaa244 caca445a c6a932fe 9cd6115a 051930a2 c9b79ed8 387298cb eb7f5405 d3074aef 9c92e7e5 c9379989 6e25655a
218e5bee f5fd9271 90e76745 b142e8ac 624cd3ce f6243458 079eecc1 5661be35 0c2f8e12 996e0d33 d5e40680 eca9b324 f8459b67
3bc1b4bc 82b44bf5 8550b512 c1f2f05e b813439d be74ab6f 8aa95933 d3fdd806 0e8d45e5 511db2d9 2f3db40e ee06fcdc 86937ae6
0791bdc7 38f95e3d 5ef8522c 6adac441 72dcc902 583fb12e deb27937 6eaf479d 6c85cead 8bd60145 2dc74d6a 24e881b3 5051a929
45a60140 bcd9d1da 5b6a2205 9d33cdfd f037e0c6
`.split(/\s/);

/**
 * Hashes the settings that differ from their defaults, in their old spellings. A later faultline thus gets the same
 * fingerprint after it adds or renames a setting.
 */
export function fingerprintOf(plan: Plan, kinds: Registry): PlanFingerprint {
  const { json } = planSchemas(kinds);
  const written = withoutDefaults(fromStoredPlan(normalized(plan), json, kinds.targets), json);
  const settings = inOldSpelling(written, PLAN_POSITION) as SchemaNode;
  const measured = Object.entries(settings).filter(([key]) => !UNMEASURED_KEYS.includes(key));
  const keys = Object.fromEntries(measured.map(([key, value]) => [key, hashOf(value)]));
  // Earlier releases took longer for these delays than a plan asked for, so their results are no baseline for it.
  if (hadLateTimers(plan, spareCount(plan, kinds)))
    return { id: hashOf([keys, "only precise delays"]), keys, isRevised: true };
  return { id: hashOf(hadPreciseTimers(plan) ? [keys, "precise delays"] : keys), keys };
}

/** Whether the shipped plan in `file` measures something else than it did in the releases without fingerprints. */
export function isRevisedSinceRelease(file: string): boolean {
  const plan = parsePlan(readFileSync(file, "utf8"), file, () => 0, BUILT_IN);
  return !RELEASED_IDS.includes(fingerprintOf(plan, BUILT_IN).id);
}

/** Gives one form to plans that differ only in the order of faults, or in defaults that the schema does not hold. */
function normalized(plan: Plan): Plan {
  const { keys, clients, phases, faults, peerTls, clientTls, env = {} } = plan;
  return {
    ...plan,
    peerTls: peerTls === true ? true : undefined,
    clientTls: clientTls === false ? undefined : clientTls,
    env: Object.keys(env).length > 0 ? env : undefined,
    keys: { ...keys, preload: keys.preload === true ? true : undefined },
    clients: {
      ...clients,
      workers: clients.workers === 1 ? undefined : clients.workers,
      tokens: clients.tokens === "simple" ? undefined : clients.tokens,
    },
    phases: phases.map(normalizedPhase),
    // `stopEarly` implies epochs, which change the measurement. Adding `crash` or `liveness` to it changes nothing.
    stopEarly: plan.stopEarly?.filter((cause) => cause !== "crash" && cause !== "liveness"),
    faults: faults.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
  };
}

function normalizedPhase({ via = "any", mix, ...phase }: Phase): Phase {
  const weights = Object.entries(mix).filter(([, weight]) => weight > 0);
  const total = weights.reduce((sum, [, weight]) => sum + weight, 0);
  const shares = weights.map(([name, weight]) => [name, Number((weight / total).toPrecision(9))]);
  return { ...phase, ...(via === "any" ? {} : { via }), mix: Object.fromEntries(shares) };
}

function hashOf(value: unknown): string {
  const sorted = (_: string, field: unknown): unknown =>
    isFields(field) ? Object.fromEntries(Object.entries(field).sort(([a], [b]) => (a < b ? -1 : 1))) : field;
  return createHash("sha256").update(JSON.stringify(value, sorted)).digest("hex").slice(0, 8);
}
