import { answered as answeredWith, count, describe, duration, type Findings } from "../findings.ts";
import type { StoreFacts } from "../index/key-writes.ts";
import { type Rows, sortedBy } from "../index/rows.ts";
import { Acknowledged } from "./acknowledged.ts";
import type { Judged } from "./completed-ops.ts";

/** Takes down one contradiction: the first row is the one to blame, and its start the moment. */
type Blame = (text: string, ...rows: [number, ...number[]]) => void;

/**
 * What only the whole store shows, one scan over linearizable operations (revisions count the effective writes of all keys, and
 * every answer carries the revision after its operation): revisions respect real time, no two writes share one, and each
 * revision that no acknowledged write claims can have been made by some write of unknown outcome.
 *
 * `exclusive`: nobody but this history writes to the store. Calls `blameRow` with each row that cannot be.
 */
export function checkRevisions(
  judged: Judged,
  exclusive: boolean,
  findings: Findings,
  blameRow: (row: number) => void,
): void {
  const { facts, rows } = judged;
  const { operations, initialRevision } = facts;
  const { startNs, endNs, revision } = operations;
  const nameOf = (row: number): string => describe(operations.record(row));
  const answerOf = (row: number): string => answeredWith(operations.record(row), revision.get(row));
  const blame: Blame = (text, ...rows) => {
    blameRow(rows[0]);
    const involved = rows.map((row) => operations.record(row));
    findings.add(text, involved, startNs.get(rows[0]));
  };
  for (const row of facts.duplicates) {
    const owner = facts.ownerRow(revision.get(row));
    blame(`${answerOf(row)}, but so was ${nameOf(owner)}`, row, owner);
  }
  const byEnd = sortedBy(rows, (row) => endNs.get(row));
  const acknowledged = new Acknowledged(operations, byEnd);
  for (const row of sortedBy(rows, (each) => startNs.get(each))) {
    const own = revision.get(row);
    if (own < initialRevision) blame(`${answerOf(row)}, below the store's first, ${initialRevision}`, row);
    const newest = acknowledged.before(startNs.get(row));
    const least = newest < 0 ? initialRevision : revision.get(newest);
    if (own > least || (own === least && !operations.changesStore(row))) continue;
    if (newest < 0) {
      if (own === least) blame(`${answerOf(row)}, the store's before any write`, row);
      continue;
    }
    const late = duration(startNs.get(row) - endNs.get(newest));
    blame(`${answerOf(row)}, ${late} after rev ${least} had been acknowledged (${nameOf(newest)})`, row, newest);
  }
  const pinned = pinnedWrites(judged);
  checkPins(byEnd, pinned, facts, blame);
  if (exclusive) checkGaps(judged, pinned, findings);
}

/** Writes of unknown outcome that a read showed, by the revision it showed: only where no other can have written that value. */
function pinnedWrites({ facts, unclaimed }: Judged): Map<number, number> {
  const { operations } = facts;
  const pinned = new Map<number, number>();
  for (const row of unclaimed) {
    const modRevision = operations.modRevision.get(row);
    if (facts.owner(modRevision) >= 0 || pinned.has(modRevision)) continue;
    const [author, other] = facts.unknownPutsOf(operations.key.get(row), operations.value.get(row));
    if (author !== undefined && other === undefined) pinned.set(modRevision, author);
  }
  return pinned;
}

/** A write called after a revision had been shown gets a higher one, also when only a read tells which. */
function checkPins(byEnd: Rows, pinned: ReadonlyMap<number, number>, facts: StoreFacts, blame: Blame): void {
  if (pinned.size === 0) return;
  const { operations } = facts;
  const { startNs, revision: revisions } = operations;
  const acknowledged = new Acknowledged(operations, byEnd);
  for (const [revision, author] of [...pinned].sort(([, a], [, b]) => startNs.get(a) - startNs.get(b))) {
    const newest = acknowledged.before(startNs.get(author));
    if (newest < 0 || revisions.get(newest) < revision) continue;
    const [write, other] = [describe(operations.record(author)), describe(operations.record(newest))];
    const called = `had been called after rev ${revisions.get(newest)} was acknowledged`;
    blame(`${write} was read as rev ${revision}, but ${called} (${other})`, author, newest);
  }
}

/**
 * Every revision up to the highest shown that no acknowledged write claims needs an unknown write of its own, called before
 * anything that shows that revision, or a later one, had ended. The later the gap the later its deadline, so giving the
 * earliest call to the earliest gap decides it.
 */
function checkGaps({ facts, byRevision }: Judged, pinned: ReadonlyMap<number, number>, findings: Findings): void {
  const { operations, initialRevision } = facts;
  const { startNs, endNs, revision: revisions } = operations;
  const newest = byRevision.at(-1);
  if (newest === undefined) return;
  const highest = revisions.get(newest);
  const span = highest - initialRevision;
  const isWithin = (revision: number): boolean => revision > initialRevision && revision <= highest;
  let claims = [...pinned.keys()].filter((revision) => isWithin(revision) && facts.owner(revision) < 0).length;
  for (const row of facts.owners) if (isWithin(revisions.get(row))) claims++;
  const taken = new Set(pinned.values());
  const authors = facts.unknownWrites.filter((write) => !taken.has(write));
  const gaps = span - claims;
  if (gaps > authors.length) {
    const unseen = `${count(authors.length, "write")} of unknown outcome that nobody read`;
    findings.add(
      `the store counted ${count(span, "write")} up to rev ${highest}: ${claims} are known, and for the other ${gaps} there are only ${unseen}`,
      [operations.record(newest)],
      null,
    );
    return;
  }
  // From the last gap to the first, and with them from the last answer to the first: whose end came earliest is known at each.
  let problem: { readonly revision: number; readonly witness: number } | null = null;
  let witness = newest;
  let shown = byRevision.length - 1;
  for (let revision = highest, gap = gaps - 1; gap >= 0; revision--) {
    if (facts.owner(revision) >= 0 || pinned.has(revision)) continue;
    for (; shown >= 0 && revisions.get(byRevision[shown] as number) >= revision; shown--)
      if (endNs.get(byRevision[shown] as number) < endNs.get(witness)) witness = byRevision[shown] as number;
    if (startNs.get(authors[gap--] as number) > endNs.get(witness)) problem = { revision, witness };
  }
  if (problem === null) return;
  const { revision } = problem;
  const operation = operations.record(problem.witness);
  const text = `rev ${revision} had been made when ${describe(operation)} ended, but by no write that had begun and was not read otherwise`;
  findings.add(text, [operation], operation.endNs);
}
