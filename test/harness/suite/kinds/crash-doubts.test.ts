/** Which doubts of a run a member's crash cannot have caused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { doubtsBesideCrashes } from "../../../../src/harness/suite/kinds/crash-doubts.ts";

const S = 1e9;
const CRASH = { atNs: 10 * S, kind: "member-exited", member: "n1", crashed: true };

const besideCrash = (...events) => doubtsBesideCrashes([CRASH, ...events].sort((a, b) => a.atNs - b.atNs));

test("a crash explains nothing that had ended before it", () => {
  for (const [event, cause] of [
    [{ kind: "fault-unproven" }, "fault-unverified"],
    [{ kind: "fault-unhealed" }, "fault-unhealed"],
    [{ kind: "phase-ended", phase: "final" }, "nothing-to-check"],
  ])
    assert.deepEqual(
      [7, 9, 11].map((second) => besideCrash({ ...event, atNs: second * S })),
      [[cause], [], []],
    );
});

test("a crash explains the silence of another member only if it took the quorum", () => {
  const converged = (n2) => ({ atNs: 20 * S, kind: "converged", revisions: { n1: -1, n2, n3: 7 } });
  const hashes = (n2) => ({ atNs: 21 * S, kind: "observed", members: { n1: null, n2, n3: "a" } });
  assert.deepEqual(besideCrash(converged(7), hashes("a")), []);
  assert.deepEqual(besideCrash(converged(-1)), ["missing-data"]);
  assert.deepEqual(besideCrash(converged(7), hashes(null)), ["missing-data"]);
  assert.deepEqual(besideCrash(converged(7), { ...hashes(null), atNs: 5 * S }), []);
  assert.deepEqual(besideCrash(converged(-1), { ...CRASH, member: "n3" }), []);
});

test("a crash explains the silence of a member that a fault could no longer bring back", () => {
  const injected = (member, second) => ({ atNs: second * S, kind: "fault-injected", fault: "f", members: [member] });
  const unhealed = { atNs: 11 * S, kind: "fault-unhealed", fault: "f" };
  const converged = (revisions) => ({ atNs: 20 * S, kind: "converged", revisions: { n1: -1, n2: -1, ...revisions } });
  const replacing = [injected("n3", 1), injected("n2", 9), unhealed];
  assert.deepEqual(besideCrash(...replacing, converged({ n3: -1 })), []);
  assert.deepEqual(besideCrash(...replacing, converged({ n3: 7, n4: 7, n5: 7 })), []);
  assert.deepEqual(besideCrash(...replacing, converged({ n3: -1, n4: 7, n5: 7 })), ["missing-data"]);
  assert.deepEqual(besideCrash(injected("n2", 9), converged({ n3: 7 })), ["missing-data"]);
  // An application's instance is no part of the quorum.
  assert.deepEqual(besideCrash(injected("worker-1", 9), unhealed, converged({ n3: 7 })), ["missing-data"]);
});
