/** Tests the interceptors that admit calls: the learner restriction, require-leader and authorization. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Method } from "../../../../src/base/codec.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { SILENT } from "../../../../src/env/trace.ts";
import type { Authorizer } from "../../../../src/etcd/api/backend-interfaces.ts";
import { callInJson } from "../../../../src/etcd/api/gateway-call.ts";
import { authorize } from "../../../../src/etcd/api/interceptors/authorization.ts";
import { restrictLearner } from "../../../../src/etcd/api/interceptors/learner.ts";
import { requireLeader } from "../../../../src/etcd/api/interceptors/require-leader.ts";
import { ETCD_ERRORS } from "../../../../src/etcd/errors.ts";
import { KNOBS } from "../../../../src/etcd/knobs.ts";
import { GrpcConnection } from "../../../../src/grpc/connection.ts";
import type { Interceptor } from "../../../../src/grpc/interceptors.ts";
import { GrpcServer } from "../../../../src/grpc/server.ts";
import {
  LeaseKeepAliveRequest,
  MemberListRequest,
  MemberListResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  SnapshotRequest,
  SnapshotResponse,
  StatusRequest,
  StatusResponse,
  WatchRequest,
  WatchResponse,
} from "../../../../src/proto/gen/etcdserverpb.ts";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "../../../../src/proto/gen/rpc.ts";
import { ALLOW_ALL } from "../../../support/callers.ts";
import { MemoryStream } from "../../../support/memory-stream.ts";

const REFUSED = "etcdserver: rpc not supported for learner";
const NO_LEADER = "etcdserver: no leader";

interface Called {
  readonly state: { isLearner: boolean; hasLeader: boolean };
  /** The user of each call that has ended. */
  readonly users: readonly string[];
  /** Resolves to the call's error message, or null on success. */
  call<Request>(
    method: Method<Request, unknown>,
    request: Request,
    metadata?: Readonly<Record<string, string>>,
  ): Promise<string | null>;
}

/** Starts stub services that respond immediately. Only keepalive streams stay open. */
function serve(context: TestContext, callers: Authorizer = ALLOW_ALL): Called {
  const state = { isLearner: false, hasLeader: true };
  const users: string[] = [];
  const interceptors: readonly Interceptor[] = [
    () => ({ ended: ({ user }) => users.push(user) }),
    restrictLearner(() => state.isLearner),
    requireLeader({ clock: nodeClock, electionMs: 10, hasLeader: () => state.hasLeader }),
    authorize(callers),
  ];
  const server = new GrpcServer({ trace: SILENT, clock: nodeClock, interceptors });
  server.unary(KV.Range, () => RangeResponse.create());
  server.unary(KV.Put, () => PutResponse.create());
  server.unary(KV.Compact, () => ({ header: null }));
  server.unary(Auth.UserDelete, () => ({ header: null }));
  server.unary(Maintenance.Defragment, () => ({ header: null }));
  server.unary(Cluster.MemberList, () => MemberListResponse.create());
  server.unary(Maintenance.Status, () => StatusResponse.create());
  server.streaming(Maintenance.Snapshot, (stream) => {
    stream.send(SnapshotResponse.create());
    stream.end();
  });
  server.streaming(Watch.Watch, (stream) => {
    stream.send(WatchResponse.create());
    stream.end();
  });
  server.streaming(Lease.LeaseKeepAlive, (stream) => {
    stream.receive({
      message: () => {
        state.hasLeader = false;
      },
      ended() {},
      cancelled() {},
    });
  });
  const [client, accepted] = MemoryStream.pair();
  server.accept(accepted);
  const connection = new GrpcConnection(client, { clock: nodeClock });
  context.after(async () => {
    connection.close();
    await server.close(0);
  });
  return {
    state,
    users,
    call: (method, request, fields = {}) =>
      new Promise((resolve) => {
        const metadata = new Map(Object.entries(fields));
        if (method.responseStream) {
          const closed = (error: Error | null): void => resolve(error?.message ?? null);
          const stream = connection.stream(method, { metadata }, { message: () => {}, closed });
          stream.send(request);
          stream.end();
        } else connection.unary(method, request, { metadata }, (error) => resolve(error?.message ?? null));
      }),
  };
}

