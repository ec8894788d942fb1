/** Materializes the operations of one key as records, for the linearizability search. */
import type { OperationRecord, OperationResponse } from "../../model/history.ts";
import type { WriteIndex } from "../index/key-writes.ts";
import type { Rows } from "../index/rows.ts";

/** A successful operation with its response. */
export interface Completed {
  readonly operation: OperationRecord;
  readonly response: OperationResponse;
  /** Whether the operation changed the store, with a revision that no earlier write claims. */
  readonly isOwner: boolean;
}

export interface KeyWrite {
  readonly revision: number;
  readonly kind: "put" | "delete";
  readonly value: string;
  /** Whether the write deleted the key before putting it. */
  readonly recreates: boolean;
}

/** All operations of one key that the search needs. */
export interface KeyRecords {
  readonly key: string;
  /** The key's successful operations, in history order. */
  readonly completed: readonly Completed[];
  /** Acknowledged writes in revision order. */
  readonly writes: readonly KeyWrite[];
  /** Puts of unknown outcome in order of start time. `unknownDeletes` is the same for deletes. */
  readonly unknownPuts: readonly OperationRecord[];
  readonly unknownDeletes: readonly OperationRecord[];
}

/**
 * Builds one key's records from `rows`, its successful operations that must be linearized. There must be at least one.
 */
export function recordsOf(rows: Rows, index: WriteIndex): KeyRecords {
  const { operations } = index;
  const { texts, revision } = operations;
  const key = operations.key.get(rows[0] as number);
  const { first, end, unknownPuts, unknownDeletes } = index.ofKey(key);
  const record = (row: number): OperationRecord => operations.record(row);
  return {
    key: texts.keys.text(key),
    completed: Array.from(rows, (row) => {
      const operation = record(row);
      const { response } = operation.outcome as { readonly response: OperationResponse };
      const isOwner = operations.changesStore(row) && index.ownerRow(revision.get(row)) === row;
      return { operation, response, isOwner };
    }),
    writes: Array.from(index.rows.subarray(first, end), (row) => {
      const isPut = !operations.isDelete(row);
      const value = isPut ? texts.values.text(operations.value.get(row)) : "";
      return {
        revision: revision.get(row),
        kind: isPut ? "put" : "delete",
        value,
        recreates: operations.recreatesKey(row),
      };
    }),
    unknownPuts: unknownPuts.map(record),
    unknownDeletes: unknownDeletes.map(record),
  };
}

/** Whether the operation created a revision: a put, or a delete that removed a key. */
export function changesStore(response: OperationResponse): boolean {
  return response.kind === "put" || (response.kind === "delete" && response.deleted > 0);
}
