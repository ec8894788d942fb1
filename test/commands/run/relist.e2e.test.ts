/** The plans `relist-storm` and `pod-storm` through the command, with few keys and quick elections. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { sum } from "../../../src/base/sum.ts";
import { DOUBTS } from "../../../src/harness/model/doubts.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { ListRecord } from "../../../src/harness/model/history.ts";
import { sourceName } from "../../../src/harness/model/outcome.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { eventText } from "../../../src/harness/report/text/event.ts";
import { relistFacts } from "../../../src/harness/report/text/relist.ts";
import { openRunHistory } from "../../../src/harness/stored/open-run.ts";
import { readEvents, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { readUnfinished } from "../../../src/harness/stored/unfinished.ts";
import { eventually } from "../../support/etcd-server.ts";
import { Faultline, faultline, Workspace } from "../../support/faultline.ts";
import { assertShows, shows, startOf, warningsAbout } from "../../support/shown.ts";

const PLUGIN = fileURLToPath(new URL("relist-plugin.js", import.meta.url));
/** An API server pauses for 1 ms between pages, so that a list of 100 pages meets other requests on any machine. */
const SMALL = ["keys.count=1500", "kubernetes.pageKeys=15", "leases.count=20", "phases.0.duration=200ms"];

function run(workspace: Workspace, settings: readonly string[], ...args: readonly string[]): Faultline {
  const sets = [...SMALL, ...settings].flatMap((setting) => ["--set", setting]);
  return new Faultline(["run", "relist-storm", "--seed", "1", "--out", workspace.reports, ...sets, ...args]);
}

/** The members accept watches again one by one, and a slow machine fails lists, so there may be several storms. */
function completedLists(events: readonly RunEvent[]): number {
  return sum(events.map((event) => (event.kind === "relist-ended" ? event.completed : 0)));
}

/** The number of API servers in the first storm, and of their lists that began before any of them ended. */
async function firstStorm(folder: string): Promise<{ readonly apiServers: number; readonly overlapping: number }> {
  const started = readEvents(folder).find((event) => event.kind === "relist-started");
  assert.ok(started !== undefined);
  const pages: ListRecord[] = [];
  for await (const record of (await openRunHistory(folder)).records)
    if (record.type === "list" && record.startNs >= started.atNs) pages.push(record);
  const lastPages = pages.filter(({ outcome }) => outcome.kind !== "ok" || !outcome.more);
  const firstEndNs = Math.min(...lastPages.map(({ endNs }) => endNs));
  const firstPages = pages.filter(({ request, startNs }) => request.revision === 0 && startNs < firstEndNs);
  return { apiServers: started.apiServers, overlapping: firstPages.length };
}

test("all API servers list again at once after the partition, in an interval of their own", async (t) => {
  const workspace = new Workspace();
  // The partition lasts until the watches are cancelled, and the load until the lists have completed.
  const running = run(
    workspace,
    [
      "cancellations={}",
      "faults=[{ name: partition, leaderless: { isolate: majority }, phase: steady, at: 500ms, duration: 100ms }]",
      "flags={ heartbeat-interval: 30, election-timeout: 300 }",
      "leases.keepAliveEvery=50ms",
      "phases.1.open.ratePerSecond=200",
      "phases.1.duration=10m",
    ],
    "--plugin",
    PLUGIN,
  );
  t.after(async () => {
    // After a failure, the plugin's fault may never end, and only a second signal stops the run.
    running.process.kill("SIGINT");
    running.process.kill("SIGTERM");
    await running.ended;
    workspace.remove();
  });
  await running.waitForStderr(startOf("steady"));
  const [folder] = workspace.runs();
  await eventually(() => completedLists(readUnfinished(folder).events) >= 6, "six lists have completed", 180_000);
  running.process.kill("SIGINT");
  const { code, stdout, stderr } = await running.ended;
  assert.equal(code, 130, stdout + stderr);
  assert.match(stdout, /^relist +linearizable get .*\n +update .*\n +watch delivery .*\n +list .*\n +keepalive /m);
  const read = (file: string): string => readFileSync(join(folder, file), "utf8");
  const samples = JSON.parse(read("samples.json")) as Samples;
  const { stretches = [], relists } = samples;
  const [[, lists], [label, memory]] = relistFacts(samples);
  assert.equal(label, "memory");
  assertShows(stdout, lists, memory);
  assert.equal(relists?.completed, completedLists(readEvents(folder)));
  assertShows(
    stderr,
    ...readEvents(folder)
      .filter(({ kind }) => kind === "relist-ended")
      .map(eventText),
  );
  const { apiServers, overlapping } = await firstStorm(folder);
  assert.ok(apiServers >= 2, "the API servers of one member share a watcher");
  assert.equal(overlapping, apiServers);
  const names = stretches.map(({ name }) => name);
  assert.deepEqual(names.slice(0, 2), ["steady", "partition"]);
  assert.ok(names.includes("relist"), names.join());
  const { checks } = JSON.parse(read("verdict.json")) as Verdict;
  assert.equal(checks.find(({ check }) => check === "lists")?.verdict, "valid");
  assertShows(read("report.html"), lists);
});

test("pod-storm lists with a stream that is checked, and names the deadline that a list exceeds", async (t) => {
  const pods = async (...settings: readonly string[]) => {
    const workspace = new Workspace();
    t.after(() => workspace.remove());
    const small = [...SMALL, "members=1", "faults=[]", "phases.1.duration=500ms", "checks=[lists]", ...settings];
    const sets = small.flatMap((setting) => ["--set", setting]);
    const ended = await faultline("run", "pod-storm", "--seed", "1", "--out", workspace.reports, ...sets);
    return { ...ended, folder: workspace.runs()[0] as string };
  };
  const patient = await pods();
  assert.equal(patient.code, 0, patient.stdout + patient.stderr);
  const lists: ListRecord[] = [];
  for await (const record of (await openRunHistory(patient.folder)).records)
    if (record.type === "list") lists.push(record);
  assert.deepEqual(
    lists.map(({ request, outcome }) => [request.stream, request.limit, outcome.kind]),
    [[true, 0, "ok"]],
  );

  // 52 MB take 50 round trips of flow control.
  const hasty = await pods("kubernetes.listDeadline=1ms", "keys.count=6000");
  assert.equal(hasty.code, 3, hasty.stdout + hasty.stderr);
  const page = readFileSync(join(hasty.folder, "report.html"), "utf8");
  const { cause, advice } = readVerdict(hasty.folder).outcome.reasons.find(
    (one) => sourceName(one, "check") === "lists",
  );
  assert.equal(cause, "nothing-to-check");
  assertShows(advice, "--set kubernetes.listDeadline=60s");
  for (const text of [hasty.stdout, page, (await faultline("check", hasty.folder)).stdout]) {
    assertShows(text, advice);
    assert.equal(shows(text, DOUBTS[cause].advice), false);
  }
});

test("a run without a cancelled watch says that no relist arose, and passes no threshold on one", async (t) => {
  const workspace = new Workspace();
  t.after(() => workspace.remove());
  const settings = ["members=1", "faults=[]", "phases.1.duration=500ms"];
  const { stdout } = await run(workspace, settings, "--threshold", "update.relist.max < 1s").ended;
  const [folder] = workspace.runs();
  assert.equal(readSamples(folder).relists, undefined);
  assertShows(stdout, warningsAbout("relist", readVerdict(folder).outcome)[0].summary);
  assert.match(stdout, /INCONCLUSIVE.*update\.relist\.max/s);
});
