/**
 * Protects watchers from compaction while they are behind through no fault of their client: they were up to date until
 * a large revision, or until a burst filled their stream's queue. The history that they need stays pinned.
 *
 * A pin keeps a compaction from freeing space, so a watcher loses its shield when its client has stalled, when it has
 * delayed a compaction for too long, and when a request waits for that space. It then carries on like any watcher that
 * started in the past.
 */
import { STALL_TIMEOUT_MS } from "../../base/stall-timeout.ts";
import type { History, WatchedStore } from "./history.ts";
import type { StreamWatcher } from "./stream.ts";

/** The longest delay of a compaction. Without it, a client that reads a trickle could pin history for ever. */
export const COMPACTION_DELAY_MAX_MS = 60_000;

export class Shields {
  readonly #store: WatchedStore;
  readonly #history: History;
  readonly #watchers = new Set<StreamWatcher>();
  /** How long the current pin has delayed a compaction. */
  #delayMs = 0;

  constructor(store: WatchedStore, history: History) {
    this.#store = store;
    this.#history = history;
  }

  has(watcher: StreamWatcher): boolean {
    return this.#watchers.has(watcher);
  }

  /** Shields a watcher whose next revision is above the compacted one. */
  add(watcher: StreamWatcher): void {
    if (this.#watchers.size === 0) this.#pin();
    this.#watchers.add(watcher);
  }

  /** The watcher's history stays pinned until `releaseHistory`, because the hub may be reading it. */
  remove(watcher: StreamWatcher): void {
    this.#watchers.delete(watcher);
  }

  clear(): void {
    this.#watchers.clear();
    this.releaseHistory();
  }

  /** Removes the shields that may not delay a compaction any longer. */
  tick(elapsedMs: number): void {
    if (this.#delaysCompaction()) {
      this.#delayMs += elapsedMs;
      const isOverdue = this.#delayMs >= COMPACTION_DELAY_MAX_MS;
      for (const watcher of this.#watchers) {
        const isStalled = watcher.stream.stalledMs >= STALL_TIMEOUT_MS;
        if ((isOverdue || isStalled) && this.#needsCompacted(watcher)) this.#watchers.delete(watcher);
      }
    }
    this.releaseHistory();
  }

  /** Removes the shields that delay the compaction at `revision`, which has been applied. */
  yieldTo(revision: number): void {
    if (this.#history.view.compactedRevision >= revision) return;
    for (const watcher of this.#watchers) if (this.#needsCompacted(watcher)) this.#watchers.delete(watcher);
    this.releaseHistory();
  }

  /** Releases the compacted history if no shielded watcher needs it any more. */
  releaseHistory(): void {
    if (this.#watchers.size === 0) this.#history.unpin();
    if (!this.#delaysCompaction()) return;
    for (const watcher of this.#watchers) if (this.#needsCompacted(watcher)) return;
    this.#pin();
  }

  #pin(): void {
    this.#history.pin();
    this.#delayMs = 0;
  }

  #delaysCompaction(): boolean {
    return this.#history.view.compactedRevision < this.#store.compactedRevision;
  }

  /** The compacted revision itself counts, because the previous values of its events are compacted. */
  #needsCompacted(watcher: StreamWatcher): boolean {
    return watcher.next <= this.#store.compactedRevision;
  }
}
