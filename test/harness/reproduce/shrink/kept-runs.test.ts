/** The run folders that shrinking keeps. */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Failure } from "../../../../src/harness/model/failure.ts";
import { KeptRuns } from "../../../../src/harness/reproduce/shrink/kept-runs.ts";
import type { TrialRecord } from "../../../../src/harness/reproduce/trials/trial.ts";
import { temporaryFolder } from "../../../support/resources.ts";

test("the last run with the wanted failure is kept, and the first with each other class of the same rule", (t) => {
  const parent = temporaryFolder(t);
  const failureOf = (name: string): Failure => ({ kind: "violation", check: "linearizable", class: name });
  const kept = new KeptRuns(failureOf("stale read"));
  const announced = ["stale read", "lost write", "duplicate write", "lost write", "stale read"].flatMap((name, run) => {
    const folder = join(parent, `${run}`);
    mkdirSync(folder);
    return kept.add({ folder, failures: [failureOf(name)] } as unknown as TrialRecord);
  });
  assert.deepEqual(announced, ["linearizable, lost write", "linearizable, duplicate write"]);
  assert.deepEqual(readdirSync(parent).sort(), ["1", "2", "4"]);
});

test("a failed run of each plan outlasts later runs, such as those of undone steps, until the search ends", (t) => {
  const parent = temporaryFolder(t);
  const failure: Failure = { kind: "crash", site: "a" };
  const kept = new KeptRuns(failure);
  const runs = [3, 3, 1].map((members, seed) => {
    const folder = join(parent, `${seed}`);
    mkdirSync(join(folder, "data"), { recursive: true });
    return { folder, plan: { members, seed }, failures: [failure] } as unknown as TrialRecord;
  });
  for (const run of runs) kept.add(run);
  assert.equal(kept.failedRunOf(runs[0].plan), runs[1].folder);
  assert.deepEqual(readdirSync(parent, { recursive: true }).sort(), ["1", "2", "2/data"]);
  kept.removeSpares();
  assert.deepEqual(readdirSync(parent), ["2"]);
});
