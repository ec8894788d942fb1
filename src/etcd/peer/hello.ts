/** How members introduce themselves to each other, and what is said to those who have no business here. */
import { hex, type MemberId } from "../../base/ids.ts";
import type { Hello } from "../../proto/gen/peerpb.ts";
import { NESTING_MAX } from "../../proto/reader.ts";
import type { Identity } from "../model.ts";

const PROTOCOL_VERSION = 1;
/** What every release decodes. Those whose hello names no limit exit on a log entry that nests deeper. */
export const OLDEST_NESTING_MAX = 100;
/** Contract between members: who is told so, stops. */
const REMOVED = "this member has been removed from the cluster";

/** Who introduces itself, and where it can be dialled. */
export interface HelloSender {
  readonly identity: Identity;
  readonly peerUrls: readonly string[];
  /** What its store held when the cluster was created. Absent or "": unknown. */
  readonly initialState?: string | undefined;
}

export function makeHello({ identity, peerUrls, initialState = "" }: HelloSender, to: MemberId): Hello {
  return {
    protocolVersion: PROTOCOL_VERSION,
    clusterId: identity.cluster,
    from: identity.member,
    to,
    peerUrls,
    nestingMax: NESTING_MAX,
    initialState,
  };
}

/** Who may speak to a member. */
export interface AdmissionPolicy {
  readonly identity: Identity;
  /** Whether it is a peer, or may become one as far as this member can tell. */
  isAllowed(id: MemberId): boolean;
  isRemoved(id: MemberId): boolean;
}

/** Null: welcome. Otherwise why not. Only a member of the very same cluster hears that it was removed. */
export function whyRejected(hello: Hello | null, { identity, isAllowed, isRemoved }: AdmissionPolicy): string | null {
  if (hello === null) return "the first frame of a peer's stream says who sends it";
  const { protocolVersion, clusterId, to } = hello;
  const from = hello.from as MemberId;
  if (protocolVersion !== PROTOCOL_VERSION)
    return `peer speaks protocol version ${protocolVersion}, this member ${PROTOCOL_VERSION}`;
  if (clusterId !== identity.cluster)
    return `cluster ID mismatch: peer ${hex(from)} belongs to ${hex(clusterId)}, this member to ${hex(identity.cluster)}`;
  if (isRemoved(from)) return REMOVED;
  if (to !== identity.member) return `peer ${hex(from)} looks for member ${hex(to)}, this is ${hex(identity.member)}`;
  return isAllowed(from) ? null : `member ${hex(from)} is not part of this cluster`;
}

/** For a peer that is welcome otherwise: why the two logs must not be mixed. Null: the states are equal, or one is unknown. */
export function initialStateMismatch({ from, initialState: theirs }: Hello, ours = ""): string | null {
  if (theirs === ours || theirs === "" || ours === "") return null;
  return (
    `initial state mismatch: peer ${hex(from)} began with ${JSON.stringify(theirs.slice(0, 100))}, this member with "${ours}". ` +
    "Restore every member from the same backup, or remove the data directory of the one that differs and start it while the others run"
  );
}

export function isRemovedReason(reason: string): boolean {
  return reason === REMOVED;
}
