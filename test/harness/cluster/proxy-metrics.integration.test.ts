/** A real `etcd grpc-proxy` forwards a member's /metrics, which must not count as the proxy's. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { MemberProbe } from "../../../src/harness/cluster/probe.ts";
import { readMetrics } from "../../../src/harness/host/own-metrics.ts";
import { eventually, freePorts, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { faultline } from "../../support/faultline.ts";

const TIMEOUT_MS = 10_000;
const HAS_LEADER = "etcd_server_has_leader";

for (const kind of ["etcd", "etcd-ts"] as const)
  test(`a proxy in front of ${kind} gives its own metrics or none, and init refuses it`, async (t) => {
    const unavailable = whyUnavailable("etcd");
    if (unavailable !== null) return t.skip(unavailable);
    const [clientPort, proxyPort] = await freePorts(t, 2);
    const member = new ServerProcess(t, { kind, clientPort });
    member.start();
    await member.ready();
    const url = `http://127.0.0.1:${proxyPort}`;
    const flags = [`--endpoints=${member.endpoint}`, `--listen-addr=127.0.0.1:${proxyPort}`];
    const proxy = spawn("etcd", ["grpc-proxy", "start", ...flags], { stdio: "ignore" });
    const exited = once(proxy, "exit");
    const [direct, proxied] = [member.clientUrl, url].map(
      (one) => new MemberProbe(one, new Prng(1), { tls: undefined }),
    );
    t.after(async () => {
      for (const probe of [direct, proxied]) probe.close();
      proxy.kill("SIGKILL");
      await exited;
    });
    const statusOf = async (path: string) => (await proxied.http.get(path, TIMEOUT_MS))?.status;
    await eventually(async () => (await statusOf("/metrics")) === 200, "the proxy forwards /metrics");

    assert.equal((await direct.scrape(TIMEOUT_MS))?.role, "leader");
    const scrape = await proxied.scrape(TIMEOUT_MS);
    // Only since release 3.5 does the proxy have a page of its own.
    assert.equal(scrape?.goroutines !== undefined, (await statusOf("/proxy/metrics")) === 200);
    assert.deepEqual([scrape?.role, scrape?.dbBytes, scrape?.walFsync], [undefined, undefined, undefined]);
    assert.equal((await readMetrics(url, [HAS_LEADER], undefined))?.get(HAS_LEADER), undefined);
    assert.ok((await proxied.space("metrics"))?.sizeBytes, "the quota guard still reads the size of the member");

    const { code, stderr } = await faultline("init", `${member.dataDirectory}/plan.yaml`, "--from", url);
    assert.equal(code, 64, stderr);
    assert.match(stderr, /name each member, not a proxy/);
  });
