/** A leader's probing of a follower that has not responded. */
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
