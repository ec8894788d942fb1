/**
 * MVCC compaction. It takes effect for readers at once: the revision is recorded in `meta`, and older revisions can no
 * longer be read. Obsolete versions are then removed from the index and the storage in bounded steps, by a walk over
 * the keys in order, so no list of versions to keep is needed. A key's versions are removed oldest first, so a crash
 * leaves the readable contents intact, and the walk restarts afterwards. Before the walk, the same steps hash the store
 * for `CompactionHashes`.
 *
 * A long read pins the versions that are readable when it starts. Earlier compactions remove none of those and keep
 * running, so overlapping readers cannot starve a compaction.
 */
import { assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import type { BucketReader } from "../backend/backend.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { Knobs } from "../knobs.ts";
import { CompactionHashes } from "./compaction-hashes.ts";
import type { KeyIndex } from "./key-index.ts";
import type { Slot } from "./key-table.ts";
import { mainOf, revisionKey } from "./revision-key.ts";
import { KEY_BUCKET, type StoreStorage } from "./storage.ts";

export const NEVER_COMPACTED = -1 as Revision;

export type StepLimits = Knobs["compactionStep"];

/** Two, so that a small store is hashed within one step: the second slice finds its end. */
const HASH_SLICES_PER_STEP = 2;
const SCHEDULED = Buffer.from("scheduledCompactRev");
const FINISHED = Buffer.from("finishedCompactRev");

interface Waiter {
  readonly revision: number;
  readonly done: () => void;
}

export class Compaction {
  readonly hashes: CompactionHashes = new CompactionHashes();
  /** Called when there is new work for `step`. */
  readonly #onWork: () => void;
  readonly #knobs: Knobs;
  #storage: StoreStorage;
  #names: KeyIndex;
  #scheduled: Revision;
  #finished: Revision;
  /** The compaction's walk over all keys, if one is in progress: its revision and the next key to examine. */
  #walk: { readonly revision: Revision; from: string } | null = null;
  /** One pin per long-running reader, holding the compacted revision at the time the reader started. */
  readonly #pins = new Set<{ readonly revision: Revision }>();
  /** Whether a call to `step` is already scheduled. */
  #isStepScheduled = false;
  #waiting: Waiter[] = [];

  constructor(storage: StoreStorage, index: KeyIndex, onWork: () => void, knobs: Knobs) {
    this.#knobs = knobs;
    this.#onWork = onWork;
    this.#storage = storage;
    this.#names = index;
    this.#scheduled = readRevision(storage, SCHEDULED);
    this.#finished = readRevision(storage, FINISHED);
  }

  /** The compacted revision: older revisions cannot be read. */
  get revision(): Revision {
    return this.#scheduled > this.#finished ? this.#scheduled : this.#finished;
  }

  /** Whether `step` has anything to remove. */
  get hasWork(): boolean {
    return this.#removable > this.#finished;
  }

  /**
   * The revision up to which versions may be removed: the scheduled compaction's, lowered to that of the oldest pinning
   * reader.
   */
  get #removable(): Revision {
    let lowest = this.#scheduled;
    for (const { revision } of this.#pins) if (revision < lowest) lowest = revision;
    return lowest;
  }

  schedule(revision: Revision, current: Revision): EtcdError | null {
    if (revision <= this.revision) return ETCD_ERRORS.compacted;
    if (revision > current) return ETCD_ERRORS.futureRevision;
    // As in etcd, a compaction that overlaps the previous one is not hashed. Hashes thus never queue up.
    if (revision > 0 && this.revision === this.#finished)
      this.hashes.begin({
        storage: this.#storage,
        index: this.#names,
        revision,
        compactedRevision: this.revision,
        slice: this.#knobs.scan,
      });
    this.#scheduled = revision;
    this.#storage.put("meta", SCHEDULED, revisionKey(revision, 0, false));
    // A compaction walk in progress is not interrupted: the walk for the new revision starts after it.
    this.#requestStep();
    return null;
  }

  /** Hashes or removes one bounded batch of versions. Returns true if more work remains. */
  step(limits: StepLimits = this.#knobs.compactionStep): boolean {
    this.#isStepScheduled = false;
    if (!this.hasWork) return false;
    for (let slice = 0; slice < HASH_SLICES_PER_STEP; slice++) this.hashes.advance();
    if (this.hashes.pendingRevision !== null) {
      this.#isStepScheduled = true;
      return true;
    }
    this.#walk ??= { revision: this.#removable, from: "" };
    if (!this.#advance(this.#walk, limits)) {
      this.#finished = this.#walk.revision;
      this.#walk = null;
      this.#storage.put("meta", FINISHED, revisionKey(this.#finished, 0, false));
    }
    this.#storage.endUnloggedBatch();
    this.#notifyWaiters();
    this.#isStepScheduled = this.hasWork;
    return this.#isStepScheduled;
  }

  /** Calls `done` once the compaction at `revision` has finished: immediately, or from inside a later step. */
  whenFinished(revision: Revision, done: () => void): void {
    this.#waiting.push({ revision, done });
    this.#notifyWaiters();
  }

  /**
   * Keeps every version that is readable after a compaction at `revision`, until the returned function is called. A
   * revision below the current compacted one must be pinned already.
   */
  pin(revision: Revision = this.revision): () => void {
    const pin = { revision };
    this.#pins.add(pin);
    return () => {
      if (this.#pins.delete(pin)) this.#requestStep();
    };
  }

  /** Switches to another storage and its index. Pins and waiters are kept. */
  moveTo(storage: StoreStorage, index: KeyIndex): void {
    this.#storage = storage;
    this.#names = index;
    this.#walk = null;
    this.#scheduled = readRevision(storage, SCHEDULED);
    this.#finished = readRevision(storage, FINISHED);
    this.#isStepScheduled = false;
    this.#notifyWaiters();
    this.#requestStep();
  }

  #requestStep(): void {
    if (!this.hasWork || this.#isStepScheduled) return;
    this.#isStepScheduled = true;
    this.#onWork();
  }

  /** Advances the walk by one step. Returns false when it has reached the last key. */
  #advance(walk: { readonly revision: Revision; from: string }, limits: StepLimits): boolean {
    const { table } = this.#names;
    const removals: { readonly slot: Slot; readonly count: number }[] = [];
    let { keys: keysLeft, changes: changesLeft } = limits;
    let last: string | null = null;
    this.#names.ascend(walk.from, null, (slot) => {
      if (keysLeft === 0 || changesLeft === 0) {
        last = table.name(slot);
        return false;
      }
      keysLeft--;
      const obsolete = table.obsoleteAt(slot, walk.revision);
      if (obsolete === 0) return true;
      const count = Math.min(obsolete, changesLeft);
      removals.push({ slot, count });
      changesLeft -= count;
      if (count === obsolete) return true;
      // This key has more obsolete versions: resume at it in the next step.
      last = table.name(slot);
      return false;
    });
    for (const { slot, count } of removals) this.#drop(slot, count);
    if (last === null) return false;
    walk.from = last;
    return true;
  }

  #drop(slot: Slot, count: number): void {
    const { table } = this.#names;
    const isWhole = count === table.changes(slot);
    table.dropOldest(slot, count, ({ main, sub, version }) => this.#delete(main, sub, version === 0));
    if (!isWhole) return;
    const { main, sub, version } = table.newest(slot);
    assert(version === 0, "the newest version of a live key is kept");
    this.#delete(main, sub, true);
    this.#names.remove(slot);
  }

  #delete(main: number, sub: number, isTombstone: boolean): void {
    this.#storage.delete(KEY_BUCKET, revisionKey(main, sub, isTombstone));
  }

  #notifyWaiters(): void {
    if (this.#waiting.length === 0) return;
    const finished = this.#waiting.filter(({ revision }) => revision <= this.#finished);
    this.#waiting = this.#waiting.filter(({ revision }) => revision > this.#finished);
    for (const { done } of finished) done();
  }
}

function readRevision(storage: BucketReader, name: Uint8Array): Revision {
  const bytes = storage.get("meta", name);
  return bytes === null ? NEVER_COMPACTED : (mainOf(bytes) as Revision);
}