test("a learner serves its status, serializable ranges and snapshots, and everything once it votes", async (context) => {
  const { state, call } = serve(context);
  const outcomes = async (): Promise<readonly (string | null)[]> => [
    await call(Maintenance.Status, StatusRequest.create()),
    await call(KV.Range, RangeRequest.create({ serializable: true })),
    await call(Maintenance.Snapshot, SnapshotRequest.create()),
    await call(KV.Range, RangeRequest.create()),
    await call(KV.Put, PutRequest.create()),
    await call(Cluster.MemberList, MemberListRequest.create()),
    await call(Watch.Watch, WatchRequest.create()),
  ];
  state.isLearner = true;
  assert.deepEqual(await outcomes(), [null, null, null, REFUSED, REFUSED, REFUSED, REFUSED]);
  state.isLearner = false;
  assert.ok((await outcomes()).every((outcome) => outcome === null));
});

test("without a leader, exactly the calls with require-leader metadata fail", async (context) => {
  const { state, call } = serve(context);
  const outcomes = async (metadata: Readonly<Record<string, string>>): Promise<readonly (string | null)[]> => [
    await call(Maintenance.Status, StatusRequest.create(), metadata),
    await call(KV.Range, RangeRequest.create({ serializable: true }), metadata),
    await call(Maintenance.Snapshot, SnapshotRequest.create(), metadata),
    await call(Watch.Watch, WatchRequest.create(), metadata),
  ];
  const fine = [null, null, null, null];
  assert.deepEqual(await outcomes({ hasleader: "true" }), fine);
  state.hasLeader = false;
  assert.deepEqual(await outcomes({}), fine);
  assert.deepEqual(await outcomes({ hasleader: "true" }), [NO_LEADER, NO_LEADER, NO_LEADER, NO_LEADER]);
});

test("a stream with require-leader metadata ends when the leader is lost", async (context) => {
  const { call } = serve(context);
  const request = LeaseKeepAliveRequest.create();
  assert.equal(await call(Lease.LeaseKeepAlive, request, { hasleader: "true" }), NO_LEADER);
});

test("only role-checked calls that need a quorum are authorized after a read barrier", async (context) => {
  const ended = ETCD_ERRORS.invalidAuthToken;
  // Simulates a lagging member that sees the token's revocation only after a read barrier.
  const { call } = serve(context, {
    ...ALLOW_ALL,
    authorize: (_call, _role, isLinearizable) => (isLinearizable ? Promise.resolve(ended) : null),
  });
  assert.equal(await call(KV.Compact, { revision: 2, physical: false }), ended.message);
  assert.equal(await call(Auth.UserDelete, { name: "user" }), ended.message);
  assert.equal(await call(Cluster.MemberList, { linearizable: true }), ended.message);
  assert.equal(await call(Cluster.MemberList, { linearizable: false }), null);
  assert.equal(await call(Maintenance.Defragment, {}), null);
  assert.equal(await call(KV.Put, PutRequest.create()), null);
});

test("a denied call has its user, and so has a stream whose token had to be verified first", async (context) => {
  const verified = new WeakSet<object>();
  const verify = async ({ metadata }: { metadata: object }): Promise<void> => {
    await null;
    verified.add(metadata);
  };
  const { call, users } = serve(context, {
    ...ALLOW_ALL,
    of: ({ metadata }) => ({ username: verified.has(metadata) ? (metadata.get("token") ?? "") : "", authRevision: 1 }),
    verifyToken: verify,
    authorize: (call) => verify(call).then(() => ETCD_ERRORS.permissionDenied),
  });
  assert.equal(await call(KV.Put, PutRequest.create(), { token: "a" }), ETCD_ERRORS.permissionDenied.message);
  assert.equal(await call(Watch.Watch, WatchRequest.create(), { token: "b" }), null);
  assert.deepEqual(users, ["a", "b"]);
});

test("the gateway withholds a unary response if an interceptor fails afterwards", async () => {
  const broken: Interceptor = () => ({
    ended() {
      throw new Error("broken");
    },
  });
  const server = new GrpcServer({ trace: SILENT, clock: nodeClock, interceptors: [broken] });
  server.unary(KV.Range, () => RangeResponse.create({ count: 1 }));
  const { status, body } = await callInJson(server.connectLocally("127.0.0.1:1"), {
    method: KV.Range as Method<unknown, unknown>,
    requests: [RangeRequest.create()].values(),
    metadata: new Map(),
    timeoutMs: null,
    sliceBytes: KNOBS.gatewaySliceBytes,
    whenCancelled() {},
  });
  assert.deepEqual([status, body], [500, '{"code":13,"message":"internal error"}']);
});
