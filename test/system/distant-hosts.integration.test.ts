/** Our HTTP clients reach a slow address of a name, also if a dead one follows it, and leave no attempt open. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHttpServer, get, Agent as HttpAgent, type RequestListener } from "node:http";
import { createServer as createHttpsServer, get as getSecurely, Agent as HttpsAgent } from "node:https";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { parseEndpoint } from "../../src/client/endpoints.ts";
import { withAddressRace } from "../../src/env/node/http-agent.ts";
import { issue } from "../../src/env/node/pki.ts";
import { readMetrics } from "../../src/etcdctl/node.ts";
import { connectionOptions, connectTo } from "../../src/harness/host/connect.ts";
import { keepAliveAgent, MemberHttp } from "../../src/harness/host/member-http.ts";
import { requestFile } from "../../src/harness/targets/official/http.ts";
import { closedPort, holdAttempts, resolveTestNames, NO_LOOPBACK_RANGE as skip, until } from "../support/addresses.ts";

const TIMEOUT_MS = 30_000;
const authority = issue("ca");
const ca = authority.cert;
const { cert, key } = issue("member", { by: authority, hosts: ["etcd.test"] });
const respond: RequestListener = (_, response) => void response.end("served");

/** Starts a server that is also a proxy to itself. Its name has its address first, and then one without a listener. */
async function serve(t: TestContext, scheme: string): Promise<string> {
  const server = scheme === "https" ? createHttpsServer({ cert, key }, respond) : createHttpServer(respond);
  server.on("connect", (_, socket) => {
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    socket.once("data", () => socket.end("HTTP/1.1 200 OK\r\n\r\nserved"));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  resolveTestNames(t, ["127.0.0.1", "127.0.0.2"]);
  return `${scheme}://etcd.test:${Object(server.address()).port}`;
}

async function body(url: string, options: object): Promise<string> {
  const [response] = await once((url.startsWith("https:") ? getSecurely : get)(url, options), "response");
  return await text(response);
}

async function download(url: string, environment: object, t: TestContext): Promise<string> {
  const ended = new AbortController();
  t.after(() => ended.abort());
  const response = await requestFile({ url: new URL(url) }, "file", { environment, signal: ended.signal });
  return await text(response.body);
}

async function version(url: string, t: TestContext): Promise<string> {
  const http = new MemberHttp(url, { ca });
  t.after(() => http.close());
  return String((await http.request("/version", TIMEOUT_MS)).body);
}

const direct = (isSecure: boolean) => withAddressRace(isSecure ? new HttpsAgent() : new HttpAgent());
const toKubernetes = (url: string, tls: object, signal: AbortSignal): Promise<string> =>
  body(url, connectionOptions(new URL(url), { proxy: null, tls, signal }));

const CLIENTS: [name: string, scheme: string, request: (url: string, t: TestContext) => Promise<string>][] = [
  ["a request to a member", "http", version],
  ["a request to a member", "https", version],
  ["the agent of workloads", "http", (url) => body(url, { agent: keepAliveAgent(undefined) })],
  ["etcdctl's request for metrics", "http", (url) => readMetrics(parseEndpoint(url), null, TIMEOUT_MS)],
  ["a download", "http", (url, t) => download(url, {}, t)],
  ["a download through a proxy", "http", (url, t) => download("http://mirror.test", { HTTP_PROXY: url }, t)],
  ["a request to Kubernetes", "https", (url, t) => toKubernetes(url, { ca }, t.signal)],
];

for (const [name, scheme, request] of CLIENTS)
  test(`${name} over ${scheme} reaches a slow address before a dead one`, { skip }, async (t) => {
    const url = await serve(t, scheme);
    const attempts = await holdAttempts(t);
    const response = request(url, t);
    await until(() => attempts.length === 2);
    assert.equal(attempts[0].isClosed, false, "the first attempt stays open");
    attempts[0].release();
    assert.equal(await response, "served");
    assert.equal(attempts[1].isClosed, true);
  });

test("TLS verifies the name, a bad option is an error, and a kept connection is used again", { skip }, async (t) => {
  const url = await serve(t, "https");
  await assert.rejects(body(url.replace("etcd", "other"), { agent: direct(true), ca }), /not in the cert's altnames/);
  await assert.rejects(body(url, { agent: direct(true), key: "none" }), { code: /^ERR_OSSL/ });
  await assert.rejects(toKubernetes(url.replace("etcd", "other"), { ca }, t.signal), /not in the cert's altnames/);
  await assert.rejects(toKubernetes(url, { key: "none" }, t.signal), { code: /^ERR_OSSL/ });
  const agent = keepAliveAgent({ ca });
  t.after(() => agent.destroy());
  await body(url, { agent });
  await until(() => Object.keys(agent.freeSockets).length === 1);
  const request = getSecurely(url, { agent });
  await once(request, "response");
  assert.equal(request.reusedSocket, true);
});

for (const [owner, error] of Object.entries({ request: "ECONNRESET", agent: "ECONNRESET", signal: "ABORT_ERR" }))
  test(`the end of the ${owner} fails a request that still dials, and closes its attempts`, { skip }, async (t) => {
    const url = await serve(t, "http");
    const attempts = await holdAttempts(t);
    const [agent, ended] = [direct(false), new AbortController()];
    const request = get(url, { agent, signal: ended.signal });
    await until(() => attempts.length === 1);
    if (owner === "signal") ended.abort();
    else (owner === "agent" ? agent : request).destroy();
    await assert.rejects(once(request, "response"), { code: error });
    assert.ok(attempts.every(({ isClosed }) => isClosed));
  });

for (const scheme of ["http", "socks5"])
  test(`the addresses of a ${scheme} proxy race, and an abort closes their attempts`, { skip }, async (t) => {
    const port = await closedPort();
    resolveTestNames(t, ["127.0.0.1", "127.0.0.2"]);
    const attempts = await holdAttempts(t);
    const ended = new AbortController();
    const route = { proxy: new URL(`${scheme}://proxy.test:${port}`), signal: ended.signal };
    const connection = connectTo(new URL(`http://127.0.0.1:${port}`), route);
    await until(() => attempts.length === 2);
    assert.ok(attempts.every(({ isClosed }) => !isClosed));
    ended.abort();
    await assert.rejects(connection, { name: "AbortError" });
    assert.ok(attempts.every(({ isClosed }) => isClosed));
  });
