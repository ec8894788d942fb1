/** When a member that is back from a fault is recorded as having caught up. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Availability } from "../../../../src/harness/policy/availability.ts";
import { watchCatchUp } from "../../../../src/harness/run/observe/catch-up.ts";
import { Bench } from "../../load/manual.ts";

test("a member has caught up when it has applied what the others had one poll earlier, and polling then ends", async () => {
  const { clock } = new Bench(5);
  const availability = new Availability(["n1", "n2", "n3"]);
  availability.advance({ kind: "fault-injected", fault: "f", consequence: { members: ["n1"] } });
  availability.advance({ kind: "fault-healed", fault: "f" });
  const own = [null, 5, 199, 300];
  const events = [];
  let polls = 0;
  const cluster = { appliedIndexes: async () => ({ n1: own[polls++], n2: polls * 100, n3: null }) };
  const record = (event) => {
    events.push(event);
    availability.advance(event);
  };
  const ended = new AbortController();
  const watching = watchCatchUp({ cluster, availability, record, clock, nowNs: () => polls }, ended.signal);
  for (let step = 0; step < 10; step++) {
    clock.advance(500);
    await setImmediate();
  }
  ended.abort();
  await watching;
  assert.deepEqual(events, [{ atNs: 4, kind: "caught-up", members: ["n1"] }]);
  assert.equal(polls, 4);
});
