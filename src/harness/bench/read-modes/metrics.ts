/** Extracts the metrics of each read mode from a run. They are stored in read-modes.json, so their names are fixed. */
import type { Operations } from "../../history/operations.ts";
import type { Span } from "../../metrics/intervals.ts";
import { usedAllCores, wasLimitedByHost, wasSaturated } from "../../metrics/limits.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { ReadMode } from "../../model/operations.ts";
import type { IntervalSummary, PhaseComparison, Samples } from "../../model/samples.ts";
import { DISTURBED_SHARE, type Figure, type Marks } from "./disturbance.ts";
import type { Service } from "./observations.ts";
import { type Cluster, READ_MODES, type Role, rolesOf, type Scenario } from "./options.ts";
import { mainPartition, type Place, type Places, sidesOf } from "./places.ts";
import { capacityPhase, READER_FACTORS, type SweepStep } from "./plan.ts";

interface Capacity {
  /** The highest throughput with any number of readers, in successful reads per second. Null during a partition. */
  readonly mostPerSecond: number | null;
  /**
   * How the throughput compares with that of linearizable reads. Null for those, during a partition, and if either mode
   * was far below its highest throughput while the two alternated.
   */
  readonly comparison: PhaseComparison | null;
  /** `mostPerSecond` is a lower bound: the host stalled, or the load generator was saturated or had too few readers. */
  readonly driverWasLimit: boolean;
  /** CPU per read at the highest throughput: user and system time of all members. */
  readonly cpuMicros: number | null;
}

/** The metrics of one read mode in one scenario. `staleNs` is null for linearizable reads. */
export interface ModeMetrics extends Scenario, Capacity, Service {
  readonly mode: ReadMode;
}

/** The latency at one offered rate. A percentile is null if it falls on a timeout or has too few samples. */
export interface RatePoint extends Omit<SweepStep, "phase">, Pick<Service, "p50Ns" | "p99Ns">, Marks {}

/** The successes of a phase, from its first request to its last response. */
interface PhaseRate extends Span {
  readonly perSecond: number;
}

type PhaseRates = ReadonlyMap<string, PhaseRate>;

/** A throughput is a maximum if twice as many readers raise it by less than this factor. */
const PLATEAU = 1.1;
/** The share of their highest throughput that both modes must reach for their ratio to describe the store. */
const COMPARABLE_SHARE = 0.7;
const NO_CAPACITY: Capacity = { mostPerSecond: null, comparison: null, driverWasLimit: false, cpuMicros: null };

/** The metrics of every scenario and read mode in one cluster's run. */
export function metricsOfRun(
  cluster: Cluster,
  places: Places,
  samples: Samples,
  operations: Operations,
): readonly ModeMetrics[] {
  const partition = mainPartition(places);
  const sides = partition && sidesOf(partition);
  const rates = ratesByPhase(operations);
  const metricsAt = (place: Place | undefined, asked: Role, cut: boolean): ModeMetrics[] => {
    if (place === undefined) return [];
    return READ_MODES.map((mode) => ({
      ...cluster,
      asked,
      cut,
      mode,
      ...(cut ? NO_CAPACITY : capacityOf(asked, mode, samples, rates)),
      ...place[mode],
      staleNs: mode === "serializable" ? place[mode].staleNs : null,
    }));
  };
  return rolesOf(cluster).flatMap((role) => {
    const healthy = places.byRole.find(({ name }) => name === role);
    const side = sides?.minority.hasLeader ? sides[role === "leader" ? "minority" : "majority"] : undefined;
    return [...metricsAt(healthy, role, false), ...metricsAt(side, role, true)];
  });
}

export function ratePointsOf(steps: readonly SweepStep[], { stretches = [] }: Samples): readonly RatePoint[] {
  return steps.flatMap(({ phase, ...step }) => {
    const interval = stretches.find((one) => one.phase === phase);
    if (interval?.requests === undefined) return [];
    const { withTimeoutsNs, latency } = interval.requests;
    const percentilesNs = withTimeoutsNs ?? latency.percentilesNs;
    return {
      ...step,
      p50Ns: percentilesNs?.["p50"] ?? null,
      p99Ns: percentilesNs?.["p99"] ?? null,
      indicative: ["p50", "p99"].filter((measure) => latency.indicative?.includes(measure)),
      disturbed: disturbedPercentiles(interval),
    };
  });
}

