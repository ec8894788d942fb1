/** Says what a linearizable read costs over a serializable one. */

import { usedAllCores, wasLimitedByHost } from "../../../metrics/limits.ts";
import { type CaveatKind, caveatOf } from "../../../model/caveats.ts";
import { capitalize, formatDuration } from "../../../model/format.ts";
import type { OperationClass } from "../../../model/operations.ts";
import type { ClassSummary, IntervalSummary, Samples } from "../../../model/samples.ts";
import type { CheckResult, Finding, Verdict } from "../../../model/verdict.ts";
import { onlyClassOf } from "../comparison.ts";
import { peakText } from "../limit.ts";
import { type Baseline, errorsOf, type Measured } from "./periods.ts";

/** Medians that are closer than this share of the smaller one differ by chance. */
const SAME_SHARE = 0.05;
const READ_MODES = ["get-linearizable", "get-serializable"] as const;
const MAY_BE_STALE = "(may be stale)";

/** Null if no read has a median or a closed loop of its own. */
export function readCostText(baseline: Baseline | null, samples: Samples, verdict: Verdict): string | null {
  const promise = `(must be current${staleReads(verdict).length > 0 ? ", but some were not" : ""})`;
  if (comparesPeaks(samples)) return peaksText(samples, promise);
  // The latency of a closed loop depends on its number of clients, so one median of several loops says nothing.
  if (baseline === null || (samples.overview?.loop === "closed" && samples.capacity.length > 1)) return null;
  const { when, summary } = baseline;
  const [strict, local] = READ_MODES.map((name) =>
    summary.classes.find((one) => one.class === name && one.latency.p50Ns !== null),
  );
  const reads = [strict ?? [], local ?? []].flat();
  if (reads.length === 0) return null;
  const [subject, other] = [`a linearizable read ${promise}`, `a serializable read ${MAY_BE_STALE}`];
  const [firstNs, secondNs] = reads.map(({ latency }) => latency.p50Ns) as [number, number?];
  const median = `${strict === undefined ? other : subject} took ${formatDuration(firstNs)} at the median`;
  const text = secondNs === undefined ? median : `${median}, ${differenceText(firstNs, secondNs)} ${other}`;
  return capitalize(`${when === null ? "" : `${when}, `}${text}${doubtText(summary, reads)}`);
}

/** Whether the run measured nothing but one closed loop of each read mode. */
export function comparesPeaks({ overview, capacity }: Samples): boolean {
  const isMeasured = (name: OperationClass): boolean => capacity.some((one) => onlyClassOf(one) === name);
  const isFlawless = capacity.every(({ classes }) => errorsOf(classes) === 0);
  return overview?.loop === "closed" && capacity.length === 2 && isFlawless && READ_MODES.every(isMeasured);
}

function peaksText(samples: Samples, promise: string): string {
  const [strict, local] = READ_MODES.flatMap((name) =>
    samples.capacity.flatMap(({ phase, classes: [one] }) =>
      one?.class === name ? peakText(one.perSecond, [phase], samples) : [],
    ),
  );
  const [comparison] = samples.comparisons ?? [];
  const undecided = comparison?.faster === null ? "; this run cannot tell the two apart" : "";
  const caveat = comparison === undefined ? "; their order may explain a difference" : undecided;
  return `In closed loops, linearizable reads ${promise} reached ${strict}, against ${local} for serializable reads ${MAY_BE_STALE}${caveat}`;
}

/** The findings in which a linearizable read returned an old value. */
export function staleReads({ checks }: Verdict): readonly Finding[] {
  return checks.flatMap((check) => check.findings.filter((finding) => isStaleLinearizableRead(check, finding)));
}

export function isStaleLinearizableRead(check: CheckResult | null, finding: Finding): boolean {
  return check?.check === "linearizable" && finding.class === "stale read";
}

function differenceText(ns: number, otherNs: number): string {
  const difference = Math.abs(ns - otherNs);
  if (difference < SAME_SHARE * Math.min(ns, otherNs)) return "about as long as";
  return `against ${formatDuration(otherNs)} for`;
}

/** The clause that says which of the medians of `reads` may be too high. Empty if none is in doubt. */
function doubtText(summary: Measured, reads: readonly ClassSummary[]): string {
  const ofHost = hostDoubtOf(summary);
  const [first, second] = reads.filter(({ latency }) => ofHost !== null || latency.indicative?.includes("p50"));
  if (first === undefined) return "";
  const mode = first.class === "get-linearizable" ? "linearizable" : "serializable";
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
