/** Assembles a member's client-facing gRPC and HTTP services, and its background auto-compaction. */
import { SHARED_BLOCKS } from "../../base/block-pool.ts";
import type { MemberId } from "../../base/ids.ts";
import { withMethods } from "../../base/with-methods.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { gunzip } from "../../env/node/gzip.ts";
import type { Trace } from "../../env/trace.ts";
import type { Http1Handler } from "../../grpc/http1.ts";
import { MemoryBudget } from "../../grpc/memory-budget.ts";
import { GrpcServer } from "../../grpc/server.ts";
import { withAccessControl } from "../api/access.ts";
import { serveAuth } from "../api/auth.ts";
import { serveCluster } from "../api/cluster.ts";
import { serveElection } from "../api/election.ts";
import { gatewayBodyMaxBytes, withGateway } from "../api/gateway.ts";
import { serveHealth } from "../api/health.ts";
import { clientEndpoints, isProbe, monitoringEndpoints, routeEndpoints } from "../api/http.ts";
import { serveKv } from "../api/kv.ts";
import type { LatencyHistograms } from "../api/latency-histograms.ts";
import { LeaseApi } from "../api/lease.ts";
import { serveLock } from "../api/lock.ts";
import { serveMaintenance } from "../api/maintenance.ts";
import { Metrics, type WalStats } from "../api/metrics.ts";
import { WatchApi } from "../api/watch.ts";
import type { Config } from "../config/config.ts";
import type { Member } from "../member/member.ts";
import type { PeerTransport } from "../peer/transport.ts";
import { AutoCompaction } from "../service/auto-compaction.ts";
import { ClusterService } from "../service/cluster.ts";
import type { KvService } from "../service/kv.ts";
import { LeaseService } from "../service/lease.ts";
import type { MutationHooks } from "../service/mutation-hooks.ts";
import { withV2 } from "../v2/http/routes.ts";
import type { Traffic } from "../v2/http/traffic.ts";
import { V2Service } from "../v2/service.ts";
import { makeAuth } from "./auth.ts";
import { serveHeap } from "./heap.ts";
import { makeInterceptors } from "./interceptors.ts";
import { ownProcess } from "./process-stats.ts";
import { CpuProfiler } from "./profiler.ts";
import { queueBytesOf } from "./queue-budget.ts";

/** Allowance for gRPC overhead on top of --max-request-bytes, as in etcd. */
const GRPC_OVERHEAD_BYTES = 512 * 1024;
/** Grace period for running calls when the server stops. */
const STOP_GRACE_MS = 500;
/** The memory that is kept for the next large responses, as a share of the budget for client queues. */
const SPARE_SHARE = 1 / 4;

export interface Services {
  /** Serves gRPC, and also HTTP unless --listen-client-http-urls is set. */
  readonly clients: GrpcServer;
  readonly http: GrpcServer;
  readonly monitoring: GrpcServer;
  readonly membership: ClusterService;
  /** Refuses new calls and gives running calls a grace period to finish. */
  stop(): Promise<void>;
}

export interface ServiceBackends {
  readonly member: Member;
  /** Lets a mutant substitute a faulty Cluster service. */
  readonly wrapMembership: (service: ClusterService) => ClusterService;
  readonly hooks: Pick<MutationHooks, "lessor" | "leases" | "passwords" | "unguardedPaths">;
  readonly requests: KvService;
  readonly transport: PeerTransport;
  readonly wal: WalStats;
  readonly durations: LatencyHistograms;
  /** The measurements for `/v2/stats`. Null without --enable-v2. */
  readonly traffic: Traffic | null;
}

