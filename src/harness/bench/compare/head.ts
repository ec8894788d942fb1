/** A comparison's headline, its proof, and what to do next. */

import { shellWord } from "../../../base/shell-word.ts";
import { formatDuration, formatRate, NO_VALUE, plural } from "../../model/format.ts";
import { asShown } from "../../model/wording.ts";
import { type NextStep, type ResultDocument, statusText, type Text } from "../../report/document/result.ts";
import { metricWords } from "../../report/text/metric-change.ts";
import { limitText, signed } from "../../report/text/paired-change.ts";
import type { Comparison, LimitResult } from "./comparison.ts";
import { limitSubject } from "./conclude.ts";
import { budgetMsFor } from "./schedule.ts";
import { changeSentence, namesOf, neededText, pairCaveats, proofText, regressionText, valuesText } from "./text.ts";

const STATUSES = { pass: "PASS", fail: "FAIL", inconclusive: "INCONCLUSIVE" } as const;
export const PAIRING = "A change is estimated within pairs, so it need not match the two medians.";

/** Gives the command that bisects the compared builds for a limit. Absent if no history lies between them. */
export type BisectCommand = (limit: string) => string;

/** The displayed headline, which names the one change that matters most. */
export function answerText(comparison: Comparison): string {
  const { outcome, judged, headline } = asShown(comparison);
  const [a, b] = namesOf(comparison);
  const having = (decision: LimitResult["decision"]): readonly LimitResult[] =>
    judged.filter((one) => one.decision === decision);
  const decisive = judged.find(({ limit }) => limitSubject(limit) === outcome.reasons[0]?.subject);
  if (outcome.status === "PASS") {
    // A metric can have both a percentage and a factor.
    const passed = new Set(having("pass").map(({ figure }) => figure));
    const within = plural(passed.size, "metric is within its limit", "metrics are within their limits");
    const undecided = having("inconclusive").map(({ figure }) => metricWords(figure));
    const rest = undecided.length === 0 ? "" : `; inconclusive: ${undecided.join(", ")}`;
    return `No regression in ${b} against ${a}: ${within}${rest}`;
  }
  if (decisive === undefined) return headline;
  if (decisive.decision === "inconclusive") {
    const { pairs, limit } = decisive;
    const why =
      pairs === 0 ? "" : `, and ${plural(pairs, "pair")} of runs cannot decide its limit of ${limitText(limit)}`;
    return `Cannot tell whether ${b} is worse than ${a}: ${changeSentence(decisive)}${why}`;
  }
  const size = ({ median }: LimitResult): number => Math.abs(Math.log1p(median));
  const [worst = decisive, ...others] = having("fail").toSorted((one, other) => size(other) - size(one));
  const rest = others.length === 0 ? "" : `, and ${plural(others.length, "more metric")} regressed`;
  return `${regressionText(a, b)}: ${changeSentence(worst)}${rest}`;
}

/** Has a `proof` only if the limits alone have decided the outcome. */
export function comparisonHead(
  comparison: Comparison,
  bisect?: BisectCommand,
): Pick<ResultDocument, "proof" | "caveats" | "explainsDoubts" | "next" | "evidence"> {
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
    return { evidence, caveats: pairCaveats(judged, pairs), ...(isBroken && { next: [{ text }] }) };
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
    proof: [{ columns, rows }, basis, PAIRING],
    caveats: pairCaveats(shown, pairs),
    explainsDoubts: true,
    ...(decisive[0] && { next: stepsFor(decisive[0], comparison, bisect) }),
  };
}

function limitRow(result: LimitResult): readonly Text[] {
  const { figure, pairs, median, limit } = result;
  const values = pairs === 0 ? [NO_VALUE, NO_VALUE, NO_VALUE] : [...valuesText(result), signed(median)];
  return [metricWords(figure), ...values, limitText(limit)];
}

function stepsFor(result: LimitResult, { diagnosis, pairs }: Comparison, bisect?: BisectCommand): readonly NextStep[] {
  const isOpenFactor = result.decision === "inconclusive" && result.limit.factor !== undefined;
  if (result.pairs === 0 || (isOpenFactor && result.pairs < pairs.length))
    return [{ text: "Raise `--duration` or the plan's rate, so that each run has enough samples of this metric." }];
  if (isOpenFactor) return [{ text: `It was ${proofText(result)}. Repeat the comparison on a quieter host.` }];
  if (result.decision === "inconclusive") return [{ text: budgetAdvice(result) }];
  const advice = "If the change is intended, raise its `--limit`. Otherwise find the commit";
  const { text: limit } = result.limit;
  return [
    ...(diagnosis?.server ? [{ text: 'Read "What moved in the server" in the report.' }] : []),
    bisect === undefined
      ? {
          text: `${advice}: give \`faultline bisect\` both builds as commits or releases, and \`--limit ${shellWord(limit)}\`.`,
        }
      : { text: `${advice}:`, command: bisect(limit) },
  ];
}

function budgetAdvice(result: LimitResult): string {
  const needed = `Deciding it takes ${neededText(result)}`;
  const budgetMs = budgetMsFor(result.pairs + (result.pairsNeeded ?? 1));
  return budgetMs === null
    ? `${needed}, which no budget allows. Use a quieter host, a longer \`--duration\` or another \`--limit\`.`
    : `${needed}: repeat it with \`--budget ${Math.ceil(budgetMs / 60_000)}m\` or more.`;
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
