import { assert } from "../../base/assert.ts";
import type { LogIndex, Term } from "../../base/ids.ts";
import type { ClusterMember, LogBase } from "../model.ts";
import { encodeMember, memberKey } from "./member-codec.ts";

/** A founder's log begins behind this entry, which nobody ever proposed: the first term in which somebody leads is the next. */
export const BOOTSTRAP_ENTRY: Pick<LogBase, "index" | "term"> = { index: 1 as LogIndex, term: 1 as Term };

/** The initial state of a cluster that was not restored from a backup. Members exchange these texts (boot/initial-state.ts). */
export const EMPTY_STATE = "empty";
/** Of an earlier release, of a directory that one has run on, and of a member that was added later. */
export const UNKNOWN_STATE = "";

/** The state that every founder of a cluster begins with: the founders, as the `members` bucket keeps them. */
export function bootstrapStateOf(initialMembers: readonly ClusterMember[]): {
  readonly base: LogBase;
  readonly members: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
} {
  const sorted = [...initialMembers].sort((a, b) => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0));
  assert(sorted.length > 0, "a cluster has founders");
  return {
    base: { ...BOOTSTRAP_ENTRY, configuration: { voters: sorted.map(({ id }) => id), learners: [] } },
    members: sorted.map((member) => ({ key: memberKey(member.id), value: encodeMember(member) })),
  };
}
