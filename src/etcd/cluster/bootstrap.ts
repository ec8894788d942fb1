/** The state from which the initial members of a new cluster start. */
import { assert } from "../../base/assert.ts";
import type { LogIndex, Term } from "../../base/ids.ts";
import type { ClusterMember, LogBase } from "../model.ts";
import { encodeMember, memberKey } from "./member-codec.ts";

/** The base of an initial member's log. This entry is never proposed; the first leader is elected in the next term. */
export const BOOTSTRAP_ENTRY: Pick<LogBase, "index" | "term"> = { index: 1 as LogIndex, term: 1 as Term };

/**
 * The initial state of a cluster that was not restored from a backup. Members compare their initial states when they
 * connect (boot/initial-state.ts).
 */
export const EMPTY_STATE = "empty";
/** The initial state is unknown for earlier releases, for directories they have run on, and for members added later. */
export const UNKNOWN_STATE = "";

/** Returns the bootstrap state of a cluster: the log base, and the initial members as rows of the `members` bucket. */
export function bootstrapStateOf(initialMembers: readonly ClusterMember[]): {
  readonly base: LogBase;
  readonly members: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
} {
  const sorted = [...initialMembers].sort((a, b) => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0));
  assert(sorted.length > 0, "a cluster has at least one initial member");
  return {
    base: { ...BOOTSTRAP_ENTRY, configuration: { voters: sorted.map(({ id }) => id), learners: [] } },
    members: sorted.map((member) => ({ key: memberKey(member.id), value: encodeMember(member) })),
  };
}
