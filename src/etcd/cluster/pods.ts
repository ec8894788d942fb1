/**
 * Decides how the members of a cluster follow the pods of a StatefulSet.
 *
 * A pod without data picks a random member id and keeps it on its volume. An id therefore never outlives its log: a pod
 * that has lost its volume is a different member, whatever the other members remember or fail to remember.
 *
 * The cluster id follows from the initial members' ids, so equal manifests in two namespaces give different clusters.
 *
 * A pod that gets no response from the others never concludes that there is no cluster, since it may be partitioned.
 * Only pod 0 creates one, after every pod has responded that it is new, and only with at least three pods. A second
 * cluster can therefore arise only if at least three volumes are lost.
 */
import { type ClusterId, hex, type MemberId } from "../../base/ids.ts";
import type { ClusterMember } from "../model.ts";
import { clusterIdOf } from "./ids.ts";
import type { ClusterDescription } from "./joining.ts";
import { initialMember } from "./members.ts";

/** The cluster id with which a pod responds while it is in no cluster. */
export const NO_CLUSTER: ClusterId = 0n as ClusterId;
/** With fewer pods, one lost volume could start a second cluster beside volumes that a scale-down has left behind. */
const INITIAL_PODS_MIN = 3;

/** How a pod that is in no cluster describes itself. One that was in a cluster before takes no part in a new one. */
export function describeWaiting(own: ClusterMember, wasMember: boolean): ClusterDescription {
  return { cluster: NO_CLUSTER, members: wasMember ? [] : [own] };
}

/** The number of pods, from ordinal 0, that a pod without data queries. */
export function podsToQuery(ordinal: number, replicas: number | null): number {
  return Math.max(replicas ?? INITIAL_PODS_MIN, ordinal + 1);
}

export interface WaitingPod {
  readonly id: MemberId;
  readonly ordinal: number;
  /** The StatefulSet's replicas, or null if they cannot be read. */
  readonly replicas: number | null;
  /** The pods' responses by ordinal, including this one's. Null for a pod that did not respond. */
  readonly responses: readonly (ClusterDescription | null)[];
}

export type Start =
  /** Start as one of these initial members, with an empty store. */
  | { readonly kind: "bootstrap"; readonly cluster: ClusterId; readonly members: readonly ClusterMember[] }
  /** Ask one of the pods with the ordinals `through` to add this one. */
  | { readonly kind: "join"; readonly cluster: ClusterId; readonly through: readonly number[] }
  | { readonly kind: "wait"; readonly reason: string };

/** Decides what a pod without data does. Only pod 0 creates a cluster, and only if every pod says that it is new. */
export function decideStart({ id, ordinal, replicas, responses }: WaitingPod): Start {
  const wait = (reason: string): Start => ({ kind: "wait", reason });
  const ordinalsWith = (test: (response: ClusterDescription | null) => boolean): number[] =>
    responses.flatMap((response, i) => (test(response) ? [i] : []));
  if (replicas !== null && ordinal >= replicas) return wait(`the StatefulSet has only ${replicas} replicas`);
  const running = responses.filter((response) => response !== null).filter(({ cluster }) => cluster !== NO_CLUSTER);
  const [cluster, ...others] = new Set(running.map((response) => response.cluster));
  if (cluster !== undefined) {
    if (others.length > 0)
      return wait(`the pods belong to different clusters: ${[cluster, ...others].map(hex).join(", ")}`);
    const views = running.map(({ members }) => members);
    const hasRun = views.flat().some((member) => member.id === id && member.name !== "");
    const initial = views.find((members) => members.some((each) => each.id === id) && idOf(members) === cluster);
    if (initial !== undefined && !hasRun) return bootstrap(initial);
    return { kind: "join", cluster, through: ordinalsWith((response) => response?.cluster === cluster) };
  }
  const silent = ordinalsWith((response) => response === null);
  if (silent.length > 0) return wait(`no cluster found, and no response from the pods with ordinals ${silent}`);
  const former = ordinalsWith((response) => response?.members.length !== 1);
  if (former.length > 0) return wait(`no cluster found, but the pods with ordinals ${former} have been in one`);
  if (replicas === null) return wait("no cluster found, and the number of replicas is unknown");
  if (replicas < INITIAL_PODS_MIN) return wait(`a new cluster needs at least ${INITIAL_PODS_MIN} replicas`);
  if (ordinal !== 0) return wait("the pod with ordinal 0 has not created the cluster yet");
  const members = responses.flatMap((response) => response?.members ?? []);
  // A stale DNS record can lead to another pod, and a cloned volume has another's id.
  if (new Set(members.map((member) => member.id)).size < replicas) return wait("two pods have the same member id");
  return bootstrap(members);
}

