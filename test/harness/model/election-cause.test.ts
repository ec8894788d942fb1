/** Which of several faults gets the credit for a new leader. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ElectionCauses } from "../../../src/harness/model/election-cause.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { withFaultEffects } from "../../../src/harness/stored/upgrade/causes.ts";

type Fault = readonly [kind: string, members: string, fromS: number, toS: number];

/** The faults that get credit when n1 leads first, and the next member from each of `electionsS`. */
function credited(faults: readonly Fault[], ...electionsS: number[]): string {
  const events = [
    ...[0, ...electionsS].map(
      (s, i): RunEvent => ({ atNs: s * 1e9, kind: "leader", member: `n${i + 1}`, term: i + 2 }),
    ),
    ...faults.flatMap(([fault, members, fromS, toS]): RunEvent[] => [
      { atNs: fromS * 1e9, kind: "fault-injected", fault, members: members.split(" "), description: "" },
      { atNs: toS * 1e9, kind: "fault-healed", fault },
    ]),
  ];
  const planned = faults.map(([kind]) => ({ name: kind, fault: { kind } }));
  const causes = new ElectionCauses(withFaultEffects(events, planned));
  const times = planned.map(({ name }) => [name, causes.newLeaderAfterNs(name)] as const);
  return times.flatMap(([name, ns]) => (ns === null ? [] : `${name} ${ns / 1e9}`)).join(", ");
}

const ALL = "n1 n2 n3";

test("a kill of the leader gets the credit, whether latency began before or after it", () => {
  assert.equal(
    credited(
      [
        ["latency", ALL, 1, 20],
        ["kill", "n1", 5, 8],
      ],
      7,
    ),
    "kill 2",
  );
  assert.equal(
    credited(
      [
        ["latency", "n1", 6, 20],
        ["kill", "n1", 5, 8],
      ],
      7,
    ),
    "kill 2",
  );
  assert.equal(
    credited(
      [
        ["latency", ALL, 1, 20],
        ["kill", "n1", 5, 5.5],
      ],
      7,
    ),
    "kill 2",
  );
});

test("latency gets the credit if nothing else touched the leader, also for a later election", () => {
  assert.equal(
    credited(
      [
        ["latency", ALL, 1, 20],
        ["kill", "n3", 5, 8],
      ],
      7,
    ),
    "latency 6",
  );
  assert.equal(
    credited(
      [
        ["latency", ALL, 1, 20],
        ["kill", "n1", 5, 8],
      ],
      7,
      9,
    ),
    "latency 8, kill 2",
  );
});

test("an election long after a fault, or the first leader, is credited to none", () => {
  assert.equal(credited([["kill", "n1", 1, 2]], 30), "");
  assert.equal(credited([["kill", "n1", -1, 2]]), "");
});

test("the effect that a run recorded counts, whatever the fault's name", () => {
  const injected = { kind: "fault-injected", members: ["n1"], description: "" } as const;
  const recorded: RunEvent[] = [
    { atNs: 0, kind: "leader", member: "n1", term: 2 },
    { ...injected, atNs: 1, fault: "packet-loss", onlyDelays: false },
    { ...injected, atNs: 2, fault: "mine", onlyDelays: true },
    { atNs: 5, kind: "leader", member: "n2", term: 3 },
  ];
  const events = withFaultEffects(recorded, [{ name: "packet-loss", fault: { kind: "packet-loss" } }]);
  const causes = new ElectionCauses(events);
  assert.deepEqual([causes.newLeaderAfterNs("packet-loss"), causes.newLeaderAfterNs("mine")], [4, null]);
});
