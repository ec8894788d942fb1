/**
 * The metrics and endpoints that monitoring relies on: etcd's dashboard and alerts, and Kubernetes' probes. Runs
 * against etcd-ts and Go etcd.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clientOf } from "../../client/member.ts";
import { eventually, freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { startThree } from "../../support/three-members.ts";

/**
 * Every series that etcd's dashboard and alerts use (contrib/mixin at 3.7), except `up`, which Prometheus itself
 * provides.
 */
const MIXIN_SERIES = [
  "etcd_disk_backend_commit_duration_seconds_bucket",
  "etcd_disk_wal_fsync_duration_seconds_bucket",
  "etcd_mvcc_db_total_size_in_bytes",
  "etcd_mvcc_db_total_size_in_use_in_bytes",
  "etcd_network_client_grpc_received_bytes_total",
  "etcd_network_client_grpc_sent_bytes_total",
  "etcd_network_peer_received_bytes_total",
  "etcd_network_peer_round_trip_time_seconds_bucket",
  "etcd_network_peer_sent_bytes_total",
  "etcd_server_has_leader",
  "etcd_server_leader_changes_seen_total",
  "etcd_server_proposals_applied_total",
  "etcd_server_proposals_committed_total",
  "etcd_server_proposals_failed_total",
  "etcd_server_proposals_pending",
  "etcd_server_quota_backend_bytes",
  "grpc_server_handled_total",
  "grpc_server_handling_seconds_bucket",
  "grpc_server_started_total",
  "process_resident_memory_bytes",
];

/** Key counters that third-party dashboards use. */
const KEY_SERIES = ["etcd_debugging_mvcc_keys_total", "etcd_mvcc_delete_total", "etcd_mvcc_put_total"];
/** Go etcd exports this series only after the first failure. */
const SEND_FAILURES_SERIES = "etcd_network_peer_sent_failures_total";

async function seriesOf(server: ServerProcess): Promise<ReadonlySet<string>> {
  const text = await (await fetch(`${server.clientUrl}/metrics`)).text();
  return new Set(text.split("\n").map((line) => /^\w+/.exec(line)?.[0] ?? ""));
}

async function typesOf(server: ServerProcess): Promise<ReadonlyMap<string, string>> {
  const text = await (await fetch(`${server.clientUrl}/metrics`)).text();
  return new Map([...text.matchAll(/^# TYPE (\w+) (\w+)$/gm)].map(([, name, type]) => [name, type]));
}

test("each metric has the type that it has in Go etcd", { skip: whyUnavailable("etcd") ?? false }, async (context) => {
  const [ours] = await startThree(context, "etcd-ts", []);
  const [theirs] = await startThree(context, "etcd", []);
  const actual = await typesOf(ours);
  const expected = [...(await typesOf(theirs))].filter(([name]) => actual.has(name));
  assert.ok(expected.some(([name]) => name === "etcd_network_peer_sent_bytes_total"));
  assert.deepEqual(
    expected.map(([name]) => [name, actual.get(name)]),
    expected,
  );
});

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[]) {
  const skip = whyUnavailable(kind) ?? false;

  test(`${kind}: /metrics has every series that etcd's dashboard and alerts use`, { skip }, async (context) => {
    const [server] = await startThree(context, kind, ["--metrics=extensive"]);
    assert.ok(server !== undefined);
    const common = [...MIXIN_SERIES, ...KEY_SERIES];
    const wanted = kind === "etcd" ? common : [...common, SEND_FAILURES_SERIES];
    let missing: readonly string[] = [];
    await eventually(
      async () => {
        const series = await seriesOf(server);
        missing = wanted.filter((name) => !series.has(name));
        return missing.length === 0;
      },
      () => `these series: ${missing}`,
    );
  });

  test(`${kind}: a member over its quota fails /health, but etcd-ts stays live and ready`, {
    skip,
  }, async (context) => {
    const [clientPort = 0] = await freePorts(context, 1);
    const server = new ServerProcess(context, { kind, clientPort, flags: ["--quota-backend-bytes=1"] });
    server.start();
    await eventually(
      async () => (await server.health("/version")) === 200,
      () => server.log,
    );
    const client = clientOf([server.endpoint]);
    context.after(() => client.close());
    await assert.rejects(client.kv.put({ key: new Uint8Array(1) }), /database space exceeded/);
    await eventually(async () => (await server.health("/health")) === 503, "the alarm is raised");
    if (kind === "etcd") return;
    assert.deepEqual(await Promise.all(["/livez", "/readyz"].map((path) => server.health(path))), [200, 200]);
  });
}

test("a member without a leader is live but not ready, and --listen-metrics-urls serves from startup", async (context) => {
  const [clientPort = 0, peerPort = 0, metricsPort = 0, other = 0] = await freePorts(context, 4);
  const cluster = `n1=http://127.0.0.1:${peerPort},n2=http://127.0.0.1:${other}`;
  const server = new ServerProcess(context, { clientPort, peerPort, metricsPort, cluster });
  server.start();
  await eventually(
    async () => (await server.health("/livez")) === 200,
    () => server.log,
  );
  assert.deepEqual(await Promise.all(["/readyz", "/health"].map((path) => server.health(path))), [503, 503]);
  assert.equal(await server.health("/metrics"), 200);
});

test("a request slower than --warning-unary-request-duration is logged", async (context) => {
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort, flags: ["--warning-unary-request-duration=1us"] });
  server.start();
  await server.ready();
  const client = clientOf([server.endpoint]);
  context.after(() => client.close());
  await client.kv.put({ key: new Uint8Array(1), value: new Uint8Array(100) });
  const logged =
    /"time spent":"[\d.]+ms","remote":"127\.0\.0\.1:\d+","response type":"\/etcdserverpb\.KV\/Put","request size":\d{3},"msg":"request stats"/;
  await eventually(
    () => logged.test(server.log),
    () => server.log,
  );
});

test("the WAL's counters follow each write, and only --enable-pprof serves the heap's size", async (context) => {
  for (const servesHeap of [false, true]) {
    const [clientPort = 0] = await freePorts(context, 1);
    const server = new ServerProcess(context, { clientPort, flags: [`--enable-pprof=${servesHeap}`] });
    server.start();
    await server.ready();
    assert.equal(await server.health("/debug/pprof/heap?gc=1&debug=1"), servesHeap ? 200 : 404);
    const client = clientOf([server.endpoint]);
    context.after(() => client.close());
    const read = async (name: string): Promise<number> => {
      const text = await (await fetch(`${server.clientUrl}/metrics`)).text();
      return Number(new RegExp(`^etcd_disk_wal_${name} (\\d+)$`, "m").exec(text)?.[1]);
    };
    await client.kv.put({ key: new Uint8Array(1) });
    const [bytes, syncs] = [await read("write_bytes_total"), await read("fsync_duration_seconds_count")];
    await client.kv.put({ key: new Uint8Array(1), value: new Uint8Array(10_000).fill(1) });
    const written = (await read("write_bytes_total")) - bytes;
    assert.ok(written > 10_000 && written < 11_000, `${written} bytes`);
    assert.equal(await read("fsync_duration_seconds_count"), syncs + 1);
  }
});
