/**
 * Validates membership changes by etcd's rules. Each check is pure and returns etcd's error, or null if the change is
 * allowed.
 */
import type { MemberId } from "../../base/ids.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { Change, ChangeRefusal, ClusterMember } from "../model.ts";
import { decodeMember } from "./member-codec.ts";
import type { MembersView } from "./members.ts";

/**
 * Returns the monotonic time since which a member has been connected, or null. The local member is always connected.
 */
export type ConnectedSinceMs = (id: MemberId) => number | null;

/** How long a member must have been connected to count as healthy in the strict reconfiguration check. */
export const HEALTH_INTERVAL_MS = 5_000;

/** Like etcd's types.NewURLs: returns the URLs sorted, or null if one is not of the form http://HOST:PORT. */
export function parsePeerUrls(texts: readonly string[]): readonly string[] | null {
  if (texts.length === 0) return null;
  const urls = texts.map((text) => text.trim());
  return urls.every(isPeerUrl) ? urls.sort() : null;
}

const PEER_URL = /^(?:https?:\/\/(?:\[[^\]/?#@]*\]|[^\s:/?#@[\]]*):\d*|unixs?:\/\/[^\s/?#]+)$/;

function isPeerUrl(text: string): boolean {
  return PEER_URL.test(text);
}

/**
 * Rejects a duplicate id or URL, and too many learners: they load the leader like voters but add no fault tolerance.
 */
export function validateAdd(view: MembersView, member: ClusterMember, learnersMax: number): EtcdError | null {
  const members = view.list();
  if (view.removed.has(member.id)) return ETCD_ERRORS.memberNotFound;
  if (view.get(member.id) !== null) return ETCD_ERRORS.memberExists;
  if (sharesUrl(members, member.id, member.peerUrls)) return ETCD_ERRORS.peerUrlExists;
  return member.isLearner && isFullOfLearners(members, learnersMax) ? ETCD_ERRORS.tooManyLearners : null;
}

export function validateRemove(view: MembersView, id: MemberId): EtcdError | null {
  return view.get(id) === null ? ETCD_ERRORS.memberNotFound : null;
}

export function validatePromote(view: MembersView, id: MemberId): EtcdError | null {
  const member = view.get(id);
  if (member === null) return ETCD_ERRORS.memberNotFound;
  return member.isLearner ? null : ETCD_ERRORS.memberNotLearner;
}

export function validateUpdate(view: MembersView, id: MemberId, peerUrls: readonly string[]): EtcdError | null {
  if (view.get(id) === null) return ETCD_ERRORS.memberNotFound;
  return sharesUrl(view.list(), id, peerUrls) ? ETCD_ERRORS.peerUrlExists : null;
}

/**
 * Finds a conflict with changes that other members proposed after this one was validated. etcd checks this at apply
 * time. Here a change takes effect in Raft as soon as it is appended, so the leader checks before appending. `context`
 * is the config entry's context.
 */
export function findConflict(
  view: MembersView,
  { kind, member }: Change,
  context: Uint8Array,
  learnersMax: number,
): ChangeRefusal | null {
  if (kind === "promote" || kind === "remove" || context.length === 0) return null;
  if (sharesUrl(view.list(), member, decodeMember(context).peerUrls)) return "peer-url-exists";
  return kind === "add-learner" && isFullOfLearners(view.list(), learnersMax) ? "too-many-learners" : null;
}

function isFullOfLearners(members: readonly ClusterMember[], learnersMax: number): boolean {
  return members.filter(({ isLearner }) => isLearner).length >= learnersMax;
}

function sharesUrl(members: readonly ClusterMember[], id: MemberId, peerUrls: readonly string[]): boolean {
  const urls = new Set(peerUrls);
  return members.some((other) => other.id !== id && other.peerUrls.some((url) => urls.has(url)));
}

/**
 * Rejects an addition that would endanger quorum: enough voters must be started and connected even if the new one is
 * down.
 */
export function strictCheckAdd(
  view: MembersView,
  isLearner: boolean,
  nowMs: number,
  connectedSince: ConnectedSinceMs,
): EtcdError | null {
  const voters = votersOf(view);
  const started = voters.filter(isStarted).length;
  const size = voters.length + 1;
  // Growing from one member to two is allowed: that is how a single-member cluster is restored.
  if (!isLearner && started < quorumOf(size) && !(started === 1 && size === 2)) return ETCD_ERRORS.notEnoughStarted;
  const connected = countHealthy(voters, nowMs, connectedSince);
  // A single member is exempt from the health check: it can never be a quorum of two.
  return voters.length > 1 && connected < quorumOf(size) ? ETCD_ERRORS.unhealthy : null;
}

export function strictCheckRemove(
  view: MembersView,
  id: MemberId,
  nowMs: number,
  connectedSince: ConnectedSinceMs,
): EtcdError | null {
  if (view.get(id)?.isLearner) return null;
  const voters = votersOf(view);
  const rest = voters.filter((member) => member.id !== id);
  if (rest.length === 0 || rest.filter(isStarted).length < quorumOf(rest.length)) return ETCD_ERRORS.notEnoughStarted;
  // Removing a disconnected member cannot break the active quorum.
  if (connectedSince(id) === null) return null;
  return countHealthy(voters, nowMs, connectedSince) - 1 < quorumOf(voters.length - 1) ? ETCD_ERRORS.unhealthy : null;
}

/** Rejects a promotion that leaves too few started voters. The learner counts as started, since it has caught up. */
export function strictCheckPromote(view: MembersView): EtcdError | null {
  const voters = votersOf(view);
  const started = voters.filter(isStarted).length + 1;
  return started < quorumOf(voters.length + 1) ? ETCD_ERRORS.notEnoughStarted : null;
}

function votersOf(view: MembersView): readonly ClusterMember[] {
  return view.list().filter(({ isLearner }) => !isLearner);
}

function isStarted({ name }: ClusterMember): boolean {
  return name !== "";
}

function quorumOf(size: number): number {
  return Math.floor(size / 2) + 1;
}

function countHealthy(members: readonly ClusterMember[], nowMs: number, connectedSince: ConnectedSinceMs): number {
  return members.filter(({ id }) => {
    const sinceMs = connectedSince(id);
    return sinceMs !== null && sinceMs <= nowMs - HEALTH_INTERVAL_MS;
  }).length;
}