/** The id of a cluster with these initial members. */
function idOf(members: readonly ClusterMember[]): ClusterId {
  return clusterIdOf(members.map(({ id }) => id));
}

function bootstrap(members: readonly ClusterMember[]): Start {
  const initial = members.map(({ id, peerUrls }) => initialMember(id, peerUrls));
  return { kind: "bootstrap", cluster: idOf(members), members: initial };
}

export interface PodMember {
  readonly id: MemberId;
  /** Null for a member outside the StatefulSet, which is never removed. */
  readonly ordinal: number | null;
  readonly isLearner: boolean;
  /** Whether it has ever published its name. */
  readonly hasRun: boolean;
  /** Whether the deciding member is connected to it, or is it. */
  readonly isConnected: boolean;
}

export type Admission =
  | { readonly kind: "member" | "add" | "needs-new-id" }
  | { readonly kind: "replace"; readonly former: MemberId }
  | { readonly kind: "refused"; readonly reason: string };

/** Decides on a pod's request to join. `members` and `removed` must be up to date, as after a read barrier. */
export function decideAdmission(
  { id, ordinal }: { readonly id: MemberId; readonly ordinal: number },
  members: readonly PodMember[],
  removed: ReadonlySet<MemberId>,
): Admission {
  const own = members.find((member) => member.id === id);
  if (own !== undefined) return { kind: own.hasRun || own.ordinal !== ordinal ? "needs-new-id" : "member" };
  if (removed.has(id)) return { kind: "needs-new-id" };
  const former = members.find((member) => member.ordinal === ordinal);
  if (former === undefined) return { kind: "add" };
  if (former.isConnected) return { kind: "refused", reason: `member ${hex(former.id)} runs at this pod's address` };
  return { kind: "replace", former: former.id };
}

export interface RunningPod {
  readonly id: MemberId;
  readonly isLeader: boolean;
  readonly members: readonly PodMember[];
}

export interface PodChange {
  readonly kind: "promote" | "remove" | "transfer";
  readonly member: MemberId;
}

/** Whether a scale-down has taken the member's pod. Scaling to 0 only stops the cluster. */
function isSurplus({ ordinal }: PodMember, replicas: number | null): boolean {
  return replicas !== null && replicas > 0 && ordinal !== null && ordinal >= replicas;
}

/** Whether `decideUpkeep` depends on the replicas. A healthy cluster sends Kubernetes no requests. */
export function needsReplicas({ isLeader, members }: RunningPod): boolean {
  return isLeader && members.some(({ ordinal, isConnected }) => ordinal !== null && !isConnected);
}

/**
 * Decides the next change of a running member. A learner promotes itself. The leader removes the members whose pods
 * were scaled away without leaving; one that is still connected may have clients, and leaves when it is stopped.
 */
export function decideUpkeep({ id, isLeader, members }: RunningPod, replicas: number | null): PodChange | null {
  if (members.some((member) => member.id === id && member.isLearner)) return { kind: "promote", member: id };
  const gone = members.find((member) => !member.isConnected && isSurplus(member, replicas));
  return isLeader && gone !== undefined ? { kind: "remove", member: gone.id } : null;
}

/**
 * Decides the next change of a member that is being stopped: none for a restart or a drain. If the quorum after its
 * departure would depend on other pods that are scaled away, it removes those first, as they may die without leaving.
 */
export function decideDeparture({ id, isLeader, members }: RunningPod, replicas: number | null): PodChange | null {
  if (!members.some((member) => member.id === id && isSurplus(member, replicas))) return null;
  const voters = members.filter((member) => !member.isLearner && member.id !== id);
  const heirs = voters.filter((member) => member.isConnected && !isSurplus(member, replicas));
  if (isLeader && heirs[0] !== undefined) return { kind: "transfer", member: heirs[0].id };
  const surplus = voters.filter((member) => isSurplus(member, replicas));
  const first = surplus.find((member) => !member.isConnected) ?? surplus.at(-1);
  const isNeeded = heirs.length > 0 && heirs.length <= voters.length / 2;
  return { kind: "remove", member: isNeeded && first !== undefined ? first.id : id };
}

/** Whether the change removes another member that is connected, and that may therefore have clients. */
export function removesConnectedPeer({ id, members }: RunningPod, change: PodChange): boolean {
  if (change.kind !== "remove" || change.member === id) return false;
  return members.some((member) => member.id === change.member && member.isConnected);
}
