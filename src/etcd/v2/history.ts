/** The v2 store's index and its latest events, from which a wait with `waitIndex` is served. */
import { assert } from "../../base/assert.ts";
import type { V2Event } from "./model.ts";

/**
 * The index of an unused store, as in a new single-member etcd, which counts its membership. It must not be 0: a client
 * that reads index 0 and then waits after it is taken to wait from now on, and would miss the events in between.
 */
export const INITIAL_INDEX = 3;
/** Both limits decide which records every member stores, so they cannot be flags or knobs. The count is etcd's. */
const EVENTS_MAX = 1000;
const HISTORY_MAX_BYTES = 64 * 1024 ** 2;
/** A record may leave half of its page unused or, if it is larger than a page, most of its last one. */
const PAGE_BYTES = 4096;

export class V2History {
  readonly #events = new Map<number, V2Event>();
  #index = INITIAL_INDEX;
  #bytes = 0;
  #storedBytes = 0;

  /** The index of the latest change. */
  get index(): number {
    return this.#index;
  }

  /** An estimate of the space that the events take in the store's file. */
  get storedBytes(): number {
    return this.#storedBytes;
  }

  /** The lowest index from which no event is missing. */
  get oldestIndex(): number {
    const first = this.#firstIndex;
    return first > INITIAL_INDEX + 1 ? first : Math.max(1, this.#index - EVENTS_MAX + 1);
  }

  get #firstIndex(): number {
    return this.#index - this.#events.size + 1;
  }

  at(index: number): V2Event | null {
    return this.#events.get(index) ?? null;
  }

  /** Appends an event, and returns the indexes of those that were dropped for it. The latest is always kept. */
  add(event: V2Event): readonly number[] {
    const index = event.node.modifiedIndex;
    assert(this.#events.size === 0 || index === this.#index + 1, "v2 events have consecutive indexes", { index });
    this.#index = index;
    this.#events.set(index, event);
    this.#bytes += bytesOf(event);
    this.#storedBytes += storedBytesOf(event);
    const dropped: number[] = [];
    while (this.#events.size > EVENTS_MAX || (this.#bytes > HISTORY_MAX_BYTES && this.#events.size > 1)) {
      const first = this.#firstIndex;
      const oldest = this.#events.get(first) as V2Event;
      this.#bytes -= bytesOf(oldest);
      this.#storedBytes -= storedBytesOf(oldest);
      this.#events.delete(first);
      dropped.push(first);
    }
    return dropped;
  }
}

function bytesOf({ node, previous }: V2Event): number {
  return node.key.length + node.value.length + (previous?.value.length ?? 0);
}

function storedBytesOf(event: V2Event): number {
  const bytes = bytesOf(event) + (event.previous?.key.length ?? 0);
  return bytes + Math.min(bytes, PAGE_BYTES);
}
