/** The log lines that etcd-ts shares with etcd's Raft library, word for word, so that tools can read both logs. */
import { hex, type LogIndex } from "../../base/ids.ts";
import type { LogConflict } from "../model.ts";
import { membersOf } from "../raft/configuration.ts";
import type { RaftCore } from "../raft/core.ts";
import type { MemberOptions } from "./options.ts";

/** The state that the member has read from its disk. */
export function startLine({ identity, storage }: MemberOptions, core: RaftCore, applied: LogIndex): string {
  const { term, commit } = storage.hardState;
  const last = storage.entries.at(-1) ?? storage.base ?? { index: 0, term: 0 };
  const peers = membersOf(core.configuration).map(hex).join(",");
  const marks = `term: ${term}, commit: ${commit}, applied: ${applied}, lastindex: ${last.index}, lastterm: ${last.term}`;
  return `newRaft ${hex(identity.member)} [peers: [${peers}], ${marks}]`;
}

export function conflictLine({ index, existingTerm, conflictingTerm }: LogConflict): string {
  return `found conflict at index ${index} [existing term: ${existingTerm}, conflicting term: ${conflictingTerm}]`;
}
