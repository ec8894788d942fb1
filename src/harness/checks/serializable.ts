import { partitionPoint } from "../../base/partition-point.ts";
import { Operations } from "../history/operations.ts";
import type { OperationRecord } from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import { asksForAny } from "../plan/checks.ts";
import { answered as answeredWith, count, describe, Findings, moment } from "./findings.ts";
import { StoreFacts } from "./index/key-writes.ts";
import { numbersOf, type Rows, rowsWhere, sortedBy } from "./index/rows.ts";
import type { CheckKind } from "./kind.ts";
import { ContentCheck } from "./linearizable/read-contents.ts";

export interface SerializableOptions {
  readonly initialRevision: number;
  /** False when others write to the store too, and did so before the first operation. */
  readonly exclusive?: boolean;
  /** As `CheckOptions` have it; absent: not known. */
  readonly isAllInOrder?: boolean;
}

export const SERIALIZABLE: CheckKind = {
  name: "serializable",
  label: "Serializable reads",
  description:
    "Serializable reads may be old but not wrong, and never go back for a client that stays with its member.",
  whenEmpty: "No serializable read was answered",
  whyNotApplicable: () => null,
  isIdle: (plan) => !asksForAny(plan, ({ serializable }) => serializable),
  check: ({ operations, header: { initialRevision, exclusive = true } }, { isAllInOrder }) =>
    checkSerializable(operations, { initialRevision, exclusive, isAllInOrder: isAllInOrder() }),
};

/**
 * Serializable reads may be old but not wrong: each shows its key as of its own revision, that revision had begun to be written
 * before the read ended, and a client that stays with a member never sees that member's revision go back, over reconnects
 * and restarts too.
 */
export function checkSerializable(
  records: Operations | readonly OperationRecord[],
  options: SerializableOptions,
): CheckResult {
  const operations = Operations.of(records);
  const facts = StoreFacts.of(operations, options.initialRevision);
  const findings = new Findings();
  const reads = rowsWhere(operations.length, (row) => operations.isOk(row) && operations.isSerializable(row));
  if (options.isAllInOrder !== true) {
    const contents = new ContentCheck(facts, findings);
    const canHaveMade = options.exclusive === false ? null : makers(facts);
    for (const read of reads) {
      contents.judge(read);
      checkRevisionBegun(read, facts, canHaveMade, findings);
    }
  }
  const sessions = checkSessions(operations, reads, findings);
  const scope = `${count(reads.length, "serializable read")} over ${count(sessions, "session")}`;
  return findings.result(
    SERIALIZABLE,
    reads.length,
    "valid",
    findings.total > 0
      ? `${scope}: ${count(findings.total, "contradiction")}.`
      : `${scope} showed the store as it was at their revisions, and no session went back.`,
  );
}

/** Whether the writes that had begun by a moment can have brought the store to a revision. */
type CanHaveMade = (revision: number, ns: number) => boolean;

/** Each revision that no acknowledged write claims takes a write of unknown outcome. */
function makers(facts: StoreFacts): CanHaveMade {
  const known = facts.claims();
  const begun = numbersOf(facts.unknownWrites, (row) => facts.operations.startNs.get(row));
  return (revision, ns) => {
    const gaps = revision - facts.initialRevision - partitionPoint(known, (each) => each <= revision);
    return gaps <= 0 || gaps <= partitionPoint(begun, (startNs) => startNs <= ns);
  };
}

/** `canHaveMade` null: others write, too. */
function checkRevisionBegun(
  read: number,
  facts: StoreFacts,
  canHaveMade: CanHaveMade | null,
  findings: Findings,
): void {
  const { operations, initialRevision } = facts;
  const { startNs, endNs } = operations;
  const revision = operations.revision.get(read);
  const wrong = (text: string, ...others: readonly OperationRecord[]): void => {
    const operation = operations.record(read);
    findings.add(`${answeredWith(operation, revision)}, ${text}`, [operation, ...others], operation.startNs);
  };
  if (revision < initialRevision) {
    // A member may not have caught up with what others had written before the run began: that is old, not wrong.
    if (canHaveMade !== null) wrong(`below the store's first, ${initialRevision}`);
    return;
  }
  if (revision === initialRevision) return;
  const ended = (): string => `the read had ended at ${moment(endNs.get(read))}`;
  const write = facts.ownerRow(revision);
  if (write >= 0 && startNs.get(write) > endNs.get(read)) {
    const operation = operations.record(write);
    wrong(`but that is ${describe(operation)}: ${ended()}`, operation);
    return;
  }
  if (canHaveMade === null || canHaveMade(revision, endNs.get(read))) return;
  wrong(`but the writes that had begun cannot have made that many revisions: ${ended()}`);
}

/** What one client was answered by one member. */
interface Session {
  /** Its first answer with the highest revision so far; -1: none yet. */
  newest: number;
  revision: number;
  isJudged: boolean;
}

/**
 * Every answer of a member is given from what it has applied: for each client and member a serializable read sees no less. Returns how
 * many sessions had such reads.
 */
function checkSessions(operations: Operations, reads: Rows, findings: Findings): number {
  const { startNs, endNs, revision } = operations;
  const sessionOf = sessionsOf(operations);
  const answered = rowsWhere(operations.length, (row) => operations.isOk(row));
  const byEnd = sortedBy(answered, (row) => endNs.get(row));
  let next = 0;
  let judged = 0;
  for (const row of sortedBy(reads, (each) => startNs.get(each))) {
    for (; next < byEnd.length && endNs.get(byEnd[next] as number) < startNs.get(row); next++) {
      const answer = byEnd[next] as number;
      const session = sessionOf(answer);
      if (revision.get(answer) <= session.revision) continue;
      session.newest = answer;
      session.revision = revision.get(answer);
    }
    const session = sessionOf(row);
    if (!session.isJudged) judged++;
    session.isJudged = true;
    if (session.revision <= revision.get(row)) continue;
    const [read, other] = [operations.record(row), operations.record(session.newest)];
    const shown = `the same client had been shown rev ${session.revision} by ${read.member}`;
    findings.add(
      `${answeredWith(read, revision.get(row))}, but ${shown} at ${moment(other.endNs)}`,
      [read, other],
      read.startNs,
    );
  }
  return judged;
}

function sessionsOf({ client, member }: Operations): (row: number) => Session {
  const sessions = new Map<number, Session[]>();
  return (row) => {
    let own = sessions.get(client.get(row));
    if (own === undefined) {
      own = [];
      sessions.set(client.get(row), own);
    }
    own[member.get(row)] ??= { newest: -1, revision: -1, isJudged: false };
    return own[member.get(row)] as Session;
  };
}
