/** The few measurements that the terminal shows of a run by default. detail.ts has those of `--verbose`. */

import { sum } from "../../base/sum.ts";
import { formatDuration, formatShare, NO_VALUE } from "../../harness/model/format.ts";
import { OPERATIONS } from "../../harness/model/operations.ts";
import { type CapacitySummary, hasSeveralHeals, type Samples } from "../../harness/model/samples.ts";
import { SIDES } from "../../harness/model/sides.ts";
import type { Verdict } from "../../harness/model/verdict.ts";
import type { Fact, ResultSection, TextBlock } from "../../harness/report/document/result.ts";
import { isBroken } from "../../harness/report/run/caveats.ts";
import { type Period, periodTable } from "../../harness/report/run/periods.ts";
import { checkText } from "../../harness/report/run/verdict-head.ts";
import { comparisonTexts, onlyClassOf } from "../../harness/report/text/comparison.ts";
import { healText } from "../../harness/report/text/episodes.ts";
import { steepestGrowthTexts } from "../../harness/report/text/growth.ts";
import { impactFacts } from "../../harness/report/text/impact/impacts.ts";
import { DASH_SENTENCE, isMarked, isState, MARK, MARK_SENTENCE } from "../../harness/report/text/indicative.ts";
import { peakText } from "../../harness/report/text/limit.ts";
import { comparesPeaks } from "../../harness/report/text/measured/read-cost.ts";
import { worstPlaceTexts } from "../../harness/report/text/places.ts";
import { relistFacts } from "../../harness/report/text/relist.ts";
import { thresholdSentence } from "../../harness/report/text/threshold.ts";
import { droppedFacts, electionFacts, failoverFacts, named, restoreFacts } from "./detail.ts";

const THRESHOLDS_MAX = 3;
const FAULT_NAMES_MAX = 2;
/** None after a violation or a crash, because the speed of a broken store would only distract. */
export function summarySections(samples: Samples, verdict: Verdict): readonly ResultSection[] {
  if (isBroken(verdict)) return [];
  const table = latencyBlocks(samples);
  const faults = faultFacts(samples);
  const hit = table.length === 0 ? undefined : samples.overview?.sides?.find(({ name }) => name === "hit");
  const measures = [
    // That a faulted member had errors and an outage is no news, and the table has the latencies of its side.
    ...(faults.length > 0 ? [] : (["outage", "errors"] as const)),
    // The line `slow` has the median of a member that is much slower still.
    ...(samples.slowMember === undefined ? (["p50"] as const) : []),
  ];
  const facts = [
    ...capacityFacts(samples),
    ...restartFacts(samples),
    ...(faults.length > 0 ? faults : electionFacts(samples)),
    ...relistFacts(samples),
    ...restoreFacts(samples),
    ...impactFacts(samples),
    ...named("worst", worstPlaceTexts(samples, measures, hit?.members, withMark)),
    ...failoverFacts(samples),
    // Beside any other outcome, growth and met thresholds could be taken for its cause.
    ...(verdict.outcome.status === "PASS" ? [...growthFacts(samples), ...thresholdFacts(verdict)] : []),
    ...droppedFacts(samples),
  ];
  // The table says nothing about an application, and little about a load outside the operation mix.
  const showsMix = table.length > 0 && samples.overview?.classes.length !== 0;
  const checks = verdict.checks.filter(
    ({ verdict, subject }) => verdict === "valid" && (subject === "application" || !showsMix),
  );
  return [checks.map(checkText), table, [{ facts }]].map((blocks) => ({
    only: ["terminal"],
    verbose: false,
    blocks,
  }));
}

function withMark(text: string, caveat: string | undefined): string {
  return caveat === undefined ? text : MARK + text;
}

function latencyBlocks(samples: Samples): readonly TextBlock[] {
  const { columns, periods } = periodTable(samples);
  const rows = briefRows(periods);
  if (rows.length === 0) return [];
  const legend = [
    ...(rows.flat().some(isMarked) ? [MARK_SENTENCE] : []),
    ...(rows.flat().includes(NO_VALUE) ? [DASH_SENTENCE] : []),
  ];
  return [{ columns: ["", { title: "request", kind: "name" }, ...columns], rows }, ...legend];
}

/**
 * The sentences under the verdict say what the hit members did not serve. If that leaves them a single row, it follows
 * those of the others.
 */
