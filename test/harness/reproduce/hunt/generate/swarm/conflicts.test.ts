/** Drawn faults overlap, unless one would prevent the other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BUILT_IN } from "../../../../../../src/harness/registry.ts";
import {
  areInConflict,
  mayConflictAfter,
  type Placement,
} from "../../../../../../src/harness/reproduce/hunt/generate/swarm/conflicts.ts";

/** Reads "KIND MEMBER FROM TO [STEP...]", with times in seconds. */
function placed(text: string): Placement {
  const [kind, member, from, to, ...steps] = text.split(" ");
  const ranges = BUILT_IN.faults.find(({ name }) => name === kind)?.ranges ?? assert.fail(text);
  const usesUp = ranges.usesUp?.({ steps }) ?? [];
  return { ranges, usesUp, role: undefined, member, startMs: Number(from) * 1000, endMs: Number(to) * 1000 };
}

for (const [first, second, members, expected] of [
  ["pause leader 1 4", "kill all 2 3", 3, true],
  ["pause follower 1 4", "kill follower 2 3", 3, true],
  ["pause leader 1 4", "kill follower 2 3", 3, false],
  ["pause leader 1 4", "kill all 4 5", 3, false],
  ["kill leader 1 4", "pause leader 2 3", 3, true],
  ["kill leader 1 4", "pause leader 3 4", 3, false],
  ["kill leader 1 4", "pause leader 3 4", 1, true],
  ["kill follower 1 4", "pause follower 2 3", 3, false],
  ["kill leader 1 4", "disk all 2 6", 3, true],
  ["disk all 1 6", "kill leader 2 3", 3, false],
  ["disk all 1 6", "kill leader 5 7", 3, true],
  ["kill all 1 4", "cut-clients leader 2 3", 3, true],
  ["pause leader 1 4", "replace-member leader 2 3", 3, true],
  ["reconfigure - 1 2 add", "grow - 3 4", 3, true],
  ["grow - 1 4", "reconfigure - 2 3 add", 3, false],
  ["reconfigure - 1 2 remove-leader add", "cut-link - 3 4", 3, true],
  ["reconfigure - 1 4 add", "cut-link - 2 3", 3, false],
  ["reconfigure - 1 4 remove-leader add", "kill leader 2 3", 3, false],
  ["partition leader 1 4", "pause leader 2 3", 3, false],
] as const)
  test(`${first} and ${second} on ${members} members are ${expected ? "" : "not "}in conflict`, () => {
    assert.equal(areInConflict(placed(first), placed(second), members), expected);
    assert.equal(areInConflict(placed(second), placed(first), members), expected);
  });

for (const [triggered, name, texts, expected] of [
  ["kill trigger 0 1", "member-added", ["reconfigure - 1 4 add", "pause follower 3 5"], true],
  ["kill trigger 0 1", "member-added", ["reconfigure - 1 4 add", "pause leader 3 5"], false],
  ["kill all 0 1", "member-added", ["reconfigure - 1 4 add", "pause leader 6 7"], false],
  ["cut-link - 0 1", "member-added", ["reconfigure - 1 4 remove-leader add"], true],
  ["kill trigger 0 1", "snapshot", ["pause follower 1 9"], false],
] as const)
  test(`${triggered} after the ${name} of ${texts.join(" with ")} is ${expected ? "" : "not "}in conflict`, () => {
    const others = texts.map(placed);
    assert.equal(mayConflictAfter({ name, cause: others[0] }, placed(triggered), others, 3), expected);
  });
