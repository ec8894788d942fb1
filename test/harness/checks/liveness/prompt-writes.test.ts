/** Which hangs a slow host excuses, given how fast the same members served writes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLiveness } from "../../../../src/harness/checks/liveness/liveness.ts";
import { PromptWrites } from "../../../../src/harness/checks/liveness/prompt-writes.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { DEADLINE_REASON, type OperationRecord } from "../../../../src/harness/model/history.ts";
import { between, HEADER, kindOf, runOf, S, type Scenario } from "./scenario.ts";

const BUSY = [{ startNs: 0, endNs: 90 * S, resource: "cpu", cause: "neighbours" }] as const;

/** The reads of n2 and n3 hang from 10 s to 15 s. One request in `oneIn` is a put. */
function kindOfHungReads(scenario: Scenario, oneIn = 4): string {
  const { records, events, liveness } = runOf({ hostStalls: BUSY, ...scenario });
  const hung = runOf({ put: (second, member) => member !== "n1" && between(10, 15, DEADLINE_REASON)(second) });
  const reads = hung.records.map(
    (record): OperationRecord => ({
      ...record,
      request: { kind: "get", key: "k", serializable: false },
      outcome:
        record.outcome.kind === "ok"
          ? { kind: "ok", response: { kind: "get", revision: 1, kv: null } }
          : record.outcome,
    }),
  );
  const operations = Operations.of(reads.map((read, id) => (id % oneIn === 0 ? records[id] : read)));
  return checkLiveness({ header: HEADER, operations, events }, liveness)
    .map(({ kind }) => kind)
    .join();
}

test("a slow host does not excuse reads that hang for a part of an interval while writes are prompt", () => {
  assert.equal(kindOfHungReads({ put: () => 0.079 }), "liveness");
  assert.equal(kindOfHungReads({ put: () => 0.39 }), "liveness");
});

test("hung reads do not fail a plan that may overload the store, such as a hunt's with a short deadline", () => {
  assert.doesNotMatch(kindOfHungReads({ put: () => 0.079, mayOverload: true }), /liveness/);
});

test("a slow host excuses hung reads if their members' writes were slow, lost or rare, and so does a freeze", () => {
  assert.equal(
    kindOfHungReads({ put: (second, member) => member !== "n1" && second > 9 && second < 16 && 0.41 }),
    "inconclusive",
  );
  assert.equal(kindOfHungReads({ put: (_, __, i) => i % 16 === 0 && 1.5 }), "inconclusive");
  assert.equal(kindOfHungReads({ put: between(10, 15, DEADLINE_REASON) }), "inconclusive");
  assert.equal(kindOfHungReads({}, 31), "inconclusive");
  const freeze = { startNs: 9 * S, endNs: 10 * S, resource: "cpu", cause: "freeze" } as const;
  assert.equal(kindOfHungReads({ hostStalls: [...BUSY, freeze] }), "inconclusive");
});

test("a slow host excuses a shape that times out for a whole interval only if most writes are slow too", () => {
  const keepalives = {
    workload: "leases",
    shape: "lease-keepalive",
    member: "n3",
    count: 31,
    startNs: S,
    endNs: 3 * S,
  };
  const account = [{ ...keepalives, outcome: "unknown", reason: DEADLINE_REASON }] as const;
  assert.equal(kindOf({ account, hostStalls: BUSY, put: () => 0.079 }), "liveness");
  assert.equal(kindOf({ account, hostStalls: BUSY, put: () => 0.6 }), "inconclusive");
  assert.equal(kindOf({ account, hostStalls: BUSY, put: (_, __, i) => i % 5 < 2 && 0.6 }), "liveness");
  assert.equal(kindOf({ account, hostStalls: BUSY, put: (_, __, i) => i % 5 < 3 && 0.6 }), "inconclusive");
});

test("prompt writes count across epochs, and say nothing about a scan", () => {
  const { records } = runOf({});
  const carried = new PromptWrites(Operations.of(records.slice(0, 330)), 2 * S).since(10 * S);
  const later = Operations.of(records.slice(330));
  const refutes = (shape: string, slots: typeof carried): boolean =>
    new PromptWrites(later, 2 * S, slots).refutesSlowHost({ member: "n1", shape }, { startNs: 10 * S, endNs: 12 * S });
  assert.equal(refutes("get-linearizable", carried), true);
  assert.equal(refutes("get-linearizable", []), false);
  assert.equal(refutes("range", carried), false);
});
