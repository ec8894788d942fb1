/** One server of the cluster: data directory -> log -> member -> listeners, and an orderly end. */
import { hex } from "../../base/ids.ts";
import { withMethods } from "../../base/with-methods.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { randomPrng } from "../../env/node/random-prng.ts";
import type { StreamListener } from "../../env/streams.ts";
import type { Trace } from "../../env/trace.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { Durations } from "../api/durations.ts";
import { type DataEvents, lockDataDirectory, openData } from "../boot/data-directory.ts";
import { messageOf } from "../boot/environment.ts";
import { describeState } from "../boot/initial-state.ts";
import { type Network, networkOf } from "../boot/network.ts";
import { BOOTSTRAP_ENTRY, EMPTY_STATE } from "../cluster/bootstrap.ts";
import { initialMember } from "../cluster/members.ts";
import type { Config } from "../config/config.ts";
import { addressesOf } from "../config/dialling.ts";
import { Member } from "../member/member.ts";
import type { MemberOptions } from "../member/options.ts";
import type { Storage } from "../member/storage.ts";
import type { Identity } from "../model.ts";
import { type Description, serveDescription } from "../peer/describe.ts";
import { rejectGoEtcd } from "../peer/go-etcd-peer.ts";
import { fetchHash, serveHashes } from "../peer/hashes.ts";
import { PeerTransport, type PeerTransportOptions } from "../peer/transport.ts";
import { CorruptionCheck } from "../service/corruption-check.ts";
import { KvService } from "../service/kv.ts";
import type { MutationHooks } from "../service/mutation-hooks.ts";
import { withFounders } from "./discovery.ts";
import { listenAll } from "./listeners.ts";
import { makeServices, type Services } from "./services.ts";

/** What another member may take to hash its data: some seconds for a million keys. */
const HASH_MS = 30_000;

/** How it may end by itself. */
export interface ServerEnd {
  /** It may not serve: the reason, in a line. */
  refused(reason: string): void;
  /** The storage failed, and no promise can be kept. */
  failed(error: Error): void;
  /** The cluster has removed this member, and it has stopped. */
  removed(): void;
}

export interface RunningServer {
  /** Resolves when its clients are served. */
  readonly serving: Promise<void>;
  stop(): Promise<void>;
}

/** Resolves when it listens; it serves when its member does. Rejects with `EnvironmentError`. */
export async function startServer(
  given: Config,
  trace: Trace,
  wraps: MutationHooks,
  end: ServerEnd,
): Promise<RunningServer> {
  const lock = await lockDataDirectory(given);
  const config = await withFounders(given, trace);
  const durations = new Durations(config.extensiveMetrics);
  let failed = (error: Error): void => end.failed(error);
  const events: DataEvents = {
    synced: (seconds) => durations.walSynced(seconds),
    committed: (seconds) => durations.committed(seconds),
    failed: (error) => failed(error),
  };
  const [clientNetwork, peerNetwork] = [networkOf(config.clientTls, trace), networkOf(config.peerTls, trace)];
  const { identity, members, storage, initialState, startNumber } = await openData(config, events, trace, wraps);
  await defragment(storage, config.defragmentFromBytes, trace);
  trace.info("local member", { "local-member-id": hex(identity.member), "cluster-id": hex(identity.cluster) });
  let ownPeerUrls = (): readonly string[] => config.advertisePeerUrls;
  const transport = makeTransport(config, identity, () => ownPeerUrls(), peerNetwork, durations, trace, {
    initialState,
    mismatched: (reason) => isLeftOut(initialState, member, storage) && end.refused(reason),
  });
  const options: MemberOptions = {
    identity,
    name: config.name,
    clientUrls: config.advertiseClientUrls,
    initialMembers: members,
    heartbeatMs: config.heartbeatMs,
    electionMs: config.electionMs,
    requestMaxBytes: config.requestMaxBytes,
    readMaxBytes: config.txnReadMaxBytes,
    startNumber,
    snapshotCount: config.snapshotCount,
    watchProgressMs: config.watchProgressMs,
    learnersMax: config.learnersMax,
    catchUpEntries: config.catchUpEntries,
    storage,
    clock: nodeClock,
    transport,
    trace,
    prng: randomPrng(),
    soon: (turn) => setImmediate(turn),
    failed: (error) => end.failed(error),
    mayServe: async () => {
      if (!config.corruption.atStart || !(await corruption.differs())) return true;
      end.refused(`the data in ${config.dataDir} are not those of the other members`);
      return false;
    },
    removed: () => {
      trace.warn("data-dir used by this member must be removed", { "data-dir": config.dataDir });
      void stop().then(() => end.removed());
    },
  };
  const member = new Member(wraps.member?.(options) ?? options);
  failed = (error) => member.fail(error);
  ownPeerUrls = () => member.members.get(identity.member)?.peerUrls ?? config.advertisePeerUrls;
  const requests = makeRequests(config, member, transport);
  const corruption = makeCorruptionCheck(config, member, requests, peerNetwork, trace);
  const peerServer = makePeerServer(transport, member, initialState, trace);
  serveHashes(peerServer, ({ revision }) => corruption.hashForPeer(revision));
  const served = {
    member,
    requests: wraps.requests === undefined ? requests : withMethods<KvService>(requests, wraps.requests(requests)),
    lessor: wraps.lessor?.(member) ?? member,
    ...{ transport, durations },
  };
  const services = makeServices(config, served, trace);
  const peerListeners = await listenAll("listen-peer-urls", config.listenPeerUrls, peerNetwork, peerServer);
  const listeners = [...peerListeners, ...(await listenForClients(config, clientNetwork, services))];
  member.start();
  const stop = async (): Promise<void> => {
    corruption.stop();
    await member.prepareShutdown();
    await Promise.all(listeners.map((listener) => listener.close()));
    await services.stop();
    await member.stop();
    await peerServer.close(0);
    await lock.release();
    trace.info("closed etcd-ts");
  };
  return { serving: member.serving.then(() => tellServing(config, identity, trace)), stop };
}

