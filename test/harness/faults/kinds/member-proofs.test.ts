/** Why a fault on a member does not count, on a cluster that only claims its state. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { corruptFile } from "../../../../src/harness/cluster/disks/corrupt-file.ts";
import { PAUSE } from "../../../../src/harness/faults/kinds/pause.ts";
import { chooseMember } from "../../../../src/harness/faults/members/choose.ts";
import { nextSpare } from "../../../../src/harness/faults/members/instrumented.ts";
import { temporaryFolder } from "../../../support/resources.ts";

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

test("a member that cannot be chosen is named", async () => {
  const cluster = { members: [], leader: async () => null };
  await assert.rejects(chooseMember("n4", { cluster }), { message: "the cluster has no member n4" });
  await assert.rejects(chooseMember("leader", { cluster, interrupted: AbortSignal.abort() }), {
    message: "cannot choose the leader: there is no leader",
  });
});

test("a file without data cannot be corrupted", async (t) => {
  const folder = temporaryFolder(t);
  mkdirSync(join(folder, "member/snap"), { recursive: true });
  writeFileSync(join(folder, "member/snap/db"), Buffer.alloc(10));
  await assert.rejects(corruptFile(folder, { file: "snapshot", damage: "bit-flip" }, new Prng(1)), {
    message: "member/snap/db holds no data",
  });
});

test("a cluster without a spare says what its plan lacks", () => {
  assert.throws(() => nextSpare({ cluster: { spares: [] } }), {
    message: "no spare is left to join: it needs a fault that adds a member, such as grow",
  });
});
