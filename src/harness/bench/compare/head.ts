/** The proof of a comparison's headline, and what to do next. */
import { shellLine } from "../../../base/shell-word.ts";
import { formatDuration, formatRate, NO_VALUE, plural } from "../../model/format.ts";
import { type NextStep, type ResultDocument, statusText, type Text } from "../../report/document/result.ts";
import { metricWords } from "../../report/text/metric-change.ts";
import type { Comparison, LimitResult } from "./comparison.ts";
import { limitSubject } from "./conclude.ts";
import { caveatNotes, limitText, namesOf, neededText, signed, valuesText } from "./text.ts";

const STATUSES = { pass: "PASS", fail: "FAIL", inconclusive: "INCONCLUSIVE" } as const;

/** Has a `proof` only if the limits alone have decided the outcome. */
export function comparisonHead(comparison: Comparison): Pick<ResultDocument, "proof" | "next" | "evidence"> {
  const { outcome, judged, pairs, tookMs } = comparison;
  // A failure ends the comparison, so the doubts beside it only say that it ended early.
  const causes = outcome.reasons.filter(({ kind }) => kind !== "inconclusive" || outcome.status !== "FAIL");
  const decisive = judged.filter(({ limit }) => causes.some(({ subject }) => subject === limitSubject(limit)));
  if (decisive.length < causes.length) {
    // Each summary already names its subject.
    const reasons = causes.map(({ source: _, ...reason }) => ({ ...reason, subject: "" }));
    const evidence = [...reasons, ...outcome.notes.filter(({ kind }) => kind === "warning")];
    const isBroken = causes.some(({ kind }) => kind === "violation" || kind === "crash" || kind === "liveness");
    const text =
      "Fix this failure first: the speed of a broken build means nothing. The report of its run has the evidence.";
    return { evidence, ...(isBroken && { next: [{ text }] }) };
  }
  const isPass = decisive.length === 0;
  const shown = isPass ? judged : decisive;
  const columns = [
    { title: "metric", kind: "name" } as const,
    ...namesOf(comparison),
    "change",
    "limit",
    ...(isPass ? ["result"] : []),
  ];
  const rows = shown.map((result) => [...limitRow(result), ...(isPass ? [decisionText(result)] : [])]);
  const basis = `Medians of ${plural(pairs.length, "pair")} of runs at ${loadText(comparison)}, in ${formatDuration(tookMs * 1e6)}.`;
  return {
    proof: [{ columns, rows }, ...caveatNotes(shown, pairs), basis],
    ...(decisive[0] && { next: stepsFor(decisive[0], comparison) }),
  };
}

function limitRow(result: LimitResult): readonly Text[] {
  const { figure, pairs, median, limit } = result;
  const values = pairs === 0 ? [NO_VALUE, NO_VALUE, NO_VALUE] : [...valuesText(result), signed(median)];
  return [metricWords(figure), ...values, limitText(limit)];
}

function stepsFor(result: LimitResult, { diagnosis }: Comparison): readonly NextStep[] {
  if (result.pairs === 0)
    return [{ text: "Raise `--duration` or the plan's rate, so that each run has enough samples of this metric." }];
  if (result.decision === "inconclusive")
    return [{ text: `Repeat it with a larger \`--budget\`: ${neededText(result)} would decide it.` }];
  const command = shellLine("faultline bisect PLAN --good OLD --bad NEW", ["--limit", result.limit.text]);

  return [
    ...(diagnosis?.server ? [{ text: 'Read "What moved in the server" in the report.' }] : []),
    { text: "If the change is intended, raise its `--limit`. Otherwise find the commit:", command },
  ];
}

/** The rate of the measured runs, and the delays that applied to them. */
export function loadText({ ratePerSecond, keptFaults }: Comparison): string {
  return `${formatRate(ratePerSecond)}${keptFaults === undefined ? "" : ` under ${keptFaults.join(", ")}`}`;
}

/** A limit that is not required may stay undecided in a pass. */
export function decisionText({ decision, limit }: LimitResult): Text {
  return decision === "inconclusive" && !limit.required
    ? { text: "undecided", style: "warning" }
    : statusText(STATUSES[decision]);
}
