/**
 * Follows the keys with a prefix through every member at once, and passes each change on from the first that has it. A
 * single watch needs seconds to leave a faulted member, and the lag of a view would seem that much shorter.
 */
import type { Etcd } from "../../../client/app/etcd.ts";
import type { Mirror } from "../../../client/app/mirror.ts";

export interface KeyChange {
  readonly key: string;
  /** Null if the key was deleted. */
  readonly value: string | null;
}

interface FollowerListener {
  changed(changes: readonly KeyChange[]): void;
  /** These are all of the store's keys. */
  listed(keys: ReadonlyMap<string, string>): void;
  /** No member can be followed any more. It is not called after `close`. */
  failed(reason: string): void;
}

export class StoreFollower {
  /** The revision that the listener has been brought to. */
  revision = 0;
  readonly #listener: FollowerListener;
  readonly #closed = new AbortController();
  /** The members that are being followed, or have yet to be listed. */
  #remaining = 0;

  constructor(listener: FollowerListener) {
    this.#listener = listener;
  }

  /** Takes a client for each member. Resolves after the first listing, or when all have failed. Never rejects. */
  async start(members: readonly Etcd[], prefix: string, signal: AbortSignal): Promise<void> {
    const ended = AbortSignal.any([signal, this.#closed.signal]);
    this.#remaining = members.length;
    const following = members.map(async (etcd) => {
      try {
        this.#follow(await etcd.mirror(prefix, { signal: ended }));
      } catch (error) {
        this.#lose(error as Error);
        throw error;
      }
    });
    await Promise.any(following).catch(() => undefined);
  }

  close(): void {
    this.#closed.abort();
  }

  #follow(mirror: Mirror): void {
    let previous = mirror.revision;
    mirror.signal.addEventListener("abort", () => this.#lose(mirror.signal.reason as Error));
    mirror.onChange((changes) => {
      // A mirror goes back only after a linearizable listing, so the store itself has.
      const isNews = mirror.revision > this.revision || mirror.revision < previous;
      // The changes are those since the mirror's own last update, which may have skipped revisions.
      const isNext = previous === this.revision;
      previous = mirror.revision;
      if (!isNews) return;
      this.revision = mirror.revision;
      if (isNext) this.#listener.changed(changes);
      else this.#listener.listed(mirror);
    });
    if (mirror.revision <= this.revision) return;
    this.revision = mirror.revision;
    this.#listener.listed(mirror);
  }

  #lose({ message }: Error): void {
    if (--this.#remaining === 0 && !this.#closed.signal.aborted) this.#listener.failed(message);
  }
}
