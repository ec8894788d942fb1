/** Which page counts as a process's own, for members, proxies and other stores. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpResponse } from "../../../src/harness/host/member-http.ts";
import { OwnMetrics } from "../../../src/harness/host/own-metrics.ts";

const BARE_TYPE = "text/plain; version=0.0.4";
const OWN_TYPE = `${BARE_TYPE}; charset=utf-8`;

/** Go etcd is one program, so a member has the proxy's series too, and a proxy those of a member. */
const goPage = (version: string, hasLeader: number, cpuSeconds: number): string => `# A comment
etcd_grpc_proxy_cache_hits_total 0
etcd_server_go_version{server_go_version="go1.24"} 1
etcd_server_has_leader ${hasLeader}
etcd_server_version{server_version="${version}"} 1
go_goroutines 40
process_cpu_seconds_total ${cpuSeconds}
`;
const MEMBER = goPage("3.7.5", 1, 9);
const PROXY_PROCESS = "go_goroutines 40\nprocess_cpu_seconds_total 2\n";

const ok = (page: string, contentType: string): HttpResponse => ({ status: 200, contentType, body: Buffer.from(page) });
const failed = (status: number): HttpResponse => ({ status, body: Buffer.from("error\n") });
const PROXY = ok(goPage("3.7.5", 0, 2), OWN_TYPE);

/** Reads twice from a process with these responses. Returns both pages, and the paths that were requested. */
async function readTwice(metrics: HttpResponse, proxy: HttpResponse | null = failed(404), path = "/metrics") {
  const paths: string[] = [];
  const get = async (requested: string): Promise<HttpResponse | null> => {
    paths.push(requested);
    return requested === "/proxy/metrics" ? proxy : metrics;
  };
  const own = new OwnMetrics();
  return { pages: [await own.read(get, path), await own.read(get, path)], paths };
}

test("a member gets no further request", async () => {
  assert.deepEqual(await readTwice(ok(MEMBER, OWN_TYPE)), { pages: [MEMBER, MEMBER], paths: ["/metrics", "/metrics"] });
});

test("a proxy gives only the series of its process, and forwards only the first request", async () => {
  for (const forwarded of [ok(MEMBER, BARE_TYPE), ok("other_store_up 1\n", BARE_TYPE), failed(500)])
    assert.deepEqual(await readTwice(forwarded, PROXY), {
      pages: [PROXY_PROCESS, PROXY_PROCESS],
      paths: ["/metrics", "/proxy/metrics", "/proxy/metrics"],
    });
});

test("a proxy whose target file names its own page does not read as a member without a leader", async () => {
  assert.deepEqual((await readTwice(failed(404), PROXY, "/proxy/metrics")).pages, [PROXY_PROCESS, PROXY_PROCESS]);
});

test("a proxy without a page of its own has no metrics, and neither has one that is silent about it", async () => {
  for (const page of [goPage("3.4.23", 1, 9), "etcd_ts_client_queue_bytes 0\n"])
    for (const own of [failed(404), null])
      assert.deepEqual((await readTwice(ok(page, BARE_TYPE), own)).pages, [null, null]);
});

test("a store that sends the proxy's content type itself keeps its metrics, and is asked once", async () => {
  for (const page of ["process_cpu_seconds_total 3\n", goPage("3.3.27", 1, 9)])
    for (const other of [failed(404), ok("a page for every path\n", OWN_TYPE)])
      assert.deepEqual(await readTwice(ok(page, BARE_TYPE), other), {
        pages: [page, page],
        paths: ["/metrics", "/proxy/metrics", "/metrics"],
      });
});
