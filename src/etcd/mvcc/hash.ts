/**
 * etcd's HashKV (3.7): CRC-32C over "key", then over the revision key and value of every change up to a revision, in
 * order. A change at or below the compacted revision counts only if a compaction at the hashed revision would keep it,
 * so members agree however far their compactions have progressed. A tombstone at the compacted revision never counts.
 *
 * If no key is live at the hashed revision, etcd hashes whatever it still stores. This code then hashes what a finished
 * compaction leaves.
 */
import { assert } from "../../base/assert.ts";
import { bytesAfter } from "../../base/bytes.ts";
import { crc32c } from "../../base/crc32c.ts";
import type { Revision } from "../../base/ids.ts";
import type { BucketReader, KeyValue } from "../backend/backend.ts";
import type { Knobs } from "../knobs.ts";
import type { KeyIndex } from "./key-index.ts";
import { mainOf, revisionKey, subOf } from "./revision-key.ts";
import { KEY_BUCKET, readChange } from "./storage.ts";

export interface RevisionHash {
  readonly hash: number;
  readonly compactedRevision: Revision;
  readonly hashRevision: Revision;
}

/** The state to hash. The caller pins it, so that nothing up to `revision` is removed meanwhile. */
export interface HashedState {
  readonly storage: BucketReader;
  readonly slice: Knobs["scan"];
  readonly index: KeyIndex;
  readonly revision: Revision;
  readonly compactedRevision: Revision;
}

/** Awaited between slices. Resolves with false if the store was replaced, which aborts the hash. */
export type AbortablePause = () => Promise<boolean>;

const SLICE_KEYS = 5000;
export const EMPTY_HASH: number = crc32c(Buffer.from(KEY_BUCKET));

/** A hash in progress. Each `next` reads one bounded slice. */
export type HashSlices = Generator<void, RevisionHash>;

export async function hashOf(state: HashedState, pause: AbortablePause): Promise<RevisionHash | null> {
  const slices = hashSlices(state);
  for (;;) {
    const slice = slices.next();
    if (slice.done === true) return slice.value;
    if (!(await pause())) return null;
  }
}

export function* hashSlices({ storage, index, revision, compactedRevision, slice }: HashedState): HashSlices {
  const keptAt = compactedRevision > 0 && (yield* isAnyAlive(index, revision)) ? revision : compactedRevision;
  let hash = EMPTY_HASH;
  let from: Uint8Array = new Uint8Array(0);
  const to = revisionKey(revision + 1, 0, false);
  for (;;) {
    const last = storage.scan(KEY_BUCKET, { from, to, ...slice }, (key, value) => {
      if (mainOf(key) <= compactedRevision && !isKept(index, { key, value }, keptAt)) return;
      hash = crc32c(value, crc32c(key, hash));
    });
    if (last === null) return { hash, compactedRevision, hashRevision: revision };
    from = bytesAfter(last);
    yield;
  }
}

/** Whether the change is the current version of a key that is live at revision `at`. Never true for a tombstone. */
function isKept(index: KeyIndex, found: KeyValue, at: Revision): boolean {
  const slot = index.get(readChange(found).key);
  assert(slot !== null, "every stored change has its key in the index");
  const main = mainOf(found.key);
  const newest = index.table.at(slot, at);
  return newest !== null && newest.main === main && newest.sub === subOf(found.key);
}

/** Whether any key is live at `revision`. Yields between slices. */
function* isAnyAlive(index: KeyIndex, revision: Revision): Generator<void, boolean> {
  let from: string | null = "";
  while (from !== null) {
    let isAlive = false;
    let left = SLICE_KEYS;
    let next: string | null = null;
    index.ascend(from, null, (slot) => {
      isAlive = index.table.isAliveAt(slot, revision);
      if (left-- > 0) return !isAlive;
      next = index.table.name(slot);
      return false;
    });
    if (isAlive) return true;
    from = next;
    if (from !== null) yield;
  }
  return false;
}
