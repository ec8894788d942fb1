/**
 * The clients that wait for v2 events. A waiter buffers nothing: it is a position in the history, from which it catches
 * up when it starts, when its client has read enough, and after a snapshot.
 */
import { isBelow, isHiddenIn, isRemoval, parentOf, ROOT_KEY, type V2Event, type V2Node } from "./model.ts";
import type { V2Store } from "./store.ts";

export interface WaitRequest {
  readonly key: string;
  readonly recursive: boolean;
  /** Deliver all events instead of only the first. */
  readonly stream: boolean;
  /** The lowest index to deliver. */
  readonly fromIndex: number;
  /** The store's index when the request arrived. As in etcd, events up to it include those of hidden nodes. */
  readonly startIndex: number;
}

export interface WaitSink {
  /** Returns false if the client is behind. No event follows until `resume`. */
  send(event: V2Event): boolean;
  /** Called once: after the only event, or when events can no longer be delivered without a gap. */
  end(): void;
}

export interface Wait {
  resume(): void;
  cancel(): void;
}

interface Waiter extends WaitRequest {
  readonly sink: WaitSink;
  /** While paused, the first index that has not been looked at. Otherwise the lowest one that may be delivered. */
  nextIndex: number;
  isPaused: boolean;
}

export class V2Waiters {
  readonly #store: Pick<V2Store, "history">;
  readonly #mayDeliver: () => boolean;
  readonly #all = new Set<Waiter>();
  readonly #byKey = new Map<string, Set<Waiter>>();
  /** The store's index when the waiters that are not paused were last up to date. */
  #seenIndex: number;

  /** A waiter is ended instead of being sent an event while `mayDeliver` returns false. */
  constructor(store: Pick<V2Store, "history">, mayDeliver: () => boolean) {
    this.#store = store;
    this.#mayDeliver = mayDeliver;
    this.#seenIndex = store.history.index;
  }

  get size(): number {
    return this.#all.size;
  }

  /** Starts a wait. `sink` may be called before this returns. */
  add(request: WaitRequest, sink: WaitSink): Wait {
    const waiter: Waiter = { ...request, sink, nextIndex: request.fromIndex, isPaused: true };
    this.#all.add(waiter);
    this.#byKey.set(waiter.key, (this.#byKey.get(waiter.key) ?? new Set<Waiter>()).add(waiter));
    this.#catchUp(waiter);
    return {
      resume: () => {
        if (waiter.isPaused) this.#catchUp(waiter);
      },
      cancel: () => this.#forget(waiter),
    };
  }

  /** Delivers a new event to the waiters on its node, on that node's ancestors, and on the nodes that it removed. */
  notify(event: V2Event, removed: readonly V2Node[]): void {
    this.#seenIndex = event.node.modifiedIndex;
    if (this.#all.size === 0) return;
    for (let key = event.node.key; key !== ROOT_KEY;) {
      key = parentOf(key);
      this.#offerAt(key, event);
    }
    if (removed.length === 0) this.#offerAt(event.node.key, event);
    for (const { key } of removed) this.#offerAt(key, event);
  }

  /** Call when a snapshot has replaced the store. Delivers the skipped events, or ends the waits that lack some. */
  replaced(): void {
    for (const waiter of this.#all) {
      if (waiter.isPaused) continue;
      waiter.nextIndex = Math.max(waiter.nextIndex, this.#seenIndex + 1);
      this.#catchUp(waiter);
    }
    this.#seenIndex = this.#store.history.index;
  }

  endAll(): void {
    for (const waiter of this.#all) this.#end(waiter);
  }

  #offerAt(key: string, event: V2Event): void {
    for (const waiter of this.#byKey.get(key) ?? [])
      if (!waiter.isPaused && event.node.modifiedIndex >= waiter.nextIndex) this.#offer(waiter, event);
  }

  #catchUp(waiter: Waiter): void {
    const { history } = this.#store;
    if (waiter.nextIndex < history.oldestIndex) this.#end(waiter);
    waiter.isPaused = false;
    for (let index = waiter.nextIndex; index <= history.index && !waiter.isPaused && this.#all.has(waiter); index++) {
      const event = history.at(index);
      if (event !== null) this.#offer(waiter, event);
    }
  }

  #offer(waiter: Waiter, event: V2Event): void {
    if (!matches(waiter, event)) return;
    const mayDeliver = this.#mayDeliver();
    waiter.nextIndex = event.node.modifiedIndex + 1;
    if (mayDeliver) waiter.isPaused = !waiter.sink.send(event);
    if (!mayDeliver || !waiter.stream) this.#end(waiter);
  }

  #end(waiter: Waiter): void {
    if (this.#forget(waiter)) waiter.sink.end();
  }

  #forget(waiter: Waiter): boolean {
    const others = this.#byKey.get(waiter.key);
    if (others?.delete(waiter) && others.size === 0) this.#byKey.delete(waiter.key);
    return this.#all.delete(waiter);
  }
}

function matches({ key, recursive, startIndex }: WaitRequest, { action, node, refresh }: V2Event): boolean {
  if (refresh) return false;
  if (node.key === key) return true;
  if (isBelow(key, node.key)) return node.dir && isRemoval(action);
  return recursive && isBelow(node.key, key) && (node.modifiedIndex <= startIndex || !isHiddenIn(node.key, key));
}
