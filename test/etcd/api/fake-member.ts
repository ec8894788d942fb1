/**
 * Serves the gRPC services and HTTP endpoints over in-memory connections, backed by a fake member that tests modify.
 */
import type { TestContext } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import type { ClusterId, LogIndex, MemberId, Revision, Term } from "../../../src/base/ids.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { SILENT } from "../../../src/env/trace.ts";
import type { MemberBackend, RequestBackend } from "../../../src/etcd/api/backend-interfaces.ts";
import { serveCluster } from "../../../src/etcd/api/cluster.ts";
import { serveHealth } from "../../../src/etcd/api/health.ts";
import { clientEndpoints, monitoringEndpoints, routeEndpoints } from "../../../src/etcd/api/http.ts";
import { serveKv } from "../../../src/etcd/api/kv.ts";
import { LatencyHistograms } from "../../../src/etcd/api/latency-histograms.ts";
import { serveMaintenance } from "../../../src/etcd/api/maintenance.ts";
import { Metrics, type ProcessStats } from "../../../src/etcd/api/metrics.ts";
import { WatchApi } from "../../../src/etcd/api/watch.ts";
import { ETCD_ERRORS, type EtcdError } from "../../../src/etcd/errors.ts";
import type { MemberStatus } from "../../../src/etcd/model.ts";
import { plainResponse } from "../../../src/etcd/watch/responses.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import {
  AlarmResponse,
  CompactionResponse,
  DefragmentResponse,
  DeleteRangeResponse,
  HashKVResponse,
  HashResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  TxnResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { ALLOW_ALL } from "../../support/callers.ts";
import { MemoryStream } from "../../support/memory-stream.ts";

/** The fake member's default status. */
export const STATUS: MemberStatus = {
  identity: { cluster: 0xc1n as ClusterId, member: 7n as MemberId },
  role: "leader",
  term: 3 as Term,
  leader: 7n as MemberId,
  commitIndex: 12 as LogIndex,
  appliedIndex: 11 as LogIndex,
  revision: 9 as Revision,
  compactedRevision: -1 as Revision,
  sizeBytes: 4096,
  sizeInUseBytes: 1024,
  alarms: [],
  downgradeTarget: null,
  leaderChangesTotal: 2,
  proposalsPending: 5,
  proposalsFailedTotal: 1,
};

export const PROCESS: ProcessStats = {
  startedSeconds: 1,
  commandLine: ["etcd-ts", "--discovery-user", "name:secret", "-discovery-password=secret", "--name=n1"],
  openFiles: 5,
  filesMax: 1024,
};

export interface FakeMember {
  requests: RequestBackend;
  status: MemberStatus;
  isServing: boolean;
  isLearner: boolean;
  whenServing: () => EtcdError | null | Promise<EtcdError | null>;
  moveLeader: MemberBackend["moveLeader"];
  watchCalls: string[];
  /** Sends a response on the most recently opened watch stream. */
  sendWatchResponse: () => void;
}

function makeFake(): FakeMember {
  return {
    requests: {
      range: () => RangeResponse.create({ count: 1 }),
      put: async () => PutResponse.create(),
      deleteRange: () => DeleteRangeResponse.create(),
      txn: () => TxnResponse.create(),
      rangeStream: async () => ETCD_ERRORS.stopped,
      compact: async () => CompactionResponse.create(),
      alarm: async () => AlarmResponse.create(),
      hashKv: async () => HashKVResponse.create(),
      hash: async () => HashResponse.create(),
      defragment: async () => DefragmentResponse.create(),
      snapshot: async () => ETCD_ERRORS.stopped,
      setDowngrade: async () => null,
      members: async () => [{ id: 7n as MemberId, name: "n", peerUrls: ["p"], clientUrls: ["c"], isLearner: false }],
    },
    status: STATUS,
    isServing: true,
    isLearner: false,
    whenServing: () => null,
    moveLeader: async () => null,
    watchCalls: [],
    sendWatchResponse() {},
  };
}

