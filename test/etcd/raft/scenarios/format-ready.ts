/** What a scenario records of a member's turn. */
import { assert } from "../../../../src/base/assert.ts";
import type { Ready } from "../../../../src/etcd/model.ts";
import {
  formatConfiguration,
  formatEntries,
  formatMessage,
  type MemberName,
} from "../../../../src/etcd/raft/format.ts";

/** Formats a Ready as one line per action. The caller adds the member's name. */
export function formatReady(ready: Ready, name: MemberName): readonly string[] {
  const lines: string[] = [];
  const { leadership, hardState, entriesToPersist, entriesToApply } = ready;
  if (leadership !== null) {
    const leader = leadership.leader === 0n ? "no leader" : `leader ${name(leadership.leader)}`;
    lines.push(`is ${leadership.role} at term ${leadership.term}, ${leader}`);
  }
  for (const message of ready.messages) lines.push(`sends ${formatMessage(message, name)}`);
  for (const peer of ready.snapshotsToSend) lines.push(`streams a snapshot to ${name(peer)}`);
  if (ready.snapshot !== null) {
    const { index, term, configuration } = ready.snapshot;
    lines.push(`installs snapshot ${index}@${term} of ${formatConfiguration(configuration, name)}`);
  }
  if (hardState !== null) {
    const vote = hardState.vote === 0n ? "none" : name(hardState.vote);
    lines.push(`saves term ${hardState.term} vote ${vote} commit ${hardState.commit}`);
  }
  if (entriesToPersist.length > 0) lines.push(`persists ${formatEntries(entriesToPersist, name)}`);
  for (const message of ready.messagesAfterPersist) lines.push(`sends after sync ${formatMessage(message, name)}`);
  if (entriesToApply.length > 0) lines.push(`applies ${formatEntries(entriesToApply, name)}`);
  for (const { id, index } of ready.readStates) lines.push(`read ${id} may be answered at ${index}`);
  for (const { id, reason } of ready.droppedProposals) lines.push(`drops proposal ${id}: ${reason}`);
  for (const id of ready.droppedReads) lines.push(`drops read ${id}`);
  for (const { id, reason } of ready.refusedChanges) lines.push(`refuses change ${id}: ${reason}`);
  assert(lines.length > 0, "a Ready is not empty", { number: ready.number });
  return lines;
}
