/**
 * The JSON gateway over plain HTTP. Most tests also run against Go etcd, if installed, which validates the tests
 * themselves.
 */
import assert from "node:assert/strict";
import http2 from "node:http2";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { RangeRequest, RangeResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { eventually, freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";

interface HttpResponse {
  readonly status: number;
  readonly text: string;
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const HEADER = '{"cluster_id":"N","member_id":"N","revision":"N","raft_term":"N"}';

async function start(context: TestContext, kind: ServerKind, flags: readonly string[] = []): Promise<ServerProcess> {
  const [clientPort] = (await freePorts(context, 1)) as [number];
  const server = new ServerProcess(context, { kind, clientPort, flags });
  server.start();
  await server.ready();
  return server;
}

async function post({ clientUrl }: ServerProcess, path: string, body: string, token?: string): Promise<HttpResponse> {
  const headers = token === undefined ? {} : { authorization: token };
  const response = await fetch(`${clientUrl}${path}`, { method: "POST", body, headers });
  return { status: response.status, text: await response.text() };
}

/** Masks the header's numbers and removes the spaces that Go's JSON encoder inserts at random. */
function normalize(text: string): string {
  return text
    .replace(/"(cluster_id|member_id|revision|raft_term)": ?"\d+"/g, '"$1":"N"')
    .replace(/([,:]) (?=["{[\d])/g, "$1");
}

/** Requests, each with its expected response body or error message. */
const CALLS: readonly (readonly [path: string, body: string, expected: string])[] = [
  ["/v3/kv/put", `{"key":"${base64("foo")}","value":"${base64("bar")}"}`, `{"header":${HEADER}}`],
  [
    "/v3/kv/range",
    `{"key":"${base64("foo")}"}`,
    `{"header":${HEADER},"kvs":[{"key":"Zm9v","create_revision":"2","mod_revision":"2","version":"1","value":"YmFy"}],"count":"1"}`,
  ],
  [
    "/v3/kv/range",
    `{"key":"Zm9v","rangeEnd":"AA==","count_only":true,"whatever":[1]}`,
    `{"header":${HEADER},"count":"1"}`,
  ],
  ["/v3beta/kv/range", `{"key":"YQ==","limit":"3"}`, `{"header":${HEADER}}`],
  [
    "/v3/kv/txn",
    `{"compare":[{"key":"Zm9v","target":"CREATE","result":0,"create_revision":"2"}],"success":[{"request_put":{"key":"Zm9v","value":"","prev_kv":true}}]}`,
    `{"header":${HEADER},"succeeded":true,"responses":[{"response_put":{"header":{"revision":"N"},"prev_kv":{"key":"Zm9v","create_revision":"2","mod_revision":"2","version":"1","value":"YmFy"}}}]}`,
  ],
  ["/v3/kv/txn", `{"success":[{"Request":{"RequestPut":{"key":"Zm9v"}}}]}`, "etcdserver: key not found"],
  ["/v3/kv/compaction", `{"revision":10000}`, "etcdserver: mvcc: required revision is a future revision"],
  ["/v3/kv/deleterange", `{"key":"Zm9v"}`, `{"header":${HEADER},"deleted":"1"}`],
  // An id that a double cannot represent exactly.
  [
    "/v3/lease/grant",
    `{"ID":8000000000000000001,"TTL":600}`,
    `{"header":${HEADER},"ID":"8000000000000000001","TTL":"600"}`,
  ],
  ["/v3/lease/leases", "", `{"header":${HEADER},"leases":[{"ID":"8000000000000000001"}]}`],
  [
    "/v3/lease/keepalive",
    `{"ID":"8000000000000000001"}`,
    `{"result":{"header":${HEADER},"ID":"8000000000000000001","TTL":"600"}}\n`,
  ],
  ["/v3/lease/revoke", `{"ID":"7"}`, "etcdserver: requested lease not found"],
  ["/v3/maintenance/transfer-leadership", `{"targetID": 123}`, "etcdserver: bad leader transferee"],
  ["/v3/auth/enable", "{}", "etcdserver: root user does not exist"],
  ["/v3/election/proclaim", "{}", '"leader" field must be provided'],
  ["/v3/election/leader", `{"name":"aGVsbG8="}`, "election: no leader"],
];

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[]) {
  test(`${kind}: unary calls in JSON`, { skip: whyUnavailable(kind) ?? false }, async (context) => {
    const server = await start(context, kind);
    for (const [path, body, expected] of CALLS) {
      const { status, text } = await post(server, path, body);
      if (expected.startsWith("{")) assert.deepEqual([status, normalize(text)], [200, expected], `${path} ${body}`);
      else assert.deepEqual([status >= 400, JSON.parse(text).message], [true, expected], `${path} ${body}`);
    }
    for (const bad of ["{", "[]", `{"key":"?"}`, `{"key":7}`, `{"limit":"many"}`, `{"sort_order":4294967296}`])
      assert.equal((await post(server, "/v3/kv/range", bad)).status, 400, bad);
    assert.equal((await post(server, "/v3/kv/nothing", "{}")).status, 404);
  });

  test(`${kind}: a JSON watch streams one line per response`, {
    skip: whyUnavailable(kind) ?? false,
  }, async (context) => {
    const server = await start(context, kind);
    const stopping = new AbortController();
    const response = await fetch(`${server.clientUrl}/v3/watch`, {
      method: "POST",
      body: `{"create_request":{"key":"${base64("k")}"}}`,
      signal: stopping.signal,
    });
    const lines: string[] = [];
    let rest = "";
    const decoder = new TextDecoder();
    assert.ok(response.body !== null);
    for await (const chunk of response.body) {
      rest += decoder.decode(chunk, { stream: true });
      const whole = rest.split("\n");
      rest = whole.pop() as string;
      lines.push(...whole.map(normalize));
      if (lines.length === 1) await post(server, "/v3/kv/put", `{"key":"${base64("k")}","value":"${base64("v")}"}`);
      if (lines.length > 1) break;
    }
    stopping.abort();
    const kv = '{"key":"aw==","create_revision":"2","mod_revision":"2","version":"1","value":"dg=="}';
    assert.deepEqual(lines, [
      `{"result":{"header":${HEADER},"created":true}}`,
      `{"result":{"header":${HEADER},"events":[{"kv":${kv}}]}}`,
    ]);
  });

  test(`${kind}: locks and elections in JSON`, { skip: whyUnavailable(kind) ?? false }, async (context) => {
    const server = await start(context, kind);
    const call = async (path: string, request: object): Promise<Record<string, unknown>> =>
      JSON.parse((await post(server, path, JSON.stringify(request))).text);
    const name = base64("n");
    const { key } = await call("/v3/lock/lock", { name });
    assert.match(Buffer.from(key as string, "base64").toString(), /^n\/[0-9a-f]+$/);
    const second = call("/v3/lock/lock", { name });
    await call("/v3/lock/unlock", { key });
    const { key: next } = await second;
    assert.notEqual(next, key);
    // A waiter that disconnects leaves the queue.
    const leaving = new AbortController();
    const left = fetch(`${server.clientUrl}/v3/lock/lock`, {
      method: "POST",
      body: `{"name":"${name}"}`,
      signal: leaving.signal,
    });
    const queueLength = async (): Promise<unknown> =>
      (await call("/v3/kv/range", { key: base64("n/"), range_end: base64("n0"), count_only: true }))["count"];
    await eventually(async () => (await queueLength()) === "2", "the waiter is queued");
    leaving.abort();
    await assert.rejects(left);
    await eventually(async () => (await queueLength()) === "1", "the waiter has left the queue");
    const { leader } = await call("/v3/election/campaign", { name: base64("e"), value: base64("v1") });
    const { kv } = await call("/v3/election/leader", { name: base64("e") });
    assert.deepEqual(
      [(kv as { key: string }).key, (kv as { value: string }).value],
      [(leader as { key: string }).key, base64("v1")],
    );
    assert.ok((await call("/v3/election/proclaim", { leader, value: base64("v2") }))["header"]);
    await call("/v3/election/resign", { leader });
    assert.match(String((await call("/v3/election/proclaim", { leader, value: "" }))["message"]), /not leader/);
  });
}

test("the gateway enforces --max-request-bytes, and gRPC accepts gzip", async (context) => {
  const server = await start(context, "etcd-ts", ["--max-request-bytes=2000000"]);
  // Every character of the value is an escaped "/", the worst case for base64 in JSON.
  const put = async (bytes: number): Promise<number> =>
    (await post(server, "/v3/kv/put", `{"key":"aw==","value":"${"\\/".repeat((4 * bytes) / 3)}"}`)).status;
  assert.deepEqual([await put(1_999_800), await put(2_000_100), await put(2_550_000)], [200, 400, 429]);
  const { text } = await post(server, "/v3/kv/range", '{"key":"aw==","limit":"9223372036854775807"}');
  assert.equal(Buffer.from(JSON.parse(text).kvs[0].value, "base64").length, 1_999_800);
  const session = http2.connect(server.clientUrl);
  const zipped = gzipSync(RangeRequest.encode(RangeRequest.create({ key: Buffer.from("none") })));
  const head = { ":method": "POST", ":path": KV.Range.path, "content-type": "application/grpc" };
  const call = session.request({ ...head, "grpc-encoding": "gzip" });
  call.end(Buffer.concat([Buffer.of(1, 0, 0, 0, zipped.length), zipped]));
  // Destroy the session here: in an `after` hook the member would be killed first and reset it.
  const parts = await call.toArray().finally(() => session.destroy());
  assert.equal(RangeResponse.decode(Buffer.concat(parts).subarray(5)).header?.revision, 2);
});

test("users authenticate over JSON, and --enable-grpc-gateway=false disables the gateway", async (context) => {
  const server = await start(context, "etcd-ts", ["--bcrypt-cost=4"]);
  for (const [path, body] of [
    ["user/add", { name: "root", password: "pw" }],
    ["user/grant", { user: "root", role: "root" }],
    ["enable", {}],
  ] as const)
    assert.equal((await post(server, `/v3/auth/${path}`, JSON.stringify(body))).status, 200, path);
  const put = `{"key":"Zm9v"}`;
  assert.equal((await post(server, "/v3/kv/put", put)).status, 400);
  const { text } = await post(server, "/v3/auth/authenticate", `{"name":"root","password":"pw"}`);
  const { token } = JSON.parse(text);
  assert.equal((await post(server, "/v3/kv/put", put, token)).status, 200);
  const headers = { "grpc-metadata-token": token };
  assert.equal((await fetch(`${server.clientUrl}/v3/kv/put`, { method: "POST", body: put, headers })).status, 200);
  for (const wrong of ["no such token", "\u00e9"])
    for (const [path, body] of [
      ["kv/put", put],
      ["election/observe", `{"name":"Zm9v"}`],
    ] as const)
      assert.equal((await post(server, `/v3/${path}`, body, wrong)).status, 401, path);
  const without = await start(context, "etcd-ts", ["--enable-grpc-gateway=false"]);
  assert.equal((await post(without, "/v3/kv/range", put)).status, 404);
});
