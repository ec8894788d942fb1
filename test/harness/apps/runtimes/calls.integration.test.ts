/** How the gateway sees calls end, between Node's own HTTP/2 and HTTP/1.1 clients and servers. */
import { deepEqual } from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { createServer as createHttpServer, request } from "node:http";
import { connect, constants, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { type TestContext, test } from "node:test";
import { Etcd } from "../../../../src/client/node.ts";
import { toMessage } from "../../../../src/client/request.ts";
import { CallMeter } from "../../../../src/harness/apps/metrics/call-meter.ts";
import { Gateway, Listeners } from "../../../../src/harness/apps/runtimes/gateway.ts";
import { PLAIN } from "../../../../src/harness/apps/runtimes/transport.ts";
import { RangeRequest, TxnRequest } from "../../../../src/proto/gen/etcdserverpb.ts";
import { eventually } from "../../cluster/support.ts";

/** An empty gRPC message. */
const MESSAGE = Buffer.alloc(5);

/** The meter's clock stands still unless a test advances it. */
async function gatewayTo(t: TestContext, server: Server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const outcomes: string[] = [];
  const clock = { nowNs: 0 };
  const outagesNs: number[] = [];
  const sink = {
    addCall: ({ outcome }) => outcomes.push(outcome),
    addOutage: (_, { startNs, endNs }) => outagesNs.push(endNs - startNs),
  };
  const meter = new CallMeter("w-n1", () => clock.nowNs, sink);
  const gateway = Object.assign(new Gateway(PLAIN), { calls: meter });
  const listeners = new Listeners();
  const port = await listeners.add((socket) => gateway.serve(socket, "n1", (server.address() as AddressInfo).port));
  t.after(() => {
    listeners.close();
    server.close();
  });
  return { gateway, meter, clock, outcomes, outagesNs, url: `http://127.0.0.1:${port}` };
}

async function grpc(t: TestContext) {
  const server = createServer().on("sessionError", () => undefined);
  const rig = await gatewayTo(t, server);
  const session = connect(rig.url).on("error", () => undefined);
  t.after(() => session.destroy());
  /** Resolves when the member has the call. */
  async function call(path: string, headers: object = {}, request = MESSAGE) {
    const client = session.request({ ":method": "POST", ":path": path, ...headers }).on("error", () => undefined);
    client.resume().write(request);
    const [member] = (await once(server, "stream")) as [ServerHttp2Stream];
    await once(
      member.on("error", () => undefined),
      "data",
    );
    return { client, member };
  }
  async function respond(path: string, code: number, message = "", request = MESSAGE): Promise<void> {
    const { client, member } = await call(path, {}, request);
    const status = { "grpc-status": code, "grpc-message": encodeURIComponent(message) };
    if (code !== 0) member.respond(status, { endStream: true });
    else {
      member.respond({}, { waitForTrailers: true });
      member.once("wantTrailers", () => member.sendTrailers(status)).end(MESSAGE);
    }
    await new Promise((resolve) => client.once("end", resolve).once("close", resolve));
  }
  return { ...rig, call, respond };
}

const PUT = "/etcdserverpb.KV/Put";

test("a gRPC status is an error only if the store could not serve the call", async (t) => {
  const { respond, outcomes } = await grpc(t);
  const cases = [
    [0, "", "ok"],
    [5, "etcdserver: requested lease not found", "ok"],
    [11, "etcdserver: mvcc: required revision has been compacted", "ok"],
    [7, "etcdserver: permission denied", "ok"],
    [2, "election: no leader", "ok"],
    [14, "etcdserver: no leader", "unserved"],
    [2, "etcdserver: too many requests", "unserved"],
    [8, "etcdserver: mvcc: database space exceeded", "unserved"],
    [9, "etcdserver: rpc not supported for learner", "unserved"],
    [13, "a store's own words", "unserved"],
    [14, "etcdserver: request timed out", "timeout"],
  ] as const;
  for (const [code, message] of cases) await respond(PUT, code, message);
  deepEqual(
    outcomes,
    cases.map(([, , outcome]) => outcome),
  );
});

test("watches, Lock, Campaign and a library's probes are no calls, but a login is", async (t) => {
  const { respond, outcomes } = await grpc(t);
  const waits = ["etcdserverpb.Watch/Watch", "v3lockpb.Lock/Lock", "v3electionpb.Election/Campaign"];
  for (const path of [...waits, "etcdserverpb.Maintenance/Status", "grpc.health.v1.Health/Check"])
    await respond(`/${path}`, 14);
  deepEqual(outcomes, []);
  for (const path of ["etcdserverpb.Auth/Authenticate", "v3lockpb.Lock/Unlock"]) await respond(`/${path}`, 14);
  deepEqual(outcomes, ["unserved", "unserved"]);
});

test("a reset of a stream is a timeout at the call's deadline, and a cancellation before it", async (t) => {
  const { call, clock, outcomes } = await grpc(t);
  for (const waitedNs of [0.1e9, 0.39e9]) {
    const { client, member } = await call(PUT, { "grpc-timeout": "399876u" });
    clock.nowNs += waitedNs;
    client.close(constants.NGHTTP2_CANCEL);
    await once(member, "close");
  }
  deepEqual(outcomes, ["timeout"]);
});

test("a call is a timeout if its client cancels it after half a second, whatever its deadline", async (t) => {
  const { call, clock, outcomes } = await grpc(t);
  for (const headers of [{}, { "grpc-timeout": "60S" }])
    for (const waitedNs of [0.45e9, 0.5e9]) {
      const { client, member } = await call(PUT, headers);
      clock.nowNs += waitedNs;
      client.close(constants.NGHTTP2_CANCEL);
      await once(member, "close");
    }
  deepEqual(outcomes, ["timeout", "timeout"]);
});

test("a member list is a call only if it is linearizable, and AuthStatus needs a quorum too", async (t) => {
  const { respond, outcomes } = await grpc(t);
  await respond("/etcdserverpb.Cluster/MemberList", 14);
  deepEqual(outcomes, []);
  await respond("/etcdserverpb.Cluster/MemberList", 14, "", Buffer.from([0, 0, 0, 0, 2, 8, 1]));
  await respond("/etcdserverpb.Auth/AuthStatus", 14);
  deepEqual(outcomes, ["unserved", "unserved"]);
});

test("the probes of faultline's own client are no calls", async (t) => {
  const server = createServer();
  const { url, gateway, outcomes } = await gatewayTo(t, server);
  const probed = new EventEmitter();
  server.on("stream", (stream, headers) => {
    stream.on("error", () => undefined);
    if (headers[":path"].endsWith("/MemberList")) stream.once("data", () => probed.emit("probe"));
  });
  const etcd = new Etcd({ endpoints: [url] });
  t.after(() => etcd.close());
  etcd.put("k", "v").catch(() => undefined);
  await once(probed, "probe");
  gateway.reset();
  deepEqual(outcomes, ["disconnected"]);
});

test("only a request that needs a leader ends an outage of writes", async (t) => {
  const range = (serializable: boolean) => ({ request: { kind: "requestRange", value: { serializable } } });
  const cases = [
    ["KV/Range", RangeRequest, { serializable: true }, false],
    ["KV/RangeStream", RangeRequest, { serializable: true }, false],
    ["KV/Txn", TxnRequest, { success: [range(true)] }, false],
    ["Lease/LeaseLeases", RangeRequest, {}, false],
    ["KV/Range", RangeRequest, {}, true],
    ["KV/Txn", TxnRequest, { success: [range(true)], failure: [range(false)] }, true],
    ["KV/Range", null, {}, true],
  ] as const;
  for (const [method, codec, fields, endsOutage] of cases) {
    const { call, respond, clock, meter, outagesNs } = await grpc(t);
    const body = codec === null ? Buffer.from([0xff]) : codec.encode(toMessage(codec, fields, method));
    await call(PUT);
    clock.nowNs += 1e9;
    await respond(`/etcdserverpb.${method}`, 0, "", Buffer.from([0, 0, 0, 0, body.length, ...body]));
    clock.nowNs += 1e9;
    meter.finish();
    deepEqual(
      [Math.max(...outagesNs), meter.whyHidden],
      [endsOutage ? 1e9 : 2e9, null],
      JSON.stringify([method, fields]),
    );
  }
});

test("a refused token is an error unless the next attempt succeeds", async (t) => {
  const { respond, clock, meter, outcomes } = await grpc(t);
  await respond(PUT, 16, "etcdserver: invalid auth token");
  await respond("/etcdserverpb.Auth/Authenticate", 0);
  await respond(PUT, 0);
  clock.nowNs += 1e9;
  await respond(PUT, 16, "etcdserver: invalid auth token");
  await respond(PUT, 3, "etcdserver: revision of auth store is old");
  await respond(PUT, 3, "etcdserver: user name is empty");
  clock.nowNs += 1e9;
  meter.finish();
  deepEqual(outcomes, ["ok", "ok", "unauthenticated", "unauthenticated", "unauthenticated"]);
});

test("each keepalive is a call, and those without a response fail with their connection", async (t) => {
  const { call, gateway, outcomes } = await grpc(t);
  const { client, member } = await call("/etcdserverpb.Lease/LeaseKeepAlive");
  client.write(Buffer.concat([MESSAGE, MESSAGE]));
  await once(member, "data");
  member.respond();
  member.write(MESSAGE);
  await once(client, "data");
  gateway.reset();
  deepEqual(outcomes, ["ok", "disconnected", "disconnected"]);
});

test("a response that a fault has kept from the instance is no success", async (t) => {
  const { respond, gateway, outcomes } = await grpc(t);
  await Promise.all([gateway.loseResponse(new AbortController().signal), respond(PUT, 0)]);
  deepEqual(outcomes, ["disconnected"]);
});

test("the JSON gateway's errors count alike, and a client that hangs up on a slow call has timed out", async (t) => {
  const server = createHttpServer();
  const { url, meter, clock, gateway, outcomes } = await gatewayTo(t, server);
  const post = (path: string) =>
    request(`${url}/v3/${path}`, { method: "POST", agent: false }).end(
      path === "cluster/member/list" ? '{"linearizable":true}' : "{}",
    );
  const cases = [
    ["kv/put", 200, "{}", "ok"],
    ["lease/revoke", 404, '{"code":5,"message":"etcdserver: requested lease not found"}', "ok"],
    ["election/leader", 500, '{"error":"election: no leader","code":2}', "ok"],
    ["kv/put", 503, '{"code":14,"message":"etcdserver: no leader"}', "unserved"],
    ["cluster/member/list", 503, '{"code":14,"message":"etcdserver: no leader"}', "unserved"],
    ["auth/authenticate", 401, "Unauthorized", "unauthenticated"],
    ["kv/put", 502, "Bad Gateway", "unserved"],
    ["lease/keepalive", 200, '{"result":{}}', "ok"],
    ["lease/keepalive", 200, '{"error":{"grpc_code":14,"message":"etcdserver: no leader"}}', "unserved"],
  ] as const;
  for (const [path, status, body] of cases) {
    server.once("request", (incoming, response) =>
      incoming.resume().once("end", () => response.writeHead(status).end(body)),
    );
    const [response] = await once(post(path), "response");
    await once(response.resume(), "end");
  }
  for (const waitedNs of [0.1e9, 0.5e9]) {
    const hanging = post("kv/range").on("error", () => undefined);
    await once(server, "request");
    clock.nowNs += waitedNs;
    hanging.destroy();
    await eventually(() => gateway.open === 0);
  }
  meter.finish();
  deepEqual(outcomes, [...cases.map(([, , , outcome]) => outcome), "timeout"]);
});
