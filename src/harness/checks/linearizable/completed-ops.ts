import { partitionPoint } from "../../../base/partition-point.ts";
import type { StoreFacts } from "../index/key-writes.ts";
import { type Rows, sortedBy } from "../index/rows.ts";
import type { FreeRevisions } from "./key-model.ts";

/** The answered operations that a check puts in order, and what several of its parts want to know of them. */
export class Judged {
  readonly facts: StoreFacts;
  /** In the order of the history. */
  readonly rows: Rows;
  readonly byRevision: Rows;
  /** Those that were shown a revision, a key's newest or its first, which no acknowledged write claims. */
  readonly unclaimed: Rows;

  constructor(facts: StoreFacts, rows: Rows) {
    const { operations } = facts;
    const { revision, modRevision, createRevision } = operations;
    this.facts = facts;
    this.rows = rows;
    this.byRevision = sortedBy(rows, (row) => revision.get(row));
    this.unclaimed = rows.filter(
      (row) =>
        operations.hasValue(row) && (facts.owner(modRevision.get(row)) < 0 || facts.owner(createRevision.get(row)) < 0),
    );
  }
}

/** Counts revisions that neither an acknowledged write nor what a read showed claims. */
export function freeRevisions({ facts, unclaimed }: Judged): FreeRevisions {
  const { modRevision, createRevision } = facts.operations;
  const shown = new Set<number>();
  for (const row of unclaimed)
    for (const column of [modRevision, createRevision])
      if (facts.owner(column.get(row)) < 0) shown.add(column.get(row));
  const claims = facts.claims();
  const others = Float64Array.from(shown).sort();
  const below = (revision: number): number =>
    partitionPoint(claims, (claim) => claim < revision) + partitionPoint(others, (claim) => claim < revision);
  return (lower, upper) => (upper === Infinity ? Infinity : upper - lower - 1 - (below(upper) - below(lower + 1)));
}