/**
 * Whether a member that meets a restored peer must exit: with others that were left out it could form a quorum and serve an empty
 * store without users. A cluster that has data must not stop for one stray peer.
 */
function isLeftOut(initialState: string, member: Member, { buffer }: Storage): boolean {
  if (initialState !== EMPTY_STATE) return false;
  if (!member.isServing) return buffer.appliedIndex <= BOOTSTRAP_ENTRY.index;
  return describeState(member.store.revision, member.users.revision) === EMPTY_STATE;
}

function makeRequests({ quotaBytes, txnOperationsMax }: Config, member: Member, transport: PeerTransport): KvService {
  return new KvService(member, quotaBytes, { txnOperationsMax, allDecode: (nesting) => transport.allDecode(nesting) });
}

/** In the words that scripts wait for. */
function tellServing({ listenClientUrls }: Config, { member }: Identity, trace: Trace): void {
  for (const { text, secure } of listenClientUrls)
    trace.info(`serving client traffic ${secure ? "securely" : "insecurely"}`, { address: text });
  trace.info("ready to serve client requests", { "local-member-id": hex(member) });
}

async function listenForClients(
  config: Config,
  network: Network,
  services: Services,
): Promise<readonly StreamListener[]> {
  return [
    ...(await listenAll("listen-client-urls", config.listenClientUrls, network, services.clients)),
    ...(await listenAll("listen-client-http-urls", config.listenHttpUrls, network, services.http)),
    ...(await listenAll("listen-metrics-urls", config.listenMetricsUrls, network, services.monitoring)),
  ];
}

/** When the disk gets so much back. The store can do without it. */
async function defragment({ buffer }: Storage, fromBytes: number, trace: Trace): Promise<void> {
  const { sizeBytes, sizeInUseBytes } = buffer;
  if (sizeBytes - sizeInUseBytes < fromBytes) {
    if (Number.isFinite(fromBytes))
      trace.info("Skipping defragmentation", { "size-in-use": sizeInUseBytes, size: sizeBytes });
    return;
  }
  try {
    await buffer.defragment();
    trace.info("defragmented the store", { "size-before": sizeBytes, size: buffer.sizeBytes });
  } catch (error) {
    trace.warn("the store is not defragmented", { error: messageOf(error) });
  }
}

function makeTransport(
  config: Config,
  identity: Identity,
  ownPeerUrls: () => readonly string[],
  network: Network,
  durations: Durations,
  trace: Trace,
  initial: Pick<PeerTransportOptions, "initialState" | "mismatched">,
): PeerTransport {
  const { heartbeatMs, electionMs } = config;
  return new PeerTransport({
    ...initial,
    identity,
    // Read at each dial: the flag counts at the first start only, and after that the membership does.
    get peerUrls() {
      return ownPeerUrls();
    },
    addressesOf: (peer, peerUrls) => addressesOf(config, peer, peerUrls),
    heartbeatMs,
    electionMs,
    network,
    clock: nodeClock,
    trace,
    prng: randomPrng(),
    answered: (peer, seconds) => durations.peerAnswered(peer, seconds),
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
    ...{ member, requests, clock: nodeClock, trace },
    fetchHash: ({ id, peerUrls }, revision) =>
      fetchHash({ network, clock: nodeClock }, addressesOf(config, id, peerUrls), revision, HASH_MS),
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

/** Whose addition is in the log and not decided yet belongs to it too: it may take just that member to decide. */
function describe(transport: PeerTransport, { members }: Member, initialState: string): Description {
  const added = [...transport.peers].filter(([id]) => members.get(id) === null);
  return {
    cluster: members.identity.cluster,
    initialState,
    members: [...members.list(), ...added.map(([id, peerUrls]) => initialMember(id, peerUrls))],
  };
}
