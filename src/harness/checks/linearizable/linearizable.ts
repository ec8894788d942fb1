import { Operations } from "../../history/operations.ts";
import { FINAL_PHASE, type OperationRecord } from "../../model/history.ts";
import type { CheckResult } from "../../model/verdict.ts";
import { asksForAny } from "../../plan/checks.ts";
import { count, Findings } from "../findings.ts";
import { StoreFacts } from "../index/key-writes.ts";
import { groupedBy, type Rows, rowsWhere } from "../index/rows.ts";
import type { CheckKind } from "../kind.ts";
import { freeRevisions, Judged } from "./completed-ops.ts";
import { keysOutOfOrder } from "./key-order.ts";
import { KeySearch } from "./key-search.ts";
import { type Budget, DEFAULT_STEPS, runPartitions } from "./partitions.ts";
import { ContentCheck } from "./read-contents.ts";
import { checkRevisions } from "./revisions.ts";
import { checkConditions } from "./txn-compares.ts";

export interface LinearizableOptions {
  /** Revision of the store before the first operation. */
  readonly initialRevision: number;
  /** False when others write to the store too, under keys of their own: then revisions are missing for good reason. */
  readonly exclusive?: boolean;
  /** Judge serializable reads as if they had promised to be linearizable. */
  readonly serializableToo?: boolean;
  /** Stop at the first proof that the history is invalid: fewer findings, the same verdict. */
  readonly verdictOnly?: boolean;
  /** As `CheckOptions` have it; absent: not known. */
  readonly isAllInOrder?: boolean;
  readonly budget?: Budget;
}

export const LINEARIZABLE: CheckKind = {
  name: "linearizable",
  label: "Linearizable reads and writes",
  description: "Every acknowledged operation took effect at one moment between its call and its answer.",
  whenEmpty: "No linearizable operation of the load was answered",
  whyNotApplicable: () => null,
  isIdle: (plan) => !asksForAny(plan, ({ serializable }) => !serializable),
  needsFinalReads: true,
  check: ({ operations, header }, { budget, isAllInOrder }) =>
    checkLinearizable(operations, {
      initialRevision: header.initialRevision,
      exclusive: header.exclusive ?? true,
      isAllInOrder: isAllInOrder(),
      budget,
    }),
};

/**
 * Did every acknowledged operation take effect at one moment between its call and its answer? Each key is searched alone (keys
 * are independent: P-compositionality), one scan over the whole store judges the revisions, and what single reads show is
 * compared with what was written. Unknown outcomes may take effect any time or never (D9).
 *
 * Invalid is proof. Valid means: each key has an order and the revisions contradict none of them; whether one order of all keys
 * fills every revision that writes of unknown outcome left open is not searched.
 */
export function checkLinearizable(
  records: Operations | readonly OperationRecord[],
  options: LinearizableOptions,
): CheckResult {
  const operations = Operations.of(records);
  const { key, phase, texts } = operations;
  const facts = StoreFacts.of(operations, options.initialRevision);
  const findings = new Findings();
  const answered = rowsWhere(
    operations.length,
    (row) => operations.isOk(row) && (options.serializableToo === true || !operations.isSerializable(row)),
  );
  const final = texts.phases.code(FINAL_PHASE);
  const isAsked: boolean[] = [];
  let closing = 0;
  for (const row of answered) {
    isAsked[key.get(row)] = true;
    if (phase.get(row) === final) closing++;
  }
  const keys = isAsked.filter(Boolean).length;
  const asked = answered.length - closing;
  const undecided = options.isAllInOrder === true ? 0 : putInOrder(facts, answered, options, findings);
  return findings.result(
    LINEARIZABLE,
    asked,
    undecided > 0 ? "unknown" : "valid",
    summarize({ asked, closing, unknown: facts.unknownWrites.length, keys, undecided }, findings),
  );
}

/** Takes down what contradicts an order; returns of how many keys it is not known whether they have one. */
function putInOrder(facts: StoreFacts, answered: Rows, options: LinearizableOptions, findings: Findings): number {
  const { operations } = facts;
  const { key } = operations;
  const { exclusive = true, budget = { steps: DEFAULT_STEPS, expired: () => false } } = options;
  // What is explained in a plainer sentence is not said again as "cannot be put in order".
  const explained = new Set<number>();
  const blame = (row: number): void => {
    if (operations.isOk(row)) explained.add(key.get(row));
  };
  const judged = new Judged(facts, answered);
  checkRevisions(judged, exclusive, findings, blame);
  checkConditions(answered, facts, findings, blame);
  const contents = new ContentCheck(facts, findings);
  for (const row of answered) if (!contents.judge(row)) blame(row);
  if (options.verdictOnly === true && findings.total > 0) return 0;
  const free = exclusive ? freeRevisions(judged) : () => Infinity;
  const outOfOrder = keysOutOfOrder(judged, free);
  const left = answered.filter((row) => outOfOrder.has(key.get(row)) && !explained.has(key.get(row)));
  const searches = groupedBy(left, (row) => key.get(row)).map((rows) => new KeySearch(rows, facts, free));
  const verdicts = runPartitions(searches, budget);
  for (const [i, search] of searches.entries()) if (verdicts[i] === "invalid") search.explain(findings);
  return verdicts.filter((verdict) => verdict === "unknown").length;
}

interface Scope {
  readonly asked: number;
  /** Reads of the harness itself. */
  readonly closing: number;
  readonly unknown: number;
  readonly keys: number;
  readonly undecided: number;
}

function summarize({ asked, closing, unknown, keys, undecided }: Scope, findings: Findings): string {
  const own = closing === 0 ? "" : `, and ${count(closing, "read")} at the end`;
  const scope = `${count(asked, "operation")} on ${count(keys, "key")} (${count(unknown, "write")} of unknown outcome)${own}`;
  if (findings.total > 0) return `${scope}: ${count(findings.total, "contradiction")}.`;
  if (undecided > 0) return `${scope}: ${count(undecided, "key")} undecided within the budget.`;
  return `${scope}${own === "" ? "" : ","} took effect in an order that respects real time.`;
}
