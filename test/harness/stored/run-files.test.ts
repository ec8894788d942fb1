/** Reading the run folders of earlier releases, and damaged ones. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { jsonLines, readEvents, readPlan, readSamples } from "../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../support/resources.ts";

const RELEASED = "test/harness/report/released-run";

/** Faults as release f09421d stored them, without names. */
const FAULTS = [
  { fault: { kind: "partition", isolate: "leader" }, phase: "steady", atMs: 500, durationMs: 2500 },
  { fault: { kind: "pause", member: "follower" }, phase: "steady", atMs: 4000, durationMs: 100 },
  { fault: { kind: "partition", isolate: "leader" }, phase: "steady", atMs: 5000, durationMs: 100 },
];

test("unnamed faults in an old plan.json get the names that the run's events use", (t) => {
  const folder = temporaryFolder(t);
  writeFileSync(join(folder, "plan.json"), JSON.stringify({ ...readPlan(RELEASED), faults: FAULTS }));
  const { faults } = readPlan(folder);
  assert.deepEqual(
    faults.map(({ name }) => name),
    ["partition-leader", "pause-follower", "partition-leader-2"],
  );
  assert.deepEqual(
    faults.map(({ name: _, ...rest }) => rest),
    FAULTS,
  );
});

test("unknown fields are kept, and a wrong one is named in one line", (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, "samples.json");
  const samples = { ...readSamples(RELEASED), later: { field: 1 } };
  writeFileSync(file, JSON.stringify(samples));
  assert.deepEqual(readSamples(folder), samples);
  writeFileSync(file, JSON.stringify({ ...samples, startLag: { ...samples.startLag, count: "7" } }));
  assert.throws(() => readSamples(folder), {
    message: `${file} is damaged: startLag.count: expected number, received string`,
  });
});

test("the events of a JavaScript plugin that logged a number or measured a text can be read", (t) => {
  const folder = temporaryFolder(t);
  const events = (text: unknown, value: unknown): readonly object[] => [
    { atNs: 1, kind: "note", text },
    { atNs: 2, kind: "fault-measured", fault: "own", figures: [{ name: "share", value }] },
  ];
  writeFileSync(join(folder, "events.jsonl"), jsonLines(events(42, "12.50")));
  assert.deepEqual(readEvents(folder), events("42", 12.5));
});