function briefRows(periods: readonly Period[]): Period["rows"] {
  const [hit, others] = SIDES.map((name) => periods.find(({ side }) => side === name));
  const [row, ...more] = hit?.rows.filter(([, first]) => !isState(first)) ?? [];
  if (hit === undefined || others === undefined || row === undefined || more.length > 0)
    return periods.flatMap(labelledRows);
  return periods.flatMap((period) => {
    if (period === hit) return [];
    return period === others ? [...labelledRows(others), [`  ${hit.who}`, ...row]] : labelledRows(period);
  });
}

/** A side's label goes below the period's name, because the two would not fit 80 columns side by side. */
function labelledRows({ name, who, rows }: Period): Period["rows"] {
  const labels = who === undefined ? [name] : [name, `  ${who}`];
  const length = Math.max(labels.length, rows.length);
  return Array.from({ length }, (_, i) => [labels[i] ?? "", ...(rows[i] ?? [])]);
}

function capacityFacts(samples: Samples): readonly Fact[] {
  const phases = samples.capacity.filter(({ classes }) => classes.length > 0);
  if (phases.length === 0) return [];
  const labels = phases.map((phase) => {
    const only = onlyClassOf(phase);
    return only === null ? `in ${phase.phase}` : OPERATIONS[only].label;
  });
  const areDistinct = new Set(labels).size === labels.length;
  const rates = phases.map((phase, i) =>
    capacityText(phase, areDistinct ? `${labels[i]}` : `in ${phase.phase}`, samples),
  );
  // The rates speak for themselves, unless the run cannot tell them apart.
  const isDecided = samples.comparisons?.every(({ faster }) => faster !== null) === true;
  // The sentences under the verdict have the rates of two read modes that are all that the run measured.
  return [
    ...named("peak", comparesPeaks(samples) ? [] : [rates.join(", ")]),
    ...named("ratio", isDecided ? [] : comparisonTexts(samples)),
  ];
}

function capacityText({ phase, classes }: CapacitySummary, label: string, samples: Samples): string {
  const errors = sum(classes.map(({ failed, unknown }) => failed + unknown));
  const share = errors === 0 ? "" : ` (${formatShare(errors, errors + sum(classes.map(({ ok }) => ok)))} errors)`;
  return `${peakText(sum(classes.map((one) => one.perSecond)), [phase], samples)} ${label}${share}`;
}

function faultFacts(samples: Samples): readonly Fact[] {
  const { stretches = [], recoveryNs } = samples;
  const names = [...new Set(stretches.flatMap(({ faults }) => faults))];
  if (names.length === 0) return [];
  const more = names.length > FAULT_NAMES_MAX ? ` and ${names.length - FAULT_NAMES_MAX} more` : "";
  // The recovery is that of faultline's own requests, and an application may take much longer.
  const recovered = samples.applications?.length ? "the store recovered" : "recovered";
  const notes = [
    samples.recoveryFrom && hasSeveralHeals(samples) && "at worst",
    samples.unrecovered && `without ${samples.unrecovered}`,
  ];
  const note = notes.flatMap((text) => (text ? `, ${text}` : [])).join("");
  const parts = [
    names.slice(0, FAULT_NAMES_MAX).join(", ") + more,
    ...electionFacts(samples).map(([, text]) => text),
    ...(recoveryNs === undefined
      ? []
      : [`${recovered} ${formatDuration(recoveryNs)} after ${healText(samples)}${note}`]),
  ];
  return [["faults", parts.join("; ")]];
}

function restartFacts({ outsideRestarts = [] }: Samples): readonly Fact[] {
  const texts = outsideRestarts.map(
    ({ member, count, lastNs }) =>
      `${member} ${count === 1 ? "" : `${count} times, last `}back at ${(lastNs / 1e9).toFixed(1)} s`,
  );
  return texts.length === 0 ? [] : [["restarts", texts.join("; ")]];
}

function growthFacts(samples: Samples): readonly Fact[] {
  const texts = steepestGrowthTexts(samples);
  return texts.length === 0 ? [] : [["growth", texts.join("; ")]];
}

/** In a run that has passed, a threshold that was not met has been waived. */
function thresholdFacts({ thresholds = [] }: Verdict): readonly Fact[] {
  const met = thresholds.filter(({ verdict }) => verdict === "met");
  const waived = thresholds.filter(({ verdict }) => verdict !== "met");
  return Object.entries({ met, waived }).flatMap(([label, results]) => {
    if (results.length <= THRESHOLDS_MAX) return named(label, results.map(thresholdSentence));
    const share = results.length === thresholds.length ? "all" : `${results.length} of`;
    return named(label, [`${share} ${thresholds.length} thresholds`]);
  });
}
