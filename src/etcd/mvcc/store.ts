/**
 * The MVCC store: all versions of every key since the last compaction, readable at any revision. Values are kept in the
 * storage, keyed by revision. The key index is in memory, and `load` rebuilds it.
 *
 *   store.put(key, value, lease)   adds one change to the open revision
 *   store.deleteSlice(range, ...)  adds one change per deleted key
 *   store.suspend(), resume()      around a pause in which other requests read the last committed revision
 *   store.commit()                 closes the revision and returns its events; no changes, no new revision
 *   store.compact(revision)        takes effect for readers at once; then call `compactStep` until it returns false
 *
 * The read operations are documented in `StoreView`. Reads at `writeRevision` see the open revision, which is how a
 * transaction reads its own writes. Keys and values are copied on write.
 */
import { assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import { copyValues } from "../backend/copy-values.ts";
import { bytesOf } from "../backend/sorted.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import {
  DECODED_WEIGHT,
  heldEventsOf,
  type PreviousVersion,
  type SliceLimits,
  type StoredKeyValue,
  type StoreEvent,
} from "../model.ts";
import { ChangeLog, type ChangeSource } from "./change-log.ts";
import { Compaction, type StepLimits } from "./compaction.ts";
import { EncodedKeyValues } from "./encoded.ts";
import { EMPTY_HASH, hashOf, type RevisionHash } from "./hash.ts";
import { type KeyRange, keyName } from "./key.ts";
import { KeyIndex } from "./key-index.ts";
import type { KeyTable, KeyVersion, Slot } from "./key-table.ts";
import { IndexLoader, type LoadOptions } from "./load.ts";
import { OpenRevision } from "./open-revision.ts";
import { RecentCache } from "./recent-cache.ts";
import {
  copyVersion,
  decodeVersion,
  KEY_BUCKET,
  LazyVersion,
  NO_STORAGE,
  peekVersion,
  prefetchVersions,
  readVersion,
  readVersionToCache,
  type StoreStorage,
  writeTombstone,
  writeVersion,
} from "./storage.ts";
import type { LookAhead } from "./tree-index.ts";
import type {
  ChangeSpan,
  EncodedSlice,
  Extent,
  PartialCount,
  PinnedHistory,
  RangeOptions,
  RangeResult,
  RevisionReader,
  SliceOptions,
  SpanLimit,
  StoreCounts,
  StoreView,
  VisitVersion,
} from "./view.ts";

export interface StoreOptions {
  /** Called when compaction has new work. The owner must then call `compactStep` until it returns false. */
  readonly onCompaction?: () => void;
  readonly knobs?: Knobs;
}

/** Receives the name of a key that was written or deleted, and its lease from now on, which is 0 for none. */
export type VisitLeased = (key: string, lease: bigint) => void;

export interface DeletedSlice extends Extent {
  readonly deleted: number;
  /** The deleted keys, weighted as `SliceLimits` counts them. */
  readonly keys: number;
  /** The key at which the next slice starts, or null if the range is exhausted. */
  readonly next: string | null;
}

/** The share of the cache that one revision may fill. A bulk load would evict the hot keys, and slow down GC. */
const REVISION_CACHE_SHARE = 1 / 1024;
const FIRST_REVISION = 1 as Revision;
const NO_LIMITS: SliceLimits = { keys: Infinity, bytes: Infinity, scannedKeys: Infinity };
const NO_EVENTS: readonly StoreEvent[] = [];
const NO_BYTES = new Uint8Array(0);

