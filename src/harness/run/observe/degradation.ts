/** Tells a cluster that is still recovering from one that stays slow, by continuing the load while it is slow. */
import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../env/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { LoadDriver } from "../../load/driver.ts";
import {
  broadestChanges,
  type HealthyPeriod,
  healthyPeriodOf,
  type LatencyChange,
  largestRiseNs,
  latencyChanges,
  slowLimitNs,
} from "../../metrics/degradation.ts";
import {
  type Latency,
  latenciesOf,
  latestRows,
  recordedDeliveries,
  timedWatchers,
} from "../../metrics/latest-latencies.ts";
import { meetsThreshold, readThresholds } from "../../metrics/thresholds.ts";
import type { LatencyAfterFaults } from "../../model/account.ts";
import { lastEffectNs } from "../../model/fault-spans.ts";
import { DEGRADATION_METRIC } from "../../model/metric.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import type { Threshold } from "../../model/threshold.ts";
import type { Journal } from "../journal.ts";

/** Long enough for a queue to build up in a cluster that no longer keeps up with the load. */
const CHECK_EVERY_MS = 1000;

export interface DegradationContext {
  readonly plan: Plan;
  readonly journal: Journal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** How long the load may continue. */
  readonly recoveryMs: number;
  readonly isTrial?: boolean;
  /** The period before the first fault, if the recorder has released it. */
  readonly healthyPeriod?: (() => HealthyPeriod | null | undefined) | undefined;
}

type Driver = Pick<LoadDriver, "recorder" | "continueLoad">;

/** What the latencies after the faults are held against. */
interface Reference {
  readonly healthy: HealthyPeriod;
  readonly members: readonly string[];
  /** The plan's thresholds on degradation. */
  readonly thresholds: readonly Threshold[];
}

/**
 * Measures how much slower `members` stay after the faults, at the load from before them. Resolves with null if there
 * was no fault, one is still active, or too few requests came before or after the faults.
 */
export async function measureDegradation(
  context: DegradationContext,
  driver: Driver,
  members: readonly string[],
): Promise<LatencyAfterFaults | null> {
  const { plan, journal, isTrial = false, healthyPeriod } = context;
  const injections = journal.events.filter(({ kind }) => kind === "fault-injected");
  const heals = journal.events.filter(({ kind }) => kind === "fault-healed");
  const faultNs = injections[0]?.atNs;
  const healedNs = lastEffectNs(heals);
  if (faultNs === undefined || healedNs === null || heals.length < injections.length) return null;
  const thresholds = readThresholds(plan).thresholds.filter(({ figure }) => figure === DEGRADATION_METRIC);
  // A trial only asks whether the plan fails, which a warning does not change.
  if (isTrial && thresholds.length === 0) return null;
  const healthy = healthyPeriod?.() ?? healthyPeriodOf(driver.recorder, faultNs, plan);
  if (healthy === null) return null;
  const reference = { healthy, members, thresholds };

  const startNs = journal.nowNs();
  const { operations, watchEvents } = driver.recorder;
  const deliveries = recordedDeliveries(watchEvents, timedWatchers(plan));
  const latencies = latenciesOf(operations, latestRows(operations, healedNs), deliveries, startNs).filter(
    ({ member }) => members.includes(member),
  );
  const sameLoad = phasesWithLoadOf(healthy.phase.name, plan.phases);
  const atAnyLoad = latencyChanges(latencies, healthy);
  const atSameLoad = latencyChanges(
    latencies.filter(({ phase }) => sameLoad.includes(phase)),
    healthy,
  );
  // Another load says nothing about the size of a rise, but a slowdown under it must be looked into.
  const recorded = updated(
    atSameLoad,
    atAnyLoad.filter(({ isSlowdown }) => isSlowdown),
  );
  const wanted =
    thresholds.length > 0
      ? healthySubjects(reference)
      : healthySubjects(reference).filter((subject) => has(atAnyLoad, subject));
  const missing = wanted.filter((subject) => !has(recorded, subject));
  const doubted = recorded.filter(
    (change) => isHigh(change, change.afterNs, reference) || missesThreshold(change, change.upperNs, reference),
  );
  const awaited = [...missing, ...doubted.map(({ subject }) => subject)];
  const changes = awaited.length === 0 ? recorded : await remeasure(context, driver, reference, recorded, awaited);

  // A watch of a few keys may have no events, so only a class that is missing leaves the result open.
  const isComplete =
    changes.length > 0 && wanted.every((subject) => has(changes, subject) || healthy.watchedMembers.has(subject));
  if (!isComplete && !changes.some((change) => isHigh(change, change.afterNs, reference))) return null;
  const slowdowns = broadestChanges(
    changes.filter(({ isSlowdown }) => isSlowdown),
    members,
    healthy,
  );
  return {
    continuedNs: awaited.length > 0 ? journal.nowNs() - startNs : 0,
    slowdowns: slowdowns.map(({ subject, beforeNs, afterNs }) => ({ subject, beforeNs, afterNs })),
    degradationNs: largestRiseNs(changes, healthy),
  };
}

