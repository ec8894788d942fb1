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
