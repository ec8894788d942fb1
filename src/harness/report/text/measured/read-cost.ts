/** Says what a linearizable read costs over a serializable one. */

import { usedAllCores, wasLimitedByHost } from "../../../metrics/limits.ts";
import { type CaveatKind, caveatOf } from "../../../model/caveats.ts";
import { capitalize, formatDuration } from "../../../model/format.ts";
import {
  comparedKinds,
  kindsInBothModes,
  OPERATIONS,
  type OperationClass,
  type ReadKind,
  readClasses,
  readModeOf,
} from "../../../model/operations.ts";
import { type ClassSummary, type IntervalSummary, NO_LATENCY, type Samples } from "../../../model/samples.ts";
import type { Verdict } from "../../../model/verdict.ts";
import type { Baseline, Measured } from "../../service/baseline.ts";
import { onlyClassOf } from "../comparison.ts";
import { peakText } from "../limit.ts";
import { errorsOf } from "../requests.ts";
import { staleReads } from "./stale-reads.ts";

/** Medians that are closer than this share of the smaller one differ by chance. */
const SAME_SHARE = 0.05;
/** A member whose median is this many times another's, and longer by the margin, is not hidden in one value. */
const UNEVEN = { factor: 2, marginNs: 2e6 } as const;
/** The medians of fewer reads differ by more than that by chance, so they need the higher factor. */
const FEW_READS = { count: 100, factor: 5 } as const;
const MAY_BE_STALE = " (may be stale)";
/** What the sentences call one read of each kind. */
export const READ_NOUNS: Readonly<Record<ReadKind, string>> = { get: "read", range: "range read" };

/** What a sentence says after a linearizable and after a serializable read, about how current it is. */
type Freshness = readonly [linearizable: string, serializable: string];

/** One sentence for each kind of read that has a median or its own closed loops. The first explains the modes. */
export function readCostTexts(baseline: Baseline | null, samples: Samples, verdict: Verdict): readonly string[] {
  const promise = ` (must be current${staleReads(verdict).length > 0 ? ", but some in this run were not" : ""})`;
  const freshnessAt = (i: number): Freshness => (i === 0 ? [promise, MAY_BE_STALE] : ["", ""]);
  if (comparesPeaks(samples)) return peakKinds(samples).map((kind, i) => peaksText(kind, samples, freshnessAt(i)));
  // The latency of a closed loop depends on its number of clients, so one median of several loops says nothing.
  if (baseline === null || (samples.overview?.loop === "closed" && samples.capacity.length > 1)) return [];
  const { classes } = baseline.summary;
  const readsOf = (kind: ReadKind): readonly ClassSummary[] =>
    readClasses(kind).flatMap((name) => classes.find((one) => one.class === name && one.latency.p50Ns !== null) ?? []);
  return comparedKinds(classes.map((one) => one.class))
    .filter((kind) => readsOf(kind).length > 0)
    .map((kind, i) => mediansText(kind, readsOf(kind), baseline, freshnessAt(i)));
}

/** `reads` has one mode or both, the linearizable one first. */
function mediansText(
  kind: ReadKind,
  reads: readonly ClassSummary[],
  { when, summary }: Baseline,
  [current, stale]: Freshness,
): string {
  const [subject, other] = reads.map(
    (one) => `a ${readModeOf(one.class)} ${READ_NOUNS[kind]}${OPERATIONS[one.class].serializable ? stale : current}`,
  );
  const [firstNs, secondNs] = reads.map(({ latency }) => latency.p50Ns) as [number, number?];
  const [first, second] = reads.map((one) => unevenText(one.class, summary));
  const median = `${subject} took ${first ?? formatDuration(firstNs)} at the median`;
  const against = (ns: number): string =>
    !first && !second && areSame(firstNs, ns) ? "about as long as" : `against ${second ?? formatDuration(ns)} for`;
  const text = secondNs === undefined ? median : `${median}, ${against(secondNs)} ${other}`;
  return capitalize(`${when === null ? "" : `${when}, `}${text}${doubtText(summary, reads)}`);
}

/** Such as "1.20 ms (n1) to 81.0 ms (n3)". Null if the members' medians are close enough for one value. */
function unevenText(name: OperationClass, { places = [] }: Measured): string | null {
  const medians = places
    .filter((place) => place.members.includes(place.name))
    .flatMap((place) => {
      const { p50Ns: ns, count } = place.classes.find((one) => one.class === name)?.latency ?? NO_LATENCY;
      return ns === null ? [] : { member: place.name, ns, count };
    })
    .sort((a, b) => a.ns - b.ns);
  const [low, high] = [medians[0], medians.at(-1)];
  if (!low || !high) return null;
  const { factor } = Math.min(low.count, high.count) < FEW_READS.count ? FEW_READS : UNEVEN;
  if (high.ns < Math.max(factor * low.ns, low.ns + UNEVEN.marginNs)) return null;
  return [low, high].map(({ member, ns }) => `${formatDuration(ns)} (${member})`).join(" to ");
}

/** Whether the run measured nothing but one closed loop of each read mode, of gets, of ranges or of both. */
export function comparesPeaks(samples: Samples): boolean {
  const { overview, capacity } = samples;
  const isFlawless = capacity.every(({ classes }) => errorsOf(classes) === 0);
  const loops = 2 * peakKinds(samples).length;
  return overview?.loop === "closed" && loops > 0 && capacity.length === loops && isFlawless;
}

function peakKinds({ capacity }: Samples): readonly ReadKind[] {
  return kindsInBothModes(capacity.map(onlyClassOf));
}

function peaksText(kind: ReadKind, samples: Samples, [current, stale]: Freshness): string {
  const loops = readClasses(kind).flatMap((name) =>
    samples.capacity.flatMap(({ phase, classes: [one] }) =>
      one?.class === name ? { phase, rate: one.perSecond } : [],
    ),
  );
  const [strict, local] = loops.map(({ phase, rate }) => peakText(rate, [phase], samples));
  const comparison = samples.comparisons?.find((one) =>
    loops.every(({ phase }) => phase === one.phase || phase === one.versus),
  );
  const undecided = comparison?.faster === null ? "; this run cannot tell the two apart" : "";
  const caveat = comparison === undefined ? "; their order may explain a difference" : undecided;
  const reads = `${READ_NOUNS[kind]}s`;
  return `In closed loops, linearizable ${reads}${current} reached ${strict}, against ${local} for serializable ${reads}${stale}${caveat}`;
}

function areSame(ns: number, otherNs: number): boolean {
  return Math.abs(ns - otherNs) < SAME_SHARE * Math.min(ns, otherNs);
}

/** The clause that says which of the medians of `reads` may be too high. Empty if none is in doubt. */
function doubtText(summary: Measured, reads: readonly ClassSummary[]): string {
  const ofHost = hostDoubtOf(summary);
  const [first, second] = reads.filter(({ latency }) => ofHost !== null || latency.indicative?.includes("p50"));
  if (first === undefined) return "";
  const mode = readModeOf(first.class);
  const which = reads.length === 1 ? "that" : second === undefined ? `the ${mode} median` : "both medians";
  return `; ${which} may be too high, because ${caveatOf(ofHost ?? "generator-late", "").cause}`;
}

function hostDoubtOf(summary: Measured): CaveatKind | null {
  if (!isInterval(summary)) return null;
  if (wasLimitedByHost(summary)) return "host-stall";
  return usedAllCores(summary) ? "all-cores" : null;
}

function isInterval(summary: Measured): summary is IntervalSummary {
  return summary.durationNs !== undefined;
}
