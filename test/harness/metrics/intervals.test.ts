/** Splitting phases into named intervals at fault injections and heals. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slugOf, splitIntoIntervals, timedPhases } from "../../../src/harness/metrics/intervals.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { Phase } from "../../../src/harness/model/plan.ts";

const phase = (name: string): Phase => ({
  name,
  loop: { kind: "closed", concurrency: 1 },
  durationMs: 1,
  mix: { put: 1 },
  measured: true,
});

type Step = readonly [number, "begin" | "end" | "cut" | "heal", string];

function intervals(names: readonly string[], steps: readonly Step[], runNs = 1000): string[] {
  const events = steps.map(([atNs, what, name]): RunEvent => {
    if (what === "begin") return { atNs, kind: "phase-started", phase: name };
    if (what === "end") return { atNs, kind: "phase-ended", phase: name };
    if (what === "cut") return { atNs, kind: "fault-injected", fault: name, members: [], description: "" };
    return { atNs, kind: "fault-healed", fault: name };
  });
  const cut = splitIntoIntervals(timedPhases(names.map(phase), events, runNs), events);
  return cut.map(({ name, startNs, endNs }) => `${startNs}-${endNs} ${name}`);
}

test("a phase is split at every injection and heal, without gaps", () => {
  assert.deepEqual(
    intervals(
      ["Warm up!", "steady"],
      [
        [0, "begin", "Warm up!"],
        [100, "end", "Warm up!"],
        [110, "begin", "steady"],
        [200, "cut", "a"],
        [300, "cut", "b"],
        [400, "heal", "a"],
        [500, "heal", "b"],
        [600, "cut", "a-2"],
        [700, "heal", "a-2"],
        [800, "end", "steady"],
      ],
    ),
    [
      "0-100 warm-up",
      "110-200 steady",
      "200-300 a",
      "300-400 a+b",
      "400-500 b",
      "500-600 after-b",
      "600-700 a-2",
      "700-800 after-a-2",
    ],
  );
});

test("a fault that outlasts its phase continues in the next; an interrupted phase ends with the run", () => {
  assert.deepEqual(
    intervals(
      ["one", "two"],
      [
        [0, "begin", "one"],
        [50, "cut", "a"],
        [100, "end", "one"],
        [100, "begin", "two"],
        [130, "heal", "a"],
      ],
      200,
    ),
    ["0-50 one", "50-100 a", "100-130 a", "130-200 after-a"],
  );
});

test("a phase-long fault names the whole interval, and does not affect the next phase if healed before it", () => {
  assert.deepEqual(
    intervals(
      ["slow", "calm"],
      [
        [0, "begin", "slow"],
        [0, "cut", "a"],
        [100, "end", "slow"],
        [105, "heal", "a"],
        [110, "begin", "calm"],
        [200, "end", "calm"],
      ],
    ),
    ["0-100 a", "110-200 calm"],
  );
  // The same fault with its planned times, at which the fault's events coincide with the phase boundaries.
  assert.deepEqual(
    intervals(
      ["slow", "calm"],
      [
        [0, "begin", "slow"],
        [0, "cut", "a"],
        [100, "end", "slow"],
        [100, "heal", "a"],
        [100, "begin", "calm"],
        [200, "end", "calm"],
      ],
    ),
    ["0-100 a", "100-200 calm"],
  );
});

test("interval names are unique lower-case slugs, in any script", () => {
  assert.equal(slugOf("Reads & writes, 20 ms"), "reads-writes-20-ms");
  assert.equal(slugOf("Prüfung №1"), "prüfung-1");
  assert.equal(slugOf("!"), "phase");
  assert.deepEqual(
    intervals(
      ["a b", "A-B", "run", "cut"],
      [
        [0, "begin", "a b"],
        [1, "end", "a b"],
        [1, "begin", "A-B"],
        [2, "end", "A-B"],
        [2, "begin", "run"],
        [3, "end", "run"],
        [3, "begin", "cut"],
        [4, "cut", "cut"],
        [5, "end", "cut"],
      ],
    ),
    ["0-1 a-b", "1-2 a-b-2", "2-3 run-2", "3-4 cut-2", "4-5 cut"],
  );
});

test("a relist is an interval without a fault, unless one overlaps it", () => {
  const events: RunEvent[] = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    { atNs: 100, kind: "relist-started", apiServers: 2 },
    { atNs: 200, kind: "fault-injected", fault: "a", members: [], description: "" },
    { atNs: 300, kind: "fault-healed", fault: "a" },
    { atNs: 400, kind: "relist-ended", apiServers: 2, completed: 2 },
  ];
  const all = splitIntoIntervals(timedPhases([phase("steady")], events, 500), events);
  assert.deepEqual(
    all.map(({ name, faults, isRelist = false }) => [name, faults, isRelist]),
    [
      ["steady", [], false],
      ["relist", [], true],
      ["a+relist", ["a"], true],
      ["relist", [], true],
      ["after-relist", [], false],
    ],
  );
});
