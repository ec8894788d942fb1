/** Checks that the key-value operations of a history are linearizable. */
import { Operations } from "../../history/operations.ts";
import { FINAL_PHASE, type OperationRecord } from "../../model/history.ts";
import type { CheckResult } from "../../model/verdict.ts";
import { hasAnyOperation } from "../../plan/checks.ts";
import { anomalies, count, Findings } from "../findings.ts";
import { WriteIndex } from "../index/key-writes.ts";
import { groupedBy, type Rows, rowsWhere } from "../index/rows.ts";
import type { CheckKind } from "../kind.ts";
import { CompletedOps, freeRevisions } from "./completed-ops.ts";
import { keysOutOfOrder } from "./key-order.ts";
import { KeySearch } from "./key-search.ts";
import { type Budget, DEFAULT_STEPS, runPartitions } from "./partitions.ts";
import { ContentCheck } from "./read-contents.ts";
import { checkRevisions } from "./revisions.ts";
import { checkConditions } from "./txn-compares.ts";

export interface LinearizableOptions {
  /** The store's revision before the first operation. */
  readonly initialRevision: number;
  /** False if other clients write other keys, so that gaps in the revisions are legitimate. */
  readonly exclusive?: boolean;
  /** Also check serializable reads, as if they were linearizable. */
  readonly serializableToo?: boolean;
  /** Skip the search once any anomaly is found: fewer findings, the same verdict. */
  readonly verdictOnly?: boolean;
  /** True if the whole history is already known to be linearizable; see `CheckOptions`. */
  readonly isFullyLinearizable?: boolean;
  readonly budget?: Budget;
}

export const LINEARIZABLE: CheckKind = {
  name: "linearizable",
  label: "Linearizability",
  description: "Every acknowledged operation took effect at one instant between its request and its response.",
  whenEmpty: "No linearizable operation of the load succeeded",
  whyNotApplicable: () => null,
  isIdle: (plan) => !hasAnyOperation(plan, ({ serializable }) => !serializable),
  needsFinalReads: true,
  check: ({ operations, header }, { budget, isFullyLinearizable }) =>
    checkLinearizable(operations, {
      initialRevision: header.initialRevision,
      exclusive: header.exclusive ?? true,
      isFullyLinearizable: isFullyLinearizable(),
      budget,
    }),
};

/**
 * Checks that every acknowledged operation took effect at one instant between its request and its response. Each key is
 * searched separately (P-compositionality), one scan over all keys checks the revisions, and each read's result is
 * compared with the writes. An operation of unknown outcome may take effect at any later time or never.
 *
 * `invalid` is a proof. `valid` means that each key has a linearization and the revisions contradict none of them. The
 * check does not search for one global order that fills every revision gap with a write of unknown outcome.
 */
export function checkLinearizable(
  records: Operations | readonly OperationRecord[],
  options: LinearizableOptions,
): CheckResult {
  const operations = Operations.of(records);
  const { key, phase, texts } = operations;
  const index = WriteIndex.of(operations, options.initialRevision);
  const findings = new Findings();
  const successful = rowsWhere(
    operations.length,
    (row) => operations.isOk(row) && (options.serializableToo === true || !operations.isSerializable(row)),
  );
  const final = texts.phases.code(FINAL_PHASE);
  const isUsed: boolean[] = [];
  let finalReads = 0;
  for (const row of successful) {
    isUsed[key.get(row)] = true;
    if (phase.get(row) === final) finalReads++;
  }
  const keys = isUsed.filter(Boolean).length;
  const operationCount = successful.length - finalReads;
  const undecided = options.isFullyLinearizable === true ? 0 : findAnomalies(index, successful, options, findings);
  return findings.result(
    LINEARIZABLE,
    operationCount,
    undecided > 0 ? "unknown" : "valid",
    summarize({ operationCount, finalReads, unknown: index.unknownWrites.length, keys, undecided }, findings),
  );
}

/** Runs all stages and adds their findings. Returns the number of keys whose search ran out of budget. */
function findAnomalies(index: WriteIndex, successful: Rows, options: LinearizableOptions, findings: Findings): number {
  const { operations } = index;
  const { key } = operations;
  const { exclusive = true, budget = { steps: DEFAULT_STEPS, expired: () => false } } = options;
  // Keys that already have a more specific finding are not searched.
  const explained = new Set<number>();
  const blame = (row: number): void => {
    if (operations.isOk(row)) explained.add(key.get(row));
  };
  const completed = new CompletedOps(index, successful);
  checkRevisions(completed, exclusive, findings, blame);
  checkConditions(successful, index, findings, blame);
  const contents = new ContentCheck(index, findings);
  for (const row of successful) if (!contents.check(row)) blame(row);
  if (options.verdictOnly === true && findings.total > 0) return 0;
  const free = exclusive ? freeRevisions(completed) : () => Infinity;
  const outOfOrder = keysOutOfOrder(completed, free);
  const left = successful.filter((row) => outOfOrder.has(key.get(row)) && !explained.has(key.get(row)));
  const searches = groupedBy(left, (row) => key.get(row)).map((rows) => new KeySearch(rows, index, free));
  const verdicts = runPartitions(searches, budget);
  for (const [i, search] of searches.entries()) if (verdicts[i] === "invalid") search.explain(findings);
  return verdicts.filter((verdict) => verdict === "unknown").length;
}

interface Scope {
  readonly operationCount: number;
  /** Number of final reads by the harness. */
  readonly finalReads: number;
  readonly unknown: number;
  readonly keys: number;
  readonly undecided: number;
}

function summarize({ operationCount, finalReads, unknown, keys, undecided }: Scope, findings: Findings): string {
  const finals = finalReads === 0 ? "" : ` and ${count(finalReads, "final read")}`;
  const scope = `${count(operationCount, "operation")} on ${count(keys, "key")} (${count(unknown, "write")} of unknown outcome)${finals}`;
  if (findings.total > 0) return `${scope}: ${anomalies(findings.total)}.`;
  if (undecided > 0) return `${scope}: ${count(undecided, "key")} not checked within the search budget.`;
  return `${scope}: linearizable.`;
}
