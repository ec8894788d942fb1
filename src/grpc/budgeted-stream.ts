/** A byte stream whose write queue counts against a memory budget. Evicting it destroys the connection. */
import { Queue } from "../base/queue.ts";
import type { ByteStream, StreamHandler } from "../env/streams.ts";
import { BUFFER_OVERHEAD_BYTES, type MemoryAccount, type MemoryHolder } from "./memory-account.ts";
import type { MemoryBudget } from "./memory-budget.ts";

export class BudgetedStream implements ByteStream, MemoryHolder {
  readonly remote: string;
  readonly commonName: string | undefined;
  readonly isSecure: boolean;
  readonly copies: boolean;
  readonly hasOwnStallTimeout: () => boolean;
  readonly #stream: ByteStream;
  readonly #account: MemoryAccount;
  /** The value of `#writtenBytes` after each write that is still queued. */
  readonly #queuedEnds = new Queue<number>();
  #writtenBytes = 0;

  constructor(stream: ByteStream, budget: MemoryBudget, hasOwnStallTimeout: () => boolean) {
    this.hasOwnStallTimeout = hasOwnStallTimeout;
    this.remote = stream.remote;
    this.commonName = stream.commonName;
    this.isSecure = stream.isSecure ?? false;
    this.copies = stream.copies ?? false;
    this.#stream = stream;
    this.#account = budget.open(this);
  }

  get queuedBytes(): number {
    return this.#stream.queuedBytes;
  }

  handle(handler: StreamHandler): void {
    this.#stream.handle({
      connected: () => handler.connected?.(),
      data: (bytes) => handler.data(bytes),
      drained: () => {
        this.#count();
        handler.drained?.();
      },
      closed: (error) => {
        this.#account.close();
        handler.closed(error);
      },
    });
  }

  write(bytes: Uint8Array): boolean {
    this.#writtenBytes += bytes.length;
    const isWritable = this.#stream.write(bytes);
    if (this.#stream.queuedBytes > 0) this.#queuedEnds.push(this.#writtenBytes);
    this.#count();
    return isWritable;
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  end(lingerMs?: number): void {
    this.#stream.end(lingerMs);
  }

  destroy(): void {
    this.#account.close();
    this.#stream.destroy();
  }

  /** Also updates the account, because a queue below the high-water mark empties without an event. */
  progress(): number {
    this.#count();
    return this.#writtenBytes - this.#stream.queuedBytes;
  }

  evict(): void {
    this.destroy();
  }

  #count(): void {
    const { queuedBytes } = this.#stream;
    const ends = this.#queuedEnds;
    while (ends.first !== undefined && ends.first <= this.#writtenBytes - queuedBytes) ends.shift();
    this.#account.add(queuedBytes + ends.length * BUFFER_OVERHEAD_BYTES - this.#account.bytes);
  }
}
