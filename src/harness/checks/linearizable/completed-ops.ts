/** The successful operations that the linearizability check orders, with indexes that its stages share. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { WriteIndex } from "../index/key-writes.ts";
import { type Rows, sortedBy } from "../index/rows.ts";
import type { FreeRevisions } from "./key-model.ts";

export class CompletedOps {
  readonly index: WriteIndex;
  /** The rows of the successful operations, in history order. */
  readonly rows: Rows;
  readonly byRevision: Rows;
  /** Reads that returned a mod or create revision which no acknowledged write claims. */
  readonly unclaimed: Rows;

  constructor(index: WriteIndex, rows: Rows) {
    const { operations } = index;
    const { revision, modRevision, createRevision } = operations;
    this.index = index;
    this.rows = rows;
    this.byRevision = sortedBy(rows, (row) => revision.get(row));
    this.unclaimed = rows.filter(
      (row) =>
        operations.hasValue(row) && (index.owner(modRevision.get(row)) < 0 || index.owner(createRevision.get(row)) < 0),
    );
  }
}

/** Returns a function that counts the revisions in a range that no acknowledged write claims and no read returned. */
export function freeRevisions({ index, unclaimed }: CompletedOps): FreeRevisions {
  const { modRevision, createRevision } = index.operations;
  const observed = new Set<number>();
  for (const row of unclaimed)
    for (const column of [modRevision, createRevision])
      if (index.owner(column.get(row)) < 0) observed.add(column.get(row));
  const claims = index.claims();
  const others = Float64Array.from(observed).sort();
  const below = (revision: number): number =>
    partitionPoint(claims, (claim) => claim < revision) + partitionPoint(others, (claim) => claim < revision);
  return (lower, upper) => (upper === Infinity ? Infinity : upper - lower - 1 - (below(upper) - below(lower + 1)));
}
