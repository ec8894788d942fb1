/** `shrink` and `fixed` on a failed run, with real members. Their search algorithms are tested in harness/reproduce. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { FakeBrowser } from "../support/fake-browser.ts";
import { faultline, Workspace } from "../support/faultline.ts";

const BROKEN = "mutant:ignore-compares";
/** The first hundred requests start together and have a long timeout, so that a slow machine sees the same failure. */
const PLAN = `
name: contended
seed: 1
members: 1
keys: { count: 1 }
clients: { deadline: 30s }
phases:
  - { name: rush, closed: { concurrency: 100 }, duration: 300ms, mix: { update: 1 } }
checks: [linearizable]
`;

test("shrink writes a plan for a failed run, and fixed tells the healthy server from the buggy one", {
  timeout: 300_000,
}, async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  assert.equal((await workspace.run("--target", BROKEN).ended).code, 2);
  const [run = ""] = workspace.runs();
  const flags = ["--out", workspace.reports, "--json"];

  writeFileSync(join(run, "shrunk.yaml"), "earlier");
  const browser = new FakeBrowser(dirname(workspace.plan));
  process.env["BROWSER"] = browser.program;
  const shrunk = await faultline("shrink", run, "--runs", "3", "--json", "--open");
  assert.equal(shrunk.code, 0, shrunk.stderr);
  const { failure, runs, text } = JSON.parse(shrunk.stdout);
  const file = join(run, "shrunk.yaml");
  assert.deepEqual([failure, runs, text], ["linearizable", 3, readFileSync(file, "utf8")]);
  assert.equal(JSON.parse(shrunk.stdout).file, file);
  assert.equal(readFileSync(join(run, "previous-shrunk.yaml"), "utf8"), "earlier");
  const kept = readdirSync(`${run}-shrink`);
  assert.equal(kept.length, 1);
  const report = join(`${run}-shrink`, `${kept[0]}`, "report.html");
  assert.ok(existsSync(report));
  assert.deepEqual(browser.lines(), [pathToFileURL(report).href]);

  const fixed = await faultline(
    "fixed",
    workspace.plan,
    "--old",
    BROKEN,
    "--new",
    "ts",
    "--old-rate",
    "200/200",
    ...flags,
  );
  assert.equal(fixed.code, 0, fixed.stdout + fixed.stderr);
  assert.deepEqual(JSON.parse(fixed.stdout).new, { failed: 0, runs: 1 });
  assert.equal(JSON.parse(fixed.stdout).outcome.status, "PASS");

  const bySetting = await faultline("fixed", run, "--new-set", "target=ts", "--old-rate", "200/200", ...flags);
  assert.equal(bySetting.code, 0, bySetting.stdout + bySetting.stderr);
});
