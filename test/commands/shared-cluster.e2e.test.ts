/** Tests the limits that protect a running cluster, through a proxy that hides its quota and times its requests. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import { freePorts, ServerProcess } from "../support/etcd-server.ts";
import { faultline, Workspace } from "../support/faultline.ts";

const place = new Workspace(`
name: eager
keys: { count: 120, valueBytes: 1000, preload: true }
clients: { deadline: 30s }
phases:
  - { name: warm-up, closed: { concurrency: 20 }, duration: 1s, mix: { put: 1 }, measured: false, untilSteady: 2s }
  - { name: steady, open: { ratePerSecond: 500 }, duration: 1s, mix: { put: 1, get-linearizable: 1 } }
`);
after(() => place.remove());
/** Field 12 of StatusResponse, `dbSizeQuota`, with the value 0. A later field overrides an earlier one. */
const NO_QUOTA = Buffer.from([12 << 3, 0]);
const REFUSAL = /--quota SIZE.*--quota none/;

function write(name: string, text: string): string {
  writeFileSync(join(place.folder, name), text);
  return join(place.folder, name);
}

/** Speaks only HTTP/2, so the cluster has no /metrics either. */
async function hiddenCluster(t: TestContext) {
  const [clientPort] = await freePorts(t, 1);
  const server = new ServerProcess(t, { clientPort });
  server.start();
  await server.ready();
  const requests: { path: string; atMs: number }[] = [];
  const upstream = http2.connect(`http://127.0.0.1:${clientPort}`).on("error", () => {});
  const proxy = http2.createServer().on("stream", (stream, headers) => {
    const path = headers[":path"];
    requests.push({ path, atMs: performance.now() });
    const call = stream.pipe(upstream.request(headers));
    let trailers = {};
    for (const one of [stream, call]) one.on("error", () => {});
    stream.on("close", () => call.close()).on("wantTrailers", () => stream.sendTrailers(trailers));
    call.on("trailers", (received) => (trailers = received));
    call.on("response", async (response) => {
      if (stream.destroyed) return;
      if ("grpc-status" in response) return stream.respond(response, { endStream: true });
      stream.respond(response, { waitForTrailers: true });
      if (!path.endsWith("/Status")) return call.pipe(stream);
      const message = Buffer.concat([await buffer(call).catch(() => Buffer.alloc(5)), NO_QUOTA]);
      message.writeUInt32BE(message.length - 5, 1);
      stream.end(message);
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    upstream.destroy();
    proxy.close();
  });
  const endpoint = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const run = (...args: readonly string[]) =>
    faultline(...args, "--target", `endpoints=${endpoint}`, "--out", place.reports);
  return { requests, endpoint, run };
}

test("every command refuses a large load before its first write, if the quota is unknown", async (t) => {
  const { requests, run } = await hiddenCluster(t);
  const small = [place.plan, "--set", "phases.warm-up.mix={get-linearizable: 1}"];
  const suite = write("suite.yaml", "name: mine\nbudget: 5m\nmustFail: null\nplans: [small.yaml]\n");
  for (const args of [
    ["run", place.plan],
    ["run", ...small, "--set", "keys.count=5000"],
    ["run", ...small, "--repeat", "20"],
    ["bench", "capacity", ...small],
    ["suite", suite],
    ["conformance"],
  ]) {
    const { code, stdout, stderr } = await run(...args);
    assert.equal(code, 69, stderr + stdout);
    assert.match(stderr + stdout, REFUSAL);
  }
  assert.equal(requests.filter(({ path }) => /\/(Put|Txn)$/.test(path)).length, 0);
  const { stdout } = await run("run", ...small, "--json");
  assert.ok("samples" in JSON.parse(stdout), "a small plan needs no quota");
});

test("a disposable cluster needs no quota", async (t) => {
  const { endpoint } = await hiddenCluster(t);
  const target = write("own.yaml", `name: own\ndisposable: true\nmembers: [{ endpoint: "${endpoint}" }]\n`);
  const args = ["run", place.plan, "--target", target, "--out", place.reports, "--json"];
  assert.match((await faultline(...args)).stderr, REFUSAL);
  const { stdout, stderr } = await faultline(...args, "--disposable", "own");
  assert.ok("samples" in JSON.parse(stdout), stderr);
});

test("--max-rate limits the preload, the warm-up and the final reads, and refuses what it cannot limit", async (t) => {
  const { requests, run } = await hiddenCluster(t);
  const threshold = ["--threshold", "request.run.p50 < 20s"];
  const args = ["bench", "capacity", place.plan, "--max-rate", "50", "--step", "3s", "--quota", "none", ...threshold];
  const refused = await run(...args, "--set", "leases={count: 500, ttl: 5s, keepAliveEvery: 1s}");
  assert.deepEqual([refused.code, requests], [64, []]);
  assert.match(refused.stderr, /--set leases=null/);
  const { stdout, stderr } = await run(...args, "--json");
  assert.ok(JSON.parse(stdout).searches[0].steps.length > 0, stderr);
  const times = requests.filter(({ path }) => path.includes(".KV/")).map(({ atMs }) => atMs);
  // A stall delays requests, which then arrive together. It never brings one forward, so the total so far is compared.
  const ahead = times.map((atMs, i) => i - (50 * (atMs - requests[0].atMs)) / 1000);
  assert.ok(times.length > 300 && Math.max(...ahead) < 10, `${Math.max(...ahead)} requests ahead of the limit`);
  const reads = requests.filter(({ path }) => path.endsWith("/Range")).length;
  assert.ok(reads < times.length / 3, "the final reads take the keys in pages");
});
