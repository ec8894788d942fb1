/** Keeps a local copy of a key range current by listing and watching it, like a Kubernetes reflector. */
import { GrpcError } from "../../grpc/status.ts";
import { type Event, EventType, type KeyValue } from "../../proto/gen/mvccpb.ts";
import { onAbort } from "../callbacks.ts";
import { Cancellation } from "../cancellation.ts";
import { clientClosed, isOverflow, isTransient } from "../errors.ts";
import type { Watching } from "../watch.ts";
import type { RequestOptions } from "./entries.ts";
import { readAll } from "./pages.ts";
import { isCompacted, type KeyRange, type Root, readFailure } from "./scope.ts";

/** @internal */
export interface ReplicaHandler {
  /** Replaces the whole copy. If `isRestored`, a key may have another value at the same revision. */
  reset(kvs: readonly KeyValue[], revision: number, isRestored: boolean): void;
  /** Applies the changes of one revision. */
  apply(changes: readonly { readonly kv: KeyValue; readonly isDeleted: boolean }[], revision: number): void;
  /** The last call: the replica was closed (`error` is null), or has failed for good. */
  ended(error: unknown): void;
}

const RELIST_PAUSE_MS = 250;

/** @internal */
export class Replica {
  readonly #root: Root;
  readonly #range: KeyRange;
  readonly #handler: ReplicaHandler;
  readonly #cancellation: Cancellation;
  readonly #stopped = new AbortController();
  #watching: Watching | null = null;
  #unlisten: (() => void) | null = null;
  #revision = 0;
  /** Whether a restore from a backup has been noticed since the last listing. */
  #isRestored = false;

  constructor(root: Root, range: KeyRange, handler: ReplicaHandler) {
    this.#root = root;
    this.#range = range;
    this.#handler = handler;
    this.#cancellation = new Cancellation(root.clock);
  }

  /** Resolves after the first `reset`. If that listing fails, ends the replica and rejects. `signal` closes it. */
  async start({ signal, timeoutMs }: RequestOptions): Promise<void> {
    if (signal !== undefined) this.#unlisten = onAbort(signal, () => this.close());
    if (signal?.aborted) this.close();
    try {
      await this.#list(timeoutMs);
    } catch (error) {
      const failure = this.#root.isClosing ? clientClosed() : readFailure(error, signal);
      this.#end(failure);
      throw failure;
    }
    this.#follow().catch((error: unknown) => this.#end(error));
  }

  close(): void {
    this.#end(null);
  }

  #end(error: unknown): void {
    if (this.#cancellation.isCancelled) return;
    this.#cancellation.cancel();
    this.#unlisten?.();
    this.#stopped.abort();
    this.#watching?.cancel();
    this.#handler.ended(error);
  }

  async #list(timeoutMs?: number): Promise<void> {
    const options = { signal: this.#stopped.signal, timeoutMs };
    const { items, revision } = await readAll(this.#root.client.kv, this.#range, options, (kv) => kv);
    this.#cancellation.throwIfCancelled();
    const isRestored = this.#isRestored || revision < this.#revision;
    this.#isRestored = false;
    this.#revision = revision;
    this.#handler.reset(items, revision, isRestored);
  }

  /** Ends only by rejecting. */
  async #follow(): Promise<never> {
    for (;;) {
      await this.#watch();
      for (let isListed = false; !isListed;) {
        // The jitter spreads the listings of many clients that one compaction has overtaken.
        await this.#cancellation.pause(RELIST_PAUSE_MS * this.#root.prng.float());
        try {
          await this.#list();
          isListed = true;
        } catch (error) {
          const mayRetry = error instanceof GrpcError && (isTransient(error) || isCompacted(error));
          if (!mayRetry || !this.#root.client.queues.mayRetry()) throw error;
        }
      }
    }
  }

  /** Applies changes. Resolves when the range must be listed again, and rejects when the watch has ended for good. */
  #watch(): Promise<void> {
    this.#cancellation.throwIfCancelled();
    return new Promise((relist, reject) => {
      const request = { ...this.#range, startRevision: this.#revision + 1, progressNotify: true };
      const watching = this.#root.client.watch.watchOverlapping(request, {
        seenRevision: this.#revision,
        // The store may pass the copy's revision before a read succeeds, and a listing is right in either case.
        mayBeRestored: () => {
          relist();
          watching.cancel();
        },
        events: (events) => this.#apply(events),
        // The watch resumes after this revision, so a restore to an earlier one must be noticed too.
        advanced: (revision) => {
          this.#revision = Math.max(this.#revision, revision);
        },
        closed: (error) => {
          if (error?.restored) this.#isRestored = true;
          // A listing is read in pages, so it also gets past a revision that is too large to be watched.
          if (error !== null && (error.restored || error.compactRevision !== 0 || isOverflow(error.cause))) relist();
          else reject(error ?? clientClosed());
        },
      });
      this.#watching = watching;
    });
  }

  #apply(events: readonly Event[]): void {
    let changes: { kv: KeyValue; isDeleted: boolean }[] = [];
    for (const [i, { type, kv }] of events.entries()) {
      if (kv === null || this.#cancellation.isCancelled) continue;
      changes.push({ kv, isDeleted: type === EventType.DELETE });
      if (events[i + 1]?.kv?.modRevision === kv.modRevision) continue;
      this.#revision = kv.modRevision;
      this.#handler.apply(changes, kv.modRevision);
      changes = [];
    }
  }
}
