/** Which addresses a member binds for its URLs, on hosts that refuse some of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseListenUrls } from "../../../src/etcd/config/url.ts";
import { listenAll } from "../../../src/etcd/server/listeners.ts";

/** The hosts that were bound, and the levels of the log lines. `errors` has the code with which a host is refused. */
async function bind(urls: string, errors: Record<string, string> = {}) {
  const seen: string[] = [];
  const listen = async ({ host }) => {
    if (host in errors) throw Object.assign(new Error(errors[host]), { code: errors[host] });
    if (seen.includes("::") || (host === "::" && seen.length > 0))
      throw Object.assign(new Error("the wildcard overlaps another address"), { code: "EADDRINUSE" });
    seen.push(host);
  };
  const trace = { info: () => seen.push("info"), warn: () => seen.push("warn") };
  await listenAll("listen-client-urls", parseListenUrls("listen-client-urls", urls), { listen }, null, trace);
  return seen;
}

test("both wildcards listen on both families, or on IPv4 if the host has no IPv6", async () => {
  for (const url of ["http://0.0.0.0:2379", "http://[::]:2379"]) {
    assert.deepEqual(await bind(url), ["::"]);
    assert.deepEqual(await bind(url, { "::": "EAFNOSUPPORT" }), ["0.0.0.0", "info"]);
  }
  assert.deepEqual(await bind("http://localhost:2379,http://[::1]:2379"), ["127.0.0.1", "::1"]);
});

test("as in Go etcd, a wildcard fails if its port is in use on any address, also by another of the URLs", async () => {
  for (const url of ["http://0.0.0.0:2379", "http://[::]:2379"])
    await assert.rejects(bind(url, { "::": "EADDRINUSE" }), /the port is in use/);
  for (const other of ["http://[::1]:2379", "http://[::]:2379"])
    await assert.rejects(bind(`http://0.0.0.0:2379,${other}`), /the port is in use/);
  await assert.rejects(bind("http://0.0.0.0:2379", { "::": "EAFNOSUPPORT", "0.0.0.0": "EADDRINUSE" }), /in use/);
});
