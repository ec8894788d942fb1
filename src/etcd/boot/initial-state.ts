/**
 * The file `initial-state` in a member's folder, which records the store's contents at cluster creation.
 * Every initial member's log begins at index 1, term 1, whether its store is empty or restored from a backup. Raft
 * assumes that equal log positions mean equal states, so it would never repair a member that missed a restore. Members
 * therefore record their initial state and compare it when they connect (peer/hello.ts).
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
  /** `EMPTY_STATE`, a description of the backup, or `UNKNOWN_STATE`. Only ever compared and displayed. */
  readonly state: string;
  /** True if the member gets its state from the leader, and so must not bootstrap an empty store after a restart. */
  readonly isJoining: boolean;
}

const FILE = "initial-state";
const CONTENTS = /^(created|joining) (|empty|a backup at revision \d+, auth revision \d+)\n$/;

/**
 * Reads the record. Data directories of earlier releases have none, so their state is unknown. Rejects with `WalError`
 * if the file is corrupt.
 */
export async function readInitialState(disk: Disk): Promise<InitialState> {
  if (!(await disk.list(".")).includes(FILE)) return { state: UNKNOWN_STATE, isJoining: false };
  const [, how, state] = CONTENTS.exec(Buffer.from(await disk.read(FILE)).toString("latin1")) ?? [];
  if (state === undefined) throw new WalError(`${FILE}: damaged: copy it from another member, or remove it`);
  return { state, isJoining: how === "joining" };
}

/**
 * Records that this member is joining. Call before creating the WAL. `state` comes from the peers, and is stored as
 * unknown if this release does not recognize it.
 */
export async function recordJoining(disk: Disk, state: string): Promise<void> {
  await disk.makeDirectory(".");
  const text = `joining ${state}\n`;
  await replaceFile(disk, FILE, CONTENTS.test(text) ? text : `joining ${UNKNOWN_STATE}\n`);
}

/**
 * Returns the member's initial state. If the store has applied nothing yet, derives it from the store and records it,
 * which also covers restores by earlier releases.
 */
export async function resolveInitialState(disk: Disk, store: WriteBuffer): Promise<string> {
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

/**
 * Finds the latest revision by binary search, because buckets can be scanned only in ascending order. `--bump-revision`
 * appears as a compaction beyond the last key.
 */
function newestRevision(store: WriteBuffer): number {
  const compaction = store.get("meta", Buffer.from(SCHEDULED_COMPACTION));
  let newest = Math.max(1, compaction === null ? 1 : mainOf(compaction));
  for (let beyond = Number.MAX_SAFE_INTEGER; beyond - newest > 1;) {
    const middle = newest + Math.floor((beyond - newest) / 2);
    if (store.range("key", { from: revisionKey(middle, 0, false), limit: 1 }).length > 0) newest = middle;
    else beyond = middle;
  }
  return newest;
}
