/** Where faults overlap, an incident is dated by one that bore on its member at that time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { findingLines, withPrecedingFaults } from "../../../src/harness/checks/findings.ts";
import { type Consequence, DELAY } from "../../../src/harness/model/consequence.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { precedingFault, precedingText } from "../../../src/harness/model/preceding-fault.ts";
import type { Finding } from "../../../src/harness/model/verdict.ts";
import { headerOf, pageOf, textOf } from "./pages.ts";
import { failedCheck, partitionedRun, STALE_READ } from "./partitioned-run.ts";

const S = 1e9;
const ALL = ["n1", "n2", "n3"];

function fault(name: string, [from, to]: readonly number[], members: string[], consequence: Consequence, heal = 0) {
  const onlyDelays = consequence === DELAY;
  return [
    { kind: "fault-injected", atNs: from * S, fault: name, members, description: "", consequence, onlyDelays },
    { kind: "fault-healed", atNs: to * S, sinceNs: (to - heal) * S, fault: name },
  ] as RunEvent[];
}

const down = (name: string, span: number[], member: string, heal = 0) =>
  fault(name, span, [member], { members: [member] }, heal);
const delay = (span: number[]) => fault("latency", span, ALL, DELAY);
const slowDisk = (span: number[]) => fault("disk", span, ["n1"], { demands: "floor", impaired: ["n1"] });
const cut = (name: string, span: number[], members: string[], receivers: Record<string, string[]>) =>
  fault(name, span, members, { demands: "floor", links: { effect: "cut", receivers } });
const inOrder = (...faults: (readonly RunEvent[])[]) => faults.flat().sort((a, b) => a.atNs - b.atNs);

const CUT_OFF = down("partition", [2, 9], "n1");
const BY_PARTITION = "5.0 s after partition began";

/** What is said of n1 at 7 s. */
const CASES: Record<string, readonly [expected: string, ...faults: RunEvent[][]]> = {
  "a delay that has healed": [BY_PARTITION, CUT_OFF, delay([2, 6])],
  "a delay that began later": [BY_PARTITION, CUT_OFF, delay([6, 9])],
  "another member that has come back": [BY_PARTITION, CUT_OFF, down("kill", [3, 6], "n2")],
  "another member that went down later": [BY_PARTITION, CUT_OFF, down("kill", [6, 9], "n2")],
  "a lesser fault of the same member": [BY_PARTITION, CUT_OFF, slowDisk([6, 9])],
  "a restart of the same member that is under way": [BY_PARTITION, CUT_OFF, down("kill", [3, 8], "n1", 2)],
  "one of its links that is cut too": [BY_PARTITION, CUT_OFF, cut("one-way", [6, 9], ["n2"], { n2: ["n1", "n3"] })],
  "the smaller side of a partition that names the others": [
    BY_PARTITION,
    fault("partition", [2, 9], ["n2", "n3"], { members: ["n1"] }),
    slowDisk([6, 9]),
  ],
  "a bridge, which names its middle": [
    "5.0 s after bridge began",
    cut("bridge", [2, 9], ["n2"], { n1: ["n3"], n3: ["n1"] }),
    down("kill", [3, 6], "n2"),
  ],
  "a delay that healed just after the member's fault": [
    "2.0 s after partition healed",
    down("partition", [2, 5], "n1"),
    delay([2, 6]),
  ],
  "a fault that only injects others": [
    "2.0 s after pause healed",
    fault("nemesis", [1, 9], ALL, {}),
    down("pause", [2, 5], "n1"),
  ],
  "faults of other members only": [
    "5.0 s after kill began on n2",
    down("kill", [2, 9], "n2"),
    down("pause", [3, 6], "n3"),
  ],
  "a delay alone": ["1.0 s after latency healed", delay([2, 6])],
};

for (const [title, [expected, ...faults]] of Object.entries(CASES))
  test(`the fault that dates an incident: ${title}`, () => {
    assert.equal(precedingText(precedingFault(inOrder(...faults), 7 * S, "n1") ?? assert.fail()), expected);
  });

const RUN = partitionedRun([]);
const OTHER_EVENTS = RUN.events.filter(({ kind }) => !kind.startsWith("fault-"));

test("the terminal and the page name the fault that cuts the reader of the counterexample off", async () => {
  const events = inOrder(OTHER_EVENTS, CUT_OFF, delay([1, 6]), down("kill", [6.5, 9], "n2"));
  const afterHeaders: Finding = { ...STALE_READ, atNs: 1.5 * S, shownNs: 7 * S };
  for (const finding of [STALE_READ, afterHeaders]) {
    const check = withPrecedingFaults(failedCheck("linearizable", [finding]), events);
    assert.match(check.findings.flatMap(findingLines).join("\n"), /came 5\.0 s after partition began\./);
    const page = await pageOf({ ...partitionedRun([check]), records: [], events });
    assert.match(headerOf(page), /came <b>5\.0 s after partition began<\/b>/);
  }
});

test("a crash is dated by the fault of the member that crashed", async () => {
  const crash = { kind: "member-exited", atNs: 7 * S, member: "n1", code: 2, signal: null, crashed: true };
  const events = inOrder(OTHER_EVENTS, slowDisk([2, 9]), down("pause", [3, 6], "n2"), [{ ...crash, planned: false }]);
  assert.match(textOf(await pageOf({ ...RUN, records: [], events })), /It came 5\.0 s after disk began/);
});

test("the anomalies during a fault include those during which another overlapped it", () => {
  const byFault = { none: 3, partition: 200, "partition, latency": 100, latency: 10 };
  assert.match(findingLines({ ...STALE_READ, byFault }).join("\n"), /Of the 313, 300 came during partition\./);
});
