/** Rebuilds the key index from storage with one scan, in slices. */
import { assert } from "../../base/assert.ts";
import { bytesAfter } from "../../base/bytes.ts";
import type { Revision } from "../../base/ids.ts";
import { READ_SLICE, type StoredKeyValue } from "../model.ts";
import type { KeyIndex } from "./key-index.ts";
import { mainOf, subOf } from "./revision-key.ts";
import { KEY_BUCKET, readWithoutValue, type StoreStorage } from "./storage.ts";

export interface LoadOptions {
  /** Awaited between slices, so that other work can run. */
  readonly pause: () => Promise<void>;
  /**
   * Called for each change in revision order, with lease 0 for a tombstone, to rebuild lease attachments. A key's first
   * change is skipped if it has no lease. `key` is valid only during the call.
   */
  readonly changed?: (key: Uint8Array, lease: bigint) => void;
}

/** Fills `index`, which must be empty. Resolves with the last revision that has a change, or 0. */
export async function loadIndex(storage: StoreStorage, index: KeyIndex, options: LoadOptions): Promise<Revision> {
  let from: Uint8Array = new Uint8Array(0);
  let revision = 0 as Revision;
  for (;;) {
    const last = storage.scan(KEY_BUCKET, { from, ...READ_SLICE }, (key, value) => {
      const change = readWithoutValue({ key, value });
      const isFirst = addChange(index, change, subOf(key));
      if (!isFirst || change.lease !== 0n) options.changed?.(change.key, change.lease);
    });
    if (last === null) return revision;
    revision = mainOf(last) as Revision;
    from = bytesAfter(last);
    await options.pause();
  }
}

/**
 * Records a change, and returns whether it is the key's first. After a compaction, the first may be any put or
 * tombstone.
 */
function addChange(index: KeyIndex, change: StoredKeyValue, sub: number): boolean {
  const { modRevision: main, createRevision: created, version } = change;
  const slot = index.get(change.key);
  if (slot === null) {
    index.add(change.key, { main, sub, created, version });
    return true;
  }
  const { table } = index;
  if (version === 0) table.tombstone(slot, main, sub);
  else table.put(slot, main, sub);
  const newest = table.newest(slot);
  assert(
    newest.version === version && newest.created === created,
    "a stored change has the version and create revision that the index expects",
    { main },
  );
  return false;
}
