/** A Raft core with a simulated disk and a minimal driver, for multi-member tests. */
import assert from "node:assert/strict";
import { type LogIndex, type MemberId, NO_MEMBER, type Term } from "../../../src/base/ids.ts";
import { Prng } from "../../../src/base/prng.ts";
import type { Configuration, Entry, HardState, LogBase, Message, RaftInput, Ready } from "../../../src/etcd/model.ts";
import { decodeConfigEntry } from "../../../src/etcd/raft/configuration.ts";
import { RaftCore } from "../../../src/etcd/raft/core.ts";
import { CORRECT_RAFT } from "../../../src/etcd/raft/mutation-points.ts";
import type { RaftLimits } from "../../../src/etcd/raft/state.ts";

export interface TestMemberOptions {
  readonly id: MemberId;
  /** The initial voters. Empty for a member that joins an existing cluster. */
  readonly voters: readonly MemberId[];
  readonly learners?: readonly MemberId[];
  readonly seed: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly limits: RaftLimits;
}

export const LARGE_LIMITS: RaftLimits = {
  appendBytes: 1 << 20,
  windowAppends: 64,
  uncommittedBytes: 1 << 24,
  waitingReads: 1000,
};

/**
 * A simulated disk: the hard state, the log base and the entries. A write overwrites the log from its first index on.
 */
export class Disk {
  base: LogBase;
  hardState: HardState = { term: 0 as Term, vote: NO_MEMBER, commit: 0 as LogIndex };
  /** The entries after the base. */
  entries: Entry[] = [];

  constructor(base: LogBase) {
    this.base = base;
  }

  get lastIndex(): number {
    return this.base.index + this.entries.length;
  }

  entryAt(index: number): Entry | null {
    return this.entries[index - this.base.index - 1] ?? null;
  }

  /** The latest configuration on disk, computed independently of the core. */
  get configuration(): Configuration {
    const last = this.entries.findLast((entry) => entry.kind === "config");
    return last === undefined ? this.base.configuration : decodeConfigEntry(last).configuration;
  }

  write(ready: Ready): void {
    if (ready.snapshot !== null) {
      this.base = ready.snapshot;
      this.entries = [];
    }
    if (ready.hardState !== null) this.hardState = ready.hardState;
    const first = ready.entriesToPersist[0];
    if (first === undefined) return;
    assert.ok(first.index > this.base.index && first.index <= this.lastIndex + 1, "entries to persist leave no gap");
    this.entries.length = first.index - this.base.index - 1;
    this.entries.push(...ready.entriesToPersist);
  }

  compact(base: LogBase): void {
    this.entries = this.entries.slice(base.index - this.base.index);
    this.base = base;
  }

  copy(): Disk {
    const copy = new Disk(this.base);
    copy.hardState = this.hardState;
    copy.entries = [...this.entries];
    return copy;
  }
}

/**
 * Drives a core like the server does: takes Readys, holds messages back until their sync, and loses unsynced writes in
 * a crash. The test decides when turns run and when syncs complete.
 */
export class TestMember {
  readonly id: MemberId;
  core: RaftCore | null = null;
  /** The synced state, which survives a crash. */
  disk: Disk;
  /** The state that the disk will have once all pending writes are synced. */
  view: Disk;
  /** Readys that are not yet synced, oldest first. */
  unsynced: Ready[] = [];
  starts = 0;
  readonly #options: TestMemberOptions;

  constructor(options: TestMemberOptions) {
    this.id = options.id;
    this.#options = options;
    const { voters, learners = [] } = options;
    this.disk = new Disk({ index: 0 as LogIndex, term: 0 as Term, configuration: { voters, learners } });
    this.view = this.disk;
    this.start();
  }

  get running(): RaftCore {
    assert.ok(this.core !== null, `member ${this.id} runs`);
    return this.core;
  }

  /** Starts from the synced state. All committed entries after the log base are applied again. */
  start(): void {
    assert.ok(this.core === null, "only a stopped member starts");
    const { id, seed, electionTicks, heartbeatTicks, limits } = this.#options;
    this.starts++;
    this.core = new RaftCore({
      id,
      base: this.disk.base,
      electionTicks,
      heartbeatTicks,
      prng: new Prng(seed * 1000 + Number(id) * 100 + this.starts),
      hardState: this.disk.hardState,
      entries: this.disk.entries,
      appliedIndex: this.disk.base.index,
      firstSequence: this.starts * 1_000_000,
      limits,
      mutationPoints: CORRECT_RAFT,
    });
    this.view = this.disk.copy();
    this.unsynced = [];
  }

  step(input: RaftInput): void {
    this.running.step(input);
  }

  /** Runs one turn. Returns the Ready and the messages that may be sent immediately, or null if there is no Ready. */
  turn(): { readonly ready: Ready; readonly leaving: readonly Message[] } | null {
    const ready = this.running.takeReady();
    if (ready === null) return null;
    this.view.write(ready);
    const isLasting = ready.entriesToPersist.length > 0 || ready.snapshot !== null;
    assert.ok(ready.mustSync || !isLasting, "entries and snapshots are synced");
    for (const entry of ready.entriesToApply) {
      assert.equal(this.disk.entryAt(entry.index)?.term, entry.term, "an applied entry is on this member's own disk");
    }
    if (!ready.mustSync && this.unsynced.length === 0) {
      this.disk.write(ready);
      return { ready, leaving: [...ready.messages, ...ready.messagesAfterPersist] };
    }
    this.unsynced.push(ready);
    return { ready, leaving: ready.messages };
  }

  /** Syncs the oldest `count` Readys, and returns the messages that were waiting for that. */
  sync(count: number): readonly Message[] {
    const synced = this.unsynced.splice(0, count);
    for (const ready of synced) this.disk.write(ready);
    const last = synced.at(-1);
    if (last !== undefined) this.step({ kind: "persisted", number: last.number });
    return synced.flatMap((ready) => ready.messagesAfterPersist);
  }

  /** Compacts the log up to an applied index, in the core and on disk. */
  compact(index: LogIndex): void {
    const base = this.running.baseAt(index);
    assert.ok(base !== null, "the index to compact is in the log");
    this.step({ kind: "compact", index });
    this.disk.compact(base);
    this.view.compact(base);
  }

  /** Simulates a power loss, which discards everything unsynced. */
  crash(): void {
    this.unsynced = [];
    this.core = null;
  }
}
