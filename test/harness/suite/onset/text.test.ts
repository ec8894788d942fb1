/** What a suite run says about the builds between which a failure began. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Onset } from "../../../../src/harness/model/onset.ts";
import { streakText } from "../../../../src/harness/report/dashboard/table.ts";
import { acceptingSteps } from "../../../../src/harness/report/text/accepting.ts";
import { ownSteps, rangeStep } from "../../../../src/harness/report/text/onset.ts";

const GOOD = { commit: "a".repeat(40), startedAt: "2026-01-01T02:00:00Z" };
const BAD = { commit: "b".repeat(40), startedAt: "2026-01-02T02:00:00Z" };
const DIRTY = { ...BAD, dirtyTree: "abc" };
const RANGE = { kind: "ancestor", from: GOOD.commit, count: 12, commits: [] };
const SAME = { kind: "same" };
const ONSET: Onset = { subject: "safety on ts", repository: ".", good: GOOD, bad: BAD, range: RANGE };

test("each relation between the good and the bad build has its sentence", () => {
  for (const [changes, expected] of [
    [
      {},
      /^The last good build is a{10} of 2026-01-01, and the first bad one is b{10} of 2026-01-02\. The bad build adds 12 commits, newest first:$/,
    ],
    [{ isReported: true }, /^This failure is not new\. The last good build/],
    [{ good: undefined }, /No earlier suite run has passed this entry/],
    [{ range: SAME }, /The same commit passed on 2026-01-01, so no commit is to blame/],
    [{ range: SAME, hasPlanChanged: true }, /so no commit is to blame: the entry or its plan has changed since\./],
    [{ range: SAME, bad: DIRTY }, /-dirty .* with other uncommitted changes/],
    [{ bad: DIRTY }, /may also be among the uncommitted changes/],
    [{ mayBeOlder: true }, /random seeds, so the bug may be older/],
    [
      { mayBeOlder: true, hasPlanChanged: true },
      /its plan has changed since the good build passed, so the bug may be older\. The bad/,
    ],
    [
      { seenBefore: "2025-12-30T02:00:00Z" },
      /same failure occurred on 2025-12-30, so the bug is older, or it has returned/,
    ],
    [{ range: { ...RANGE, from: "c".repeat(40) } }, /not in the history of the bad one.*c{10}, which passed earlier/],
    [{ range: { ...RANGE, kind: "diverged" } }, /histories diverge/],
    [{ range: { kind: "older" } }, /is the older one/],
    [{ range: { kind: "gone" } }, /no history that leads from one to the other/],
  ] as const)
    assert.match(rangeStep({ ...ONSET, ...changes }).text, expected);
});

test("a list that is cut ends with the command that shows all commits", () => {
  assert.deepEqual(rangeStep(ONSET).details, [`all of them: git log ${"a".repeat(12)}..${"b".repeat(12)}`]);
});

test("the search for a limit says why it starts at the previous build", () => {
  const onset = { ...ONSET, isPaired: true, bisect: "faultline bisect" };
  assert.equal(
    ownSteps({ run: {}, onset }).at(-1).text,
    "The search starts at the previous build, because the limit refers to it. Find the commit:",
  );
});

test("a failure that follows another one of the same entry has its own date", () => {
  const textAfter = (days: readonly number[]): string => {
    const suiteRuns = days.map((day) => ({ startedAt: `2026-01-0${day}T02:00:00Z` }));
    const onsets = [{ ...ONSET, bad: { ...BAD, startedAt: "2026-01-03T02:00:00Z" } }];
    return streakText({ runs: days.map((day) => ({ outcome: "failed", version: `1.${day}`, onsets })) }, suiteRuns);
  };
  assert.equal(textAfter([3, 2]), "New failure; first seen with 1.3; another failure began on Fri 2 Jan.");
  assert.match(textAfter([4, 3, 2]), /^Failed in this way since Sat 3 Jan; first seen with 1\.3;/);
});

test("the last step says how to accept a failure", () => {
  const [{ text }] = acceptingSteps([{ acceptedBy: [{ target: "ts", plan: "safety", check: "watch" }] }]);
  assert.equal(text, "To accept a failure, copy its line into a file, and pass the file with `--known FILE`:");
});
