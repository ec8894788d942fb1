/** The async iterator behind `watch` and `observe`: a queue between a callback and a `for await` loop. */

import { Queue } from "../../base/queue.ts";
import { onAbort } from "../callbacks.ts";
import { refuseOptions } from "../options.ts";
import type { Root } from "./scope.ts";

/**
 * A live sequence, for `for await`. The loop ends without an error when the signal aborts, or the feed or the client is
 * closed. Leaving the loop closes the feed.
 */
export abstract class Feed<Item> implements AsyncIterableIterator<Item> {
  readonly #root: Root;
  readonly #readers = new Queue<(result: IteratorResult<Item, undefined> | Promise<never>) => void>();
  #items = new Queue<Item>();
  #unlisten: (() => void) | null = null;
  #failure: { readonly error: unknown } | null = null;
  #isOver = false;

  /** @internal */
  constructor(root: Root) {
    this.#root = root;
  }

  next(): Promise<IteratorResult<Item, undefined>> {
    if (this.#items.length > 0) {
      const value = this.#items.shift() as Item;
      if (this.#items.length === 0 && !this.#isOver) this.drained();
      return Promise.resolve({ done: false, value });
    }
    return new Promise((resolve) => (this.#isOver ? resolve(this.#last()) : this.#readers.push(resolve)));
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    this.close();
    return { done: true, value: undefined };
  }

  /** Ends the feed, and drops the items that were not read. */
  close(...none: []): void {
    refuseOptions(none, "close");
    this.#items = new Queue();
    this.#failure = null;
    this.#unlisten?.();
    this.#root.resources.delete(this);
    this.#end();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  /**
   * Closes the feed when `signal` aborts. Returns false if it has already.
   * @internal
   */
  protected closeOn(signal: AbortSignal | undefined): boolean {
    if (signal?.aborted) this.close();
    else if (signal !== undefined) this.#unlisten = onAbort(signal, () => this.close());
    return !this.#isOver;
  }

  /** @internal */
  protected get unread(): number {
    return this.#items.length;
  }

  /** @internal */
  protected push(value: Item): void {
    if (this.#isOver) return;
    const reader = this.#readers.shift();
    if (reader === undefined) this.#items.push(value);
    else reader({ done: false, value });
  }

  /** @internal */
  protected dropUnread(): void {
    this.#items = new Queue();
  }

  /**
   * Makes the loop throw `error` after the unread items.
   * @internal
   */
  protected fail(error: unknown): void {
    if (this.#isOver) return;
    this.#failure = { error };
    this.#end();
  }

  /**
   * Called when the last unread item has been read.
   * @internal
   */
  protected drained(): void {}

  /**
   * Called once, to stop the source.
   * @internal
   */
  protected abstract stop(error: unknown): void;

  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.stop(this.#failure?.error ?? null);
    while (this.#readers.length > 0) this.#readers.shift()?.(this.#last());
  }

  #last(): IteratorResult<Item, undefined> | Promise<never> {
    const failure = this.#failure;
    this.close();
    return failure === null ? { done: true, value: undefined } : Promise.reject(failure.error);
  }
}
