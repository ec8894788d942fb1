/** Tests the KV, Cluster, Maintenance, Health and Watch services against a fake member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberId } from "../../../src/base/ids.ts";
import { ETCD_ERRORS, type EtcdError } from "../../../src/etcd/errors.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import {
  MemberListRequest,
  MoveLeaderRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  StatusRequest,
  WatchRequest,
  type WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { HealthCheckRequest } from "../../../src/proto/gen/healthpb.ts";
import { Cluster, Health, KV, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";
import { eventually } from "../../support/etcd-server.ts";
import { STATUS, serve } from "./fake-member.ts";

test("synchronous and asynchronous responses pass through, and errors get etcd's codes and texts", async (context) => {
  const served = serve(context);
  assert.equal((await served.call(KV.Range, RangeRequest.create())).count, 1);
  await served.call(KV.Put, PutRequest.create());
  served.fake.requests = {
    ...served.fake.requests,
    range: () => ETCD_ERRORS.compacted,
    put: async () => ETCD_ERRORS.timeout,
  };
  await assert.rejects(
    served.call(KV.Range, RangeRequest.create()),
    (error: GrpcError) => error.code === 11 && error.message === ETCD_ERRORS.compacted.message,
  );
  await assert.rejects(
    served.call(KV.Put, PutRequest.create()),
    (error: GrpcError) => error.code === 14 && error.message === "etcdserver: request timed out",
  );
});

test("a lazily built read response passes through, and so does its error", async (context) => {
  const served = serve(context);
  served.fake.requests = { ...served.fake.requests, range: async () => () => RangeResponse.create({ count: 7 }) };
  assert.equal((await served.call(KV.Range, RangeRequest.create())).count, 7);
  served.fake.requests = { ...served.fake.requests, range: async () => () => ETCD_ERRORS.compacted };
  await assert.rejects(
    served.call(KV.Range, RangeRequest.create()),
    (error: GrpcError) => error.code === 11 && error.message === ETCD_ERRORS.compacted.message,
  );
});

test("headers of the cluster service carry no revision", async (context) => {
  const response = await serve(context).call(Cluster.MemberList, MemberListRequest.create());
  assert.deepEqual(response.header, { clusterId: 0xc1n, memberId: 7n, revision: 0, raftTerm: 3 });
  assert.deepEqual(response.members, [{ id: 7n, name: "n", peerUrls: ["p"], clientUrls: ["c"], isLearner: false }]);
});

test("Status reports the member's state, with an error if there is no leader", async (context) => {
  const served = serve(context);
  const status = await served.call(Maintenance.Status, StatusRequest.create());
  assert.deepEqual([status.leader, status.raftIndex, status.raftAppliedIndex, status.raftTerm], [7n, 12, 11, 3]);
  assert.deepEqual([status.version, status.header?.revision, status.isLearner], ["3.7.1", 9, false]);
  assert.deepEqual([status.dbSize, status.dbSizeInUse], [4096, 1024]);
  assert.deepEqual(status.errors, []);
  served.fake.status = { ...STATUS, leader: 0n as MemberId };
  const alone = await served.call(Maintenance.Status, StatusRequest.create());
  assert.deepEqual(alone.errors, ["etcdserver: no leader"]);
  served.fake.isLearner = true;
  assert.ok((await served.call(Maintenance.Status, StatusRequest.create())).isLearner);
});

test("MoveLeader transfers leadership or returns the member's error", async (context) => {
  const served = serve(context);
  const targets: bigint[] = [];
  served.fake.moveLeader = async (target) => {
    targets.push(target);
    return target === 9n ? ETCD_ERRORS.badTransferee : null;
  };
  const response = await served.call(Maintenance.MoveLeader, MoveLeaderRequest.create({ targetId: 2n }));
  assert.equal(response.header, null, "as in etcd");
  await assert.rejects(
    served.call(Maintenance.MoveLeader, MoveLeaderRequest.create({ targetId: 9n })),
    (error) => error instanceof GrpcError && error.message.includes("bad leader transferee"),
  );
  assert.deepEqual(targets, [2n, 9n]);
});

test("the health service knows the server as a whole and nothing else", async (context) => {
  const served = serve(context);
  assert.equal((await served.call(Health.Check, HealthCheckRequest.create())).status, 1);
  await assert.rejects(
    served.call(Health.Check, HealthCheckRequest.create({ service: "x" })),
    (error: GrpcError) => error.code === 5 && error.message === "unknown service",
  );
});

const create = (key: string): WatchRequest => {
  const value = { key: new TextEncoder().encode(key) };
  return WatchRequest.decode(
    WatchRequest.encode({ requestUnion: { kind: "createRequest", value: { ...EMPTY_CREATE, ...value } } }),
  );
};
const EMPTY_CREATE = {
  rangeEnd: new Uint8Array(0),
  startRevision: 0,
  progressNotify: false,
  filters: [],
  prevKv: false,
  watchId: 0n,
  fragment: false,
};

test("watch requests made before the member serves are executed when it does, in order", async (context) => {
  const served = serve(context);
  let begin: (error: EtcdError | null) => void = () => {};
  served.fake.whenServing = () =>
    new Promise((resolve) => {
      begin = resolve;
    });
  const responses: WatchResponse[] = [];
  const stream = served.connection.stream(Watch.Watch, {}, { message: (m) => responses.push(m), closed() {} });
  stream.send(create("a"));
  stream.send(create("b"));
  stream.send(WatchRequest.create({ requestUnion: { kind: "cancelRequest", value: { watchId: 5n } } }));
  stream.send(WatchRequest.create({ requestUnion: { kind: "progressRequest", value: {} } }));
  // A later call on the same connection acts as a barrier: once it returns, the watch requests have arrived.
  await served.call(KV.Range, RangeRequest.create());
  assert.deepEqual(served.fake.watchCalls, []);
  begin(null);
  await eventually(() => responses.length === 2, "both are created");
  assert.deepEqual(served.fake.watchCalls, ["create a", "create b", "cancel 5", "progress"]);
  stream.cancel();
  await eventually(() => served.fake.watchCalls.at(-1) === "close", "the watches end with their stream");
});

test("a client that half-closes its watch stream keeps receiving events", async (context) => {
  const served = serve(context);
  const responses: WatchResponse[] = [];
  const stream = served.connection.stream(
    Watch.Watch,
    {},
    { message: (message) => responses.push(message), closed() {} },
  );
  stream.send(create("a"));
  stream.end();
  await eventually(() => responses.length === 1, "created");
  // A later call on the same connection acts as a barrier: once it returns, the half-close has arrived.
  await served.call(KV.Range, RangeRequest.create());
  assert.deepEqual(served.fake.watchCalls, ["create a"]);
  served.fake.sendWatchResponse();
  await eventually(() => responses.length === 2, "an event after the end of the requests");
  stream.cancel();
  await eventually(() => served.fake.watchCalls.at(-1) === "close", "it ends when the client cancels it");
});

test("a server that stops ends its watch streams with UNAVAILABLE, so that clients fail over", async (context) => {
  const served = serve(context);
  let ended: GrpcError | null = null;
  const responses: WatchResponse[] = [];
  const stream = served.connection.stream(
    Watch.Watch,
    {},
    {
      message: (message) => responses.push(message),
      closed: (error) => {
        ended = error;
      },
    },
  );
  stream.send(create("a"));
  await eventually(() => responses.length === 1, "created");
  served.watchApi.close();
  await eventually(() => ended !== null, "the stream ends");
  const error = ended as GrpcError | null;
  assert.deepEqual([error?.code, error?.message], [14, "etcdserver: server stopped"]);
});
