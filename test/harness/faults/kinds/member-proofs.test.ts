/** Why a fault on a member does not count, on a cluster that only claims its state. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PAUSE } from "../../../../src/harness/faults/kinds/pause.ts";

test("a pause is unproven if the member responds, is not stopped, or has exited", async () => {
  const member = { name: "n2", pid: 7 };
  const cluster = {
    members: [member],
    pause: async () => {},
    isPaused: async () => false,
    revisions: async () => ({ n2: 9 }),
  };
  const context = { cluster, undo: () => {} };
  const { verify, verifyAtEnd } = await PAUSE.inject({ member: "n2" }, context);
  assert.equal(await verify(), "n2 still responds, at revision 9");
  assert.equal(await verifyAtEnd(), "the OS does not report n2 as stopped");
  member.pid = null;
  assert.equal(await verifyAtEnd(), "n2 exited while it was paused");
  await assert.rejects(PAUSE.inject({ member: "n2" }, context), { message: "n2 is down and cannot be paused" });
});
