/** One run across sites, watched as its users would: on the progress line, by a real Prometheus, and in CSV. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readEvents, readSamples } from "../../../src/harness/stored/run-files.ts";
import { eventually, freePorts, isInstalled } from "../../support/etcd-server.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { killOnExit } from "../../support/resources.ts";

/** The test ends the load, once it has seen enough. */
const PLAN = `
name: live
seed: 1
topology: { sites: [east, west, north], rtt: 40ms, clients: east, leader: north }
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: 3m, mix: { put: 1 } }]
faults: [{ packet-loss: { between: east/north, percent: 5 }, name: lossy, phase: steady }]
`;

const skip = !isInstalled("prometheus") && "no prometheus on the PATH (Debian package prometheus)";

test("Prometheus reads the rates, latencies and faults of a run across sites", {
  skip,
  timeout: 180_000,
}, async (t) => {
  const workspace = new Workspace(PLAN);
  const [metricsPort, apiPort] = await freePorts(t, 2);
  const config = join(workspace.folder, "prometheus.yml");
  const job = { job_name: "f", scrape_interval: "1s", static_configs: [{ targets: [`127.0.0.1:${metricsPort}`] }] };
  writeFileSync(config, JSON.stringify({ scrape_configs: [job] }));
  const flags = [`--web.listen-address=127.0.0.1:${apiPort}`, `--storage.tsdb.path=${workspace.folder}/tsdb`];
  const prometheus = spawn("prometheus", [`--config.file=${config}`, ...flags], { stdio: "ignore" });
  killOnExit(prometheus);
  const run = workspace.run("--metrics-listen", `${metricsPort}`, "--csv");
  const ended = Promise.all([once(prometheus, "close"), run.ended]);
  t.after(async () => {
    prometheus.kill("SIGKILL");
    run.process.kill("SIGINT");
    await ended;
    workspace.remove();
  });
  const holds = async (query: string): Promise<boolean> => {
    const url = `http://127.0.0.1:${apiPort}/api/v1/query?${new URLSearchParams({ query })}`;
    const body = await fetch(url)
      .then((response) => response.json())
      .catch(() => null);
    return (body as { data?: { result: unknown[] } } | null)?.data?.result.length === 1;
  };

  await run.waitForStderr(/steady \d+\/180 s \[lossy\].* p50 \S+ m?s.* p99 /);
  for (const query of [
    'sum(rate(faultline_requests_total{class="put",outcome="ok"}[1m])) > 0',
    'faultline_fault_active{fault="lossy"} == 1',
    // A put travels from east to the leader in north, or to another member and on, and then to a quorum and back.
    "histogram_quantile(0.01, sum by (le) (rate(faultline_request_duration_seconds_bucket[1m]))) >= 0.032",
  ])
    await eventually(() => holds(query), query, 120_000);
  const taken = await faultline(
    "run",
    workspace.plan,
    "--out",
    workspace.reports,
    "--metrics-listen",
    `${metricsPort}`,
  );
  assert.deepEqual([taken.code, workspace.runs().length], [69, 1]);

  run.process.kill("SIGINT");
  assert.equal((await run.ended).code, 130);
  const [folder = ""] = workspace.runs();
  assert.equal(readEvents(folder).find((event) => event.kind === "leader")?.member, "n3");
  assert.ok((readSamples(folder).total?.requests?.latency.p50Ns ?? 0) >= 80e6);
  assert.match(readFileSync(join(folder, "metrics.csv"), "utf8"), /^cluster\.run\.elections,\d+,count,/m);
});
