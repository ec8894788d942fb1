/** Runs the plan `maintenance` against a running cluster whose members the test restarts. */

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { verdictDocument } from "../../../src/commands/run/verdict-document.ts";
import { RESTARTED } from "../../../src/harness/checks/restarted.ts";
import { whyNoPlace } from "../../../src/harness/metrics/thresholds.ts";
import { failuresIn, sourceName } from "../../../src/harness/model/outcome.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { eventText } from "../../../src/harness/report/text/event.ts";
import { readEvents, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { Faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { assertShows, reasonsOf, warningsAbout } from "../../support/shown.ts";
import { TcpLink } from "../../support/tcp-link.ts";
import { startThree } from "../../support/three-members.ts";

/** The content type of a page of metrics. */
const METRICS_TYPE = "text/plain; version=0.0.4";

async function watchedCluster(t: TestContext, duration: string, ...thresholds: string[]) {
  const servers = await startThree(t, "etcd-ts");
  const endpoints = servers.map(({ endpoint }) => endpoint);
  return { servers, ...(await watch(t, endpoints, duration, ...thresholds)) };
}

/** Resolves once the load has begun. */
async function watch(t: TestContext, endpoints: string[], duration: string, ...thresholds: string[]) {
  const place = new Workspace();
  const target = `endpoints=${endpoints.join(",")}`;
  const options = ["--target", target, "--duration", duration, "--seed", "7", "--out", place.reports];
  const run = new Faultline(["run", "maintenance", ...options, ...thresholds.flatMap((text) => ["--threshold", text])]);
  t.after(async () => {
    run.process.kill("SIGKILL");
    await run.ended;
    place.remove();
  });
  // The first line of progress may count no success yet, and the next one comes only 5 s later.
  await run.waitForStderr(/steady .* \d+ ok/);
  return { run, folder: place.runs()[0] };
}

async function startAll(servers: readonly ServerProcess[]): Promise<void> {
  for (const server of servers) server.start();
  await Promise.all(servers.map((server) => server.ready()));
}

function restartsCheckOf({ checks }: Verdict) {
  return checks.find(({ check }) => check === "restarted");
}

describe("maintenance by another tool", { concurrency: true }, () => {
  test("a rolling restart passes, and the summary names each restart in order", async (t) => {
    const servers = await startThree(t, "etcd-ts");
    const links = await Promise.all(servers.map(({ clientUrl }) => TcpLink.open(Number(new URL(clientUrl).port))));
    for (const link of links) t.after(() => link.close());
    const endpoints = links.map(({ port }) => `127.0.0.1:${port}`);
    const { run, folder } = await watch(t, endpoints, "14s", "put@a.run.outage < 30s");
    for (const [index, server] of servers.entries()) {
      await server.kill("SIGTERM");
      // A restart has the time of the next reading of the member's metrics, so the following restart waits for it.
      const reading = links[index].nextResponse(METRICS_TYPE);
      await startAll([server]);
      await Promise.race([reading, run.ended]);
    }
    const { code, stdout, stderr } = await run.ended;
    assert.equal(code, 0, stderr + stdout);
    assert.deepEqual(
      readSamples(folder).outsideRestarts.map(({ member }) => member),
      ["a", "b", "c"],
    );
    assert.match(stdout, /^restarts +a .* s; b .* s; c .* s$/m);
    const { thresholds, outcome } = readVerdict(folder);
    assert.deepEqual(
      thresholds.map(({ verdict }) => verdict),
      Array(4).fill("met"),
    );
    assert.deepEqual(warningsAbout("elections", outcome), []);
  });

  test("stopping two members fails, and their return after the load gets a warning", async (t) => {
    const { servers, run, folder } = await watchedCluster(t, "7s", "put@d.run.outage < 30s");
    const stopped = servers.slice(1);
    await Promise.all(stopped.map((server) => server.kill("SIGKILL")));
    // The outage is the subject here: it lasts for as long as the whole load, and so ends after it.
    await delay(7000);
    await startAll(stopped);
    const { code, stdout, stderr } = await run.ended;
    assert.equal(code, 1, stderr + stdout);
    const { outcome } = readVerdict(folder);
    assert.deepEqual(
      [reasonsOf(outcome)[0], sourceName(outcome.reasons[0], "threshold")],
      ["threshold", "put.run.outage < 5s"],
    );
    assertShows(stderr, "put@d.run.outage < 30s", whyNoPlace("put@d.run.outage", ["a", "b", "c"]));
    const [{ summary }] = warningsAbout("restarts", outcome);
    assert.match(summary, /\b(b, c|c, b)\b/);
    assertShows(stdout, summary);
  });

  nightlyTest("a member that never comes back fails the run", async (t) => {
    const { servers, run, folder } = await watchedCluster(t, "4s");
    await servers[1].kill("SIGTERM");
    const { code, stdout, stderr } = await run.ended;
    assert.equal(code, 1, stderr + stdout);
    const verdict = readVerdict(folder);
    const [{ kind, outages }] = verdict.outcome.reasons;
    assert.equal(kind, "liveness", stdout);
    assert.deepEqual(outages.find(({ what }) => what === "reads")?.members, ["b"]);
    const probe = readEvents(folder).find((event) => event.kind === "recovery-probed");
    assert.deepEqual(probe.members, []);
    assertShows(stderr, eventText(probe));
    const [step] = verdictDocument(verdict, { folder, ifPassed: [], lacksLogs: true }).next;
    assertShows(stdout, verdict.headline, step.text);
  });

  nightlyTest("a restart that loses the data is a violation", async (t) => {
    const { servers, run, folder } = await watchedCluster(t, "12s");
    // A hundred successful requests include writes that the restart can lose.
    await run.waitForStderr(/steady .* [\d,]{3,} ok/);
    await Promise.all(servers.map((server) => server.kill("SIGKILL")));
    for (const { dataDirectory } of servers) rmSync(dataDirectory, { recursive: true });
    await startAll(servers);
    const { code, stdout, stderr } = await run.ended;
    assert.equal(code, 2, stderr + stdout);
    assert.ok(
      failuresIn(readVerdict(folder).outcome.reasons).some((failure) => failure.class === "lost write"),
      stdout,
    );
  });
});

test("a run in which no member restarts is inconclusive, even if its connections break", async (t) => {
  const [clientPort = 0] = await freePorts(t, 1);
  await startAll([new ServerProcess(t, { clientPort })]);
  const link = await TcpLink.open(clientPort);
  t.after(() => link.close());
  const { run, folder } = await watch(t, [`127.0.0.1:${link.port}`], "3s");
  link.heal();
  const { code, stdout, stderr } = await run.ended;
  assert.equal(code, 3, stderr + stdout);
  const { verdict, cause, advice } = restartsCheckOf(readVerdict(folder));
  assert.deepEqual([verdict, cause], ["unknown", "nothing-to-check"]);
  assertShows(stdout, RESTARTED.whenEmpty, advice);
});

for (const isCut of [true, false])
  test(`without /metrics, a run ${isCut ? "passes with" : "is inconclusive without"} a lost connection`, async (t) => {
    const [clientPort = 0, httpPort = 0, metricsPort = 0] = await freePorts(t, 3);
    const flags = [`--listen-client-http-urls=http://127.0.0.1:${httpPort}`];
    await startAll([new ServerProcess(t, { clientPort, metricsPort, flags })]);
    const link = await TcpLink.open(clientPort);
    t.after(() => link.close());
    const { run, folder } = await watch(t, [`127.0.0.1:${link.port}`], "3s");
    if (isCut) link.heal();
    const { code, stdout, stderr } = await run.ended;
    assert.deepEqual(
      [code, restartsCheckOf(readVerdict(folder)).verdict],
      isCut ? [0, "valid"] : [3, "unknown"],
      stderr + stdout,
    );
  });
