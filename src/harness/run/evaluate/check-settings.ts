/** Derives the options of the checks from a run's plan, its events and what was measured. */
import type { LivenessOptions } from "../../checks/liveness/liveness.ts";
import type { RunChecksOptions } from "../../checks/run-checks.ts";
import { clockRatesOf } from "../../faults/kinds/clock.ts";
import { LEASES } from "../../load/kinds/leases.ts";
import { Periods } from "../../metrics/periods.ts";
import { readThresholds } from "../../metrics/thresholds.ts";
import type { RunEvent } from "../../model/events.ts";
import { isIdle, type Plan } from "../../model/plan.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";
import { memberFlags } from "../launch/extra-targets.ts";
import { sharesStore } from "../observe/load.ts";
import { electionTimeoutMsOf, hasQuota } from "../observe/recovery.ts";

/** The options that are plain data, which can be passed to another thread. */
export interface CheckSettings extends Omit<RunChecksOptions, "kinds" | "nowMs" | "budget"> {
  readonly liveness: LivenessOptions;
}

interface Measured extends Pick<LivenessOptions, "starvation" | "cpuSaturation" | "account"> {
  readonly events: readonly RunEvent[];
  readonly durationNs: number;
  /** The largest size of a member's database. */
  readonly dbBytes?: number | undefined;
}

export function checkSettingsOf(plan: Plan, registry: Registry, measured: Measured): CheckSettings {
  const { events, durationNs, starvation, cpuSaturation, account, dbBytes } = measured;
  const { windows, intervals } = new Periods(plan.phases, events, durationNs);
  const compacting = compactingFaults(plan, registry);
  // A repeating fault may compact again before its injection is recorded, and an epoch may end in between.
  const compactsAgain = plan.faults.some(({ name, everyMs }) => everyMs !== undefined && compacting.includes(name));
  return {
    checks: plan.checks,
    leases: settingsOf(plan, LEASES)?.count ?? 0,
    hasUnrecordedCompactions: compactsAgain || "--auto-compaction-retention" in memberFlags(plan, registry),
    compactingFaults: compacting,
    isShared: sharesStore(plan),
    idlePhases: plan.phases.filter(isIdle).map(({ name }) => name),
    windows,
    intervals,
    liveness: {
      ...livenessOptionsOf(plan, registry, intervals, starvation, account),
      hasQuota: hasQuota(plan, registry, dbBytes),
      cpuSaturation,
    },
    interruptedBy: events.find((event) => event.kind === "interrupted")?.signal ?? null,
  };
}

/** Derives the liveness check's options from `plan`. Errors are counted per interval of `intervals`. */
export function livenessOptionsOf(
  plan: Plan,
  registry: Registry,
  intervals: LivenessOptions["intervals"],
  starvation: LivenessOptions["starvation"],
  account: LivenessOptions["account"],
): LivenessOptions {
  return {
    intervals,
    faults: plan.faults,
    clockRates: clockRatesOf(plan.faults, registry.faults),
    thresholds: readThresholds(plan).thresholds,
    electionTimeoutMs: electionTimeoutMsOf(plan, registry),
    deadlineMs: plan.clients.deadlineMs,
    hasQuota: hasQuota(plan, registry),
    starvation,
    account,
  };
}

/** The faults that compact the store, which the history does not show. */
function compactingFaults(plan: Plan, registry: Registry): string[] {
  return plan.faults.flatMap(({ name, fault }) => {
    const { compacts } = registry.faults.find((kind) => kind.name === fault.kind) ?? {};
    return (typeof compacts === "function" ? compacts(fault) : compacts) ? name : [];
  });
}
