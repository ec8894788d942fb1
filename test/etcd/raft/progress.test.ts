/** A leader's probing of a follower that has not responded, and the entries that it keeps for a snapshot. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex } from "../../../src/base/ids.ts";
import { Progress } from "../../../src/etcd/raft/progress.ts";

test("an unanswered probe is repeated without entries, which are resent only once they are known to be lost", () => {
  const progress = new Progress(5 as LogIndex, 4);
  progress.sent(9 as LogIndex);
  for (let beat = 0; beat < 3; beat++) {
    assert.equal(progress.mustSend, false);
    progress.heartbeatElapsed();
    progress.heartbeatAcknowledged();
    assert.deepEqual([progress.mustSend, progress.maySend], [true, false]);
    progress.sent(4 as LogIndex);
  }
  progress.accepted(4 as LogIndex);
  assert.deepEqual([progress.state, progress.next, progress.maySend], ["replicate", 5, true]);
});

test("entries are kept for a follower from its snapshot until it has caught up, and only while it responds", () => {
  const progress = new Progress(3 as LogIndex, 4);
  progress.markActive();
  assert.equal(progress.restoresFrom, null);
  progress.snapshot(10 as LogIndex);
  assert.equal(progress.restoresFrom, 10);
  progress.takeActive();
  progress.takeActive();
  assert.equal(progress.restoresFrom, null);
  progress.snapshotEnded(12 as LogIndex);
  progress.accepted(12 as LogIndex);
  assert.equal(progress.restoresFrom, 12);
  progress.sent(20 as LogIndex);
  progress.sent(30 as LogIndex);
  progress.accepted(20 as LogIndex);
  assert.equal(progress.restoresFrom, 20);
  progress.accepted(30 as LogIndex);
  assert.equal(progress.restoresFrom, null);
});
