import type { OperationRecord, OperationResponse } from "../../model/history.ts";
import type { StoreFacts } from "../index/key-writes.ts";
import type { Rows } from "../index/rows.ts";

/** An operation that was answered. */
export interface Answered {
  readonly operation: OperationRecord;
  readonly response: OperationResponse;
  /** It changed the store, and its revision is that of no write called before it. */
  readonly isOwner: boolean;
}

export interface KeyWrite {
  readonly revision: number;
  readonly kind: "put" | "delete";
  readonly value: string;
  /** It deleted the key before it put it. */
  readonly isAnew: boolean;
}

/** One key's operations as records, for a search that has to look at all of them. */
export interface KeyRecords {
  readonly key: string;
  /** In the order of the history. */
  readonly answered: readonly Answered[];
  /** Acknowledged writes by revision. */
  readonly writes: readonly KeyWrite[];
  /** In the order of their starts. */
  readonly unknownPuts: readonly OperationRecord[];
  readonly unknownDeletes: readonly OperationRecord[];
}

/** `rows`: its answered operations that are to be put in order; at least one. */
export function recordsOf(rows: Rows, facts: StoreFacts): KeyRecords {
  const { operations } = facts;
  const { texts, revision } = operations;
  const key = operations.key.get(rows[0] as number);
  const { first, end, unknownPuts, unknownDeletes } = facts.ofKey(key);
  const record = (row: number): OperationRecord => operations.record(row);
  return {
    key: texts.keys.text(key),
    answered: Array.from(rows, (row) => {
      const operation = record(row);
      const { response } = operation.outcome as { readonly response: OperationResponse };
      const isOwner = operations.changesStore(row) && facts.ownerRow(revision.get(row)) === row;
      return { operation, response, isOwner };
    }),
    writes: Array.from(facts.rows.subarray(first, end), (row) => {
      const isPut = !operations.isDelete(row);
      const value = isPut ? texts.values.text(operations.value.get(row)) : "";
      return {
        revision: revision.get(row),
        kind: isPut ? "put" : "delete",
        value,
        isAnew: operations.recreatesKey(row),
      };
    }),
    unknownPuts: unknownPuts.map(record),
    unknownDeletes: unknownDeletes.map(record),
  };
}

/** A put, or a delete that found something: the revisions of all others are those of reads. */
export function changesStore(response: OperationResponse): boolean {
  return response.kind === "put" || (response.kind === "delete" && response.deleted > 0);
}
