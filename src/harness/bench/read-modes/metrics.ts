/** Extracts the metrics of each read mode from a run. They are stored in read-modes.json, so their names are fixed. */
import { wasSaturated } from "../../load/saturation.ts";
import type { ClassSummary, NamedIntervalSummary, PhaseComparison, Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { type ClusterSetup, READ_MODES, type ReadMode, type Scenario, scenariosOf } from "./options.ts";
import { DEADLINE_MS, partitionName, phaseName } from "./plan.ts";

/** The metrics of one read mode in one scenario. A metric is null if it was not measured or has too few samples. */
export interface ModeMetrics extends Scenario {
  readonly mode: ReadMode;
  /** The throughput of 60 concurrent readers, in successful reads per second. Null during a partition. */
  readonly mostPerSecond: number | null;
  /** How the throughput compares with that of linearizable reads. Null for those, and during a partition. */
  readonly comparison: PhaseComparison | null;
  /** The load generator was saturated, so the store's capacity may be higher. */
  readonly driverWasLimit: boolean;
  /** CPU per read at maximum throughput: user and system time of all members. */
  readonly cpuMicros: number | null;
  /** Latency of successful reads at a fixed rate, from the scheduled start to the response. */
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
  /** Those of "p50" and "p99" that the load generator's scheduling delay may have changed. */
  readonly indicative: readonly string[];
  /** The share of the fixed-rate reads that succeeded, from 0 to 1. */
  readonly answered: number | null;
  /**
   * The maximum staleness: how long a newer revision had been acknowledged when a read started. 0 if none was stale.
   */
  readonly staleNs: number | null;
}

/** The metrics of every scenario and read mode in one cluster's run. */
export function metricsOfRun(setup: ClusterSetup, samples: Samples, verdict: Verdict): readonly ModeMetrics[] {
  const { stretches = [], comparisons = [], environment } = samples;
  return scenariosOf(setup).flatMap((scenario) => {
    const steadyPhase = phaseName(scenario, null);
    const isCut = ({ faults }: NamedIntervalSummary): boolean => faults.includes(partitionName(scenario));
    const steady = stretches.find((one) => one.phase === steadyPhase && isCut(one) === scenario.cut);
    return READ_MODES.map((mode) => {
      const phase = phaseName(scenario, mode);
      const capacity = scenario.cut ? undefined : samples.capacity.find((one) => one.phase === phase);
      const reads = classOf(steady, mode);
      return {
        ...scenario,
        mode,
        mostPerSecond: classOf(capacity, mode)?.perSecond ?? null,
        comparison: scenario.cut ? null : (comparisons.find((one) => one.phase === phase) ?? null),
        driverWasLimit: wasSaturated(phase, environment),
        cpuMicros: capacity?.serverCpuMicrosPerOperation ?? null,
        p50Ns: reads?.latency.p50Ns ?? null,
        p99Ns: reads?.latency.p99Ns ?? null,
        indicative: ["p50", "p99"].filter((measure) => reads?.latency.indicative?.includes(measure)),
        answered: steady === undefined ? null : successRateIn(samples, steady, mode),
        staleNs: mode === "serializable" && steady !== undefined ? maxStaleness(verdict, steady.name) : null,
      };
    });
  });
}

function classOf(
  interval: Pick<NamedIntervalSummary, "classes"> | undefined,
  mode: ReadMode,
): ClassSummary | undefined {
  return interval?.classes.find((one) => one.class === `get-${mode}`);
}

/**
 * The success rate of the reads in an interval, from whole time buckets. It leaves out reads that were scheduled within
 * one timeout of the end, because those may have succeeded only after the fault was healed.
 */
function successRateIn(
  { series, bucketNs }: Samples,
  { startNs, durationNs }: NamedIntervalSummary,
  mode: ReadMode,
): number | null {
  const lastNs = startNs + durationNs - DEADLINE_MS * 1e6 - bucketNs;
  const own = series.filter((one) => one.class === `get-${mode}` && one.atNs >= startNs && one.atNs <= lastNs);
  const ok = own.reduce((sum, one) => sum + one.ok, 0);
  const total = own.reduce((sum, one) => sum + one.ok + one.failed + one.unknown, 0);
  return total === 0 ? null : ok / total;
}

/** The maximum staleness over all members in an interval. Null if no member served a read. */
function maxStaleness({ stretchStaleness = [] }: Verdict, interval: string): number | null {
  const rows = stretchStaleness.filter(({ window }) => window === interval);
  return rows.length === 0 ? null : Math.max(...rows.map(({ worstNs }) => worstNs));
}
