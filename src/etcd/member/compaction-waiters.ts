/**
 * Tracks physical compaction requests, which wait until the compacted revisions are also gone from the store's file.
 */
import type { WriteBuffer } from "../backend/write-buffer.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { MvccStore } from "../mvcc/store.ts";

export class CompactionWaiters {
  readonly #waiting = new Set<(error: EtcdError | null) => void>();

  /** Call after the compaction at `revision` is applied. Resolves with null once the removal is durable. */
  wait(store: MvccStore, buffer: () => WriteBuffer, revision: number): Promise<EtcdError | null> {
    return new Promise((resolve) => {
      const end = (error: EtcdError | null): void => {
        if (this.#waiting.delete(end)) resolve(error);
      };
      this.#waiting.add(end);
      store.whenCompacted(revision, () => {
        void buffer()
          .flush()
          .then(() => end(null));
      });
    });
  }

  /** Fails all waiters with "server stopped". The removal resumes at the next start. */
  stop(): void {
    for (const end of this.#waiting) end(ETCD_ERRORS.stopped);
  }
}
