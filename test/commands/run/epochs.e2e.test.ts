/** A real run in epochs, with load workers and the checking thread. */
import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { sourceName } from "../../../src/harness/model/outcome.ts";
import { eventText } from "../../../src/harness/report/text/event.ts";
import { deleteEpoch, keptEpochs } from "../../../src/harness/stored/epochs/files.ts";
import { readEvents, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";

/** The duration is never reached: the first epochs have a stale read. */
const PLAN = `
name: epochs
seed: 1
target: mutant:stale-cache
members: 1
keys: { count: 2 }
clients: { workers: 2, deadline: 10s }
phases:
  - { name: steady, open: { ratePerSecond: 20 }, duration: 1m, mix: { put: 1, get-serializable: 2 } }
compactions: { every: 1s }
epochs: { every: 1s }
stopEarly: [violation]
`;

test("a run announces a violation and stops, and check prints the same verdict", async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => rmSync(workspace.folder, { recursive: true, force: true }));
  const run = await workspace.run("--verbose").ended;
  assert.equal(run.code, 2, run.stderr);
  const folder = readdirSync(workspace.reports).find((name) => name.endsWith("-epochs-1")) as string;
  const [reason] = readVerdict(join(workspace.reports, folder)).outcome.reasons;
  assert.deepEqual([reason.kind, sourceName(reason, "check")], ["violation", "serializable"]);
  const events = readEvents(join(workspace.reports, folder));
  const end = events.findIndex((event) => event.kind === "ended-early" && event.cause === "violation");
  const announced = events.findIndex((event) => event.kind === "note" && /FAIL.*serializable/.test(event.text));
  assert.ok(announced >= 0 && announced < end, run.stderr);
  assertShows(run.stderr, eventText(events[announced]), eventText(events[end]));
  const checked = await faultline("check", join(workspace.reports, folder), "--verbose");
  const results = (text: string) => text.split("\n").filter((line) => /^(VERDICT| {2})\s*(PASS|FAIL)/.test(line));
  assert.equal(checked.code, 2, checked.stderr);
  assert.deepEqual(results(checked.stdout), results(run.stdout));
});

const PRELOADED_PLAN = `
name: preloaded
seed: 1
members: 1
keys: { count: 40000, valueBytes: 16, preload: true }
clients: { deadline: 10s }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 4s, mix: { put: 2, delete: 1, get-linearizable: 2 } }
compactions: { every: 1s }
epochs: { every: 1s }
`;

test("a preloaded data set passes its final reads, also when check starts from a stored base", async (t) => {
  const workspace = new Workspace(PRELOADED_PLAN);
  t.after(() => rmSync(workspace.folder, { recursive: true, force: true }));
  const run = await workspace.run().ended;
  assert.equal(run.code, 0, run.stdout + run.stderr);
  const name = readdirSync(workspace.reports).find((each) => each.endsWith("-preloaded-1")) as string;
  const folder = join(workspace.reports, name);
  for (const { epoch } of keptEpochs(folder).slice(0, -1)) deleteEpoch(folder, epoch);
  assert.ok(readdirSync(join(folder, "epochs", "base")).length > 0);
  const checked = await faultline("check", folder, "--verbose");
  assert.equal(checked.code, 0, checked.stdout + checked.stderr);
  const counts = readVerdict(folder)
    .checks.map(({ summary }) => summary)
    .filter((text) => /\b(39,9\d\d|40,0\d\d)\b/.test(text));
  assertShows(checked.stdout, ...counts);
});
