/** A fake store history for tests of the watch hub. */

import assert from "node:assert/strict";
import type { Revision } from "../../../src/base/ids.ts";
import { partitionPoint } from "../../../src/base/partition-point.ts";
import type { StoredKeyValue, StoreEvent } from "../../../src/etcd/model.ts";
import type { ChangeSpan, PinnedHistory, RevisionReader, SpanLimit } from "../../../src/etcd/mvcc/view.ts";
import type { WatchedStore } from "../../../src/etcd/watch/history.ts";
import { asPrevious } from "../../../src/mutants/watches.ts";

const NO_BYTES = new Uint8Array(0);

/**
 * A cluster's history as a plain list, of which one member has applied the part up to `revision`. It implements the
 * hub's view of the store, and counts scans.
 */
export class Past implements WatchedStore {
  revision: Revision = 1 as Revision;
  compactedRevision: Revision = -1 as Revision;
  readonly events: StoreEvent[] = [];
  /** True while a snapshot is replacing the store. The hub may then read only the revision. */
  isHeld = false;
  scans = 0;
  scanned = 0;
  pins = 0;
  #open: StoreEvent[] = [];
  #newest = 1;
  #compacted = -1;
  readonly #held = new Map<string, StoredKeyValue>();

  put(key: string): void {
    const modRevision = (this.#newest + 1) as Revision;
    const previous = this.#held.get(key) ?? null;
    const kv = {
      key: Buffer.from(key, "latin1"),
      value: Buffer.from(`value of ${modRevision}`),
      createRevision: previous?.createRevision ?? modRevision,
      modRevision,
      version: (previous?.version ?? 0) + 1,
      lease: 0n,
    };
    this.#held.set(key, kv);
    this.#open.push({ kind: "put", kv, previous: previous && asPrevious(previous) });
  }

  remove(key: string): void {
    const previous = this.#held.get(key);
    if (previous === undefined) return;
    this.#held.delete(key);
    const kv = {
      key: Buffer.from(key, "latin1"),
      value: NO_BYTES,
      createRevision: 0 as Revision,
      modRevision: (this.#newest + 1) as Revision,
      version: 0,
      lease: 0n,
    };
    this.#open.push({ kind: "delete", kv, previous: asPrevious(previous) });
  }

  /** Commits the open revision in the cluster, not yet in the member. Returns no events if nothing changed. */
  commit(): readonly StoreEvent[] {
    const events = this.#open;
    this.#open = [];
    if (events.length === 0) return events;
    this.#newest++;
    this.events.push(...events);
    return events;
  }

  /** Compacts the cluster's history, keeping the last `left` revisions. */
  compact(left: number): void {
    this.#compacted = Math.max(this.#compacted, this.#newest - left);
    if (this.#newest === this.revision) this.compactedRevision = this.#compacted as Revision;
  }

  /** Makes the member catch up with the cluster. */
  follow(): void {
    this.revision = this.#newest as Revision;
    this.compactedRevision = this.#compacted as Revision;
  }

  changesFrom(from: Revision, limit: SpanLimit, compacted: Revision = this.compactedRevision): ChangeSpan {
    assert.ok(!this.isHeld && from >= compacted && from >= 2);
    this.scans++;
    const changes: StoredKeyValue[] = [];
    let bytes = 0;
    for (let i = this.#firstFrom(from); i < this.events.length; i++) {
      const { kv } = this.events[i] as StoreEvent;
      const last = changes.at(-1)?.modRevision ?? kv.modRevision;
      const isFull = changes.length >= limit.changes || bytes >= limit.bytes;
      if (kv.modRevision > this.revision || (isFull && kv.modRevision > last)) break;
      changes.push(kv);
      bytes += kv.value.length + kv.key.length;
    }
    this.scanned += changes.length;
    const last = changes.at(-1)?.modRevision ?? this.revision;
    return { changes, next: (changes.length === 0 ? Math.max(from, last + 1) : last + 1) as Revision };
  }

  readRevision(revision: Revision, compacted: Revision = this.compactedRevision): RevisionReader {
    assert.ok(!this.isHeld && revision >= compacted);
    const unread = this.events.map(({ kv }) => kv).filter(({ modRevision }) => modRevision === revision);
    return {
      next: () => (unread.length === 0 ? null : unread.splice(0, 1)),
      previousOf: (change) => this.previousOf(change, compacted),
      close() {},
    };
  }

  pinHistory(): PinnedHistory {
    const { compactedRevision } = this;
    const current = (): Revision => this.revision;
    this.pins++;
    return {
      get revision() {
        return current();
      },
      compactedRevision,
      changesFrom: (from, limit) => this.changesFrom(from, limit, compactedRevision),
      readRevision: (revision) => this.readRevision(revision, compactedRevision),
      previousOf: (change) => this.previousOf(change, compactedRevision),
      close: () => void this.pins--,
    };
  }

  previousOf(change: StoredKeyValue, compacted: Revision = this.compactedRevision): StoredKeyValue | null {
    if (change.modRevision - 1 < compacted) return null;
    return this.events.find(({ kv }) => kv === change)?.previous?.read() ?? null;
  }

  #firstFrom(revision: number): number {
    return partitionPoint(this.events, ({ kv }) => kv.modRevision < revision);
  }
}
