/** Tests a run that restores a backup, from its plan to its stored verdict. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { restoreTiles } from "../../../../src/harness/report/run/overview.ts";
import { restoreCostText } from "../../../../src/harness/report/text/event.ts";
import { readTables } from "../../../../src/harness/run/evaluate/read-tables.ts";
import { historyOf, readEvents, readSamples, readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../../../support/faultline.ts";
import { assertShows } from "../../../support/shown.ts";

const PLAN = `
name: restored
seed: 1
members: 1
keys: { count: 10 }
clients: { deadline: 5s, watchersPerMember: 1 }
phases:
  - { name: lost, open: { ratePerSecond: 50 }, duration: 1500ms, mix: { put: 1 } }
  - { name: back, open: { ratePerSecond: 20 }, duration: 2s, mix: { put: 1, get-linearizable: 1 } }
faults: [{ restore: { age: 500ms }, phase: lost, at: 500ms }]
thresholds: [cluster.run.lost-writes < 1000, cluster.run.downtime < 10m]
`;

test("a restored run passes, counts what it lost, and gets the same verdict from its files", async (t) => {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--target", "ts").ended;
  assert.equal(code, 0, stderr + stdout);
  const [run = ""] = place.runs();
  const restored = readEvents(run).find((event) => event.kind === "cluster-restored");
  assert.ok(restored !== undefined);
  const { operations } = await readTables(historyOf(run), []);
  const lost = Array.from({ length: operations.length }, (_, row) => operations.record(row)).filter(
    ({ outcome, endNs }) =>
      endNs < restored.atNs && outcome.kind === "ok" && outcome.response.revision > restored.revision,
  );
  assert.equal(readSamples(run).restore?.lostWrites, lost.length);
  assert.ok(stdout.includes(restoreCostText(readSamples(run).restore)), stdout);
  assertShows(
    readFileSync(join(run, "report.html"), "utf8"),
    ...restoreTiles(readSamples(run)).map(({ markup }) => markup),
  );

  const summaries = (): readonly string[] => readVerdict(run).checks.map(({ summary }) => summary);
  const live = summaries();
  assert.equal((await faultline("check", run)).code, 0);
  assert.deepEqual(summaries(), live);
  assert.equal((await faultline("check", historyOf(run))).code, 0);
});

test("a restore that loses its leases is a violation, also from the run's files", async (t) => {
  const place = new Workspace(`${PLAN}leases: { count: 2, ttl: 1h, keepAliveEvery: 1s, abandon: false }\n`);
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--target", "mutant:restore-no-leases").ended;
  assert.equal(code, 2, stderr + stdout);
  const [run = ""] = place.runs();
  assert.deepEqual(readVerdict(run).checks.find(({ check }) => check === "restore")?.rules, ["Leases"]);
  assert.equal((await faultline("check", run)).code, 2);
});
