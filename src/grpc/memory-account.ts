/** Counts the memory that one stream or socket holds for its client, and how long that client has read nothing. */
import { SHARED_PIECE_MIN_BYTES } from "../base/owned-bytes.ts";

/** Approximate heap size of a buffer's objects and its place in a queue. It dominates in queues of tiny messages. */
export const BUFFER_OVERHEAD_BYTES = 256;

/** A stream or socket that queues data for a client. */
export interface MemoryHolder {
  readonly remote: string;
  /** Returns a number that changes whenever the client reads. */
  progress(): number;
  /** Ends the stream or connection at once, and drops its queue. */
  evict(): void;
  /** Whether the holder may stall while producers wait for room, as a backup may. */
  hasOwnStallTimeout?(): boolean;
}

export interface SharedBuffer {
  /** The length when it was first held. A buffer from an arena has none once it is freed. */
  readonly bytes: number;
  accounts: number;
}

/** The part of a budget that its accounts use. */
export interface Ledger {
  /** The large buffers of all accounts. A watch event that is queued for many streams is in memory only once. */
  readonly buffers: Map<Uint8Array, SharedBuffer>;
  /** Called when an account's size has changed, with the resulting change of the total. */
  changed(account: MemoryAccount, growthBytes: number): void;
}

export class MemoryAccount {
  readonly holder: MemoryHolder;
  readonly #ledger: Ledger;
  /** How many times this account holds each large buffer. */
  readonly #uses = new Map<Uint8Array, number>();
  #bufferBytes = 0;
  /** The bytes that no other account can share. */
  #ownBytes = 0;
  #progress = Number.NaN;
  #stalledMs = 0;
  #isClosed = false;

  constructor(ledger: Ledger, holder: MemoryHolder) {
    this.#ledger = ledger;
    this.holder = holder;
  }

  get bytes(): number {
    return this.#ownBytes + this.#bufferBytes;
  }

  get stalledMs(): number {
    return this.#stalledMs;
  }

  /** Like `bytes`, but each buffer is divided among the accounts that hold it. */
  proportionalBytes(): number {
    let total = this.#ownBytes;
    for (const buffer of this.#uses.keys()) {
      const { bytes, accounts } = this.#ledger.buffers.get(buffer) as SharedBuffer;
      total += bytes / accounts;
    }
    return total;
  }

  /** Counts the length of `buffer`, which therefore must not be a small part of a slab: see `owned`. */
  hold(buffer: Uint8Array): void {
    if (this.#isClosed) return;
    if (buffer.length < SHARED_PIECE_MIN_BYTES) {
      this.add(BUFFER_OVERHEAD_BYTES + buffer.length);
      return;
    }
    const uses = this.#uses.get(buffer) ?? 0;
    this.#uses.set(buffer, uses + 1);
    if (uses > 0) return;
    const shared = this.#ledger.buffers.get(buffer) ?? { bytes: buffer.length, accounts: 0 };
    this.#ledger.buffers.set(buffer, shared);
    shared.accounts++;
    this.#bufferBytes += shared.bytes;
    this.#ledger.changed(this, shared.accounts === 1 ? shared.bytes : 0);
  }

  /** Undoes one `hold`, because the buffer has moved on towards the client. */
  release(buffer: Uint8Array): void {
    this.#stalledMs = 0;
    const uses = this.#uses.get(buffer);
    if (uses === undefined) this.add(-BUFFER_OVERHEAD_BYTES - buffer.length);
    else if (uses > 1) this.#uses.set(buffer, uses - 1);
    else this.#drop(buffer);
  }

  /** Counts bytes that are known only by their number. A negative number releases them. */
  add(bytes: number): void {
    if (this.#isClosed || bytes === 0) return;
    if (bytes < 0) this.#stalledMs = 0;
    this.#ownBytes += bytes;
    this.#ledger.changed(this, bytes);
  }

  /** Finds out whether the client has read anything since the last call. */
  sample(elapsedMs: number): void {
    const progress = this.holder.progress();
    this.#stalledMs = progress === this.#progress ? this.#stalledMs + elapsedMs : 0;
    this.#progress = progress;
  }

  /** Releases everything. Later calls count nothing. */
  close(): void {
    for (const buffer of this.#uses.keys()) this.#drop(buffer);
    this.add(-this.#ownBytes);
    this.#isClosed = true;
  }

  #drop(buffer: Uint8Array): void {
    const shared = this.#ledger.buffers.get(buffer) as SharedBuffer;
    this.#uses.delete(buffer);
    shared.accounts--;
    if (shared.accounts === 0) this.#ledger.buffers.delete(buffer);
    this.#bufferBytes -= shared.bytes;
    this.#ledger.changed(this, shared.accounts === 0 ? -shared.bytes : 0);
  }
}