/**
 * Sends the load from before the faults until every `awaited` subject has been measured and none is high, or for the
 * recovery time. Resolves with the latest change of each subject.
 */
async function remeasure(
  { journal, clock, signal, recoveryMs }: DegradationContext,
  driver: Driver,
  reference: Reference,
  recorded: readonly LatencyChange[],
  awaited: readonly string[],
): Promise<readonly LatencyChange[]> {
  const { healthy, members } = reference;
  let latencies: readonly Latency[] = [];
  journal.note(`continuing the load, unmeasured, for up to ${recoveryMs / 1000} s until its latency is as before`);
  await driver.continueLoad({ ...healthy.phase, durationMs: recoveryMs }, async (operations, deliveries) => {
    const hasRecovered = (): boolean => {
      const all = latenciesOf(operations, latestRows(operations, 0), deliveries, journal.nowNs());
      latencies = all.filter(({ member }) => members.includes(member));
      const changes = latencyChanges(latencies, healthy);
      // The median itself would sooner or later be low by chance, and end the load.
      const mayBeHigh = changes.some((change) => isHigh(change, change.upperNs, reference));
      return !mayBeHigh && awaited.every((subject) => has(changes, subject));
    };
    await pollUntil(hasRecovered, { clock, intervalMs: CHECK_EVERY_MS, timeoutMs: recoveryMs, signal });
  });
  // A store can be too slow to yield enough samples. Its earlier rise stands unless the few contradict it.
  const isLow = (change: LatencyChange): boolean => !isHigh(change, change.afterNs, reference);
  const contradicting = latencyChanges(latencies, healthy, 1).filter(isLow);
  const high = broadestChanges(
    recorded.filter((change) => !isLow(change)),
    members,
    healthy,
  );
  const standing = high.filter(({ subject }) => !has(contradicting, subject));
  return updated([...recorded.filter(isLow), ...standing], latencyChanges(latencies, healthy));
}

/** Whether the change is a slowdown, or would be slow or miss a threshold with a median of `afterNs`. */
function isHigh(change: LatencyChange, afterNs: number, reference: Reference): boolean {
  const { healthy } = reference;
  const isSlow = healthy.mediansNs.has(change.subject) && afterNs > slowLimitNs(change.beforeNs, healthy);
  return change.isSlowdown || isSlow || missesThreshold(change, afterNs, reference);
}

function missesThreshold(change: LatencyChange, afterNs: number, { healthy, thresholds }: Reference): boolean {
  const riseNs = largestRiseNs([{ ...change, afterNs }], healthy);
  // Waiting for a recovery cannot help a threshold that demands a rise.
  return thresholds.some((threshold) => meetsThreshold(threshold, 0) && !meetsThreshold(threshold, riseNs));
}

/** The subjects of the healthy period, without the watches of members that are gone. */
function healthySubjects({ healthy, members }: Reference): readonly string[] {
  return [...healthy.mediansNs.keys()].filter((subject) => {
    const member = healthy.watchedMembers.get(subject);
    return member === undefined || members.includes(member);
  });
}

/** The names of the phases that send what the phase `name` sends. A ramp has no such phase, not even itself. */
function phasesWithLoadOf(name: string, phases: readonly Phase[]): readonly string[] {
  const own = phases.find((phase) => phase.name === name);
  if (own === undefined || (own.loop.kind === "open" && own.loop.to !== undefined)) return [];
  const same = phases.filter(({ loop, mix, via }) => isDeepStrictEqual([loop, mix, via], [own.loop, own.mix, own.via]));
  return same.map((phase) => phase.name);
}

function updated(earlier: readonly LatencyChange[], later: readonly LatencyChange[]): readonly LatencyChange[] {
  return [...earlier.filter(({ subject }) => !has(later, subject)), ...later];
}

function has(changes: readonly LatencyChange[], subject: string): boolean {
  return changes.some((change) => change.subject === subject);
}
