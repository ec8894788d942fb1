/** The follower's side of log replication: handles a leader's appends, heartbeats and snapshots. */
import { assert } from "../../base/assert.ts";
import { type LogIndex, NO_MEMBER } from "../../base/ids.ts";
import type { LogBase, Message } from "../model.ts";
import type { RaftState } from "./state.ts";

type Kind<Name extends Message["kind"]> = Extract<Message, { readonly kind: Name }>;

/** The log lacks an entry that this member acknowledged: its WAL was truncated, or replaced by an older copy. */
export class LostEntriesError extends Error {
  override readonly name = "LostEntriesError";

  constructor(acknowledged: LogIndex) {
    super(`wal: the end of the log is lost: this member acknowledged entry ${acknowledged} and no longer has it`);
  }
}

/**
 * Appends entries that match the log, or rejects them with a hint at where the logs may still agree. The response waits
 * for the WAL sync (docs/internals/decisions.md, D3). Throws `LostEntriesError`.
 */
export function handleAppend(state: RaftState, message: Kind<"append">): void {
  const { log, outbox, agreement } = state;
  assert(state.leader === message.from, "entries come from the leader of the term", { from: message.from });
  const previous = { index: message.previousIndex, term: message.previousTerm };
  const matched = log.tryAppend(previous, message.entries);
  const { from, to, term } = state.address(message.from);
  if (matched === null) {
    // The leader ignores rejections of entries that it saw acknowledged, so this member would never catch up.
    if (previous.index <= agreement.acknowledged) throw new LostEntriesError(previous.index);
    const hint = log.findConflictByTerm(message.previousIndex, message.previousTerm);
    const rejected = { hintIndex: hint.index, hintTerm: hint.term };
    outbox.messagesAfterPersist.push({
      kind: "append-response",
      from,
      to,
      term,
      index: message.previousIndex,
      rejected,
    });
    return;
  }
  const commit = Math.min(message.commit, matched) as LogIndex;
  // An append that only advances the commit index needs no response, since the entries before it got theirs. If the
  // leader lost that and is probing, it probes again, and gets a response once the commit index has stopped.
  const isCommitUpdate = message.entries.length === 0 && matched === agreement.matched && commit > log.committed;
  if (matched > agreement.matched) agreement.matched = matched;
  log.commitTo(commit);
  if (isCommitUpdate) return;
  outbox.messagesAfterPersist.push({ kind: "append-response", from, to, term, index: matched, rejected: null });
}

/**
 * Responds without waiting for a sync: the response only says that this member has not voted in a later term. A
 * heartbeat commits only entries that this member has acknowledged. If the WAL has since lost its tail, those entries
 * are missing, or the ones they overwrote are back. Throws `LostEntriesError`.
 */
export function handleHeartbeat(state: RaftState, message: Kind<"heartbeat">): void {
  assert(state.leader === message.from, "heartbeats come from the leader of the term", { from: message.from });
  const { log, agreement } = state;
  if (message.commit > log.lastIndex) throw new LostEntriesError(message.commit);
  if (message.commit > agreement.acknowledged) agreement.acknowledged = message.commit;
  // A log that ends with an entry of the leader's term is a prefix of the leader's (log matching, Raft, section 5.3).
  const matched = log.lastTerm === state.term ? log.lastIndex : agreement.matched;
  log.commitTo(Math.min(message.commit, matched) as LogIndex);
  const { from, to, term } = state.address(message.from);
  state.outbox.messages.push({ kind: "heartbeat-response", from, to, term, readRound: message.readRound });
}

/**
 * Responds to a stale leader with the current term, so that it steps down. Otherwise a member whose term has run ahead
 * could neither win an election (the others have a live leader) nor follow.
 */
export function rejectStaleLeader(state: RaftState, message: Kind<"append" | "heartbeat">): void {
  assert(message.term < state.term, "only a stale leader is refused", { term: message.term });
  const address = state.address(message.from);
  if (message.kind === "heartbeat") {
    state.outbox.messages.push({ kind: "heartbeat-response", ...address, readRound: 0 });
    return;
  }
  const rejected = { hintIndex: state.log.lastIndex, hintTerm: state.log.lastTerm };
  state.outbox.messagesAfterPersist.push({
    kind: "append-response",
    ...address,
    index: message.previousIndex,
    rejected,
  });
}

/**
 * Acknowledges the commit index to a leader that sent a needless snapshot. Committed entries always match the leader's
 * log.
 */
export function acknowledgeCommitted(state: RaftState): void {
  const { log, leader, role, outbox } = state;
  if (role !== "follower" || leader === NO_MEMBER) return;
  outbox.messagesAfterPersist.push({
    kind: "append-response",
    ...state.address(leader),
    index: log.committed,
    rejected: null,
  });
}

/**
 * Handles a snapshot beyond the commit index (Raft, section 7). If the log contains the snapshot's last entry, only the
 * commit index advances; otherwise the snapshot replaces the log. Returns true if it must be installed.
 */
export function handleSnapshot(state: RaftState, snapshot: LogBase): boolean {
  const { log, leader, mutationPoints, outbox } = state;
  assert(state.role === "follower", "only a follower takes a snapshot", { role: state.role });
  assert(snapshot.term <= state.term, "a snapshot is not ahead of the term", { term: state.term });
  const isHeld = log.termAt(snapshot.index) === snapshot.term;
  if (isHeld) log.commitTo(snapshot.index);
  else log.restore({ ...snapshot, configuration: mutationPoints.configurationOf(snapshot, log.configuration) });
  if (leader !== NO_MEMBER)
    outbox.messagesAfterPersist.push({
      kind: "append-response",
      ...state.address(leader),
      index: snapshot.index,
      rejected: null,
    });
  return !isHeld;
}
