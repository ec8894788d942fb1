/** The few measurements that the terminal shows of a run by default. detail.ts has those of `--verbose`. */

import { sum } from "../../base/sum.ts";
import { metricsOf } from "../../harness/metrics/metrics.ts";
import { formatCount, formatDuration, formatRate, formatShare, NO_VALUE, plural } from "../../harness/model/format.ts";
import { standardName } from "../../harness/model/metric.ts";
import { OPERATIONS } from "../../harness/model/operations.ts";
import type { CapacitySummary, IntervalSummary, LatencySummary, Samples } from "../../harness/model/samples.ts";
import type { Verdict } from "../../harness/model/verdict.ts";
import type { Fact, ResultSection, TextBlock } from "../../harness/report/document/result.ts";
import { comparisonTexts, onlyClassOf } from "../../harness/report/text/comparison.ts";
import { latencyText, legendFor, MARK } from "../../harness/report/text/indicative.ts";
import { worstPlaceTexts } from "../../harness/report/text/places.ts";
import { remarksText, thresholdSentence } from "../../harness/report/text/threshold.ts";
import { classesOf, droppedFacts, electionFacts, errorRate, failoverFacts, named, outageFacts } from "./detail.ts";
import { checkText } from "./verdict-document.ts";

/** More phases than this are shown together. */
const PHASES_MAX = 4;
const THRESHOLDS_MAX = 3;
const FAULT_NAMES_MAX = 2;
const LATENCIES = ["p50", "p99", "max"] as const;

type Period = readonly [name: string, summary: IntervalSummary | undefined];

/** None after a violation or a crash, because the speed of a broken store would only distract. */
export function summarySections(samples: Samples, verdict: Verdict): readonly ResultSection[] {
  if (verdict.outcome.reasons.some(({ kind }) => kind === "violation" || kind === "crash")) return [];
  const table = latencyBlocks(samples);
  const faults = faultFacts(samples);
  const facts = [
    ...capacityFacts(samples),
    ...(faults.length > 0 ? faults : electionFacts(samples)),
    ...outageFacts(samples),
    // That a faulted member had errors and an outage is no news.
    ...named("worst", worstPlaceTexts(samples, faults.length > 0 ? ["p50"] : undefined)),
    ...failoverFacts(samples),
    // Beside any other outcome, allowed staleness and met thresholds could be taken for its cause.
    ...(verdict.outcome.status === "PASS" ? [...stalenessFacts(verdict), ...metFacts(samples, verdict)] : []),
    ...droppedFacts(samples),
  ];
  // The table says nothing about an application, or about a load outside the operation mix.
  const checks = verdict.checks.filter(
    ({ verdict, subject }) => verdict === "valid" && (subject === "application" || table.length === 0),
  );
  return [checks.map(checkText), table, [{ facts }]].map((blocks) => ({ only: ["terminal"], verbose: false, blocks }));
}

/** The open-loop time: healthy and during faults, or else by phase. */
function periodsOf({ overview, healthy, stretches = [] }: Samples): readonly Period[] {
  if (overview?.loop === "open" && overview.conditions !== undefined) {
    const { healthy: before, faults, recovery } = overview.conditions;
    const during: Period = ["during faults", faults];
    if (healthy !== undefined) return [["healthy", healthy], during];
    return before === undefined ? [during, ["after faults", recovery]] : [["before faults", before], during];
  }
  const open = stretches.filter(({ loop, classes }) => loop === "open" && classes.length > 0);
  if (open.length > PHASES_MAX && overview !== undefined) return [[plural(open.length, "phase"), overview]];
  return open.map((interval) => [interval.name, interval]);
}

function latencyBlocks(samples: Samples): readonly TextBlock[] {
  const rows = periodsOf(samples).flatMap(([name, summary]) =>
    (summary === undefined ? [] : requestRows(summary)).map((row, i) => [i === 0 ? name : "", ...row]),
  );
  if (rows.length === 0) return [];
  const legend = [
    ...(rows.flat().includes(NO_VALUE) ? [`${NO_VALUE} too few samples`] : []),
    ...legendFor(rows).map(() => `${MARK} 10 % or more may be the load generator's own delay`),
  ];
  return [
    { columns: ["", { title: "request", kind: "name" }, "ok/s", ...LATENCIES, "errors"], rows },
    legend.join("; "),
  ];
}

function requestRows(summary: IntervalSummary): readonly (readonly string[])[] {
  const { classes, watchDelivery } = summary;
  const times = (latency: LatencySummary): string[] => LATENCIES.map((measure) => latencyText(latency, measure));
  const shown = classesOf([summary]);
  return [
    ...classes
      .filter((one) => shown.includes(one.class))
      .map((one) => [OPERATIONS[one.class].label, perSecond(one.perSecond), ...times(one.latency), errorRate(one)]),
    ...(watchDelivery.count === 0 ? [] : [["watch delivery", "", ...times(watchDelivery), ""]]),
  ];
}

function perSecond(rate: number): string {
  return formatRate(rate).replace("/s", "");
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
  return [["peak", rates.join(", ")], ...named("ratio", isDecided ? [] : comparisonTexts(samples))];
}

function capacityText({ phase, classes }: CapacitySummary, label: string, { environment }: Samples): string {
  const bound = environment.saturated?.some((one) => one.phase === phase) ? "at least " : "";
  const errors = sum(classes.map(({ failed, unknown }) => failed + unknown));
  const share = errors === 0 ? "" : ` (${formatShare(errors, errors + sum(classes.map(({ ok }) => ok)))} errors)`;
  return `${bound}${formatRate(sum(classes.map((one) => one.perSecond)))} ${label}${share}`;
}

function faultFacts(samples: Samples): readonly Fact[] {
  const { stretches = [], recoveryNs } = samples;
  const names = [...new Set(stretches.flatMap(({ faults }) => faults))];
  if (names.length === 0) return [];
  const more = names.length > FAULT_NAMES_MAX ? ` and ${names.length - FAULT_NAMES_MAX} more` : "";
  const parts = [
    names.slice(0, FAULT_NAMES_MAX).join(", ") + more,
    ...electionFacts(samples).map(([, text]) => text),
    ...(recoveryNs === undefined ? [] : [`recovered ${formatDuration(recoveryNs)} after the last heal`]),
  ];
  return [["faults", parts.join("; ")]];
}

/** The member whose serializable reads were the most stale during the faults. */
function stalenessFacts({ staleness }: Verdict): readonly Fact[] {
  const [worst] = staleness
    .filter(({ stale, window }) => stale > 0 && window === "during")
    .sort((a, b) => b.worstNs - a.worstNs);
  if (worst === undefined) return [];
  const { member, reads, outdated, worstNs, worstAgeNs } = worst;
  const text =
    outdated && worstAgeNs
      ? `${formatCount(outdated)} of ${formatCount(reads)} serializable reads on ${member} during faults returned a value that was up to ${formatDuration(worstAgeNs)} out of date`
      : `serializable reads on ${member} were up to ${formatDuration(worstNs)} behind during faults`;
  return [["stale", `${text}, which that mode allows`]];
}

function metFacts(samples: Samples, verdict: Verdict): readonly Fact[] {
  const { thresholds = [] } = verdict;
  if (thresholds.length === 0) return [];
  if (thresholds.length > THRESHOLDS_MAX) return [["met", `all ${thresholds.length} thresholds`]];
  const caveats = new Map(metricsOf(samples, verdict).map(({ name, caveat }) => [name, caveat]));
  return thresholds.map((result) => [
    "met",
    thresholdSentence(result, remarksText(result, caveats.get(standardName(result.figure)))),
  ]);
}
