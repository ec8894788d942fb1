/** Says what limited a run's latencies and rates, if it was not the store. */

import { sum } from "../../../base/sum.ts";
import { lengthOf } from "../../metrics/intervals.ts";
import { saturationsOf, stallsWithin, usedAllCores, wasLimitedByHost, wasSaturated } from "../../metrics/limits.ts";
import { type Caveat, type CaveatKind, caveatOf } from "../../model/caveats.ts";
import { type CpuLimit, cpuLimitOf, cpuLimitText, reachedCpuLimit } from "../../model/cores.ts";
import { formatCount, formatDuration, formatRate, plural } from "../../model/format.ts";
import { stallsText } from "../../model/host-stalls.ts";
import type { HostStall, IntervalSummary, NamedIntervalSummary, Samples } from "../../model/samples.ts";
import { pooledPeriodsOf } from "../run/periods.ts";

export interface Limit {
  /** What follows "Limited by". */
  readonly name: "the load generator" | "the run's use of all cores" | "the host" | "cold members";
  readonly kind: CaveatKind;
  readonly evidence: string;
  /** The host's CPU limit, if the run used it up or was throttled by it. */
  readonly under?: CpuLimit;
}

const LIST = new Intl.ListFormat("en-GB");

/** Null without limits. Several are only named, to fit the line. */
export function limitText(limits: readonly Limit[]): string | null {
  const [first] = limits;
  if (first === undefined) return null;
  const [cpuLimit] = limits.flatMap(({ under }) => under ?? []);
  const under = cpuLimit === undefined ? "" : `, under ${cpuLimitText(cpuLimit)}`;
  if (limits.length === 1) return `Limited by ${first.name}: ${first.evidence}${under}`;
  return `Limited by ${LIST.format(limits.map(({ name }) => name))}${under}`;
}

/** The caveat of the CPU limit behind a limit, and that of its own cause. */
function caveatsOf({ kind, under }: Limit, detail: string): readonly Caveat[] {
  return (under === undefined ? [kind] : [under, kind]).map((cause) => caveatOf(cause, detail));
}

export function limitCaveats(limits: readonly Limit[]): readonly Caveat[] {
  return limits.flatMap((limit) => caveatsOf(limit, `${limitText([limit])}.`));
}

/** The caveats of a series, given the limits of each of its runs. */
export function seriesCaveats(runs: readonly (readonly Limit[])[]): readonly Caveat[] {
  return [...Map.groupBy(runs.flat(), ({ name }) => name)].flatMap(([name, alike]) => {
    const detail = `Limited by ${name} in ${formatCount(alike.length)} of ${plural(runs.length, "run")}.`;
    const caveats = alike.flatMap((limit) => caveatsOf(limit, detail));
    return [...new Map(caveats.map((caveat) => [caveat.cause, caveat])).values()];
  });
}

/** A closed loop's rate in these phases, marked as a lower bound if the load generator limited one of them. */
export function peakText(perSecond: number, phases: readonly string[], { environment }: Samples): string {
  return `${wasSaturated(phases, environment) ? "≥ " : ""}${formatRate(perSecond)}`;
}

/** A rate in an interval, or in all intervals of its kind of loop if `name` is not that of one. */
export function rateText(
  perSecond: number,
  { name, loop }: { readonly name?: string; readonly loop: "open" | "closed" },
  samples: Samples,
): string {
  if (loop === "open") return formatRate(perSecond);
  const { stretches = [] } = samples;
  const own = stretches.find((interval) => interval.name === name);
  const phases = (own === undefined ? stretches : [own]).map(({ phase }) => phase);
  return peakText(perSecond, phases, samples);
}

/** What limited the run's table of latencies, or its closed loops if it has no such table. */
export function limitsOf(samples: Samples): readonly Limit[] {
  const { stretches = [] } = samples;
  const open = stretches.filter(({ loop, classes }) => loop === "open" && classes.length > 0);
  return open.length === 0 ? limitsIn(samples, stretches) : limitsIn(samples, open, pooledPeriodsOf(samples));
}

/** What limited these intervals. `rows` is the time that a table shows of them, if it does not list them one by one. */
export function limitsIn(
  samples: Samples,
  intervals: readonly NamedIntervalSummary[],
  rows: readonly IntervalSummary[] = intervals,
): readonly Limit[] {
  const loaded = intervals.filter(({ classes }) => classes.length > 0);
  const loadedRows = rows.filter(({ classes }) => classes.length > 0);
  const limits: Limit[] = [];
  const reached = reachedCpuLimit(samples.environment);

  // A closed loop beside an open one shows a saturated generator only in `peakText`.
  const open = loaded.filter(({ loop }) => loop === "open");
  const phases = (open.length > 0 ? open : loaded).map(({ phase }) => phase);
  // A generator that lacked CPU is not named beside the limit that took the CPU away.
  const namesCause = loadedRows.some(usedAllCores) || loadedRows.some(wasLimitedByHost);
  const busy = saturationsOf(samples.environment).find(
    ({ phase, lackedCpu }) => phases.includes(phase) && !(lackedCpu && namesCause),
  );
  if (busy !== undefined)
    limits.push({
      name: "the load generator",
      kind: busy.lackedCpu ? "generator-lacked-cpu" : "generator-saturated",
      evidence: `it was ${busy.busyPercent} % busy in ${busy.phase}`,
    });

  if (loadedRows.some(usedAllCores)) {
    const saturated = formatDuration(sum(loadedRows.map(({ cpuSaturatedNs = 0 }) => cpuSaturatedNs)));
    const whole = formatDuration(sum(loadedRows.map(({ durationNs }) => durationNs)));
    const isLimited = reached.isHidden === true || cpuLimitOf(samples.environment) !== null;
    const evidence = `for ${saturated} of ${whole}`;
    limits.push({
      name: "the run's use of all cores",
      kind: "all-cores",
      evidence,
      ...(isLimited && { under: reached }),
    });
  }

  if (loadedRows.some(wasLimitedByHost)) limits.push(hostLimit(stallsIn(samples, loaded), reached));

  const [warming, ...later] = loaded.filter(({ warmingRatio }) => warmingRatio !== undefined);
  if (warming !== undefined) {
    const evidence = `they were still warming up in ${warming.name}${later.length === 0 ? "" : " and later"}`;
    limits.push({ name: "cold members", kind: "warming-up", evidence });
  }
  return limits;
}

/** Only the cause of the longest stall fits the line. */
export function hostLimit(stalls: readonly HostStall[], reached: CpuLimit): Limit {
  const [longest] = stalls.toSorted((a, b) => lengthOf([b]) - lengthOf([a]));
  const alike = stalls.filter(({ cause, resource }) => cause === longest?.cause && resource === longest?.resource);
  const isThrottled = stalls.some(({ cause }) => cause === "throttling");
  return { name: "the host", kind: "host-stall", evidence: stallsText(alike), ...(isThrottled && { under: reached }) };
}

/** The stalls within the phases of these intervals, or else the last one before, whose aftermath reached them. */
function stallsIn(
  { starvation = [], timeline }: Samples,
  intervals: readonly NamedIntervalSummary[],
): readonly HostStall[] {
  const phases = new Set(intervals.map(({ phase }) => phase));
  const buckets = timeline?.buckets.filter(({ phase }) => phases.has(phase)) ?? [];
  const within = stallsWithin(starvation, buckets);
  if (within.length > 0) return within;
  const endNs = buckets.at(-1)?.endNs ?? Infinity;
  return starvation.filter(({ startNs }) => startNs < endNs).slice(-1);
}
