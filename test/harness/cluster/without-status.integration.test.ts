/** A running cluster that reserves Status and MemberList for root, as Go etcd 3.6.9 does. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { routeEndpoints } from "../../../src/etcd/api/http.ts";
import { jsonResponse } from "../../../src/etcd/v2/http/responses.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { connectEndpoints, type EndpointsOptions } from "../../../src/harness/cluster/external-cluster.ts";
import { DeleteRangeResponse, RangeResponse, ResponseHeader } from "../../../src/proto/gen/etcdserverpb.ts";
import { Cluster, KV, Maintenance } from "../../../src/proto/gen/rpc.ts";

const LEADER = 0xabn;

function deny(): never {
  throw new GrpcError(StatusCode.PERMISSION_DENIED, "etcdserver: permission denied");
}

async function startMember(t: TestContext, memberId: bigint, hasHttp = true): Promise<string> {
  const grpc = new GrpcServer({ trace: SILENT, clock: nodeClock });
  const header = ResponseHeader.create({ clusterId: 1n, memberId, revision: 7, raftTerm: 3 });
  grpc.unary(Maintenance.Status, deny);
  grpc.unary(Cluster.MemberList, deny);
  grpc.unary(KV.Range, ({ key }) =>
    String(Buffer.from(key)).startsWith("team/") ? RangeResponse.create({ header }) : deny(),
  );
  grpc.unary(KV.DeleteRange, () => DeleteRangeResponse.create({ header }));
  const endpoints = new Map([
    ["/version", () => jsonResponse(200, { etcdserver: "3.6.9" })],
    ["/debug/vars", () => jsonResponse(200, { "raft.status": { term: 3, lead: LEADER.toString(16), applied: 20 } })],
  ]);
  grpc.http1(routeEndpoints(hasHttp ? endpoints : new Map()));
  const listener = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => grpc.accept(stream));
  t.after(() => Promise.all([listener.close(), grpc.close(0)]));
  return `http://127.0.0.1:${listener.address.port}`;
}

function connect(endpoints: readonly string[], options: Partial<EndpointsOptions> = {}) {
  return connectEndpoints({ endpoints, tls: {}, keyPrefix: "team/1/", prng: new Prng(1), log() {}, ...options });
}

/** What the harness learns about a cluster of two members, of which the second leads. */
async function observe(t: TestContext, hasHttp: boolean) {
  const cluster = await connect([await startMember(t, 1n, hasHttp), await startMember(t, LEADER, hasHttp)]);
  try {
    const leader = await cluster.leader(() => assert.fail("no member has said that it lacks a leader"));
    return { version: cluster.version, leader, revisions: await cluster.revisions() };
  } finally {
    await cluster.stop();
  }
}

test("the version, the leader and the revisions are found without Status", async (t) => {
  const expected = { version: "3.6.9", leader: { member: "n2", term: 3 }, revisions: { n1: 7, n2: 7 } };
  assert.deepEqual(await observe(t, true), expected);
});

test("without HTTP endpoints, only the version and the leader are unknown", async (t) => {
  assert.deepEqual(await observe(t, false), { version: "unknown", leader: null, revisions: { n1: 7, n2: 7 } });
});

test("a repeated member, a prefix without rights, and faults are refused", async (t) => {
  const endpoint = await startMember(t, 1n);
  await assert.rejects(connect([endpoint, await startMember(t, 1n)]), /are the same member/);
  await assert.rejects(connect([endpoint], { keyPrefix: "other/" }), /both Status and the keys under other\//);
  await assert.rejects(connect([endpoint], { needsStatus: true }), /Status request, which faults need/);
});
