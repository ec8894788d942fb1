import type { ClassSummary, NamedIntervalSummary, Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { type Place, placesOf, READ_MODES, type ReadMode, type Setting } from "./options.ts";
import { cutName, DEADLINE_MS, phaseName } from "./plan.ts";

/** What one read mode did in one place. What was not measured, or has too few samples to say, is null. */
export interface ModeFigures extends Place {
  readonly mode: ReadMode;
  /** The most that 60 readers got at once, answers a second; null while somebody is cut off. */
  readonly mostPerSecond: number | null;
  /** The load driver had no time for more: the store may do more. */
  readonly driverWasLimit: boolean;
  /** Of all members, user and system, for each of these reads. */
  readonly cpuMicros: number | null;
  /** At a steady rate, from when a read was due to its answer or its deadline. */
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
  /** Of the reads at that rate, 0 to 1. */
  readonly answered: number | null;
  /** The longest that an answer's successor had been acknowledged before the read was called; 0: none was stale. */
  readonly staleNs: number | null;
}

/** The figures of one run of a setting's plan. */
export function figuresOfRun(setting: Setting, samples: Samples, verdict: Verdict): readonly ModeFigures[] {
  const { stretches = [], environment } = samples;
  return placesOf(setting).flatMap((place) => {
    const steadyPhase = phaseName(place, null);
    const isCut = ({ faults }: NamedIntervalSummary): boolean => faults.includes(cutName(place));
    const steady = stretches.find((one) => one.phase === steadyPhase && isCut(one) === place.cut);
    return READ_MODES.map((mode) => {
      const phase = phaseName(place, mode);
      const most = place.cut ? undefined : stretches.find((one) => one.phase === phase);
      const reads = classOf(steady, mode);
      return {
        ...place,
        mode,
        mostPerSecond: classOf(most, mode)?.perSecond ?? null,
        driverWasLimit: environment.warnings.some((warning) => warning.startsWith(`${phase}: the load driver`)),
        cpuMicros: most?.serverCpuMicrosPerOperation ?? null,
        p50Ns: reads?.latency.p50Ns ?? null,
        p99Ns: reads?.latency.p99Ns ?? null,
        answered: steady === undefined ? null : answeredIn(samples, steady, mode),
        staleNs: mode === "serializable" && steady !== undefined ? stalest(verdict, steady.name) : null,
      };
    });
  });
}

function classOf(stretch: NamedIntervalSummary | undefined, mode: ReadMode): ClassSummary | undefined {
  return stretch?.classes.find((one) => one.class === `get-${mode}`);
}

/**
 * The share of those that were due long enough before the stretch's end: the others may have been answered because a fault was healed.
 * By the charts' columns, whole ones.
 */
function answeredIn(
  { series, bucketNs }: Samples,
  { startNs, durationNs }: NamedIntervalSummary,
  mode: ReadMode,
): number | null {
  const lastNs = startNs + durationNs - DEADLINE_MS * 1e6 - bucketNs;
  const own = series.filter((one) => one.class === `get-${mode}` && one.atNs >= startNs && one.atNs <= lastNs);
  const ok = own.reduce((sum, one) => sum + one.ok, 0);
  const asked = own.reduce((sum, one) => sum + one.ok + one.failed + one.unknown, 0);
  return asked === 0 ? null : ok / asked;
}

/** Over all members; null where none answered. */
function stalest({ stretchStaleness = [] }: Verdict, stretch: string): number | null {
  const rows = stretchStaleness.filter(({ window }) => window === stretch);
  return rows.length === 0 ? null : Math.max(...rows.map(({ worstNs }) => worstNs));
}