function memberOf(fake: FakeMember): MemberBackend {
  return {
    get status() {
      return fake.status;
    },
    get isServing() {
      return fake.isServing;
    },
    get isLearner() {
      return fake.isLearner;
    },
    makeHeader: (revision) => ({ clusterId: 0xc1n, memberId: 7n, revision, raftTerm: 3 }),
    whenServing: () => fake.whenServing(),
    moveLeader: (target) => fake.moveLeader(target),
    watches: {
      streamCount: 0,
      watcherCount: 0,
      openStream: (sink) => {
        const created = plainResponse(ResponseHeader.create(), 0n, { created: true });
        fake.sendWatchResponse = () => sink.send(created);
        return {
          blocked: false,
          create: ({ key }) => {
            fake.watchCalls.push(`create ${new TextDecoder().decode(key)}`);
            fake.sendWatchResponse();
          },
          cancel: (id) => fake.watchCalls.push(`cancel ${id}`),
          refuse: (reason) => fake.watchCalls.push(`refuse ${reason}`),
          progress: () => fake.watchCalls.push("progress"),
          drained() {},
          close: () => fake.watchCalls.push("close"),
        };
      },
    },
  };
}

export interface Served {
  readonly fake: FakeMember;
  readonly connection: GrpcConnection;
  readonly watchApi: WatchApi;
  call<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response>;
  http(request: string): Promise<string>;
}

export function serve(context: TestContext): Served {
  const made = makeFake();
  const requests: RequestBackend = {
    range: (...args) => made.requests.range(...args),
    put: (...args) => made.requests.put(...args),
    deleteRange: (...args) => made.requests.deleteRange(...args),
    txn: (...args) => made.requests.txn(...args),
    rangeStream: (...args) => made.requests.rangeStream(...args),
    compact: (request) => made.requests.compact(request),
    alarm: (request) => made.requests.alarm(request),
    hashKv: (request) => made.requests.hashKv(request),
    hash: () => made.requests.hash(),
    defragment: () => made.requests.defragment(),
    snapshot: (isWanted) => made.requests.snapshot(isWanted),
    members: (options) => made.requests.members(options),
    setDowngrade: (target) => made.requests.setDowngrade(target),
  };
  const member = memberOf(made);
  const metrics = new Metrics({ member, quotaBytes: 1_000_000, durations: new LatencyHistograms(), process: PROCESS });
  const server = new GrpcServer({ trace: SILENT, clock: nodeClock, interceptors: [metrics.addCalls(true)] });
  serveKv(server, requests, ALLOW_ALL);
  serveCluster(server, member, requests, {
    add: async () => ETCD_ERRORS.invalidMemberUrls,
    remove: async () => ETCD_ERRORS.memberNotFound,
    update: async () => ETCD_ERRORS.memberNotFound,
    promote: async () => ETCD_ERRORS.memberNotLearner,
  });
  serveMaintenance(server, member, requests, ALLOW_ALL, { quotaBytes: 1_000_000, clock: nodeClock });
  serveHealth(server);
  server.http1(routeEndpoints(clientEndpoints(monitoringEndpoints(member, requests, metrics), member, PROCESS)));
  const watchApi = new WatchApi(server, member, ALLOW_ALL);
  const [client, accepted] = MemoryStream.pair();
  server.accept(accepted);
  const connection = new GrpcConnection(client, { clock: nodeClock });
  context.after(async () => {
    connection.close();
    await server.close(0);
  });
  return {
    fake: made,
    connection,
    watchApi,
    call: (method, request) =>
      new Promise((resolve, reject) =>
        connection.unary(method, request, { timeoutMs: 10_000 }, (error, response) =>
          error === null && response !== null ? resolve(response) : reject(error),
        ),
      ),
    http: (request) =>
      new Promise((resolve) => {
        const [end, other] = MemoryStream.pair();
        server.accept(other);
        let text = "";
        end.handle({
          data: (bytes) => {
            text += new TextDecoder().decode(bytes);
          },
          closed: () => resolve(text),
        });
        end.write(new TextEncoder().encode(`${request} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n`));
      }),
  };
}
