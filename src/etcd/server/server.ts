/** Starts one member (data directory, WAL, Raft member, listeners, in that order) and shuts it down gracefully. */

import { messageOf } from "../../base/error-message.ts";
import { hex, type MemberId } from "../../base/ids.ts";
import { withMethods } from "../../base/with-methods.ts";
import { nodeClock } from "../../env/node/clock.ts";
import type { DirectoryLock } from "../../env/node/directory-lock.ts";
import { randomPrng } from "../../env/node/random-prng.ts";
import type { StreamListener } from "../../env/streams.ts";
import type { Trace } from "../../env/trace.ts";
import { SMALL_SHARE } from "../../grpc/memory-budget.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { Peer } from "../../proto/gen/rpc.ts";
import { LatencyHistograms } from "../api/latency-histograms.ts";
import { lockDataDirectory, openData, type StorageEvents } from "../boot/data-directory.ts";
import { describeState } from "../boot/initial-state.ts";
import { type Network, networkOf } from "../boot/network.ts";
import { PodVolume } from "../boot/pod-volume.ts";
import { BOOTSTRAP_ENTRY, EMPTY_STATE } from "../cluster/bootstrap.ts";
import { initialMember } from "../cluster/members.ts";
import type { Config } from "../config/config.ts";
import { addressesOf } from "../config/dialling.ts";
import { KNOBS } from "../knobs.ts";
import { Member } from "../member/member.ts";
import type { MemberOptions } from "../member/options.ts";
import type { Storage } from "../member/storage.ts";
import type { Identity } from "../model.ts";
import { type Description, serveDescription } from "../peer/describe.ts";
import { rejectGoEtcd } from "../peer/go-etcd-peer.ts";
import { fetchHash, serveHashes } from "../peer/hashes.ts";
import { PeerTransport, type PeerTransportOptions } from "../peer/transport.ts";
import type { ClusterService } from "../service/cluster.ts";
import { CorruptionCheck } from "../service/corruption-check.ts";
import { KvService } from "../service/kv.ts";
import type { MutationHooks } from "../service/mutation-hooks.ts";
import { Traffic } from "../v2/http/traffic.ts";
import { resolveInitialCluster } from "./discovery.ts";
import { listenAll } from "./listeners.ts";
import { queueBytesOf } from "./queue-budget.ts";
import { makeServices, type Services } from "./services.ts";
import { PodMembership } from "./statefulset/membership.ts";
import { type PodContext, PodOrigins } from "./statefulset/origins.ts";
import { type ReadReplicas, replicasReader } from "./statefulset/replicas.ts";

/** Timeout for a peer to hash its data. A million keys take a few seconds. */
const HASH_TIMEOUT_MS = 30_000;

/** Callbacks for the ways in which a server stops without being asked to. */
export interface ExitHandlers {
  /** Called when a startup or consistency check forbids this member to serve. `reason` is a one-line explanation. */
  refused(reason: string): void;
  /** Called when the storage has failed, so durability can no longer be guaranteed. */
  failed(error: Error): void;
  /** Called once this member has stopped because it was removed from the cluster. */
  removed(): void;
}

export interface RunningServer {
  /** Resolves when the member is ready to serve client requests. */
  readonly serving: Promise<void>;
  stop(): Promise<void>;
}

/**
 * Resolves once the listeners are open, which may be before the member is serving. Rejects with `EnvironmentError` or
 * `ConfigError`. With --statefulset, a member without data waits here for its cluster, and `readReplicas` can stand in
 * for Kubernetes.
 */
