/**
 * The file `initial-state` in a member's folder: what the store held when the cluster was created.
 *
 * Every initial member's log begins at index 1, term 1, whether its store is empty or restored from a backup. Raft takes equal
 * log positions for equal states, so it would never repair a member that was left out of a restore. Members therefore record
 * their initial state and compare it when they connect (peer/hello.ts).
 */
import type { Disk } from "../../env/disk.ts";
import { Users } from "../auth/users.ts";
import type { WriteBuffer } from "../backend/write-buffer.ts";
import { SCHEDULED_COMPACTION } from "../backup/schema.ts";
import { BOOTSTRAP_ENTRY, EMPTY_STATE, UNKNOWN_STATE } from "../cluster/bootstrap.ts";
import { mainOf, revisionKey } from "../mvcc/revision-key.ts";
import { replaceFile } from "../wal/replace-file.ts";
import { WalError } from "../wal/segment.ts";

export interface InitialState {
  /** `EMPTY_STATE`, a description of the backup, or `UNKNOWN_STATE`. Only compared and shown. */
  readonly state: string;
  /** The member gets its state from the leader, and must not create an empty one if it restarts before that. */
  readonly isJoining: boolean;
}

const FILE = "initial-state";
const CONTENTS = /^(created|joining) (|empty|a backup at revision \d+, auth revision \d+)\n$/;

/** A directory of an earlier release has no record: its state is unknown. Rejects with `WalError` if the file is damaged. */
export async function readInitialState(disk: Disk): Promise<InitialState> {
  if (!(await disk.list(".")).includes(FILE)) return { state: UNKNOWN_STATE, isJoining: false };
  const [, how, state] = CONTENTS.exec(Buffer.from(await disk.read(FILE)).toString("latin1")) ?? [];
  if (state === undefined) throw new WalError(`${FILE}: damaged: copy it from another member, or remove it`);
  return { state, isJoining: how === "joining" };
}

/** Before the log is created. `state` is what the peers have said; one that this release does not know counts as unknown. */
export async function recordJoining(disk: Disk, state: string): Promise<void> {
  await disk.makeDirectory(".");
  const text = `joining ${state}\n`;
  await replaceFile(disk, FILE, CONTENTS.test(text) ? text : `joining ${UNKNOWN_STATE}\n`);
}

/** The member's initial state. It is recorded while the store still holds it, which also covers restores by earlier releases. */
export async function settleInitialState(disk: Disk, store: WriteBuffer): Promise<string> {
  if (store.appliedIndex !== BOOTSTRAP_ENTRY.index) return (await readInitialState(disk)).state;
  const users = new Users(null);
  users.load(store);
  const state = describeState(newestRevision(store), users.revision);
  await replaceFile(disk, FILE, `created ${state}\n`);
  return state;
}

export function describeState(revision: number, authRevision: number): string {
  const isEmpty = revision === 1 && authRevision === 1;
  return isEmpty ? EMPTY_STATE : `a backup at revision ${revision}, auth revision ${authRevision}`;
}

/** Binary search, because buckets are read in ascending order only. `--bump-revision` shows as a compaction beyond the last key. */
function newestRevision(store: WriteBuffer): number {
  const compaction = store.get("meta", Buffer.from(SCHEDULED_COMPACTION));
  let newest = Math.max(1, compaction === null ? 1 : mainOf(compaction));
  for (let beyond = Number.MAX_SAFE_INTEGER; beyond - newest > 1; ) {
    const middle = newest + Math.floor((beyond - newest) / 2);
    if (store.range("key", { from: revisionKey(middle, 0, false), limit: 1 }).length > 0) newest = middle;
    else beyond = middle;
  }
  return newest;
}
