/** Derives the options of the checks from a run's plan, its events and what was measured. */

import type { LivenessOptions } from "../../checks/liveness/liveness.ts";
import type { RunChecksOptions } from "../../checks/run-checks.ts";
import { clockRatesOf } from "../../faults/kinds/clock.ts";
import { LEASES } from "../../load/kinds/leases/kind.ts";
import { hasHealthyInterval } from "../../metrics/healthy.ts";
import { hasOpenLoopInterval } from "../../metrics/open-loop.ts";
import { Periods } from "../../metrics/periods.ts";
import { plannedMembers } from "../../metrics/places.ts";
import { readThresholds } from "../../metrics/thresholds.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Evidence } from "../../model/outcome.ts";
import {
  hasRaceDetector,
  isFileTarget,
  isIdle,
  occurrencesOf,
  ownListDeadlineMsOf,
  type Plan,
  type PlannedFault,
} from "../../model/plan.ts";
import { promisedLoss } from "../../model/roles.ts";
import type { Samples } from "../../model/samples.ts";
import { longestRttMs } from "../../model/topology.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";
import { exceededLimits } from "../forbidden-requests.ts";
import { launchedSettings } from "../launch/extra-targets.ts";
import { uncheckedWarnings } from "../left-out.ts";
import { sharesStore } from "../observe/load.ts";
import { electionTimeoutMsOf, hasQuota } from "../observe/recovery.ts";

/** The options that are plain data, which can be passed to another thread. */
export interface CheckSettings extends Omit<RunChecksOptions, "kinds" | "nowMs" | "budget"> {
  readonly liveness: LivenessOptions;
  /** The warnings about the parts of the plan that its checks do not cover. */
  readonly unchecked: readonly Evidence[];
}

interface Measured extends Required<Pick<Samples, "starvation">>, Pick<LivenessOptions, "cpuSaturation" | "account"> {
  readonly events: readonly RunEvent[];
  readonly durationNs: number;
  /** The largest size of a member's database. */
  readonly dbBytes?: number | undefined;
}

export function checkSettingsOf(plan: Plan, registry: Registry, measured: Measured): CheckSettings {
  const { events, durationNs, starvation: hostStalls, cpuSaturation, account, dbBytes } = measured;
  const { windows, intervals, open } = new Periods(plan.phases, events, durationNs, plannedMembers(plan));
  const compacting = compactingFaults(plan, registry);
  const compactsAgain = plan.faults.some(
    (fault) => compacting.includes(fault.name) && mayBeRepeating(fault, plan, measured),
  );
  return {
    checks: plan.checks,
    unchecked: uncheckedWarnings(plan, registry),
    leases: settingsOf(plan, LEASES)?.count ?? 0,
    hasUnrecordedCompactions: compactsAgain || launchedSettings(plan, registry).mayAutoCompact,
    compactingFaults: compacting,
    isShared: sharesStore(plan),
    idlePhases: plan.phases.filter(isIdle).map(({ name }) => name),
    windows,
    intervals,
    healthyPhases: hasHealthyInterval(plan) ? open : [],
    liveness: {
      ...livenessOptionsOf(plan, registry, intervals, hostStalls, account),
      hasQuota:
        hasQuota(plan, registry, dbBytes) ||
        events.some((event) => event.kind === "ended-early" && event.cause === "quota"),
      cpuSaturation,
      dbBytes,
    },
    listDeadlineMs: ownListDeadlineMsOf(plan),
    interruptedBy: events.find((event) => event.kind === "interrupted")?.signal ?? null,
  };
}

/** Derives the liveness check's options from `plan`. Errors are counted per interval of `intervals`. */
function livenessOptionsOf(
  plan: Plan,
  registry: Registry,
  intervals: LivenessOptions["intervals"],
  hostStalls: LivenessOptions["hostStalls"],
  account: LivenessOptions["account"],
): LivenessOptions {
  const roles = isFileTarget(plan.target) ? plan.target.roles : [];
  return {
    intervals,
    faults: plan.faults,
    clockRates: clockRatesOf(plan.faults, registry.faults),
    thresholds: readThresholds(plan).thresholds,
    hasHealthyInterval: hasHealthyInterval(plan),
    hasOpenLoopInterval: hasOpenLoopInterval(plan),
    electionTimeoutMs: electionTimeoutMsOf(plan, registry),
    isTimingAssumed: launchedSettings(plan, registry).isTimingAssumed,
    lacksPromise: roles.some((role) => promisedLoss(role, roles) === undefined),
    deadlineMs: plan.clients.deadlineMs,
    topologyRttMs: longestRttMs(plan.topology),
    mayOverload: plan.clients.mayOverload ?? hasRaceDetector(plan.target),
    hasQuota: hasQuota(plan, registry),
    exceededLimits: exceededLimits(plan, registry),
    hasMemoryBudget: launchedSettings(plan, registry).hasMemoryBudget,
    hostStalls,
    account,
  };
}

/** Whether an occurrence of a repeating fault is due and has not healed. It acts before its injection is recorded. */
function mayBeRepeating(fault: PlannedFault, { phases }: Plan, { events, durationNs }: Measured): boolean {
  const phase = phases.find(({ name }) => name === fault.phase);
  const started = events.find((event) => event.kind === "phase-started" && event.phase === fault.phase);
  if (fault.everyMs === undefined || phase === undefined || started === undefined) return false;
  const due = 1 + Math.floor(((durationNs - started.atNs) / 1e6 - fault.atMs) / fault.everyMs);
  const turns = Math.min(due, occurrencesOf(fault, phase.durationMs));
  const heals = events.filter((event) => event.kind === "fault-healed" && event.fault === fault.name);
  if (heals.length >= turns) return false;
  // A turn that was left out has no heal of its own.
  const lastTurnNs = started.atNs + (fault.atMs + (turns - 1) * fault.everyMs) * 1e6;
  return heals.every(({ atNs }) => atNs < lastTurnNs);
}

/** The faults that compact the store, which the history does not show. */
function compactingFaults(plan: Plan, registry: Registry): string[] {
  return plan.faults.flatMap(({ name, fault }) => {
    const { compacts } = registry.faults.find((kind) => kind.name === fault.kind) ?? {};
    return (typeof compacts === "function" ? compacts(fault) : compacts) ? name : [];
  });
}
