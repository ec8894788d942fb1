/** A hunt's runs without faults, which show whether the target starts, and how the applications use the store. */

import { longestTtlMs } from "../../apps/metrics/locks.ts";
import { type AppRecord, recordsOfKind } from "../../apps/model/checks.ts";
import { type TrafficKind, whyUnobserved } from "../../apps/model/traffic.ts";
import { IDLE, loadDurationMs, type Plan } from "../../model/plan.ts";
import { defaultChecks } from "../../plan/checks.ts";
import type { SeenTraffic } from "../../plan/ranges.ts";
import type { Registry } from "../../registry.ts";
import { hasVerify } from "../trials/controls.ts";
import { FAULT_PHASE, PHASE_MS } from "./generate/search-space.ts";

/** Null if `base` runs no application. */
export function baselinePlan(base: Plan, registry: Registry): Plan | null {
  if (!base.apps?.some(({ command }) => command !== undefined)) return null;
  // Traffic that starts later than this would not meet a drawn fault.
  const durationMs = Math.min(Math.max(loadDurationMs(base), PHASE_MS.low), PHASE_MS.max);
  const phases = hasVerify(base) ? base.phases : [{ name: FAULT_PHASE, ...IDLE, durationMs, measured: true }];
  const plan = { ...base, name: "baseline", phases, faults: [], thresholds: [] };
  return { ...plan, checks: defaultChecks(plan, registry) };
}

/** The cluster of `base` for a second, with nothing that a hunt draws. Undefined if the baseline has started it. */
export function plainPlan(base: Plan, registry: Registry): Plan | undefined {
  if (baselinePlan(base, registry) !== null) return undefined;
  const loop = { kind: "open", ratePerSecond: 10, arrivals: "even" } as const;
  const phases = [{ name: FAULT_PHASE, loop, mix: { "get-linearizable": 1 }, durationMs: 1000, measured: true }];
  return { ...base, name: "plain", phases, faults: [], thresholds: [], checks: [] };
}

/** By application. One whose traffic was not all seen is left out, and so are all if none made contact. */
export function trafficIn({ apps = [] }: Plan, records: readonly AppRecord[]): ReadonlyMap<string, SeenTraffic> {
  const seen = new Map<string, SeenTraffic>();
  if (!records.some(({ kind }) => kind === "contact")) return seen;
  for (const { name, count } of apps) {
    const own = records.filter(({ app }) => app === name);
    const contacts = recordsOfKind(own, "contact");
    if (whyUnobserved(own) !== null) continue;
    const holders = new Set(recordsOfKind(own, "acquired").map(({ instance }) => instance));
    const sendersOf = (kind: TrafficKind): SeenTraffic["senders"][TrafficKind] => {
      const instances = new Set(contacts.filter(({ traffic }) => traffic === kind).map(({ instance }) => instance));
      if (instances.size === count) return "all";
      return [...instances].every((instance) => holders.has(instance)) ? "holder" : "some";
    };
    const kinds = [...new Set(contacts.map(({ traffic }) => traffic))].sort();
    seen.set(name, {
      senders: Object.fromEntries(kinds.map((kind) => [kind, sendersOf(kind)])),
      ttlMs: longestTtlMs(own) ?? 0,
    });
  }
  return seen;
}
