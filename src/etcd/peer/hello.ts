/** The peer handshake: the hello message that identifies a member, and the reasons for rejecting one. */
import { hex, type MemberId } from "../../base/ids.ts";
import type { Hello } from "../../proto/gen/peerpb.ts";
import { NESTING_MAX } from "../../proto/reader.ts";
import type { Identity } from "../model.ts";

const PROTOCOL_VERSION = 1;
/** The nesting depth that every release can decode. A member whose hello names no limit exits on a deeper log entry. */
export const OLDEST_NESTING_MAX = 100;
/** Part of the peer protocol: a member that is rejected with exactly this text shuts down. */
const REMOVED = "this member has been removed from the cluster";

/** The member that sends a hello, and the URLs at which it can be dialled. */
export interface HelloSender {
  readonly identity: Identity;
  readonly peerUrls: readonly string[];
  /** Identifies the data that the member started from: "empty", or a backup. Absent or "" if unknown. */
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
    appliesV2: true,
  };
}

/** Decides which peers may connect to the member with this `identity`. */
export interface AdmissionPolicy {
  readonly identity: Identity;
  /** Whether the id is a known peer, or could be one that this member has not learned of yet. */
  isAllowed(id: MemberId): boolean;
  isRemoved(id: MemberId): boolean;
}

/**
 * Returns why a hello is rejected, or null to accept it. Only members of the same cluster are informed of their
 * removal.
 */
export function whyRejected(hello: Hello | null, { identity, isAllowed, isRemoved }: AdmissionPolicy): string | null {
  if (hello === null) return "the first frame of a peer stream must be a hello";
  const { protocolVersion, clusterId, to } = hello;
  const from = hello.from as MemberId;
  if (protocolVersion !== PROTOCOL_VERSION)
    return `peer speaks protocol version ${protocolVersion}, this member ${PROTOCOL_VERSION}`;
  if (clusterId !== identity.cluster)
    return `cluster ID mismatch: peer ${hex(from)} belongs to ${hex(clusterId)}, this member to ${hex(identity.cluster)}`;
  if (isRemoved(from)) return REMOVED;
  if (to !== identity.member) return `peer ${hex(from)} expects member ${hex(to)}, but this is ${hex(identity.member)}`;
  return isAllowed(from) ? null : `member ${hex(from)} is not part of this cluster`;
}

/**
 * Returns an error message if the peer began with a different initial state, so that the logs must not mix. Null if
 * equal or unknown.
 */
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