export async function startServer(
  given: Config,
  trace: Trace,
  hooks: MutationHooks,
  onExit: ExitHandlers,
  readReplicas?: ReadReplicas,
): Promise<RunningServer> {
  const lock = await lockDataDirectory(given, trace);
  const config = given.pod === null ? await resolveInitialCluster(given, trace) : given;
  const { knobs = KNOBS } = hooks;
  const durations = new LatencyHistograms();
  let failed = (error: Error): void => onExit.failed(error);
  const events: StorageEvents = {
    synced: (seconds) => durations.walSynced(seconds),
    committed: (seconds) => durations.committed(seconds),
    failed: (error) => failed(error),
  };
  const [clientNetwork, peerNetwork] = [networkOf(config.clientTls, trace), networkOf(config.peerTls, trace)];
  const context = podContext(config, peerNetwork, trace, readReplicas);
  const data = await openData(config, events, trace, hooks, context === null ? undefined : new PodOrigins(context));
  const { identity, members, storage, initialState, startNumber } = data;
  await defragment(storage, config.defragmentThresholdBytes, trace);
  trace.info("local member", { "local-member-id": hex(identity.member), "cluster-id": hex(identity.cluster) });
  let ownPeerUrls = (): readonly string[] => config.advertisePeerUrls;
  const transport = makeTransport(config, identity, () => ownPeerUrls(), peerNetwork, durations, trace, {
    initialState,
    knobs,
    mismatched: (reason) => missedRestore(initialState, member, storage) && onExit.refused(reason),
  });
  const traffic = config.servesV2 ? new Traffic(nodeClock) : null;
  const options: MemberOptions = {
    identity,
    ...memberSettings(config, transport),
    initialMembers: members,
    startNumber,
    knobs,
    storage,
    clock: nodeClock,
    transport: traffic?.observe(transport) ?? transport,
    trace,
    prng: randomPrng(),
    soon: (turn) => setImmediate(turn),
    failed: (error) => onExit.failed(error),
    mayServe: async () => {
      if (!config.corruption.atStart || !(await corruption.differs())) return true;
      onExit.refused(`the data in ${config.dataDir} is inconsistent with the other members' data`);
      return false;
    },
    removed: () => {
      if (pod === null) trace.warn("data-dir used by this member must be removed", { "data-dir": config.dataDir });
      else pod.removed();
      void stop(0).then(() => onExit.removed());
    },
  };
  const member = new Member(hooks.member?.(options) ?? options);
  failed = (error) => member.fail(error);
  ownPeerUrls = () => member.members.get(identity.member)?.peerUrls ?? config.advertisePeerUrls;
  const requests = makeRequests(config, member, transport);
  const corruption = makeCorruptionCheck(config, member, requests, peerNetwork, trace);
  const peerServer = makePeerServer(transport, member, initialState, trace);
  serveHashes(peerServer, ({ revision }) => corruption.hashForPeer(revision));
  const served = {
    member,
    requests: hooks.requests ? withMethods<KvService>(requests, hooks.requests(requests, member)) : requests,
    wrapMembership: (service: ClusterService) =>
      hooks.membership ? withMethods<ClusterService>(service, hooks.membership(service, member)) : service,
    hooks,
    transport,
    wal: storage.wal,
    durations,
    traffic,
  };
  const services = makeServices(config, served, trace);
  const pod = context === null ? null : new PodMembership(context, member, transport, services.membership);
  if (pod !== null) peerServer.unary(Peer.Join, (request) => pod.admit(request));
  const peerListeners = await listenAll("listen-peer-urls", config.listenPeerUrls, peerNetwork, peerServer, trace);
  const clientListeners = await listenForClients(config, clientNetwork, services, trace);
  member.start();
  void pod?.run();
  const stop = stopper({ member, pod, corruption, services, clientListeners, peerListeners, peerServer, lock, trace });
  const serving = member.serving.then(() => logServing(config, identity, trace));
  return { serving, stop: () => stop(config.shutdownDelayMs) };
}

function podContext(config: Config, network: Network, trace: Trace, readReplicas?: ReadReplicas): PodContext | null {
  const { pod, dataDir } = config;
  if (pod === null) return null;
  const volume = new PodVolume(dataDir);
  return { config, pod, volume, network, trace, readReplicas: readReplicas ?? replicasReader(pod.set, trace) };
}

interface Running {
  readonly member: Member;
  readonly pod: PodMembership | null;
  readonly corruption: CorruptionCheck;
  readonly services: Services;
  readonly clientListeners: readonly StreamListener[];
  readonly peerListeners: readonly StreamListener[];
  readonly peerServer: GrpcServer;
  readonly lock: DirectoryLock;
  readonly trace: Trace;
}

/** Returns the function that stops the server. A removal and a signal may both call it, and share one shutdown. */
function stopper(running: Running): (delayMs: number) => Promise<void> {
  let stopped: Promise<void> | null = null;
  return (delayMs) => (stopped ??= shutDown(running, delayMs));
}

async function shutDown(running: Running, delayMs: number): Promise<void> {
  const { member, pod, corruption, services, clientListeners, peerListeners, peerServer, lock, trace } = running;
  corruption.stop();
  await pod?.beginShutdown();
  await member.prepareShutdown();
  if (delayMs > 0) {
    // Keep serving as a follower, so that proposals still on their way to this former leader are returned, not lost.
    await new Promise<void>((resolve) => nodeClock.after(delayMs, resolve));
    await member.prepareShutdown();
  }
  await Promise.all(clientListeners.map((listener) => listener.close()));
  await services.stop();
  await pod?.leave();
  await Promise.all(peerListeners.map((listener) => listener.close()));
  await member.stop();
  await peerServer.close(0);
  await pod?.closed();
  await lock.release();
  trace.info("closed etcd-ts");
}

/** The member options that come straight from flags. */
function memberSettings(config: Config, transport: PeerTransport) {
  const isConnected = (peer: MemberId): boolean => transport.connectedSinceMs(peer) !== null;
  return {
    name: config.name,
    clientUrls: config.advertiseClientUrls,
    heartbeatMs: config.heartbeatMs,
    electionMs: config.electionMs,
    electionAdvance: config.advancesElection ? { isConnected } : undefined,
    requestMaxBytes: config.requestMaxBytes,
    readMaxBytes: config.txnReadMaxBytes,
    snapshotCount: config.snapshotCount,
    watchProgressMs: config.watchProgressMs,
    learnersMax: config.learnersMax,
    catchUpEntries: config.catchUpEntries,
  };
}

/**
 * Whether a member that meets a peer restored from a backup must exit because it was not restored itself. Several such
 * members could form a quorum and serve an empty store with auth disabled. A cluster that already has data must not
 * stop because of one stray peer.
 */