function disturbedPercentiles(interval: IntervalSummary): readonly Figure[] {
  const { stalledNs = 0, durationNs } = interval;
  if (usedAllCores(interval) || stalledNs >= DISTURBED_SHARE * durationNs) return ["p50", "p99"];
  return wasLimitedByHost(interval) ? ["p99"] : [];
}

function capacityOf(role: Role, mode: ReadMode, samples: Samples, rates: PhaseRates): Capacity {
  const { fewest, doubled, most, best } = levelsOf(role, mode, samples, rates);
  if (best.perSecond === 0) return NO_CAPACITY;
  // Timeouts hold the throughput down, so a level that has them does not show a plateau.
  const isPlateau = !most.hasErrors && most.perSecond < PLATEAU * Math.max(fewest.perSecond, doubled.perSecond);
  // A stall may have held down any level, including the one that would have been the best.
  const stalls = new SpanSet(samples.starvation ?? []);
  const wasStalled = [fewest, doubled, most]
    .flatMap(({ phase }) => rates.get(phase) ?? [])
    .some(({ startNs, endNs }) => stalls.touches(startNs, endNs));
  const isComparable = READ_MODES.map((compared) => levelsOf(role, compared, samples, rates)).every(
    (levels) => levels.fewest.perSecond >= COMPARABLE_SHARE * levels.best.perSecond,
  );
  const comparison = samples.comparisons?.find(({ phase }) => phase === fewest.phase) ?? null;
  return {
    mostPerSecond: best.perSecond,
    comparison: isComparable ? comparison : null,
    driverWasLimit: !isPlateau || wasStalled || wasSaturated([best.phase, most.phase], samples.environment),
    cpuMicros: best.cpuMicros,
  };
}

/** The result with each number of readers, and the best of them. */
function levelsOf(role: Role, mode: ReadMode, samples: Samples, rates: PhaseRates) {
  const levelAt = (index: 0 | 1 | 2) => {
    const phase = capacityPhase(role, mode, READER_FACTORS[index]);
    const summary = samples.capacity.find((capacity) => capacity.phase === phase);
    const reads = summary?.classes[0];
    return {
      phase,
      // The first level runs in slices, each of which already lasts until its last response.
      perSecond: (index === 0 ? reads?.perSecond : rates.get(phase)?.perSecond) ?? 0,
      hasErrors: reads === undefined || reads.failed + reads.unknown > 0,
      cpuMicros: summary?.serverCpuMicrosPerOperation ?? null,
    };
  };
  const levels = { fewest: levelAt(0), doubled: levelAt(1), most: levelAt(2) };
  return { ...levels, best: Object.values(levels).reduce((a, b) => (b.perSecond > a.perSecond ? b : a)) };
}

/**
 * Successes per second in each phase, up to its last response. A run's own throughput leaves out the reads in flight at
 * a phase's end. In a short phase that penalizes more readers, and would feign a plateau.
 */
function ratesByPhase(operations: Operations): PhaseRates {
  const spans = new Map<string, { count: number; startNs: number; endNs: number }>();
  for (let row = 0; row < operations.length; row++) {
    if (!operations.isOk(row)) continue;
    const phase = operations.texts.phases.text(operations.phase.get(row));
    const span = spans.get(phase) ?? { count: 0, startNs: operations.startNs.get(row), endNs: 0 };
    span.count++;
    span.endNs = Math.max(span.endNs, operations.endNs.get(row));
    spans.set(phase, span);
  }
  return new Map(
    [...spans].map(([phase, { count, startNs, endNs }]) => [
      phase,
      { startNs, endNs, perSecond: (1e9 * count) / (endNs - startNs) },
    ]),
  );
}
