/** Tests the HTTP endpoints: health probes, CORS and Host checks, version and metrics. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberId } from "../../../src/base/ids.ts";
import type { StreamPeer } from "../../../src/env/streams.ts";
import { type HttpAccess, withAccessControl } from "../../../src/etcd/api/access.ts";
import { withGateway } from "../../../src/etcd/api/gateway.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import type { Http1Handler } from "../../../src/grpc/http1.ts";
import { AlarmType, RangeResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { STATUS, serve } from "./fake-member.ts";

function requestOf(
  method: string,
  headers: Readonly<Record<string, string>>,
  client: StreamPeer = {},
): Parameters<Http1Handler>[0] {
  const request = {
    method,
    path: "/",
    query: new URLSearchParams(),
    rawQuery: "",
    headers: new Map(Object.entries(headers)),
  };
  return { ...request, body: new Uint8Array(0), client, remote: "client:1", whenCancelled() {} };
}

test("/health performs a read and reports the reason for a failure", async (context) => {
  const served = serve(context);
  const modes: boolean[] = [];
  served.fake.requests = {
    ...served.fake.requests,
    range: (request) => {
      modes.push(request.serializable);
      return RangeResponse.create();
    },
  };
  assert.match(await served.http("GET /health"), /^HTTP\/1.1 200 OK\r\n[\s\S]*\{"health":"true","reason":""\}$/);
  await served.http("GET /health?serializable=true");
  assert.deepEqual(modes, [false, true]);
  served.fake.status = { ...STATUS, leader: 0n as MemberId };
  assert.match(
    await served.http("GET /health"),
    /^HTTP\/1.1 503 [\s\S]*\{"health":"false","reason":"RAFT NO LEADER"\}\n$/,
  );
  assert.match(await served.http("GET /health?serializable=true"), /^HTTP\/1.1 200 /);
  served.fake.requests = { ...served.fake.requests, range: () => ETCD_ERRORS.timeout };
  served.fake.status = STATUS;
  assert.match(await served.http("GET /health"), /503 [\s\S]*"RANGE ERROR:etcdserver: request timed out"/);
  served.fake.isServing = false;
  assert.match(await served.http("GET /health"), /^HTTP\/1.1 503 /);
});

test("an alarm of any member makes every member unhealthy, unless the probe excludes it", async (context) => {
  const served = serve(context);
  const raise = (...alarms: AlarmType[]): void => {
    served.fake.status = { ...STATUS, alarms: alarms.map((alarm) => ({ memberId: 8n, alarm })) };
  };
  const reason = async (query = ""): Promise<string> => {
    const response = await served.http(`GET /health${query}`);
    const { health, reason } = JSON.parse(response.slice(response.indexOf("{"))) as { health: string; reason: string };
    assert.equal(response.startsWith("HTTP/1.1 200 "), health === "true");
    return reason;
  };
  raise(AlarmType.NOSPACE);
  assert.equal(await reason(), "ALARM NOSPACE");
  assert.equal(await reason("?serializable=true"), "ALARM NOSPACE");
  assert.equal(await reason("?exclude=NOSPACE"), "");
  raise(AlarmType.NOSPACE, AlarmType.CORRUPT);
  assert.equal(await reason("?exclude=NOSPACE"), "ALARM CORRUPT");
  assert.equal(await reason("?exclude=NOSPACE&exclude=CORRUPT"), "");
});

test("/livez and /readyz name the failed checks and skip excluded ones", async (context) => {
  const served = serve(context);
  const page = async (path: string): Promise<string> => {
    const response = await served.http(`GET ${path}`);
    return `${response.slice("HTTP/1.1 ".length, "HTTP/1.1 200".length)} ${response.slice(response.indexOf("\r\n\r\n") + 4)}`;
  };
  assert.equal(await page("/livez"), "200 ok\n");
  assert.equal(await page("/livez?verbose"), "200 [+]serializable_read ok\nok\n");
  assert.equal(await page("/livez/serializable_read?verbose"), "200 [+]serializable_read ok\nok\n");
  assert.equal(await page("/readyz"), "200 ok\n");
  assert.equal(
    await page("/readyz?verbose=1&exclude=linearizable_read&exclude=nonsense"),
    "200 [+]data_corruption ok\n[+]serializable_read ok\n[+]non_learner ok\nok\n",
  );
  served.fake.status = { ...STATUS, alarms: [{ memberId: 8n, alarm: AlarmType.CORRUPT }] };
  served.fake.isLearner = true;
  served.fake.requests = {
    ...served.fake.requests,
    range: ({ serializable }) => (serializable ? RangeResponse.create() : ETCD_ERRORS.timeout),
  };
  assert.equal(await page("/livez"), "200 ok\n");
  const failures = [
    "[-]data_corruption failed: alarm activated: CORRUPT",
    "[+]serializable_read ok",
    "[-]linearizable_read failed: etcdserver: request timed out",
    "[-]non_learner failed: not supported for learner",
  ];
  assert.equal(await page("/readyz"), `503 ${failures.join("\n")}\n\n`);
  assert.equal(await page("/readyz/non_learner"), `503 ${failures[3]}\n\n`);
  assert.equal(await page("/readyz/serializable_read"), "200 ok\n");
  assert.match(await page("/readyz/nonsense"), /^404 /);
  served.fake.isServing = false;
  assert.equal(await page("/livez"), "200 ok\n", "a member that waits for a leader must not be restarted");
  assert.match(await page("/readyz"), /^503 [\s\S]*\[-\]serializable_read failed: member is not serving yet\n/);
});

test("CORS headers follow the allowed origins, and other Host names are rejected except over TLS", async () => {
  const send = async (access: Partial<HttpAccess>, ...request: Parameters<typeof requestOf>): Promise<string> => {
    const handler = withAccessControl(() => ({ status: 200, body: "page" }), { origins: null, hosts: null, ...access });
    const response = await handler(requestOf(...request));
    return `${response.status} ${response.headers?.["access-control-allow-origin"] ?? "none"} ${response.body}`;
  };
  assert.equal(await send({}, "GET", { host: "x" }), "200 * page");
  assert.equal(await send({}, "OPTIONS", { host: "x" }), "200 * ");
  const origins = new Set(["http://a"]);
  assert.equal(await send({ origins }, "GET", { host: "x", origin: "http://a" }), "200 http://a page");
  assert.equal(await send({ origins }, "GET", { host: "x", origin: "http://b" }), "200 none page");
  const hosts = new Set(["localhost", "::1"]);
  for (const host of ["localhost:2379", "localhost", "[::1]:2379"])
    assert.match(await send({ hosts }, "GET", { host }), /^200 /);
  assert.match(await send({ hosts }, "GET", { host: "evil.example" }), /^421 /);
  assert.match(await send({ hosts }, "GET", { host: "10.0.0.1" }, { isSecure: true }), /^200 /);
});

test("the gateway rejects a client certificate with a common name while certificate auth is on", async () => {
  let usesCertAuth = true;
  const server = { connectLocally: () => assert.fail("it is called") };
  const handler = withGateway(
    server,
    () => ({ status: 200, body: "page" }),
    () => usesCertAuth,
  );
  const send = async (path: string, client: StreamPeer): Promise<string> => {
    const { status, body } = await handler({ ...requestOf("POST", {}, client), path });
    return `${status} ${body}`;
  };
  const named: StreamPeer = { isSecure: true, commonName: "root" };
  assert.match(await send("/v3/kv/put", named), /^400 CommonName .* will be ignored/);
  assert.equal(await send("/version", named), "200 page");
  await assert.rejects(send("/v3/kv/put", { ...named, commonName: "" }), /it is called/);
  usesCertAuth = false;
  await assert.rejects(send("/v3/kv/put", named), /it is called/);
});

test("/version, /debug/vars, /metrics, and unknown paths and methods", async (context) => {
  const served = serve(context);
  assert.match(await served.http("GET /version"), /\{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"\}$/);
  assert.match(await served.http("GET /nothing"), /^HTTP\/1.1 404 [\s\S]*404 page not found\n$/);
  assert.match(await served.http("POST /health"), /^HTTP\/1.1 405 [\s\S]*allow: GET/);
  const variables = await served.http("GET /debug/vars");
  assert.match(variables, /"cmdline":\["etcd-ts","--discovery-user","\*{3}","-discovery-password=\*{3}","--name=n1"\]/);
  assert.deepEqual(JSON.parse(variables.slice(variables.indexOf("{")))["raft.status"], {
    id: "7",
    term: 3,
    commit: 12,
    applied: 11,
    lead: "7",
    raftState: "StateLeader",
  });
  const metrics = await served.http("GET /metrics");
  for (const line of [
    "etcd_server_has_leader 1",
    "etcd_server_is_leader 1",
    "etcd_server_leader_changes_seen_total 2",
    "etcd_server_proposals_committed_total 12",
    "etcd_server_proposals_applied_total 11",
    "etcd_server_proposals_pending 5",
    "etcd_server_proposals_failed_total 1",
    "etcd_debugging_mvcc_current_revision 9",
    "etcd_mvcc_db_total_size_in_bytes 4096",
    "etcd_mvcc_db_total_size_in_use_in_bytes 1024",
    'etcd_server_id{server_id="7"} 1',
    "process_start_time_seconds 1",
    "process_open_fds 5",
    "process_max_fds 1024",
    'etcd_cluster_version{cluster_version="3.7"} 1',
  ])
    assert.ok(metrics.includes(`\n${line}\n`), `${line} is missing in\n${metrics}`);
  assert.match(metrics, /\nprocess_cpu_seconds_total \d/);
  assert.match(metrics, /\nprocess_resident_memory_bytes \d/);
  assert.match(metrics, /\netcd_disk_wal_fsync_duration_seconds_bucket\{le="0.001"\} 0\n/);
  const filtered = await served.http("GET /metrics?name[]=etcd_server_has_leader&name%5B%5D=process_open_fds&name[]=x");
  assert.deepEqual(filtered.match(/^(etcd|process|grpc)_.*$/gm), ["process_open_fds 5", "etcd_server_has_leader 1"]);
});
