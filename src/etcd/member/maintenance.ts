/** Maintenance of one member's own store, which does not go through the log: backup, defragmentation and hashing. */
import { type Backup, backupOf } from "../backup/save.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { Knobs } from "../knobs.ts";
import type { ApplyLoop } from "./apply-loop.ts";
import { CompactionWaiters } from "./compaction-waiters.ts";
import type { MemberOptions } from "./options.ts";

export interface MaintenanceOptions extends Pick<MemberOptions, "storage" | "clock" | "electionMs" | "trace"> {
  readonly applyLoop: ApplyLoop;
  readonly knobs: Knobs;
  readonly hasLeader: () => boolean;
  /** Resolves once everything committed before the call is applied locally, or that has failed. Never rejects. */
  readonly readBarrier: () => Promise<unknown>;
  /** Called when a request begins to wait for the compaction at `revision`. */
  readonly onCompactionAwaited: (revision: number) => void;
}

export class Maintenance {
  readonly #options: MaintenanceOptions;
  readonly #waiters = new CompactionWaiters();
  #isStopped = false;

  constructor(options: MaintenanceOptions) {
    this.#options = options;
  }

  /**
   * Returns a backup of everything applied so far, which the caller must read and close. Creating or reading it rejects
   * if a snapshot replaces the state, or once `isWanted` returns false.
   */
  async backup(isWanted: () => boolean): Promise<Backup> {
    const { applyLoop, storage, trace, knobs } = this.#options;
    if (applyLoop.v2.tree.bytes > 0) trace.warn("the backup does not include the v2 keys");
    const pause = async (): Promise<void> => {
      await applyLoop.pause();
      if (!isWanted()) throw new Error("the snapshot request was cancelled");
    };
    const view = await storage.buffer.view();
    return backupOf(view, pause, applyLoop.members.downgradeTarget ?? undefined, knobs.scan);
  }

  /**
   * Rewrites the store's file without its free space, while requests continue. Earlier compactions are completed first,
   * even those that this follower has not applied yet. Resolves with null or an etcd error; rejects if the rewrite
   * fails, or a snapshot is replacing the store.
   */
  async defragment(): Promise<EtcdError | null> {
    const { applyLoop, storage } = this.#options;
    await this.#tryReadBarrier();
    const error = await this.whenCompactedOnDisk(applyLoop.store.compactedRevision);
    if (error === null) await storage.defragment();
    return error;
  }

  /** etcd's Hash of this member's whole store. */
  hash(): Promise<number> {
    return this.#options.applyLoop.hash();
  }

  /** Resolves with null once the applied compaction at `revision` has also been completed on disk. */
  async whenCompactedOnDisk(revision: number): Promise<EtcdError | null> {
    if (this.#isStopped) return ETCD_ERRORS.stopped;
    const { applyLoop, storage, onCompactionAwaited } = this.#options;
    onCompactionAwaited(revision);
    return this.#waiters.wait(applyLoop.store, () => storage.buffer, revision);
  }

  /** Fails the requests that are waiting for a compaction, so that they do not delay a shutdown. */
  cancelWaiters(): void {
    this.#waiters.stop();
  }

  stop(): void {
    this.#isStopped = true;
    this.#waiters.stop();
  }

  /** Waits until everything committed is applied locally, but at most one election timeout: there may be no quorum. */
  async #tryReadBarrier(): Promise<void> {
    const { clock, electionMs, hasLeader, readBarrier } = this.#options;
    if (!hasLeader()) return;
    await new Promise<void>((resolve) => {
      const timer = clock.after(electionMs, resolve);
      void readBarrier().then(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}
