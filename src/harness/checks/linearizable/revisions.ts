/** Checks the revisions of all linearizable operations against real time, across keys. */
import { count, describe, describeResponse, duration, type Findings } from "../findings.ts";
import type { WriteIndex } from "../index/key-writes.ts";
import { type Rows, sortedBy } from "../index/rows.ts";
import { Acknowledged } from "./acknowledged.ts";
import type { CompletedOps } from "./completed-ops.ts";

/** Records one anomaly. The first row is the offending operation, and its start is the finding's time. */
type Blame = (text: string, ...rows: [number, ...number[]]) => void;

/**
 * The revision counts the effective writes of all keys, and every response carries the revision after its operation. So
 * revisions must respect real time, no two writes may share one, and every revision that no acknowledged write claims
 * must be explained by a write of unknown outcome.
 *
 * The last rule applies only if the history is the store's `exclusive` writer. Calls `blameRow` with each offending
 * row.
 */
export function checkRevisions(
  completed: CompletedOps,
  exclusive: boolean,
  findings: Findings,
  blameRow: (row: number) => void,
): void {
  const { index, rows } = completed;
  const { operations, initialRevision } = index;
  const { startNs, endNs, revision } = operations;
  const nameOf = (row: number): string => describe(operations.record(row));
  const responseOf = (row: number): string => describeResponse(operations.record(row), revision.get(row));
  const blame: Blame = (text, ...rows) => {
    blameRow(rows[0]);
    const involved = rows.map((row) => operations.record(row));
    findings.add(text, involved, startNs.get(rows[0]));
  };
  for (const row of index.duplicates) {
    const owner = index.ownerRow(revision.get(row));
    blame(`${responseOf(row)}, but so did ${nameOf(owner)}`, row, owner);
  }
  const byEnd = sortedBy(rows, (row) => endNs.get(row));
  const acknowledged = new Acknowledged(operations, byEnd);
  for (const row of sortedBy(rows, (each) => startNs.get(each))) {
    const own = revision.get(row);
    if (own < initialRevision) blame(`${responseOf(row)}, below the store's initial revision ${initialRevision}`, row);
    const newest = acknowledged.before(startNs.get(row));
    const least = newest < 0 ? initialRevision : revision.get(newest);
    if (own > least || (own === least && !operations.changesStore(row))) continue;
    if (newest < 0) {
      if (own === least) blame(`${responseOf(row)}, which is the store's revision before any write`, row);
      continue;
    }
    const late = duration(startNs.get(row) - endNs.get(newest));
    blame(`${responseOf(row)}, ${late} after rev ${least} had been acknowledged (${nameOf(newest)})`, row, newest);
  }
  const pinned = pinnedWrites(completed);
  checkPins(byEnd, pinned, index, blame);
  if (exclusive) checkGaps(completed, pinned, findings);
}

/** Maps a revision to the write of unknown outcome that a read observed at it, if only one write has that value. */
function pinnedWrites({ index, unclaimed }: CompletedOps): Map<number, number> {
  const { operations } = index;
  const pinned = new Map<number, number>();
  for (const row of unclaimed) {
    const modRevision = operations.modRevision.get(row);
    if (index.owner(modRevision) >= 0 || pinned.has(modRevision)) continue;
    const [author, other] = index.unknownPutsOf(operations.key.get(row), operations.value.get(row));
    if (author !== undefined && other === undefined) pinned.set(modRevision, author);
  }
  return pinned;
}

/**
 * A write that starts after a revision was acknowledged must get a higher one, even if only a read reveals its
 * revision.
 */
function checkPins(byEnd: Rows, pinned: ReadonlyMap<number, number>, index: WriteIndex, blame: Blame): void {
  if (pinned.size === 0) return;
  const { operations } = index;
  const { startNs, revision: revisions } = operations;
  const acknowledged = new Acknowledged(operations, byEnd);
  for (const [revision, author] of [...pinned].sort(([, a], [, b]) => startNs.get(a) - startNs.get(b))) {
    const newest = acknowledged.before(startNs.get(author));
    if (newest < 0 || revisions.get(newest) < revision) continue;
    const [write, other] = [describe(operations.record(author)), describe(operations.record(newest))];
    const called = `started after rev ${revisions.get(newest)} was acknowledged`;
    blame(`${write} was read as rev ${revision}, but ${called} (${other})`, author, newest);
  }
}

/**
 * Every unclaimed revision up to the highest observed needs its own write of unknown outcome, which started before the
 * first response at or above that revision. Later gaps have later deadlines, so matching writes to gaps in order is
 * optimal.
 */
function checkGaps({ index, byRevision }: CompletedOps, pinned: ReadonlyMap<number, number>, findings: Findings): void {
  const { operations, initialRevision } = index;
  const { startNs, endNs, revision: revisions } = operations;
  const newest = byRevision.at(-1);
  if (newest === undefined) return;
  const highest = revisions.get(newest);
  const span = highest - initialRevision;
  const isWithin = (revision: number): boolean => revision > initialRevision && revision <= highest;
  let claims = [...pinned.keys()].filter((revision) => isWithin(revision) && index.owner(revision) < 0).length;
  for (const row of index.owners) if (isWithin(revisions.get(row))) claims++;
  const taken = new Set(pinned.values());
  const authors = index.unknownWrites.filter((write) => !taken.has(write));
  const gaps = span - claims;
  if (gaps > authors.length) {
    const unobserved = `${count(authors.length, "write")} of unknown outcome that no read observed`;
    findings.add(
      `the store counted ${count(span, "write")} up to rev ${highest}: ${claims} are known, and for the other ${gaps} there are only ${unobserved}`,
      [operations.record(newest)],
      null,
    );
    return;
  }
  // Walk the gaps and the responses from the highest revision down, tracking the earliest response at or above each
  // gap.
  let problem: { readonly revision: number; readonly witness: number } | null = null;
  let witness = newest;
  let next = byRevision.length - 1;
  for (let revision = highest, gap = gaps - 1; gap >= 0; revision--) {
    if (index.owner(revision) >= 0 || pinned.has(revision)) continue;
    for (; next >= 0 && revisions.get(byRevision[next] as number) >= revision; next--)
      if (endNs.get(byRevision[next] as number) < endNs.get(witness)) witness = byRevision[next] as number;
    if (startNs.get(authors[gap--] as number) > endNs.get(witness)) problem = { revision, witness };
  }
  if (problem === null) return;
  const { revision } = problem;
  const operation = operations.record(problem.witness);
  const text = `rev ${revision} existed when ${describe(operation)} ended, but no write that had started by then can have created it`;
  findings.add(text, [operation], operation.endNs);
}
