/** One response that cannot be right, and its finding: the requests that prove it, as data and in a sentence. */

import type { WatcherRecord } from "../../model/history.ts";
import type { Deviation } from "../../model/store-traits.ts";
import type { CounterexampleStep, Finding } from "../../model/verdict.ts";
import type { AnomalyClass } from "../../policy/anomaly-classes.ts";
import { sentenceOf } from "../findings.ts";
import type { Proven } from "../gaps/proven.ts";
import { callOfRecord } from "../index/calls.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { Key } from "../model/store.ts";
import { stepOf } from "../steps.ts";

/** The checks that the reference model decides. */
export const MODEL_CHECKS = ["linearizable", "serializable", "lists", "watch", "converged"] as const;
export type ModelCheck = (typeof MODEL_CHECKS)[number];

/** A request or event as an index of `IndexedHistory`, or a record that has none. */
export type AnomalySource = number | WatcherRecord;

export interface Anomaly {
  readonly check: ModelCheck;
  readonly rule: string;
  /** The response that cannot be right, and the revision at which it is wrong. */
  readonly source: AnomalySource;
  readonly revision: number;
  /** The key whose state is wrong. */
  readonly key?: Key | undefined;
  /** False if another choice for the gaps, or a state that the history does not show, might remove the anomaly. */
  readonly isProven: Proven;
  /** Whether it is the latter. Default: the history hides a part of the state of `key` before `revision`. */
  readonly mayBeOutside?: boolean;
  /** The search does not aim to explain such a response. If it is not proven wrong, it counts as unchecked. */
  readonly isOptional?: boolean;
  /** Anomalies of one key and rule with the same signature show one deviation, and count once. */
  readonly signature?: string | undefined;
  /** Set for an event that a watch has skipped. `opensGap` holds for one event of each gap. */
  readonly missed?: { readonly watch: string; readonly opensGap: boolean };
  /** Only the revision in the response's header shows it: no key of the response is known to be wrong. */
  readonly isHeaderOnly?: boolean;
  /** The response shows the right write. Such anomalies are grouped apart, so that they cannot hide a wrong one. */
  readonly isRightWrite?: boolean;
  /** The deviation that would cover it, had the target declared it. Such anomalies are grouped apart too. */
  readonly deviation?: Deviation | undefined;
  /** Called for few anomalies, after all have been collected. */
  explain(): Explanation;
}

export interface Explanation {
  readonly class: AnomalyClass;
  /** The kind of response that is wrong, if the source is no request. */
  readonly shape?: string | undefined;
  /** Why the response is wrong. It follows "but". */
  readonly reason: string;
  /** The request that it contradicts, and others that the proof needs. Negative indexes are ignored. */
  readonly against?: AnomalySource | undefined;
  readonly context?: readonly AnomalySource[];
  /** The key that the steps show of a request with many. Default: the anomaly's. */
  readonly key?: Key;
  /**
   * Set if the store itself went wrong at this revision, which also makes later responses differ from the model: those
   * about the anomaly's key and `keys`, or all of them.
   */
  readonly cause?: {
    readonly revision: number;
    readonly scope: "key" | "store" | "revision";
    readonly keys?: readonly Key[];
  };
}

export function findingOf(
  history: IndexedHistory,
  { check, rule, source, key: wrongKey, deviation }: Anomaly,
  explanation: Explanation,
): Finding {
  const { against = -1, context = [], reason, key = wrongKey } = explanation;
  const sources = [...new Set([source, against, ...context])].filter((one) => typeof one !== "number" || one >= 0);
  // The events of one response have the same time, and the one that is contradicted came first.
  const ordered = sources
    .toReversed()
    .map((one) => ({ one, step: stepOf(typeof one === "number" ? history.record(one) : one, key?.name) }))
    .sort((a, b) => a.step.startNs - b.step.startNs);
  const steps = ordered.map(({ step }) => step);
  const wrong = ordered.findIndex(({ one }) => one === source);
  const other = against === source ? -1 : ordered.findIndex(({ one }) => one === against);
  const proof = other < 0 ? "" : `: ${sentenceOf(steps[other] as CounterexampleStep)}`;
  const heading = check === "watch" ? `${rule}: ${explanation.class}` : explanation.class;
  const { startNs } = steps[wrong] as CounterexampleStep;
  const record = typeof source === "number" ? history.record(source) : source;
  const isRequest = record.type === "operation" || record.type === "call" || record.type === "list";
  const shape = isRequest ? callOfRecord(record).call.kind : explanation.shape;
  return {
    text: `${heading}: ${sentenceOf(steps[wrong] as CounterexampleStep)}, but ${reason}${proof}`,
    operations: sources.flatMap((one) => ordered.find((each) => each.one === one)?.step.operation ?? []),
    atNs: startNs,
    rule,
    class: explanation.class,
    ...(shape !== undefined && { shape }),
    ...(deviation !== undefined && { deviation }),
    counterexample: { steps, conflict: { wrong, against: other < 0 ? null : other, reason } },
  };
}
