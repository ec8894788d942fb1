/** Tests that a round of the HTTP benchmark counts every kind of failure, against a mock gateway. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { type Issued, issue } from "../../../../src/env/node/pki.ts";
import { evidenceOfTarget } from "../../../../src/harness/bench/http/benchmark.ts";
import { Reads, type RoundOptions, runRound, whyNotRead } from "../../../../src/harness/bench/http/round.ts";

const GOOD = JSON.stringify({ header: { revision: "2" }, kvs: [{ key: "aw==", value: "dg==" }], count: "1" });

/** Answers the n-th request with `script[n]`, and ends the round with the last one. */
async function roundOf(
  t: TestContext,
  script: readonly RequestListener[],
  options: Partial<RoundOptions> = {},
  certificate?: Issued,
): Promise<{ readonly reads: Reads; readonly requests: number }> {
  const done = new AbortController();
  let requests = 0;
  const listener: RequestListener = (request, response) => {
    const step = script[requests++] ?? respond(200, GOOD);
    if (requests === script.length) done.abort();
    step(request, response);
  };
  const { cert, key } = certificate ?? {};
  const server = cert === undefined ? createServer(listener) : createSecureServer({ cert, key }, listener);
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoints = [`http${cert === undefined ? "" : "s"}://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const load = { connections: 1, durationMs: 60_000, timeoutMs: 30_000, serializable: true, signal: done.signal };
  const reads = new Reads();
  await runRound({ endpoints, tls: {}, token: null, key: "aw==", value: "dg==", ...load, ...options }, reads);
  return { reads, requests };
}

function respond(status: number, body: string): RequestListener {
  return (_, response) => void response.writeHead(status).end(body);
}

test("only a 200 with the key's value succeeds; error bodies and closed connections are errors", async (t) => {
  const { reads } = await roundOf(t, [
    // The first request opens the connection, and is not measured.
    respond(200, GOOD),
    respond(200, GOOD),
    respond(503, '{"error":"etcdserver: no leader","message":"etcdserver: no leader","code":14}'),
    respond(200, '{"error":{"grpc_code":2}}'),
    respond(200, '{"header":{"revision":"2"}}'),
    respond(200, GOOD.replace("dg==", "eA==")),
    respond(200, "<html>"),
    respond(404, "404 page\nnot found\n"),
    respond(201, "{}"),
    (request) => void request.socket.end(),
    respond(200, GOOD),
  ]);
  assert.deepEqual([reads.tally.ok, reads.tally.failed, reads.tally.latency.count], [2, 8, 2]);
  assert.equal(reads.tally.summary(0.5e9, []).perSecond, 4);
  assert.deepEqual(Object.fromEntries(reads.reasons), {
    "HTTP 503: etcdserver: no leader": 1,
    'HTTP 200: {"grpc_code":2}': 1,
    [whyNotRead(200, "{}", "value")]: 2,
    [whyNotRead(200, "<html>", "value")]: 1,
    "HTTP 404: 404 page not found": 1,
    "HTTP 201: {}": 1,
    "the connection was closed": 1,
  });
});

test("a request that is unanswered when the round ends is a timeout, and fails the benchmark", async (t) => {
  const { reads } = await roundOf(t, [() => undefined], { timeoutMs: 1000 });
  assert.deepEqual([reads.tally.timeouts, ...reads.reasons.keys()], [1, "timed out"]);
  const measurement = {
    ...reads.tally.summary(1e9, []),
    target: "ts",
    mode: "serializable",
    errors: Object.fromEntries(reads.reasons),
    serverCpuMicrosPerOperation: null,
    generatorWasLimit: false,
    hostLimit: null,
  } as const;
  const [evidence] = evidenceOfTarget("ts", { measurements: [measurement], crashed: [] });
  assert.deepEqual(
    [evidence?.kind, evidence?.summary],
    ["liveness", "ts: 1 of 1 serializable reads failed (1 × timed out)"],
  );
});

test("the token is sent only to a server whose certificate is verified", async (t) => {
  const [ca, other] = [issue("ca"), issue("other ca")];
  const own = issue("server", { by: ca, hosts: ["127.0.0.1"] });
  let token: string | undefined;
  const record: RequestListener = (request, response) => {
    token = request.headers.authorization;
    response.end(GOOD);
  };
  const trusted = await roundOf(t, [record, record], { tls: { ca: ca.cert }, token: "secret" }, own);
  assert.deepEqual([trusted.reads.tally.ok, token], [1, "secret"]);
  const misnamed = issue("server", { by: ca, hosts: ["elsewhere.test"] });
  for (const [anchor, certificate] of [
    [other, own],
    [ca, misnamed],
  ] as const) {
    const options = { tls: { ca: anchor.cert }, token: "secret", durationMs: 100 };
    const { reads, requests } = await roundOf(t, [], options, certificate);
    assert.deepEqual([requests, reads.tally.ok], [0, 0]);
    assert.match([...reads.reasons.keys()].join(), /^the certificate was rejected/);
  }
});
