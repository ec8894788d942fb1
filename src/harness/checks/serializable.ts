/** Checks serializable reads: they may be stale, but must be consistent and monotonic per session. */
import { partitionPoint } from "../../base/partition-point.ts";
import { Operations } from "../history/operations.ts";
import type { OperationRecord } from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import { hasAnyOperation } from "../plan/checks.ts";
import { anomalies, count, describe, describeResponse, Findings, timestamp } from "./findings.ts";
import { WriteIndex } from "./index/key-writes.ts";
import { numbersOf, type Rows, rowsWhere, sortedBy } from "./index/rows.ts";
import type { CheckKind } from "./kind.ts";
import { ContentCheck } from "./linearizable/read-contents.ts";

export interface SerializableOptions {
  readonly initialRevision: number;
  /** False if other clients write to the store too, including before the first operation. */
  readonly exclusive?: boolean;
  /** True if the whole history is already known to be linearizable; see `CheckOptions`. */
  readonly isFullyLinearizable?: boolean;
}

export const SERIALIZABLE: CheckKind = {
  name: "serializable",
  label: "Serializable reads",
  description:
    "Serializable reads may be stale, but match the store at their revision and are monotonic for each client and member.",
  whenEmpty: "No serializable read succeeded",
  whyNotApplicable: () => null,
  isIdle: (plan) => !hasAnyOperation(plan, ({ serializable }) => serializable),
  check: ({ operations, header: { initialRevision, exclusive = true } }, { isFullyLinearizable }) =>
    checkSerializable(operations, { initialRevision, exclusive, isFullyLinearizable: isFullyLinearizable() }),
};

/**
 * Each serializable read must return its key as of the read's own revision, and the write of that revision must have
 * started before the read ended. A client must never see one member's revision decrease, even across reconnects and
 * restarts.
 */
export function checkSerializable(
  records: Operations | readonly OperationRecord[],
  options: SerializableOptions,
): CheckResult {
  const operations = Operations.of(records);
  const index = WriteIndex.of(operations, options.initialRevision);
  const findings = new Findings();
  const reads = rowsWhere(operations.length, (row) => operations.isOk(row) && operations.isSerializable(row));
  if (options.isFullyLinearizable !== true) {
    const contents = new ContentCheck(index, findings);
    const isReachable = options.exclusive === false ? null : reachability(index);
    for (const read of reads) {
      contents.check(read);
      checkRevisionBegun(read, index, isReachable, findings);
    }
  }
  const sessions = checkSessions(operations, reads, findings);
  const scope = `${count(reads.length, "serializable read")} over ${count(sessions, "session")}`;
  return findings.result(
    SERIALIZABLE,
    reads.length,
    "valid",
    findings.total > 0
      ? `${scope}: ${anomalies(findings.total)}.`
      : `${scope}: all consistent with their revisions, and monotonic.`,
  );
}

/** Whether the writes that had started by `ns` can have advanced the store to `revision`. */
type IsReachable = (revision: number, ns: number) => boolean;

/** Each revision that no acknowledged write claims needs one write of unknown outcome. */
function reachability(index: WriteIndex): IsReachable {
  const known = index.claims();
  const begun = numbersOf(index.unknownWrites, (row) => index.operations.startNs.get(row));
  return (revision, ns) => {
    const gaps = revision - index.initialRevision - partitionPoint(known, (each) => each <= revision);
    return gaps <= 0 || gaps <= partitionPoint(begun, (startNs) => startNs <= ns);
  };
}

/** Checks that the read's revision existed by its end. `isReachable` is null if the store has other writers. */
function checkRevisionBegun(
  read: number,
  index: WriteIndex,
  isReachable: IsReachable | null,
  findings: Findings,
): void {
  const { operations, initialRevision } = index;
  const { startNs, endNs } = operations;
  const revision = operations.revision.get(read);
  const report = (text: string, ...others: readonly OperationRecord[]): void => {
    const operation = operations.record(read);
    findings.add(`${describeResponse(operation, revision)}, ${text}`, [operation, ...others], operation.startNs);
  };
  if (revision < initialRevision) {
    // In a shared store, a member may lag behind writes from before the run. That is stale, not a violation.
    if (isReachable !== null) report(`below the store's initial revision ${initialRevision}`);
    return;
  }
  if (revision === initialRevision) return;
  const ended = (): string => `the read ended at ${timestamp(endNs.get(read))}`;
  const write = index.ownerRow(revision);
  if (write >= 0 && startNs.get(write) > endNs.get(read)) {
    const operation = operations.record(write);
    report(`but that revision belongs to ${describe(operation)}, and ${ended()}`, operation);
    return;
  }
  if (isReachable === null || isReachable(revision, endNs.get(read))) return;
  report(`but too few writes had started to reach that revision when ${ended()}`);
}

/** The responses that one client received from one member. */
interface Session {
  /** Row of the first response with the highest revision so far, or -1. */
  newest: number;
  revision: number;
  hasReads: boolean;
}

/**
 * Checks monotonic reads. A member responds from its applied state, so a serializable read must not return a lower
 * revision than an earlier response of that member to the same client. Returns the number of sessions with such reads.
 */
function checkSessions(operations: Operations, reads: Rows, findings: Findings): number {
  const { startNs, endNs, revision } = operations;
  const sessionOf = sessionsOf(operations);
  const successful = rowsWhere(operations.length, (row) => operations.isOk(row));
  const byEnd = sortedBy(successful, (row) => endNs.get(row));
  let next = 0;
  let checked = 0;
  for (const row of sortedBy(reads, (each) => startNs.get(each))) {
    for (; next < byEnd.length && endNs.get(byEnd[next] as number) < startNs.get(row); next++) {
      const response = byEnd[next] as number;
      const session = sessionOf(response);
      if (revision.get(response) <= session.revision) continue;
      session.newest = response;
      session.revision = revision.get(response);
    }
    const session = sessionOf(row);
    if (!session.hasReads) checked++;
    session.hasReads = true;
    if (session.revision <= revision.get(row)) continue;
    const [read, other] = [operations.record(row), operations.record(session.newest)];
    const earlier = `the same client had already seen rev ${session.revision} from ${read.member}`;
    findings.add(
      `${describeResponse(read, revision.get(row))}, but ${earlier} at ${timestamp(other.endNs)}`,
      [read, other],
      read.startNs,
    );
  }
  return checked;
}

function sessionsOf({ client, member }: Operations): (row: number) => Session {
  const sessions = new Map<number, Session[]>();
  return (row) => {
    let own = sessions.get(client.get(row));
    if (own === undefined) {
      own = [];
      sessions.set(client.get(row), own);
    }
    own[member.get(row)] ??= { newest: -1, revision: -1, hasReads: false };
    return own[member.get(row)] as Session;
  };
}
