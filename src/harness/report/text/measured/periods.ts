/** Chooses the two periods that a run's sentences describe: the undisturbed time, and the most telling fault. */

import { sum } from "../../../../base/sum.ts";
import { plural } from "../../../model/format.ts";
import type { ClassSummary, IntervalSummary, NamedIntervalSummary, Samples } from "../../../model/samples.ts";
import type { StalenessSummary, Verdict } from "../../../model/verdict.ts";
import { isUnavailable } from "../requests.ts";

/** A median of fewer requests, such as those in the moment before a fault at 0 s is in place, says little. */
const REQUESTS_MIN = 20;
export const ALL_OF: Intl.ListFormat = new Intl.ListFormat("en-GB");

/** The earliest releases stored only windows, which have just the first two fields. */
export type Measured = Pick<IntervalSummary, "classes" | "watchDelivery"> & Partial<IntervalSummary>;

export interface Baseline {
  /** Such as "outside faults". Null if it is the whole run. */
  readonly when: string | null;
  readonly summary: Measured;
  /** The faults that were active even then, such as a delay over the whole phase. */
  readonly faults: readonly string[];
}

export interface FaultPeriod {
  /** Such as "during partition-leader". */
  readonly when: string;
  readonly summary: Measured;
  readonly faults: readonly string[];
  /** The serializable reads of each member, with its side if the period has sides. */
  readonly reads: readonly StalenessSummary<string>[];
}

/** The time without faults, or else that under a fault which other faults came on top of. Null if there is neither. */
export function baselineOf({ healthy, overview, stretches = [], windows }: Samples): Baseline | null {
  const faulted = stretches.filter(hasFaults);
  if (faulted.length === 0 && overview !== undefined) {
    const phases = overview.phases.length > 1 ? `over ${plural(overview.phases.length, "phase")}` : null;
    return { when: overview.loop === "closed" ? "in a closed loop" : phases, summary: overview, faults: [] };
  }
  const before = overview?.conditions?.healthy ?? windows.find(({ name }) => name === "before");
  const loop = overview?.loop === "closed" ? "in a closed loop " : "";
  if (healthy !== undefined && isLoaded(healthy)) return { when: "outside faults", summary: healthy, faults: [] };
  if (before !== undefined && isLoaded(before)) {
    const hadFaults = faulted.length > 0 || windows.length > 1;
    return { when: hadFaults ? `${loop}before the faults` : null, summary: before, faults: [] };
  }
  const isBeneath = (one: NamedIntervalSummary, other: NamedIntervalSummary): boolean =>
    other.faults.length > one.faults.length && one.faults.every((fault) => other.faults.includes(fault));
  const [lasting] = faulted
    .filter((one) => isLoaded(one) && !hasStopped(one) && faulted.some((other) => isBeneath(one, other)))
    .sort((a, b) => b.durationNs - a.durationNs);
  if (lasting === undefined) return null;
  return { when: `${loop}under ${ALL_OF.format(lasting.faults)} alone`, summary: lasting, faults: lasting.faults };
}

/**
 * One interval, because what several faults did together is true of none of them. It is one in which some service
 * stopped if there is any, and then that with the most stale reads or the most errors. Null without faults.
 */
export function leadingFaultOf(samples: Samples, verdict: Verdict, baseline: Baseline | null): FaultPeriod | null {
  const { stretches, windows } = samples;
  const during = verdict.staleness.filter(({ window }) => window === "during");
  if (stretches === undefined) {
    const summary = windows.find(({ name }) => name === "during");
    return summary === undefined ? null : { when: "during the faults", summary, faults: [], reads: during };
  }
  const faulted = stretches.filter((one) => hasFaults(one) && one !== baseline?.summary);
  const addedIn = ({ faults }: NamedIntervalSummary): readonly string[] =>
    faults.filter((fault) => !baseline?.faults.includes(fault));
  const count = new Set(faulted.flatMap(addedIn)).size;
  const periods = faulted.map((summary): FaultPeriod => {
    const faults = addedIn(summary).length > 0 ? addedIn(summary) : summary.faults;
    const rows = summary.sides === undefined ? verdict.stretchStaleness : verdict.sideStaleness;
    const reads = rows?.filter(({ window }) => window === summary.name) ?? (faulted.length === 1 ? during : []);
    const among = count > faults.length ? ` (${faults.length} of ${count} faults)` : "";
    return { when: `during ${ALL_OF.format(faults)}${among}`, summary, faults, reads };
  });
  const loaded = periods.filter(({ summary }) => isLoaded(summary));
  const ranked = (loaded.length > 0 ? loaded : periods).toSorted(
    (a, b) =>
      Number(hasStopped(b.summary)) - Number(hasStopped(a.summary)) ||
      wholeSeconds(b.reads) - wholeSeconds(a.reads) ||
      errorsOf(b.summary.classes) - errorsOf(a.summary.classes) ||
      slowestMedianNs(b.summary) - slowestMedianNs(a.summary),
  );
  return ranked[0] ?? null;
}

/** The measure `staleness` of these reads; null if there were none. */
export function stalenessNs(rows: readonly StalenessSummary<string>[]): number | null {
  return rows.length === 0 ? null : rows.reduce((ns, { stale, worstNs }) => Math.max(ns, stale > 0 ? worstNs : 0), 0);
}

export function errorsOf(classes: readonly ClassSummary[]): number {
  return sum(classes.map(({ failed, unknown }) => failed + unknown));
}

export function requestsOf(classes: readonly ClassSummary[]): number {
  return errorsOf(classes) + sum(classes.map(({ ok }) => ok));
}

/** Differences of milliseconds are noise, and must not outrank errors. */
function wholeSeconds(rows: readonly StalenessSummary<string>[]): number {
  return Math.floor((stalenessNs(rows) ?? 0) / 1e9);
}

function slowestMedianNs({ classes }: Measured): number {
  return Math.max(0, ...classes.flatMap(({ latency }) => latency.p50Ns ?? []));
}

function hasFaults({ faults }: NamedIntervalSummary): boolean {
  return faults.length > 0;
}

function isLoaded(summary: Measured): boolean {
  return requestsOf(summary.classes) >= REQUESTS_MIN;
}

function hasStopped(summary: Measured): boolean {
  return [summary, ...(summary.sides ?? [])].some(({ classes }) => classes.some((one) => isUnavailable(one, true)));
}