export function makeServices(config: Config, served: ServiceBackends, trace: Trace): Services {
  const { member, requests, transport, durations, hooks } = served;
  const { quotaBytes } = config;
  const options = serverOptions(config, trace);
  const { callers, requests: auth } = makeAuth(config.auth, member, trace, hooks);
  const metrics = new Metrics({ member, quotaBytes, durations, process: ownProcess });
  const connectionLimit = { maxConnections: config.connectionsMax, isProbe };
  const clients = new GrpcServer({
    ...options,
    ...connectionLimit,
    interceptors: makeInterceptors(config, { member, callers, metrics, trace, hooks }),
    maxConcurrentStreams: config.streamsMax,
    streamQueueBytes: member.knobs.streamQueueBytes,
    ...(config.minPingIntervalMs !== null && { minPingIntervalMs: config.minPingIntervalMs }),
  });
  const http = config.listenHttpUrls.length === 0 ? clients : new GrpcServer({ ...options, ...connectionLimit });
  const monitoring = new GrpcServer({ ...options, maxBodyBytes: options.maxRequestBytes });
  const leases = makeLeases(config, served);
  metrics.addLeases(leases);
  metrics.addKeys(() => member.store.counts);
  metrics.addAuth(() => member.users);
  metrics.addPeers(() => transport.counts);
  metrics.addWal(served.wal);
  metrics.addClientQueues(options.memory);
  SHARED_BLOCKS.open(options.memory.limitBytes * SPARE_SHARE, nodeClock);
  serveKv(clients, requests, callers);
  const membership = served.wrapMembership(membershipOf(config, member, transport));
  serveCluster(clients, member, requests, membership);
  serveMaintenance(clients, member, requests, callers, { quotaBytes, clock: nodeClock });
  serveAuth(clients, auth, callers);
  const queueOptions = { requests, leases, watches: member.watches, callers };
  serveLock(clients, queueOptions);
  serveElection(clients, queueOptions);
  serveHealth(clients);
  const watchApi = new WatchApi(clients, member, callers);
  const leaseService = new LeaseApi(clients, leases, callers);
  const endpoints = monitoringEndpoints(member, requests, metrics);
  monitoring.http1(routeEndpoints(endpoints));
  const profiler = config.servesProfiles ? new CpuProfiler(nodeClock) : null;
  const v2 = makeV2(config, served, membership);
  const profiles = profiler === null ? [] : new Map(profiler.endpoints).set("/debug/pprof/heap", serveHeap);
  const router = v2.before(routeEndpoints(new Map([...clientEndpoints(endpoints, member, ownProcess), ...profiles])));
  const usesCertAuth = (): boolean => config.auth.usesClientCertAuth && member.users.isEnabled;
  http.http1(
    withAccessControl(config.hasGateway ? withGateway(clients, router, usesCertAuth, member.knobs) : router, {
      origins: config.httpOrigins,
      hosts: config.httpHosts,
    }),
  );
  const { retention } = config;
  const compaction =
    retention === null ? null : new AutoCompaction({ member, requests, clock: nodeClock, trace, retention });
  return {
    clients,
    http,
    monitoring,
    membership,
    async stop() {
      compaction?.stop();
      profiler?.close();
      v2.stop();
      watchApi.close();
      leaseService.close();
      await Promise.all([...new Set([clients, http, monitoring])].map((server) => server.close(STOP_GRACE_MS)));
      options.memory.close();
      SHARED_BLOCKS.close();
    },
  };
}

/** The options that all client-facing servers share, including the member's one memory budget. */
function serverOptions(config: Config, trace: Trace) {
  const maxRequestBytes = config.requestMaxBytes + GRPC_OVERHEAD_BYTES;
  const maxBodyBytes = config.hasGateway ? gatewayBodyMaxBytes(maxRequestBytes) : maxRequestBytes;
  const memory = new MemoryBudget(queueBytesOf(config), nodeClock, trace);
  return { trace, clock: nodeClock, maxRequestBytes, maxBodyBytes, memory, gunzip, survivesAssertions: true };
}

/** Every member expires v2 keys when it leads. `before` adds the v2 API to an HTTP handler, if it is enabled. */
function makeV2({ name }: Config, served: ServiceBackends, membership: ClusterService) {
  const { member, requests, transport, traffic } = served;
  const service = new V2Service({
    member,
    clock: nodeClock,
    peers: () => transport.v2Support,
    checkQuota: (bytes) => requests.checkQuota(bytes),
  });
  const options = { name, member, membership, service, clock: nodeClock, knobs: member.knobs };
  return {
    before: (handler: Http1Handler) => (traffic === null ? handler : withV2({ ...options, traffic }, handler)),
    stop: () => service.stop(),
  };
}

function membershipOf(config: Config, member: Member, transport: PeerTransport): ClusterService {
  const connectedSince = (peer: MemberId): number | null => transport.connectedSinceMs(peer);
  const { strictReconfigCheck: isStrict, learnersMax } = config;
  return new ClusterService({ member, clock: nodeClock, connectedSince, isStrict, learnersMax });
}

function makeLeases({ electionMs }: Config, { member, requests, hooks }: ServiceBackends): LeaseService {
  const service = new LeaseService(hooks.lessor?.(member) ?? member, {
    clock: nodeClock,
    electionMs,
    checkQuota: () => requests.checkLeaseQuota(),
  });
  return hooks.leases ? withMethods<LeaseService>(service, hooks.leases(service)) : service;
}
