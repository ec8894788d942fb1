/** A fixed subset of `npm run program -- system/liveness`, on shortened plans. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { HOST_STALLED } from "../../../src/harness/model/doubts.ts";
import { AILMENTS, type Ailment } from "./ailments.ts";
import type { Breakage } from "./breakages.ts";
import { nameOf, runOnBroken } from "./broken-store.ts";

const SUBSET: readonly (readonly [Breakage | Ailment, readonly string[], RegExp])[] = [
  // A split vote at the launch breaks the store from the start. The early fault then leaves too few errors before it to
  // fail the load, so the probe still names the cause.
  [
    { shape: "unlock", how: "errors", from: "leader-change" },
    ["--duration", "8s", "--set", "faults.0.at=1s"],
    /unlock .*broken on purpose/,
  ],
  // A member that loses its leader cancels its watches, and one that is reopened after the last write is owed no
  // progress. With elections, the host's speed would therefore decide which members are named.
  [
    { shape: "watch-progress", how: "silence", from: "start" },
    ["--duration", "3s", "--members", "1", "--set", "faults=[]"],
    /watch-progress .*\bn1\b/,
  ],
  // With this election timeout, the quorum must serve from 7 s after the kill.
  [
    "no-failover",
    [
      "flags={ heartbeat-interval: 50, election-timeout: 500 }",
      "clients.deadline=1s",
      "phases.failover.duration=13s",
      "faults=[{ kill: { member: leader }, phase: failover, at: 1s, duration: 11s }]",
      "thresholds=[]",
    ].flatMap((setting) => ["--set", setting]),
    AILMENTS["no-failover"].cause,
  ],
];

describe("a broken store", { concurrency: true }, () => {
  for (const [breakage, flags, cause] of SUBSET)
    test(nameOf(breakage), async () => {
      const { code, stdout, stderr } = await runOnBroken(
        breakage,
        "--seed",
        "1",
        "--rate",
        "100",
        "--verbose",
        ...flags,
      );
      // A stall of the host can make the same evidence inconclusive, or only the errors of the load beside it.
      const isStalled = /^VERDICT INCONCLUSIVE/m.test(stdout) && stdout.includes(HOST_STALLED);
      assert.equal(code, isStalled ? 3 : 1, stdout + stderr);
      assert.match(stdout, cause);
    });
});
