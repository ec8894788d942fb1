/** A run's clock. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Progress } from "../../../src/commands/shared/progress.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { Journal } from "../../../src/harness/run/journal.ts";

test("the time that a build takes is not on the clock of the load, and its events stay in order", (t) => {
  let nowMs = 0;
  t.mock.method(nodeClock, "monotonicMs", () => nowMs);
  t.mock.timers.enable({ apis: ["Date"] });
  const journal = new Journal({ log() {}, status() {}, end() {} });
  const after = (ms: number, text: string): void => {
    nowMs += ms;
    t.mock.timers.tick(ms);
    journal.note(text);
  };
  after(115_000, "built");
  journal.startLoad();
  after(2000, "loaded");
  assert.deepEqual(journal.events, [
    { atNs: 0, kind: "note", text: "built" },
    { atNs: 2e9, kind: "note", text: "loaded" },
  ]);
  assert.equal(journal.startedAt.getTime(), 115_000);
});

test("progress lines are on the clock of the load, and an event has its own time", (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const lines: string[] = [];
  const progress = new Progress({ write: (line: string) => lines.push(line) } as unknown as NodeJS.WriteStream);
  const journal = new Journal(progress);
  progress.setClock(null);
  nowMs = 2500;
  journal.note("launched");
  journal.startLoad();
  nowMs += 9000;
  journal.record({ atNs: 8.4e9, kind: "fault-healed", fault: "partition" });
  progress.log("checking");
  assert.deepEqual(lines, ["  setup launched\n", "   8.4s fault partition healed\n", "   9.0s checking\n"]);
});
