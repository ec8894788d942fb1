/** Tests how a member records its cluster's initial state and compares it with its peers'. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId, MemberId } from "../../../src/base/ids.ts";
import { Users } from "../../../src/etcd/auth/users.ts";
import type { WriteBuffer } from "../../../src/etcd/backend/write-buffer.ts";
import { readInitialState, recordJoining, resolveInitialState } from "../../../src/etcd/boot/initial-state.ts";
import { bootstrapStateOf } from "../../../src/etcd/cluster/bootstrap.ts";
import { clusterToJoin } from "../../../src/etcd/cluster/joining.ts";
import { revisionKey } from "../../../src/etcd/mvcc/revision-key.ts";
import { initialStateMismatch, makeHello } from "../../../src/etcd/peer/hello.ts";
import { MemoryDisk } from "../../support/disk.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { ManualStorage } from "../../support/manual-storage.ts";
import { memberOf } from "../../support/members.ts";

const [CLUSTER, MEMBER] = [7n as ClusterId, 1n as MemberId];
const BACKUP = "a backup at revision 9, auth revision 1";

/** Creates a bootstrapped store or, if `hasState` is false, the empty store of a joining member. */
function storeOf(hasState = true): WriteBuffer {
  return new ManualStorage(new ManualClock(), () => {}, hasState ? bootstrapStateOf([memberOf(MEMBER)]) : null, null)
    .buffer;
}

test("the initial state distinguishes an empty store from one with users, keys or a bumped revision", async () => {
  const [disk, store] = [new MemoryDisk(), storeOf()];
  assert.equal(await resolveInitialState(disk, store), "empty");
  new Users(store).addUser("root", null);
  assert.equal(await resolveInitialState(disk, store), "a backup at revision 1, auth revision 2");
  for (const revision of [2, 3, 2 ** 40 + 1]) {
    store.put("key", revisionKey(revision, 5, true), Buffer.from("x"));
    assert.equal(await resolveInitialState(disk, store), `a backup at revision ${revision}, auth revision 2`);
  }
  store.put("meta", Buffer.from("scheduledCompactRev"), revisionKey(2 ** 41, 0, false));
  assert.equal(await resolveInitialState(disk, store), `a backup at revision ${2 ** 41}, auth revision 2`);
});

test("the record is read as it was written, is unknown where absent, and is refused where damaged", async () => {
  const disk = new MemoryDisk();
  assert.equal(await resolveInitialState(disk, storeOf(false)), "");
  disk.put("initial-state", Buffer.from(`created ${BACKUP}\n`));
  assert.equal(await resolveInitialState(disk, storeOf(false)), BACKUP);
  await recordJoining(disk, "what a later release says");
  assert.deepEqual(await readInitialState(disk), { state: "", isJoining: true });
  disk.put("initial-state", Buffer.from("created emptx\n"));
  await assert.rejects(readInitialState(disk), /initial-state: damaged/);
});

test("a member without data joins unless the cluster is known to have begun empty, or has not begun", () => {
  const joins = (name: string, ...states: string[]): string | undefined =>
    clusterToJoin(
      states.map((initialState) => ({ cluster: CLUSTER, members: [{ ...memberOf(MEMBER), name }], initialState })),
    )?.initialState;
  assert.deepEqual([joins(""), joins("", ""), joins("a", "empty"), joins("a", "", "empty")], Array(4).fill(undefined));
  assert.deepEqual([joins("", BACKUP), joins("", "empty", BACKUP), joins("a", "")], [BACKUP, BACKUP, ""]);
});

test("peers are refused for another initial state, but not for an unknown one", () => {
  const identity = { cluster: CLUSTER, member: MEMBER };
  const isRefused = (theirs: string, ours: string): boolean =>
    initialStateMismatch(makeHello({ identity, peerUrls: [], initialState: theirs }, MEMBER), ours) !== null;
  assert.ok(isRefused("empty", BACKUP) && isRefused(BACKUP, "empty") && isRefused(BACKUP, `${BACKUP}0`));
  assert.ok(!isRefused(BACKUP, BACKUP) && !isRefused("", BACKUP) && !isRefused("empty", ""));
});
