/** `faultline run --vary` on real clusters: each run has its own settings, in its plan and in its repeat command. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../harness/cluster/support.ts";
import { faultline } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";

test("every combination runs with its settings, and the folder has the result and its charts", async (t) => {
  const out = temporaryDirectory(t);
  const plan = join(temporaryDirectory(t), "p.yaml");
  writeFileSync(
    plan,
    "{ name: p, phases: [{ name: s, closed: { concurrency: 1 }, duration: 500ms, mix: { put: 1 } }] }",
  );
  const varied = ["--set", "members=1", "--vary", "keys.count=2,3", "--repeat", "1", "--seed", "5"];
  const { code, stdout, stderr } = await faultline("run", plan, ...varied, "--out", out, "--json");
  assert.equal(code, 0, stderr);
  const { command, combinations, metrics } = JSON.parse(stdout);
  const read = (...path: string[]): string => readFileSync(join(out, readdirSync(out)[0] as string, ...path), "utf8");
  assert.match(command, / --set members=1 --seed 5 --repeat 1 --vary keys.count=2,3 --out \S+$/);
  for (const [i, count] of [2, 3].entries()) {
    const { run } = combinations[i].runs[0];
    assert.match(read(run, "plan.yaml"), new RegExp(`^keys: { count: ${count} }$`, "m"));
    assert.match(
      JSON.parse(read(run, "samples.json")).command,
      new RegExp(`=1 --set keys.count=${count} --seed 5 --out`),
    );
  }
  assert.equal(metrics[0].name, "request.s.throughput");
  for (const file of ["vary.html", "charts.svg"]) assertShows(read(file), "keys.count", "request.s.throughput");
});
