/** Turns an anomaly into a finding: the requests that prove it as data, and the same in one sentence. */
import type { CounterexampleStep, Finding } from "../../model/verdict.ts";
import { sentenceOf } from "../findings.ts";
import type { HistoryIndex } from "../index/history.ts";
import { stepOf } from "../steps.ts";
import type { Anomaly, Explanation } from "./anomalies.ts";

export function findingOf(
  evidence: HistoryIndex,
  { check, rule, source, key }: Anomaly,
  explanation: Explanation,
): Finding {
  const { against = -1, context = [], reason } = explanation;
  const sources = [...new Set([source, against, ...context])].filter((one) => typeof one !== "number" || one >= 0);
  // The events of one response have the same time, and the one that is contradicted came first.
  const ordered = sources
    .toReversed()
    .map((one) => ({ one, step: stepOf(typeof one === "number" ? evidence.record(one) : one, key?.name) }))
    .sort((a, b) => a.step.startNs - b.step.startNs);
  const steps = ordered.map(({ step }) => step);
  const wrong = ordered.findIndex(({ one }) => one === source);
  const other = against === source ? -1 : ordered.findIndex(({ one }) => one === against);
  const proof = other < 0 ? "" : `: ${sentenceOf(steps[other] as CounterexampleStep)}`;
  // Suites and hunts recognize a watch failure by the rule's name at the start of the text.
  const heading = check === "watch" ? `${rule}: ${explanation.class}` : explanation.class;
  const { startNs } = steps[wrong] as CounterexampleStep;
  return {
    text: `${heading}: ${sentenceOf(steps[wrong] as CounterexampleStep)}, but ${reason}${proof}`,
    operations: sources.flatMap((one) => ordered.find((each) => each.one === one)?.step.operation ?? []),
    atNs: startNs,
    rule,
    class: explanation.class,
    counterexample: { steps, conflict: { wrong, against: other < 0 ? null : other, reason } },
  };
}