function missedRestore(initialState: string, member: Member, { buffer }: Storage): boolean {
  if (initialState !== EMPTY_STATE) return false;
  if (!member.isServing) return buffer.appliedIndex <= BOOTSTRAP_ENTRY.index;
  return describeState(member.store.revision, member.users.revision) === EMPTY_STATE;
}

function makeRequests(config: Config, member: Member, transport: PeerTransport): KvService {
  return new KvService(member, config.quotaBytes, {
    txnOperationsMax: config.txnOperationsMax,
    allDecode: (nesting) => transport.allDecode(nesting),
    // Unqueued reads bypass the memory budget, so they must be small, or a burst would evict clients that are reading.
    unqueuedMaxBytes: queueBytesOf(config) * SMALL_SHARE,
  });
}

/** Logs readiness with etcd's messages, which scripts wait for. */
function logServing({ listenClientUrls }: Config, { member }: Identity, trace: Trace): void {
  for (const { text, secure } of listenClientUrls)
    trace.info(`serving client traffic ${secure ? "securely" : "insecurely"}`, { address: text });
  // The etcd module of Testcontainers for Node waits for this status.
  trace.info("grpc service status changed", { service: "", status: "SERVING" });
  trace.info("ready to serve client requests", { "local-member-id": hex(member) });
}

async function listenForClients(
  config: Config,
  network: Network,
  services: Services,
  trace: Trace,
): Promise<readonly StreamListener[]> {
  return [
    ...(await listenAll("listen-client-urls", config.listenClientUrls, network, services.clients, trace)),
    ...(await listenAll("listen-client-http-urls", config.listenHttpUrls, network, services.http, trace)),
    ...(await listenAll("listen-metrics-urls", config.listenMetricsUrls, network, services.monitoring, trace)),
  ];
}

/** Defragments at startup if that would free at least `thresholdBytes`. A failure is logged and is not fatal. */
async function defragment({ buffer }: Storage, thresholdBytes: number, trace: Trace): Promise<void> {
  const { sizeBytes, sizeInUseBytes } = buffer;
  if (sizeBytes - sizeInUseBytes < thresholdBytes) {
    if (Number.isFinite(thresholdBytes))
      trace.info("Skipping defragmentation", { "size-in-use": sizeInUseBytes, size: sizeBytes });
    return;
  }
  try {
    await buffer.defragment();
    trace.info("defragmented the store", { "size-before": sizeBytes, size: buffer.sizeBytes });
  } catch (error) {
    trace.warn("failed to defragment the store", { error: messageOf(error) });
  }
}

function makeTransport(
  config: Config,
  identity: Identity,
  ownPeerUrls: () => readonly string[],
  network: Network,
  durations: LatencyHistograms,
  trace: Trace,
  initial: Pick<PeerTransportOptions, "initialState" | "knobs" | "mismatched">,
): PeerTransport {
  const { heartbeatMs, electionMs } = config;
  return new PeerTransport({
    ...initial,
    identity,
    // This member's own peer URLs, evaluated on each dial: --initial-advertise-peer-urls applies only to the first
    // start, and after that the membership has the URLs.
    get peerUrls() {
      return ownPeerUrls();
    },
    addressesOf: (peer, peerUrls) => addressesOf(config, peer, peerUrls),
    // An override names the only path to a member, such as a proxy that injects faults.
    followsPeers: config.peerDialOverrides.size === 0,
    heartbeatMs,
    electionMs,
    network,
    clock: nodeClock,
    trace,
    prng: randomPrng(),
    answered: (peer, seconds) => durations.peerRoundTrip(peer, seconds),
  });
}

function makeCorruptionCheck(
  config: Config,
  member: Member,
  requests: KvService,
  network: Network,
  trace: Trace,
): CorruptionCheck {
  const check = new CorruptionCheck({
    member,
    requests,
    clock: nodeClock,
    trace,
    fetchHash: ({ id, peerUrls }, revision) =>
      fetchHash({ network, clock: nodeClock }, addressesOf(config, id, peerUrls), revision, HASH_TIMEOUT_MS),
  });
  const { everyMs, afterCompactionsMs } = config.corruption;
  if (everyMs !== null) check.watch(everyMs, false);
  if (afterCompactionsMs !== null) check.watch(afterCompactionsMs, true);
  return check;
}

function makePeerServer(transport: PeerTransport, member: Member, initialState: string, trace: Trace): GrpcServer {
  const server = transport.makeServer();
  server.http1(rejectGoEtcd(trace));
  serveDescription(server, () => describe(transport, member, initialState));
  return server;
}

/**
 * Describes the cluster for a joining member. Includes members whose addition is in the log but not yet committed,
 * because committing it may need that member's vote.
 */
function describe(transport: PeerTransport, { members }: Member, initialState: string): Description {
  const added = [...transport.peers].filter(([id]) => members.get(id) === null);
  return {
    cluster: members.identity.cluster,
    initialState,
    members: [...members.list(), ...added.map(([id, peerUrls]) => initialMember(id, peerUrls))],
  };
}
