/** Finds the cluster of a StatefulSet's pod: a pod without data waits until it can create one or join one. */
import { type ClusterId, hex, type MemberId, NO_MEMBER } from "../../../base/ids.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { Trace } from "../../../env/trace.ts";
import { GrpcServer } from "../../../grpc/server.ts";
import type { Network } from "../../boot/network.ts";
import type { Origin, Origins } from "../../boot/origin.ts";
import type { PodVolume } from "../../boot/pod-volume.ts";
import { bootstrapStateOf, UNKNOWN_STATE } from "../../cluster/bootstrap.ts";
import type { ClusterDescription } from "../../cluster/joining.ts";
import { initialMember } from "../../cluster/members.ts";
import { decideStart, describeWaiting, NO_CLUSTER, podsToQuery } from "../../cluster/pods.ts";
import type { Config } from "../../config/config.ts";
import { addressesOf } from "../../config/dialling.ts";
import { ordinalOf, peerUrlsOf, type StatefulSetPod } from "../../config/statefulset.ts";
import type { Url } from "../../config/url.ts";
import type { ClusterMember, Identity } from "../../model.ts";
import { fetchDescription, serveDescription } from "../../peer/describe.ts";
import { requestJoin } from "../../peer/join.ts";
import { listenAll } from "../listeners.ts";
import type { ReadReplicas } from "./replicas.ts";

export interface PodContext {
  readonly config: Config;
  readonly pod: StatefulSetPod;
  readonly volume: PodVolume;
  readonly readReplicas: ReadReplicas;
  readonly network: Network;
  readonly trace: Trace;
}

const RETRY = { clock: nodeClock, intervalMs: 500 };
const DESCRIBE_TIMEOUT_MS = 1_000;
/** Above a member's own request timeout, so that its reason arrives. */
const JOIN_TIMEOUT_MS = 15_000;

interface Reached {
  readonly address: Url;
  readonly description: ClusterDescription;
}

export class PodOrigins implements Origins {
  readonly #context: PodContext;
  #id: MemberId = NO_MEMBER;
  #joinAttempts = 0;
  #loggedReason = "";

  constructor(context: PodContext) {
    this.#context = context;
  }

  async originOf(log: Identity | null): Promise<Origin> {
    const { config, volume, network, trace } = this.#context;
    const pending = await volume.pendingId();
    // A WAL with the pending id is from a first start that was interrupted, which is repeated.
    if (log !== null && log.member !== pending) return { identity: log, members: [], bootstrap: null };
    this.#id = pending ?? (await volume.newPendingId());
    const server = new GrpcServer({ trace, clock: nodeClock });
    serveDescription(server, () => ({ ...this.#describeSelf(), initialState: UNKNOWN_STATE }));
    const listeners = await listenAll("listen-peer-urls", config.listenPeerUrls, network, server, trace);
    try {
      return (await pollUntil(() => this.#attemptStart(), RETRY)) as Origin;
    } finally {
      await Promise.all(listeners.map((listener) => listener.close()));
      await server.close(0);
    }
  }

  opened(): Promise<void> {
    return this.#context.volume.forgetPendingId();
  }

  /** If the member was removed meanwhile, its peers say so once it runs. */
  async fetchMembers({ cluster, member }: Identity): Promise<readonly ClusterMember[]> {
    const { pod, readReplicas } = this.#context;
    const attempt = async (): Promise<readonly ClusterMember[] | null> => {
      const reached = await this.#queryOthers(await readReplicas());
      const found = reached.find((each) => each?.description.cluster === cluster)?.description.members;
      if (found === undefined) return this.#wait(`no member of cluster ${hex(cluster)} responds`);
      return found.some(({ id }) => id === member) ? found : [...found, initialMember(member, pod.peerUrls)];
    };
    return (await pollUntil(attempt, RETRY)) ?? [];
  }

  #describeSelf(): ClusterDescription {
    const { pod, volume } = this.#context;
    return describeWaiting(initialMember(this.#id, peerUrlsOf(pod, pod.ordinal)), volume.wasMember);
  }

  async #attemptStart(): Promise<Origin | null> {
    const { pod, readReplicas, trace } = this.#context;
    const replicas = await readReplicas();
    const reached = await this.#queryOthers(replicas);
    const responses = reached.map((each) => each?.description ?? null).with(pod.ordinal, this.#describeSelf());
    const start = decideStart({ id: this.#id, ordinal: pod.ordinal, replicas, responses });
    if (start.kind === "wait") return this.#wait(start.reason);
    if (start.kind === "join") {
      // Each attempt asks another member, since one may be cut off from the leader.
      const ordinal = start.through[this.#joinAttempts++ % start.through.length] as number;
      return this.#join(start.cluster, (reached[ordinal] as Reached).address);
    }
    const { cluster, members } = start;
    trace.info("starting as an initial member of a new cluster", { members: members.length });
    return { identity: { cluster, member: this.#id }, members, bootstrap: bootstrapStateOf(members) };
  }

  async #join(cluster: ClusterId, address: Url): Promise<Origin | null> {
    const { pod, volume, network, trace } = this.#context;
    const world = { network, clock: nodeClock };
    const request = { clusterId: cluster, member: this.#id, ordinal: pod.ordinal };
    const { refusal, removed } = await requestJoin(world, address, request, JOIN_TIMEOUT_MS);
    if (removed) this.#id = await volume.newPendingId();
    if (refusal !== "") return this.#wait(`cannot join yet: ${refusal}`);
    const description = await fetchDescription(world, address, DESCRIBE_TIMEOUT_MS);
    if (description?.cluster !== cluster || !description.members.some(({ id }) => id === this.#id)) return null;
    trace.info("joining the cluster", { through: address.text });
    return { identity: { cluster, member: this.#id }, members: description.members, bootstrap: null };
  }

  /** Returns the pods' responses by ordinal, with null for this pod and for those that do not respond. */
  #queryOthers(replicas: number | null): Promise<(Reached | null)[]> {
    const { config, pod, network } = this.#context;
    const query = async (ordinal: number): Promise<Reached | null> => {
      for (const address of addressesOf(config, NO_MEMBER, peerUrlsOf(pod, ordinal))) {
        const description = await fetchDescription({ network, clock: nodeClock }, address, DESCRIBE_TIMEOUT_MS);
        if (description === null) continue;
        // A stale DNS record can lead to another pod.
        const isOther = description.members.some(({ peerUrls }) => ordinalOf(pod, peerUrls) !== ordinal);
        if (description.cluster !== NO_CLUSTER || !isOther) return { address, description };
      }
      return null;
    };
    const length = podsToQuery(pod.ordinal, replicas);
    return Promise.all(Array.from({ length }, (_, ordinal) => (ordinal === pod.ordinal ? null : query(ordinal))));
  }

  #wait(reason: string): null {
    if (reason !== this.#loggedReason) this.#context.trace.info("waiting for the cluster", { reason });
    this.#loggedReason = reason;
    return null;
  }
}
