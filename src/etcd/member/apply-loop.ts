/**
 * Applies committed entries to the state machine: in order, each exactly once. The state (store, leases, members,
 * alarms, users, v2) sits behind one write buffer (docs/internals/decisions.md, D5). While that buffer is full, entries
 * queue up. A large entry takes many turns. It stays at the head of the queue, and counts as applied only after its
 * last slice.
 *
 *   load       at startup: reads the state from the buffer; later entries are replayed
 *   hold       a snapshot is about to replace the state: applying is suspended, and an unfinished entry is given up
 *   install    replaces the state with the snapshot, then applies the entries that queued up
 *
 * Between an entry's slices, Raft continues, and serializable reads, hashes and snapshots see the state before the
 * entry. Linearizable reads wait for it unless the cluster has one member, because another may have acknowledged it
 * already.
 */
import { assert } from "../../base/assert.ts";
import { CodecError } from "../../base/codec.ts";
import type { LogIndex } from "../../base/ids.ts";
import type { Trace } from "../../env/trace.ts";
import { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import { Applier, type Outcome } from "../apply/applier.ts";
import type { MakeHeader } from "../apply/header.ts";
import { NO_READS, READ_MAX_BYTES, ReadBudget } from "../apply/read-budget.ts";
import { Users } from "../auth/users.ts";
import type { BucketReader } from "../backend/backend.ts";
import { hashBuckets } from "../backend/hash.ts";
import { Alarms } from "../cluster/alarms.ts";
import { ClusterMembers } from "../cluster/members.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import { Leases } from "../lease/leases.ts";
import type { Change, ClusterMember, Configuration, Entry, Identity } from "../model.ts";
import { keyName } from "../mvcc/key.ts";
import { revisionKey } from "../mvcc/revision-key.ts";
import { MvccStore } from "../mvcc/store.ts";
import { isLargeRevision, type RevisionChanges } from "../mvcc/view.ts";
import { decodeConfigEntry } from "../raft/configuration.ts";
import { V2Store } from "../v2/store.ts";
import type { SnapshotRecord } from "../wal/record.ts";
import type { MemberMutationPoints } from "./mutation-points.ts";
import type { MemberStorage } from "./storage.ts";

export interface ApplyLoopOptions {
  readonly identity: Identity;
  readonly initialMembers: readonly ClusterMember[];
  readonly storage: MemberStorage;
  readonly makeHeader: MakeHeader;
  readonly mutationPoints: MemberMutationPoints;
  readonly soon: (step: () => void) => void;
  readonly listener: ApplyListener;
  readonly trace: Trace;
  readonly readMaxBytes?: number;
  readonly knobs?: Knobs;
}

/** Receives the apply loop's events, synchronously. */
export interface ApplyListener {
  /** Called with the changes of each new store revision. */
  published(changes: RevisionChanges): void;
  /** Called after each run of applied entries, before yielding, so that published events can be flushed. */
  paused(): void;
  /** Whether a client of this member waits for this entry's outcome. */
  isAwaited(requestId: bigint, data: Uint8Array): boolean;
  /** Called with the outcome of a command. `data` is the entry's payload. */
  outcome(requestId: bigint, data: Uint8Array, outcome: Outcome): void;
  /** Called when a member was added, removed, promoted or updated. */
  changed(change: Change, context: Uint8Array): void;
  /** Called after entries or a slice of one were applied asynchronously, that is, outside `enqueue`. */
  progressed(): void;
}

const EMPTY_CONFIGURATION: Configuration = { voters: [], learners: [] };
const NOTHING_APPLIED = 0 as LogIndex;
/** The size of a short step of a compaction, as a share of the knob `compactionStep`. */
const SHORT_STEP = 1 / 4;

export class ApplyLoop {
  /** The MVCC store. Only apply writes to it. */
  readonly store: MvccStore;
  readonly members: ClusterMembers;
  readonly leases: Leases;
  readonly alarms: Alarms;
  readonly users: Users;
  readonly v2: V2Store = new V2Store();
  /** The applied index at startup. Replay begins with the next entry. */
  readonly resumesAt: LogIndex;
  readonly #options: ApplyLoopOptions;
  readonly #knobs: Knobs;
  readonly #applier: Applier;
  readonly #noReads: ReadBudget;
  #applied: LogIndex = NOTHING_APPLIED;
  #appliedTerm = 0;
  #configuration: Configuration = EMPTY_CONFIGURATION;
  #queue: Entry[] = [];
  /** The command at the head of the queue, if only some of its slices are applied. */
  #unfinished: { readonly command: InternalRaftRequest; readonly reads: ReadBudget } | null = null;
  /** The share of the current turn that its entries have used. */
  #turnUsed = 0;
  /** The index of the last configuration entry that was queued. */
  #configQueuedAt = 0;
  /** True while the state is not loaded yet or is being replaced by a snapshot. */
  #isHeld = true;
  #isRunning = false;
  #isCompacting = false;
  #isStopped = false;
  #replacing: Promise<void> = Promise.resolve();

  constructor(options: ApplyLoopOptions) {
    this.#options = options;
    const { identity, initialMembers, storage, makeHeader, mutationPoints, knobs = KNOBS } = options;
    this.#knobs = knobs;
    this.store = new MvccStore(storage.buffer, { onCompaction: () => this.#removeCompacted(), knobs });
    this.members = new ClusterMembers(identity, initialMembers);
    this.leases = new Leases(storage.buffer);
    this.alarms = new Alarms(storage.buffer);
    this.users = new Users(storage.buffer);
    const { store, leases, alarms, users, members: cluster, v2 } = this;
    this.#applier = new Applier({ store, leases, alarms, users, cluster, v2, makeHeader, sliceLimits: knobs.slice });
    this.#noReads = new ReadBudget(store, NO_READS);
    this.resumesAt = mutationPoints.resumeAt(storage.buffer.appliedIndex);
  }

  /** The applied index: the last entry whose effects are visible to reads. 0 until the state is loaded. */
  get applied(): LogIndex {
    return this.#applied;
  }

  /** True while the state is not loaded yet or is being replaced. It must not be read then. */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** True between the slices of a large entry. */
  get isBetweenSlices(): boolean {
    return this.#unfinished !== null;
  }

  /** The request id of the entry that is between slices, or null. */
  get unfinishedRequest(): bigint | null {
    return this.#unfinished?.command.header?.id ?? null;
  }

  /** The committed entries that wait to be applied, including one that is between slices. */
  get backlog(): readonly Entry[] {
    return this.#queue;
  }

  /** The term of the last entry that was applied from the log; 0 if there is none. */
  get appliedTerm(): number {
    return this.#appliedTerm;
  }

  /** Whether this is the cluster's only member, as of the applied entry and of all queued ones. */
  get isSoleMember(): boolean {
    const { voters, learners } = this.#configuration;
    const isSole = voters.length === 1 && voters[0] === this.#options.identity.member && learners.length === 0;
    return isSole && this.#configQueuedAt <= this.#applied;
  }

  /** Loads the state from storage. Call once, before any read. */
  async load(): Promise<void> {
    await this.#loadState();
    this.#release(this.resumesAt, () => {});
  }

  /**
   * Yields to the event loop between slices of long work. Never resolves after `stop`, since the storage may be closed.
   */
  pause(): Promise<void> {
    return new Promise((resolve) =>
      this.#options.soon(() => {
        if (!this.#isStopped) resolve();
      }),
    );
  }

  /** etcd's Hash of the whole backend. Entries applied during hashing may be included. */
  async hash(): Promise<number> {
    const { storage } = this.#options;
    // The buffer also shows the records of an unfinished entry.
    const scan: BucketReader["scan"] = (bucket, range, visit) => {
      const end = bucket === "key" ? { to: revisionKey(this.store.revision + 1, 0, false) } : {};
      return storage.buffer.scan(bucket, { ...range, ...end }, visit);
    };
    for (;;) {
      const { generation } = this.store;
      const pause = async (): Promise<boolean> => {
        await this.pause();
        return this.store.generation === generation;
      };
      const hash = generation === null ? null : await hashBuckets({ scan }, pause, this.#knobs.scan);
      if (hash !== null) return hash;
      await this.pause();
    }
  }

  /** Stops applying and all sliced reads. Resolves once the storage is no longer in use. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#replacing.catch(() => {});
  }

  hold(): void {
    assert(!this.#isHeld, "one snapshot is installed at a time");
    this.#isHeld = true;
    this.#queue = [];
    this.#unfinished = null;
    this.#applier.abandon();
  }

  /**
   * Installs a snapshot whose WAL record is synced. Calls `restored` once its state is readable, before applying
   * further entries.
   */
  async install(record: SnapshotRecord, restored: () => void): Promise<void> {
    const { storage } = this.#options;
    this.store.detach();
    this.#replacing = storage.install(record);
    await this.#replacing;
    if (this.#isStopped) return;
    await this.#loadState();
    assert(storage.buffer.appliedIndex === record.base.index, "an installed snapshot has the index in its WAL record");
    this.#release(record.base.index, restored);
  }

  async #loadState(): Promise<void> {
    const { buffer } = this.#options.storage;
    const pause = (): Promise<void> => this.pause();
    this.members.load(buffer);
    this.#configuration = buffer.durableBase?.configuration ?? EMPTY_CONFIGURATION;
    this.alarms.load(buffer);
    this.users.load(buffer);
    await this.leases.load(buffer, pause);
    const loader = this.#options.storage.takeLoader?.();
    await this.store.load(buffer, { pause, loader, changed: (key, lease) => this.leases.attach(keyName(key), lease) });
    await this.v2.load(buffer, pause, this.#knobs.scan);
  }

  #release(applied: LogIndex, released: () => void): void {
    this.#applied = applied;
    this.#isHeld = false;
    released();
    // The store asks for steps as soon as it is loaded. One that came while the v2 keys were loading has given up.
    this.#removeCompacted();
    if (!this.#isRunning) this.#run();
    this.#options.listener.progressed();
  }

  /**
   * Takes committed, locally synced entries. Applies them synchronously unless there is a backlog or applying is
   * suspended.
   */
  enqueue(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    for (const entry of entries) {
      this.#queue.push(entry);
      if (entry.kind === "config") this.#configQueuedAt = entry.index;
    }
    if (!this.#isRunning) this.#run();
  }

  #run(): void {
    const { storage, soon, listener } = this.#options;
    const { buffer } = storage;
    const entriesMax = Math.min(this.#queue.length, this.#knobs.applyTurn.entries);
    // An unfinished entry's records are outside the buffer's limit.
    const mustWait = (): boolean => buffer.isFull && this.#unfinished === null;
    let count = 0;
    this.#turnUsed = 0;
    while (!this.#isHeld && !this.#isStopped && !mustWait() && count < entriesMax && this.#turnUsed < 1) {
      if (!this.#apply(this.#queue[count] as Entry)) break;
      count++;
    }
    if (count > 0) listener.paused();
    this.#queue.splice(0, count);
    this.#isRunning = this.#queue.length > 0 && !this.#isHeld && !this.#isStopped;
    if (!this.#isRunning) return;
    const resume = (): void => {
      this.#run();
      listener.progressed();
    };
    if (mustWait()) void buffer.commit().then(() => soon(resume));
    else soon(resume);
  }

  /** Applies one entry, or its next slice. Returns false if the entry is unfinished. */
  #apply(entry: Entry): boolean {
    const { index, term, data } = entry;
    assert(index === this.#applied + 1, "entries are applied in order, each once", { index, applied: this.#applied });
    const { buffer } = this.#options.storage;
    // A new leader's first entry is empty.
    if (entry.kind === "normal" && data.length > 0 && !this.#applyCommand(entry)) {
      buffer.setAside();
      return false;
    }
    this.#applied = index;
    this.#appliedTerm = term;
    if (entry.kind === "config") this.#applyConfigEntry(entry);
    if (index > buffer.appliedIndex) buffer.applied({ index, term, configuration: this.#configuration });
    return true;
  }

  #applyConfigEntry(entry: Entry): void {
    const { configuration, context } = decodeConfigEntry(entry);
    this.#configuration = configuration;
    const change = this.members.applyConfigEntry(configuration, context);
    if (change !== null) this.#options.listener.changed(change, context);
  }

  /** Returns false if the command needs another slice. */
  #applyCommand(entry: Entry): boolean {
    const { listener, mutationPoints } = this.#options;
    const { index, data } = entry;
    const isResumed = this.#unfinished !== null;
    const command = this.#unfinished?.command ?? this.#decode(entry);
    if (command === null) return true;
    const reads = this.#unfinished?.reads ?? this.#budgetFor(command, data);
    const result = isResumed
      ? this.#applier.resume()
      : this.#applier.apply(mutationPoints.toApply(command), index, reads);
    this.#unfinished = result.isFinished ? null : { command, reads };
    if (!result.isFinished) return false;
    this.#applied = index;
    this.#turnUsed += Math.max(this.#applier.sliceUsed, (data.length + reads.spentBytes) / this.#knobs.applyTurn.bytes);
    const changes = isLargeRevision(result.changes) ? result.changes : mutationPoints.toPublish(result.changes);
    if (isLargeRevision(changes) || changes.length > 0) listener.published(changes);
    if (command.header !== null) listener.outcome(command.header.id, data, result.outcome);
    return true;
  }

  /**
   * Reads for a response are done only on the member whose client is waiting: not on other members, and not on replay.
   */
  #budgetFor({ header, txn, deleteRange }: InternalRaftRequest, data: Uint8Array): ReadBudget {
    const { listener, readMaxBytes = READ_MAX_BYTES } = this.#options;
    const isWanted = (txn ?? deleteRange) !== null && header !== null && listener.isAwaited(header.id, data);
    return isWanted ? new ReadBudget(this.store, readMaxBytes) : this.#noReads;
  }

  /**
   * Returns null if the bytes are not a command. That depends on the bytes alone, so every member skips the same entry,
   * and its request times out. No other error in apply may be caught: a storage error hits one member only, and must
   * stop it.
   */
  #decode({ index, data }: Entry): InternalRaftRequest | null {
    try {
      return InternalRaftRequest.decode(data);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#options.trace.error("skipped a committed entry that cannot be decoded", {
        index,
        error: error.message,
      });
      return null;
    }
  }

  /**
   * Removes compacted revisions in steps, leaving room in the write buffer. A write takes several turns, so steps are
   * short and skip every other turn, unless writes arrive so fast that the compaction would fall behind.
   */
  #removeCompacted(): void {
    if (this.#isCompacting) return;
    this.#isCompacting = true;
    const { storage, soon } = this.#options;
    const full = this.#knobs.compactionStep;
    const short = { keys: Math.ceil(full.keys * SHORT_STEP), changes: Math.ceil(full.changes * SHORT_STEP) };
    let writesBefore = 0;
    const step = (): void => {
      this.#isCompacting = !this.#isHeld && !this.#isStopped;
      if (!this.#isCompacting) return;
      const { puts, deletes } = this.store.counts;
      const mustHurry = puts + deletes - writesBefore > short.changes / 2;
      writesBefore = puts + deletes;
      this.#isCompacting = this.store.compactStep(mustHurry ? full : short);
      if (!this.#isCompacting) return;
      const room = storage.buffer.whenRoom();
      if (room !== null) void room.then(() => soon(step));
      else soon(mustHurry ? step : () => soon(step));
    };
    soon(step);
  }
}