export class MvccStore implements StoreView {
  #storage: StoreStorage;
  #index = new KeyIndex();
  /** The table of `#index`. A private getter would cost a call into V8's runtime on each use. */
  #table: KeyTable = this.#index.table;
  #recent: RecentCache;
  readonly #knobs: Knobs;
  readonly #compaction: Compaction;
  readonly #open: OpenRevision;
  readonly #source: ChangeSource = {
    store: this,
    loaded: () => ({ index: this.#loadedIndex(), storage: this.#storage }),
    pin: (compacted) => this.#compaction.pin(compacted),
  };
  #isSuspended = false;
  /** The number of live keys at `#revision`. */
  #keys = 0;
  #revision: Revision = FIRST_REVISION;
  #puts = 0;
  #deletes = 0;
  /** True from `detach` until `load` has finished. */
  #isDetached = false;

  /** Unless `storage` is empty, call `load` before using the store. */
  constructor(storage: StoreStorage, options: StoreOptions = {}) {
    this.#storage = storage;
    this.#knobs = options.knobs ?? KNOBS;
    this.#recent = new RecentCache(this.#knobs.cachedKeys);
    this.#open = new OpenRevision(heldEventsOf(this.#knobs.slice));
    this.#compaction = new Compaction(storage, this.#index, () => options.onCompaction?.(), this.#knobs);
  }

  /**
   * Releases the storage and drops the index, before the storage is replaced. Until the next `load` resolves, only the
   * revisions and sizes may be read; they keep their values.
   */
  detach(): void {
    assert(this.#open.changes === 0 || this.#isSuspended, "no revision is being written when the storage is detached");
    this.#open.close();
    this.#isSuspended = false;
    this.#isDetached = true;
    this.#compaction.hashes.abandon();
    this.#index = new KeyIndex();
    this.#table = this.#index.table;
    this.#recent = new RecentCache(this.#knobs.cachedKeys);
    const { sizeBytes, sizeInUseBytes } = this.#storage;
    this.#storage = { ...NO_STORAGE, sizeBytes, sizeInUseBytes };
  }

  /**
   * Rebuilds all state from `storage`, at start-up and after a snapshot is installed. An unfinished compaction resumes.
   */
  async load(storage: StoreStorage, options: LoadOptions): Promise<void> {
    this.detach();
    const loader = options.loader ?? new IndexLoader();
    const { index, revision: last } = await loader.finish(storage, options, this.#knobs.scan);
    this.#index = index;
    this.#table = index.table;
    this.#storage = storage;
    this.#isDetached = false;
    this.#keys = this.#table.liveKeys;
    this.#compaction.moveTo(storage, this.#index);
    // The last stored change may be below the compacted revision, after a compaction by Go etcd or a restore that
    // bumped the revision. Our own compaction keeps a change at that revision.
    this.#revision = Math.max(FIRST_REVISION, last, this.compactedRevision) as Revision;
  }

  get revision(): Revision {
    return this.#revision;
  }

  get writeRevision(): Revision {
    return this.#open.changes === 0 || this.#isSuspended ? this.#revision : this.#nextRevision();
  }

  get compactedRevision(): Revision {
    return this.#compaction.revision;
  }

  get sizeBytes(): number {
    return this.#storage.sizeBytes;
  }

  get sizeInUseBytes(): number {
    return this.#storage.sizeInUseBytes;
  }

  get counts(): StoreCounts {
    return { keys: this.#keys, puts: this.#puts, deletes: this.#deletes };
  }

  get(key: Uint8Array, at: Revision): StoredKeyValue | null {
    const slot = this.#loadedIndex().get(key);
    const version = slot === null ? null : this.#table.at(slot, at);
    if (slot === null || version === null) return null;
    if (version.main !== this.#table.main(slot)) return readVersion(this.#storage, version);
    const cached = this.#recent.use(slot, version.main);
    if (cached !== null) return cached;
    // Only point reads fill the cache: a single range would evict all hot keys.
    const kv = readVersionToCache(this.#storage, version);
    this.#recent.keep(slot, kv);
    return kv;
  }

  range(range: KeyRange, options: RangeOptions): RangeResult {
    const kvs: StoredKeyValue[] = [];
    const limit = options.limit > 0 ? options.limit : Number.POSITIVE_INFINITY;
    let count = 0;
    this.#eachLive(range, options.at, (slot, version) => {
      if (count++ >= limit) return;
      kvs.push(this.#resultOf(slot, version, options));
    });
    return { kvs, count };
  }

  encoded(range: KeyRange, options: SliceOptions): EncodedSlice {
    const { table } = this.#loadedIndex();
    const kvs = new EncodedKeyValues();
    let keys = 0;
    let next: string | null = null;
    copyValues(this.#storage, KEY_BUCKET, kvs, (copier) => {
      const visit = (slot: Slot): number => {
        if (options.keysOnly === true) kvs.addKey(table, slot, table.at(slot, options.at) as KeyVersion);
        else copyVersion(copier, kvs, table, slot, options.at);
        keys++;
        return kvs.length;
      };
      const ahead: LookAhead = (slots, start, end) =>
        prefetchVersions(copier, table, slots, start, Math.min(end, start + options.limit - keys));
      next = this.#slice(range, options, visit, options.keysOnly === true ? undefined : ahead);
    });
    return { kvs: kvs.take(options.memory), keys, next };
  }

  scan(range: KeyRange, options: SliceOptions, visit: (kv: StoredKeyValue) => void): string | null {
    let bytes = 0;
    return this.#slice(range, options, (slot) => {
      const version = this.#table.at(slot, options.at) as KeyVersion;
      const kv =
        options.keysOnly === true
          ? withoutValue(this.#table.key(slot), version)
          : decodeVersion(peekVersion(this.#storage, version), version.main);
      bytes += kv.key.length + kv.value.length;
      visit(kv);
      return bytes;
    });
  }

  scanVersions(range: KeyRange, options: SliceOptions, visit: VisitVersion): string | null {
    const table = this.#table;
    let bytes = 0;
    return this.#slice(range, options, (slot) => {
      const keyBytes = table.keyLength(slot);
      bytes += keyBytes;
      visit(table.at(slot, options.at) as KeyVersion, keyBytes);
      return bytes;
    });
  }

  /**
   * Visits the first live keys of a range; `visit` returns the total bytes so far. Returns the key at which to
   * continue, or null at the end.
   */
  #slice(range: KeyRange, options: SliceOptions, visit: (slot: Slot) => number, ahead?: LookAhead): string | null {
    let left = options.limit;
    let bytes = 0;
    let next: string | null = null;
    this.#loadedIndex().ascend(
      range.from,
      range.to,
      (slot) => {
        if (!this.#table.isAliveAt(slot, options.at)) return true;
        if (left-- === 0 || bytes >= options.maxBytes) {
          next = this.#table.name(slot);
          return false;
        }
        bytes = visit(slot);
        return true;
      },
      ahead,
    );
    return next;
  }

  count(range: KeyRange, at: Revision): number {
    let count = 0;
    this.#eachLive(range, at, () => {
      count++;
    });
    return count;
  }

