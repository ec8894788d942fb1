/**
 * Buffers applied changes until they are committed to the backend (docs/internals/decisions.md, D5). Reads see pending
 * changes first, then those being committed, then the backend. A commit contains only whole Raft entries, with the log
 * position of the last one. It starts 100 ms after the first change, or at 2,500 operations or 16 MiB (which take a few
 * milliseconds to hand to the backend). One commit is in flight at a time, and only `flush` waits for durability.
 *
 * The records of an entry that takes several turns are set aside until it ends. Earlier entries are committed without
 * them meanwhile, and they are dropped if the buffer is closed first.
 *
 * Committing such an entry in parts would need a marker in the store, and an earlier release that ignored it after a
 * crash would apply the entry twice.
 */
import { assert } from "../../base/assert.ts";
import type { LogIndex } from "../../base/ids.ts";
import { copyOf } from "../../base/shared-bytes.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import { KNOBS } from "../knobs.ts";
import type { LogBase } from "../model.ts";
import {
  type Backend,
  BackendError,
  type BackendView,
  BUCKETS,
  type Bucket,
  type BucketReader,
  type Change,
  type Changes,
  type KeyValue,
  type Range,
  type ValueCopier,
  type ValueTarget,
  type VisitBatch,
} from "./backend.ts";
import { copyValues, placeValue } from "./copy-values.ts";
import { type ChangeCursor, firstKeyOf, LayerBucket, mergeRange, visitAll } from "./layer.ts";
import { RecordRun } from "./record-run.ts";
import { asBatches, scanBatches } from "./scan-batches.ts";
import { textOf } from "./sorted.ts";

export interface WriteBufferOptions {
  readonly backend: Backend;
  readonly clock: Clock;
  /** Called at most once, when the backend fails. Changes that were not yet durable may be lost. */
  readonly failed: (error: Error) => void;
  /** Called with the time that each commit took to become durable. */
  readonly committed?: (seconds: number) => void;
  readonly commitMs?: number;
  readonly maxOperations?: number;
  readonly maxBytes?: number;
}

const COMMIT_MS = 100;
const MAX_OPERATIONS = 2500;
/** The buffer is full, and the apply loop should wait, when this many commits' worth of changes is pending. */
const FULL_AT = 2;

/** The changes of one commit. Only the last change to each key is kept. */
class Layer {
  readonly changes: ReadonlyMap<Bucket, LayerBucket> = new Map(BUCKETS.map((bucket) => [bucket, new LayerBucket()]));
  operations = 0;
  bytes = 0;
  /** The log position of the last fully applied entry in this layer; null if there is none. */
  base: LogBase | null = null;
  /** The records of the entries that were set aside. A change to one of them is newer. */
  run: RecordRun | null = null;
  /** The number of changes that belong to the entry that is being applied. */
  openOperations = 0;

  get isOpen(): boolean {
    return this.openOperations > 0;
  }

  add(change: Change): void {
    this.operations++;
    this.bytes += change.key.length + (change.value?.length ?? 0);
    this.openOperations++;
    this.of(change.bucket).set(change);
  }

  of(bucket: Bucket): LayerBucket {
    return this.changes.get(bucket) as LayerBucket;
  }

  /** Removes the changes of the entry that is being applied, which must be new records at the end of `key`. */
  takeOpen(): RecordRun {
    const run = new RecordRun();
    for (const { key, value } of this.of("key").takeLast(this.openOperations)) {
      assert(value !== null, "an unfinished entry has only added records");
      run.add(key, value);
    }
    assert(run.size === this.openOperations, "an unfinished entry has only added records");
    this.operations -= run.size;
    this.bytes -= run.bytes;
    this.openOperations = 0;
    return run;
  }

  addRun(run: RecordRun): void {
    if (run.size === 0) return;
    this.operations += run.size;
    this.bytes += run.bytes;
    if (this.run === null) this.run = run;
    else this.run.append(run);
  }

  get(bucket: Bucket, key: Uint8Array): Change | undefined {
    return this.of(bucket).get(key) ?? (bucket === "key" ? this.run?.get(key) : undefined);
  }

