/** Estimates how much a plan may write, which decides whether it is safe on a cluster whose quota is unknown. */

import { sum } from "../../../base/sum.ts";
import { Keys } from "../../load/keys.ts";
import { meanValueBytes } from "../../model/data-set.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";
import { type Phase, PROLONGATION_MAX, RATE_MAX } from "../../model/plan.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { LoadedPlan } from "../plan-file.ts";

/** The workloads write keys of their own with short values. */
const WORKLOAD_WRITE_BYTES = 128;

/** The bytes of keys and values. Infinite if that cannot be known, as for an application or a plugin's workload. */
export function writtenBytesOf({ plan, registry }: LoadedPlan): number {
  if (plan.apps !== undefined) return Number.POSITIVE_INFINITY;
  const { count, keyBytes } = new Keys(plan.keys);
  const bytesOf = { get: 0, put: keyBytes + meanValueBytes(plan.keys), delete: keyBytes };
  const ofPhases = plan.phases.map((phase) => {
    const weightOf = (name: keyof Phase["mix"]): number => phase.mix[name] ?? 0;
    const weighted = sum(OPERATION_CLASSES.map((name) => weightOf(name) * bytesOf[OPERATIONS[name].request]));
    return weighted && (weighted / sum(OPERATION_CLASSES.map(weightOf))) * rateOf(phase) * secondsOf(phase);
  });
  const seconds = sum(plan.phases.map(secondsOf));
  const workloadWrites = registry.workloads.map((kind) => {
    const settings = settingsOf(plan, kind);
    return settings === null ? 0 : (kind.mostWrites?.(settings, seconds) ?? Number.POSITIVE_INFINITY);
  });
  const preloaded = plan.keys.preload === true ? count * bytesOf.put : 0;
  return Math.round(preloaded + sum(ofPhases) + sum(workloadWrites) * WORKLOAD_WRITE_BYTES);
}

/** The mean rate. A closed loop is as fast as the store. */
function rateOf({ loop }: Phase): number {
  return loop.kind === "closed" ? RATE_MAX : (loop.ratePerSecond + (loop.to ?? loop.ratePerSecond)) / 2;
}

function secondsOf({ durationMs, untilSteadyMs = 0, untilRequests }: Phase): number {
  return Math.max(untilSteadyMs, durationMs * (untilRequests === undefined ? 1 : PROLONGATION_MAX)) / 1000;
}