  countSlice(range: KeyRange, at: Revision, maxKeys: number): PartialCount {
    let count = 0;
    let left = maxKeys;
    let next: string | null = null;
    this.#loadedIndex().ascend(range.from, range.to, (slot) => {
      if (left-- === 0) {
        next = this.#table.name(slot);
        return false;
      }
      if (this.#table.isAliveAt(slot, at)) count++;
      return true;
    });
    return { count, next, visited: Math.min(maxKeys, maxKeys - left) };
  }

  extent(range: KeyRange, maxKeys: number, { at, limit, keysOnly }: RangeOptions): Extent {
    const table = this.#table;
    let scannedKeys = 0;
    let bytes = 0;
    let left = limit;
    this.#loadedIndex().ascend(
      range.from,
      range.to,
      (slot) => {
        if (left > 0 && table.isAliveAt(slot, at)) {
          left--;
          bytes += keysOnly === true ? table.keyLength(slot) : table.sizeOf(slot);
        }
        return ++scannedKeys < maxKeys;
      },
      (slots, start, end) => table.prefetch(slots, start, Math.min(end, start + left)),
    );
    return { scannedKeys, bytes };
  }

  get generation(): object | null {
    return this.#isDetached ? null : this.#index;
  }

  changesAt(revision: Revision): readonly StoredKeyValue[] {
    assert(revision > FIRST_REVISION && revision <= this.#revision, "history holds committed revisions", { revision });
    return this.changesFrom(revision, { changes: 1, bytes: 1 }).changes.filter((kv) => kv.modRevision === revision);
  }

  changesFrom(revision: Revision, limit: SpanLimit): ChangeSpan {
    return this.#history().changesFrom(revision, limit);
  }

  readRevision(revision: Revision): RevisionReader {
    return this.#history().readRevision(revision);
  }

  previousOf(change: StoredKeyValue): StoredKeyValue | null {
    return this.#history().previousOf(change);
  }

  pinHistory(): PinnedHistory {
    return Object.assign(this.#history(), { close: this.pin() });
  }

  #history(): ChangeLog {
    return new ChangeLog(this.#source, this.compactedRevision);
  }

  async hashByRevision(requested: number, pause: () => Promise<void>): Promise<RevisionHash | EtcdError> {
    for (;;) {
      while (this.#isDetached) await pause();
      if (requested > 0 && requested < this.compactedRevision) return ETCD_ERRORS.compacted;
      // As in etcd, a negative revision is taken literally and covers no changes.
      if (requested < 0) {
        const hashRevision = requested as Revision;
        return { hash: EMPTY_HASH, compactedRevision: this.compactedRevision, hashRevision };
      }
      if (requested > this.#revision) return ETCD_ERRORS.futureRevision;
      const [index, revision] = [this.#index, (requested > 0 ? requested : this.#revision) as Revision];
      const state = { storage: this.#storage, index, revision, compactedRevision: this.compactedRevision };
      const unpin = this.pin();
      const found = await hashOf({ ...state, slice: this.#knobs.scan }, async () => {
        await pause();
        return this.#index === index;
      }).finally(unpin);
      // Null means that the store was reloaded meanwhile: start over with the new contents.
      if (found !== null) return found;
    }
  }

  compactionHash(revision: number, pause: () => Promise<void>): Promise<RevisionHash | null> {
    return this.#compaction.hashes.at(revision, pause);
  }

  pin(): () => void {
    return this.#compaction.pin();
  }

  /**
   * Writes one key in the open revision. Returns the previous version, or null if the key is new. `visitLeased` is
   * called if either version has a lease.
   */
  put(key: Uint8Array, value: Uint8Array, lease: bigint, visitLeased?: VisitLeased): PreviousVersion | null {
    assert(key.length > 0, "a key has at least one byte");
    this.#puts++;
    const main = this.#nextRevision();
    const sub = this.#open.changes;
    let slot = this.#loadedIndex().get(key);
    let previous: PreviousVersion | null = null;
    if (slot === null) {
      slot = this.#index.add(key, { main, sub, created: main, version: 1 });
    } else {
      if (this.#table.version(slot) > 0) previous = this.#lazy(slot, this.#table.newest(slot));
      this.#table.put(slot, main, sub);
    }
    const { created, version } = this.#table.newest(slot);
    const change = { key, createRevision: created as Revision, modRevision: main, version, value, lease };
    const kv = writeVersion(this.#storage, main, sub, change);
    if (sub < this.#knobs.cachedKeys * REVISION_CACHE_SHARE) this.#recent.keep(slot, kv);
    else this.#recent.forget(slot);
    this.#table.noteSize(slot, key.length + value.length);
    if (lease !== 0n || (previous !== null && this.#table.hasLease(slot))) visitLeased?.(keyName(key), lease);
    this.#table.noteLease(slot, lease !== 0n);
    this.#open.add("put", kv, previous);
    return previous;
  }

  /** Deletes every live key of the range in the open revision, and returns their number. */
  deleteRange(range: KeyRange): number {
    return this.deleteSlice(range, NO_LIMITS, null, null).deleted;
  }

  /**
   * Deletes the first live keys of a range in the open revision, in key order. If given, `prevKvs` receives their last
   * versions, and `visitLeased` is called for each key that had a lease.
   */
  deleteSlice(
    range: KeyRange,
    limits: SliceLimits,
    prevKvs: StoredKeyValue[] | null,
    visitLeased: VisitLeased | null,
  ): DeletedSlice {
    const slice = { deleted: 0, keys: 0, bytes: 0, scannedKeys: 0, next: null as string | null };
    let lastUnheld = null as Slot | null;
    const table = this.#table;
    this.#loadedIndex().ascend(range.from, range.to, (slot) => {
      if (slice.keys >= limits.keys || slice.bytes >= limits.bytes || slice.scannedKeys >= limits.scannedKeys) {
        slice.next = table.name(slot);
        return false;
      }
      slice.scannedKeys++;
      if (table.version(slot) === 0) return true;
      // Values may be read only for the response and for events that are held.
      const previous = prevKvs !== null || this.#open.holdsEvents ? this.#lazy(slot, table.newest(slot)) : null;
      const kv = prevKvs === null ? undefined : previous?.read();
      if (previous !== null && this.#open.holdsEvents) this.#delete(slot, kv?.key ?? table.key(slot), previous);
      else {
        if (lastUnheld === null) this.#open.cover(table.key(slot));
        lastUnheld = slot;
        this.#deleteUnheld(slot);
      }
      slice.deleted++;
      slice.keys += previous === null ? 1 : DECODED_WEIGHT;
      slice.bytes += previous?.bytes ?? table.keyLength(slot);
      if (kv !== undefined) prevKvs?.push(kv);
      if (table.hasLease(slot)) visitLeased?.(table.name(slot), 0n);
      return true;
    });
    if (lastUnheld !== null) this.#open.cover(table.key(lastUnheld));
    if (slice.next === null) this.#deletes++;
    return slice;
  }

  /**
   * Deletes one live key in the open revision, as `deleteSlice` would, but without a search of the ordered index.
   * Converting and hashing its name takes about as long as decoding a key-value, so it has that weight in a slice.
   */
  deleteKey(name: string): Omit<DeletedSlice, "deleted" | "next"> {
    // The index has been compiled for plain arrays, and a `Buffer` would make V8 discard that code.
    const key = bytesOf(name);
    const slot = this.#loadedIndex().get(key);
    assert(slot !== null && this.#table.version(slot) > 0, "a key that is deleted by its name is live");
    this.#deletes++;
    if (this.#open.holdsEvents) {
      const previous = this.#lazy(slot, this.#table.newest(slot));
      this.#delete(slot, key, previous);
      return { keys: DECODED_WEIGHT, bytes: previous.bytes, scannedKeys: 1 };
    }
    this.#open.cover(key);
    this.#deleteUnheld(slot);
    return { keys: DECODED_WEIGHT, bytes: key.length, scannedKeys: 1 };
  }

  /** The recent cache may keep the key's last version: it is not asked again before a put has replaced that. */
  #deleteUnheld(slot: Slot): void {
    this.#writeTombstone(slot, this.#nextRevision(), this.#open.changes++);
  }

  #writeTombstone(slot: Slot, main: Revision, sub: number): void {
    this.#table.tombstone(slot, main, sub);
    writeTombstone(this.#storage, main, sub, this.#table, slot);
  }

  #delete(slot: Slot, key: Uint8Array, newest: PreviousVersion): void {
    const main = this.#nextRevision();
    let previous: PreviousVersion | null = newest;
    // Watchers see whole revisions, so a put earlier in this revision does not count as the previous value.
    if (this.#table.main(slot) === main) {
      const committed = this.#table.at(slot, this.#revision);
      previous = committed === null ? null : this.#lazy(slot, committed);
    }
    this.#writeTombstone(slot, main, this.#open.changes);
    this.#recent.forget(slot);
    this.#open.add("delete", withoutValue(key, { main, created: 0, version: 0 }), previous);
  }

  /**
   * Hides the open revision from `writeRevision` until `resume`, while other requests run. The slice that ends here
   * reads its previous versions, because watchers might otherwise ask for those of all slices in one turn.
   */
  suspend(): void {
    this.#open.readPrevious();
    this.#isSuspended = true;
  }

  resume(): void {
    this.#isSuspended = false;
  }

  /** If the open revision is too large for its events to be held: a range that covers its keys. Otherwise null. */
  get unheldKeys(): KeyRange | null {
    return this.#open.unheldKeys;
  }

  /** Closes the open revision and returns its events, if held. Without changes, the revision does not advance. */
  commit(): readonly StoreEvent[] {
    if (this.#open.changes === 0) return NO_EVENTS;
    this.#revision = this.#nextRevision();
    this.#keys = this.#table.liveKeys;
    return this.#open.close();
  }

  /**
   * Applies a compaction entry: revisions below `revision` become unreadable at once. Creates no revision. Returns an
   * error if `revision` is already compacted or in the future.
   */
  compact(revision: number): EtcdError | null {
    assert(this.#open.changes === 0 && !this.#isDetached, "a compaction needs a loaded store and no open revision", {
      revision,
    });
    return this.#compaction.schedule(revision as Revision, this.#revision);
  }

  /** Removes one bounded batch of obsolete versions; call it between entries. Returns true if more work remains. */
  compactStep(limits?: StepLimits): boolean {
    return !this.#isDetached && this.#compaction.step(limits);
  }

  /**
   * Calls `done`, immediately or from a `compactStep`, once the compaction at `revision` has finished. The removals
   * reach the backend with the write buffer's next commit.
   */
  whenCompacted(revision: number, done: () => void): void {
    this.#compaction.whenFinished(revision as Revision, done);
  }

  #nextRevision(): Revision {
    return (this.#revision + 1) as Revision;
  }

  #loadedIndex(): KeyIndex {
    assert(!this.#isDetached, "the store is loaded before it is used");
    return this.#index;
  }

  #resultOf(slot: Slot, version: KeyVersion, { keysOnly }: RangeOptions): StoredKeyValue {
    return keysOnly === true ? withoutValue(this.#table.key(slot), version) : this.#load(slot, version);
  }

  #load(slot: Slot, version: KeyVersion): StoredKeyValue {
    return this.#cached(slot, version) ?? readVersion(this.#storage, version);
  }

  #lazy(slot: Slot, version: KeyVersion): PreviousVersion {
    return new LazyVersion(this.#storage, version, this.#table.sizeOf(slot), this.#cached(slot, version));
  }

  #cached(slot: Slot, { main }: KeyVersion): StoredKeyValue | null {
    return main === this.#table.main(slot) ? this.#recent.get(slot, main) : null;
  }

  #eachLive(range: KeyRange, at: Revision, visit: (slot: Slot, version: KeyVersion) => void): void {
    this.#loadedIndex().ascend(range.from, range.to, (slot) => {
      const version = this.#table.at(slot, at);
      if (version !== null) visit(slot, version);
      return true;
    });
  }
}

function withoutValue(key: Uint8Array, version: Omit<KeyVersion, "sub">): StoredKeyValue {
  return {
    key,
    createRevision: version.created as Revision,
    modRevision: version.main as Revision,
    version: version.version,
    value: NO_BYTES,
    lease: 0n,
  };
}