  all(): Changes {
    const all: Change[] = [];
    for (const bucket of this.changes.values()) for (const change of bucket.all()) all.push(change);
    const { run } = this;
    if (run === null) return all;
    return {
      length: run.size + all.length,
      *[Symbol.iterator]() {
        yield* run.all();
        yield* all;
      },
    };
  }
}

export class WriteBuffer implements BucketReader {
  readonly #options: Required<WriteBufferOptions>;
  #pending = new Layer();
  #committing: Layer | null = null;
  /** The records of the unfinished entry, from `setAside` until `applied`. */
  #aside: RecordRun | null = null;
  #commit: Promise<void> = Promise.resolve();
  #defragmenting: Promise<void> | null = null;
  /** Whether a defragmentation is waiting for the current commit to finish. */
  #isDefragmentDue = false;
  /** Resolves when all requested defragmentations have finished. */
  #defragmented: Promise<void> = Promise.resolve();
  #timer: Timer | null = null;
  #durable: LogBase | null;
  #lastDurable: Promise<void> = Promise.resolve();
  #error: Error | null = null;

  constructor(options: WriteBufferOptions) {
    this.#options = {
      committed: () => {},
      commitMs: COMMIT_MS,
      maxOperations: MAX_OPERATIONS,
      maxBytes: KNOBS.bufferBytes,
      ...options,
    };
    this.#durable = options.backend.base;
  }

  /** The log position up to which the state survives a power loss without the WAL; null if nothing is durable yet. */
  get durableBase(): LogBase | null {
    return this.#durable;
  }

  /** The index of the last applied entry, committed to the backend or not; 0 initially. */
  get appliedIndex(): LogIndex {
    return this.#appliedBase()?.index ?? (0 as LogIndex);
  }

  #appliedBase(): LogBase | null {
    return this.#pending.base ?? this.#committing?.base ?? this.#options.backend.base;
  }

  get sizeBytes(): number {
    return this.#options.backend.sizeBytes;
  }

  get sizeInUseBytes(): number {
    return this.#options.backend.sizeInUseBytes;
  }

  /** Backpressure: the disk is not keeping up, so the apply loop should await `commit`. */
  get isFull(): boolean {
    const { operations, bytes } = this.#pending;
    return operations >= FULL_AT * this.#options.maxOperations || bytes >= FULL_AT * this.#options.maxBytes;
  }

  /**
   * Backpressure for background work, which must leave the room up to `isFull` to the apply loop. If the next commit is
   * already due, returns the commit or defragmentation that it is waiting for, and otherwise null.
   */
  whenRoom(): Promise<void> | null {
    return this.#isDue() ? (this.#defragmenting ?? this.#commit) : null;
  }

  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    if (this.#aside !== null && bucket === "key") this.#aside.add(key, value);
    else this.#pending.add({ bucket, key, value });
  }

  /** Like `put`, but the caller keeps its buffers. That saves two allocations for a record that is set aside. */
  putCopy(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    if (this.#aside !== null && bucket === "key") this.#aside.add(key, value);
    else this.put(bucket, copyOf(key, 0, key.length), copyOf(value, 0, value.length));
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    this.#pending.add({ bucket, key, value: null });
  }

  /** Marks the entry at `base.index` as applied. All puts and deletes since the previous entry belong to it. */
  applied(base: LogBase): void {
    assert(base.index > this.appliedIndex, "entries are applied in order, each once", { index: base.index });
    if (this.#aside !== null) this.#pending.addRun(this.#aside);
    this.#aside = null;
    this.#closeEntry(base);
  }

  /**
   * Call whenever the entry that is being applied pauses. So far it may only have added records to the end of the `key`
   * bucket. They stay readable, but no commit includes them before `applied`.
   */
  setAside(): void {
    this.#aside ??= this.#pending.takeOpen();
    assert(!this.#pending.isOpen, "an unfinished entry has only added records");
  }

  /**
   * Ends a batch of puts and deletes that belongs to no Raft entry, such as a compaction step. The batch is committed
   * with the current log position.
   */
  endUnloggedBatch(): void {
    if (!this.#pending.isOpen) return;
    const base = this.#appliedBase();
    assert(base !== null, "unlogged changes require an applied entry");
    this.#closeEntry(base);
  }

  #closeEntry(base: LogBase): void {
    this.#pending.base = base;
    this.#pending.openOperations = 0;
    if (this.#isDue()) void this.commit();
    else this.#timer ??= this.#options.clock.after(this.#options.commitMs, () => void this.commit());
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    const change = this.#changeOf(bucket, key);
    return change === undefined ? this.#options.backend.get(bucket, key) : change.value;
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    const change = this.#changeOf(bucket, key);
    return change === undefined ? this.#options.backend.peek(bucket, key) : change.value;
  }

  copyValues(bucket: Bucket, target: ValueTarget, read: (copier: ValueCopier) => void): void {
    const [pending, committing] = [this.#pending.of(bucket), this.#committing?.of(bucket)];
    const run = this.#firstRun(bucket);
    copyValues(this.#options.backend, bucket, target, (stored) =>
      read({
        copy: (key, locations, at) => {
          const mayHave = pending.mayHave(key) || committing?.mayHave(key) || run?.mayHave(key);
          const change = mayHave ? this.#changeOf(bucket, key) : undefined;
          return change === undefined ? stored.copy(key, locations, at) : placeValue(target, change.value);
        },
        copyFrom: (locations, at) => stored.copyFrom(locations, at),
        prefetch: (locations, count) => stored.prefetch(locations, count),
      }),
    );
  }

  #changeOf(bucket: Bucket, key: Uint8Array): Change | undefined {
    const aside = bucket === "key" ? this.#aside : null;
    return aside?.get(key) ?? this.#pending.get(bucket, key) ?? this.#committing?.get(bucket, key);
  }

  /** The oldest run, which starts with the lowest key of all runs. */
  #firstRun(bucket: Bucket): RecordRun | null {
    return bucket === "key" ? (this.#committing?.run ?? this.#pending.run ?? this.#aside) : null;
  }

  range(bucket: Bucket, range: Range): readonly KeyValue[] {
    const above = this.#changesIn(bucket, range);
    const { backend } = this.#options;
    return above.length === 0 ? backend.range(bucket, range) : mergeRange(above, backend, bucket, range);
  }

  scan(bucket: Bucket, range: Range, visit: (key: Uint8Array, value: Uint8Array) => void): Uint8Array | null {
    return this.#scan(bucket, range, visit, (stored) => this.#options.backend.scan(bucket, stored, visit));
  }

  scanBatches(bucket: Bucket, range: Range, visit: VisitBatch): Uint8Array | null {
    const { backend } = this.#options;
    return this.#scan(bucket, range, asBatches(visit), (stored) => scanBatches(backend, bucket, stored, visit));
  }

  #scan(
    bucket: Bucket,
    range: Range,
    visit: (key: Uint8Array, value: Uint8Array) => void,
    scanBackend: (range: Range) => Uint8Array | null,
  ): Uint8Array | null {
    const above = this.#changesIn(bucket, range);
    const { backend } = this.#options;
    if (above.length === 0) return scanBackend(range);
    // Buffered keys usually sort after the scanned ones, so scan the backend alone up to the first buffered key.
    return (
      scanBackend({ ...range, to: firstKeyOf(above) }) ?? visitAll(mergeRange(above, backend, bucket, range), visit)
    );
  }

  /** Returns a cursor for each layer that has changes in the range, oldest layer first. */
  #changesIn(bucket: Bucket, range: Range): readonly ChangeCursor[] {
    const [from, to] = [range.from ? textOf(range.from) : "", range.to ? textOf(range.to) : null];
    const layers = this.#committing === null ? [this.#pending] : [this.#committing, this.#pending];
    const cursors: ChangeCursor[] = [];
    for (const layer of layers) {
      if (bucket === "key" && layer.run !== null) cursors.push(layer.run.cursor(from, to));
      cursors.push(layer.of(bucket).cursor(from, to));
    }
    if (bucket === "key" && this.#aside !== null) cursors.push(this.#aside.cursor(from, to));
    return cursors.filter((walk) => walk.key !== null);
  }

  /** Resolves when everything applied so far is visible in the backend. Never rejects: errors go to `failed`. */
  async commit(): Promise<void> {
    // Wait for the commit in flight; everything pending by then goes into the next one.
    while (this.#isBusy()) await (this.#defragmenting ?? this.#commit);
    if (this.#error !== null || this.#pending.base === null) return;
    this.#commit = this.#commitPending(this.#pending.base);
    await this.#commit;
  }

  /** Resolves when everything applied so far is durable. Never rejects: errors go to `failed`. */
  async flush(): Promise<void> {
    await this.commit();
    await this.#lastDurable;
  }

  /** Opens a snapshot that includes everything applied so far. The caller must close it. */
  async view(): Promise<BackendView> {
    await this.commit();
    if (this.#error !== null) throw this.#error;
    return this.#options.backend.view();
  }

  /**
   * Copies the database, including everything applied so far, to a new file in its directory. Resolves with the copy's
   * log position.
   */
  async copyTo(name: string): Promise<LogBase> {
    await this.commit();
    if (this.#error !== null) throw this.#error;
    return this.#options.backend.copyTo(name);
  }

  /**
   * Commits everything applied so far, then defragments the backend. Reads and writes continue; commits wait. Rejects
   * if the defragmentation fails.
   */
  defragment(): Promise<void> {
    const done = this.#defragmented.then(() => this.#defragment());
    this.#defragmented = done.catch(() => {});
    return done;
  }

  async #defragment(): Promise<void> {
    this.#isDefragmentDue = true;
    await this.commit();
    while (this.#isBusy()) await this.#commit;
    this.#isDefragmentDue = false;
    if (this.#error !== null) throw this.#error;
    const running = this.#options.backend.defragment();
    this.#defragmenting = running.then(
      () => {},
      (error: unknown) => {
        if (error instanceof BackendError) this.#fail(error);
      },
    );
    await this.#defragmenting;
    this.#defragmenting = null;
    if (this.#isDue()) void this.commit();
    await running;
  }

  /** Commits everything applied, waits until it is durable, and closes the backend. */
  async close(): Promise<void> {
    await this.#defragmented;
    await this.flush();
    this.#timer?.cancel();
    this.#timer = null;
    if (this.#error === null) await this.#options.backend.close();
  }

  #isBusy(): boolean {
    return this.#committing !== null || this.#defragmenting !== null;
  }

  #isDue(): boolean {
    const { operations, bytes } = this.#pending;
    return operations >= this.#options.maxOperations || bytes >= this.#options.maxBytes;
  }

  async #commitPending(base: LogBase): Promise<void> {
    assert(!this.#pending.isOpen, "a commit contains only whole entries");
    this.#timer?.cancel();
    this.#timer = null;
    const layer = this.#pending;
    this.#committing = layer;
    this.#pending = new Layer();
    const { clock, backend, committed } = this.#options;
    const startedMs = clock.monotonicMs();
    try {
      const { visible, durable } = backend.commit(layer.all(), base);
      this.#lastDurable = durable.then(
        () => {
          this.#durable = base;
          committed((clock.monotonicMs() - startedMs) / 1000);
        },
        (error: unknown) => this.#fail(error),
      );
      await visible;
      this.#committing = null;
    } catch (error) {
      this.#fail(error);
      this.#committing = null;
      return;
    }
    // On a busy member the next commit is always due, so let a waiting defragmentation go first or it would starve.
    if (this.#isDue() && !this.#isDefragmentDue) void this.commit();
  }

  #fail(error: unknown): void {
    if (this.#error !== null) return;
    this.#error = error instanceof Error ? error : new Error(String(error));
    this.#options.failed(this.#error);
  }
}
