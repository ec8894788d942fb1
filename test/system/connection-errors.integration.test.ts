/** If no address of a name accepts a connection, each of our clients says why. Node's own error has no message. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseEndpoint } from "../../src/client/endpoints.ts";
import { readMetrics } from "../../src/etcdctl/node.ts";
import { connectTo } from "../../src/harness/host/connect.ts";
import { MemberHttp } from "../../src/harness/host/member-http.ts";
import { unreachableError } from "../../src/harness/runtimes/kubernetes/api/failures.ts";
import { ToxiproxyClient } from "../../src/toxiproxy/client.ts";
import { start } from "../etcdctl/world.ts";
import { closedPort, resolveTestNames, NO_LOOPBACK_RANGE as skip } from "../support/addresses.ts";

const failure = (request: Promise<unknown>): Promise<string> => request.then(String, ({ message }) => message);

const connectionError = (url: string, proxy: URL | null): Promise<string> =>
  connectTo(new URL(url), { proxy, signal: new AbortController().signal }).then(
    String,
    (error) => unreachableError(url, error).message,
  );

/** Each connects to the URL, and resolves with the text of its error. */
const CLIENTS: Record<string, (url: string) => Promise<string>> = {
  etcdctl: async (url) => (await start(["--endpoints", url, "--command-timeout=1s", "get", "k"], {}).result).stderr,
  "etcdctl's request for metrics": (url) => failure(readMetrics(parseEndpoint(url), null, 30_000)),
  "a request to a member's HTTP port": (url) => failure(new MemberHttp(url, undefined).request("/version", 30_000)),
  "Toxiproxy's client": (url) => failure(new ToxiproxyClient(url).version()),
  "a request to Kubernetes": (url) => connectionError(url, null),
  "a request through a SOCKS proxy": (url) => connectionError(url, new URL(url.replace("http", "socks5"))),
};

for (const [name, errorOf] of Object.entries(CLIENTS))
  test(`${name} names each address that has refused`, { skip }, async (t) => {
    const port = await closedPort();
    resolveTestNames(t, ["127.0.0.1", "127.0.0.2"]);
    const text = await errorOf(`http://etcd.test:${port}`);
    for (const ip of ["127.0.0.1", "127.0.0.2"]) assert.ok(text.includes(`connect ECONNREFUSED ${ip}:${port}`), text);
  });
