/** The few measurements that the terminal shows of a run by default. detail.ts has those of `--verbose`. */

import { sum } from "../../base/sum.ts";
import { formatDuration, formatShare, NO_VALUE } from "../../harness/model/format.ts";
import { OPERATIONS } from "../../harness/model/operations.ts";
import { type CapacitySummary, hasSeveralHeals, type Samples } from "../../harness/model/samples.ts";
import type { Verdict } from "../../harness/model/verdict.ts";
import type { Fact, ResultSection, TextBlock } from "../../harness/report/document/result.ts";
import { isBroken } from "../../harness/report/run/caveats.ts";
import { DURING_FAULTS, highestText, type Period, periodTable } from "../../harness/report/run/periods.ts";
import { checkText } from "../../harness/report/run/verdict-head.ts";
import { comparisonTexts, onlyClassOf } from "../../harness/report/text/comparison.ts";
import { healText } from "../../harness/report/text/episodes.ts";
import { steepestGrowthTexts } from "../../harness/report/text/growth.ts";
import { impactFacts } from "../../harness/report/text/impact/impacts.ts";
import {
  BOTH_MARKS_TEXT,
  DASH_SENTENCE,
  ERRORS_SENTENCE,
  hasErrors,
  isMarked,
  isState,
  MARK,
  MARK_SENTENCE,
} from "../../harness/report/text/indicative.ts";
import { peakText } from "../../harness/report/text/limit.ts";
import { comparesPeaks } from "../../harness/report/text/measured/read-cost.ts";
import { worstPlaceTexts } from "../../harness/report/text/places.ts";
import { relistFacts } from "../../harness/report/text/relist.ts";
import { thresholdSentence } from "../../harness/report/text/threshold.ts";
import { droppedFacts, electionFacts, failoverFacts, named, restoreFacts } from "./detail.ts";

const THRESHOLDS_MAX = 3;
const FAULT_NAMES_MAX = 2;
/** The label, the rate and the median. */
const CONDENSED_CELLS = 3;

/** None after a violation or a crash, because the speed of a broken store would only distract. */
export function summarySections(samples: Samples, verdict: Verdict): readonly ResultSection[] {
  if (isBroken(verdict)) return [];
  const table = latencyBlocks(samples, verdict);
  const faults = faultFacts(samples);
  const hit = table.length === 0 ? undefined : samples.overview?.sides?.find(({ name }) => name === "hit");
  const measures = [
    // That a faulted member had errors and an outage is no news, and the table has its latencies.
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
  // A legend already parts the table from the facts.
  const parts = table.length > 1 ? [[...table, { facts }]] : [table, [{ facts }]];
  return [checks.map(checkText), ...parts].map((blocks) => ({
    only: ["terminal"],
    verbose: false,
    blocks,
  }));
}

function withMark(text: string, caveat: string | undefined): string {
  return caveat === undefined ? text : MARK + text;
}

function latencyBlocks(samples: Samples, verdict: Verdict): readonly TextBlock[] {
  const { columns, periods } = periodTable(samples, verdict);
  const rows = [...Map.groupBy(periods, ({ name }) => name)].flatMap(([name, parts]) => periodRows(name, parts));
  if (rows.length === 0) return [];
  const cells = rows.flat();
  const marks = [...(cells.some(hasErrors) ? [ERRORS_SENTENCE] : []), ...(cells.some(isMarked) ? [MARK_SENTENCE] : [])];
  const legend = [
    ...(marks.length > 1 ? [BOTH_MARKS_TEXT] : marks),
    ...(cells.includes(NO_VALUE) ? [DASH_SENTENCE] : []),
    highestText(periods) ?? [],
  ].flat();
  return [{ columns: ["", { title: "request", kind: "name" }, ...columns], rows }, ...legend];
}

/**
 * The parts of one period, each with its members below the period's name, because the two would not fit 80 columns side
 * by side. A part with a single row of values follows the others.
 */
function periodRows(name: string, parts: readonly Period[]): Period["rows"] {
  const condensed = parts.map((part) => (part === parts.at(-1) ? part : condense(part)));
  const isBrief = (part: Period): boolean =>
    part !== parts.at(-1) && part.rows.length === 1 && !isState(part.rows[0]?.[1]);
  const shown = [...condensed.filter((part) => !isBrief(part)), ...condensed.filter(isBrief)];
  // The names of faults can be of any length, so they get a line of their own.
  const hasHeading = name !== DURING_FAULTS && parts.some(({ group }) => group !== undefined);
  const rows = shown.flatMap(({ who, rows: own }, i) => {
    const isNamed = i === 0 && !hasHeading;
    const labels = [...(isNamed ? [name] : []), ...(who === undefined ? [] : [`  ${who}`])];
    // A single row belongs beside its members, and not beside the period's name.
    const padded = own.length < labels.length ? [[], ...own] : own;
    return padded.map((row, line) => [labels[line] ?? "", ...row]);
  });
  return hasHeading ? [[{ text: name, spansRow: true }], ...rows] : rows;
}

/** Members that went on serving one thing, without errors, and stopped all else get one row that says so. */
function condense(part: Period): Period {
  const { group, rows } = part;
  const [row, other] = rows.filter(([, first]) => !isState(first));
  const hasStoppedAllElse = group?.members.every(({ services }) => services.length === group.stopped.length + 1);
  if (row === undefined || other !== undefined || rows.length === 1 || !hasStoppedAllElse || row.some(hasErrors))
    return part;
  const note = { text: "all else unavailable", spansRow: true } as const;
  return { ...part, rows: [[...row.slice(0, CONDENSED_CELLS), note, ...row.slice(CONDENSED_CELLS + 1).map(() => "")]] };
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
