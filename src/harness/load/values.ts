/** Generates unique values, and maps a value that was read back to the put that wrote it. */
import { assert } from "../../base/assert.ts";
import type { KeySpace } from "../model/plan.ts";
import { decimal } from "./keys.ts";

const PADDING = 46;
const FOREIGN_SHOWN_BYTES = 48;
/** The number of digits in the largest id. */
const HEAD_MAX_BYTES = 10;
const ID_MAX = 0x7fffffff;
const decoder = new TextDecoder();

/** The value of every key of the workload `leases`. Their leases tell the puts apart. */
export const LEASE_VALUE = "leased";
const LEASE_VALUE_BYTES = Buffer.from(LEASE_VALUE);

/** The value size for filling a store, unless the members accept only smaller requests. */
const LARGE_BYTES_MAX = 512 * 1024;
/** The most large values of a run, which make 256 GiB. Later puts have their usual size. */
const LARGE_PUTS_MAX = 2 ** 19;

/** The value size for filling a store. Half of the members' limit leaves ample room for the rest of the request. */
export function largeBytesFor(maxRequestBytes: number): number {
  return Math.max(HEAD_MAX_BYTES, Math.min(LARGE_BYTES_MAX, Math.floor(maxRequestBytes / 2)));
}

/** A value is its put's operation id in decimal, padded with dots to a size that is a function of the id. */
export class Values {
  /** While this is set, `write` returns large values regardless of the plan. */
  writesLarge = false;
  /** The number of puts with a large value, then their ids in rising order. Only one thread at a time may add one. */
  readonly largePuts: Int32Array;
  /** Padding of the largest value size, to compare values against. */
  #template: Buffer;
  /** The buffer that all puts share; `write` returns a view of it. */
  #scratch: Uint8Array;
  readonly #largeBytes: number;
  readonly #sizes: readonly number[];
  /** The cumulative weight of each size, normalized to 1. */
  readonly #cumulativeShares: readonly number[];
  #headBytes = 0;

  /** `valueBytes` is one size, or a map from sizes to weights. All threads of a run share `largePuts`. */
  constructor(
    valueBytes: KeySpace["valueBytes"],
    largeBytes: number = LARGE_BYTES_MAX,
    largePuts: Int32Array = new Int32Array(new SharedArrayBuffer((1 + LARGE_PUTS_MAX) * Int32Array.BYTES_PER_ELEMENT)),
  ) {
    this.#largeBytes = largeBytes;
    this.largePuts = largePuts;
    const weights = typeof valueBytes === "number" ? { [valueBytes]: 1 } : valueBytes;
    this.#sizes = Object.keys(weights).map(Number);
    const total = Object.values(weights).reduce((sum, weight) => sum + weight, 0);
    let sum = 0;
    this.#cumulativeShares = Object.values(weights).map((weight) => {
      sum += weight;
      return sum / total;
    });
    assert(total > 0 && Math.min(...this.#sizes) >= HEAD_MAX_BYTES, "every id fits in a value");
    this.#template = Buffer.alloc(Math.max(...this.#sizes), PADDING);
    this.#scratch = new Uint8Array(this.#template);
  }

  /** The value for put `id`. The next call overwrites it. */
  write(id: number): Uint8Array {
    const head = String(id);
    if (this.writesLarge) this.#addLarge(id);
    this.#scratch.fill(PADDING, 0, this.#headBytes);
    for (let at = 0; at < head.length; at++) this.#scratch[at] = head.charCodeAt(at);
    this.#headBytes = head.length;
    return this.#scratch.subarray(0, this.sizeOf(id));
  }

  /** The id of the put that wrote exactly this value, or -1 if no put could have. */
  read(value: Uint8Array): number {
    let end = 0;
    while (end < value.length && end <= HEAD_MAX_BYTES && value[end] !== PADDING) end++;
    if (end === 0 || (end > 1 && value[0] === 48)) return -1;
    const id = decimal(value, 0, end);
    if (id < 0 || id > ID_MAX || value.length !== this.sizeOf(id)) return -1;
    if (value.length > this.#template.length) this.#enlarge();
    return this.#template.compare(value, end, value.length, end, value.length) === 0 ? id : -1;
  }

  #addLarge(id: number): void {
    const count = Atomics.load(this.largePuts, 0);
    if (count === LARGE_PUTS_MAX) return;
    this.largePuts[count + 1] = id;
    Atomics.store(this.largePuts, 0, count + 1);
    this.#enlarge();
  }

  #isLarge(id: number): boolean {
    let low = 1;
    let high = Atomics.load(this.largePuts, 0);
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const found = this.largePuts[middle] as number;
      if (found === id) return true;
      if (found < id) low = middle + 1;
      else high = middle - 1;
    }
    return false;
  }

  #enlarge(): void {
    if (this.#template.length >= this.#largeBytes) return;
    this.#template = Buffer.alloc(this.#largeBytes, PADDING);
    this.#scratch = new Uint8Array(this.#template);
  }

  /** The value size for put `id`. It is deterministic, so that `read` can verify a value's length. */
  sizeOf(id: number): number {
    if (this.#isLarge(id)) return this.#largeBytes;
    if (this.#sizes.length === 1) return this.#sizes[0] as number;
    // MurmurHash3's finalizer, so that consecutive ids get unrelated sizes.
    let mixed = Math.imul(id ^ (id >>> 16), 0x85ebca6b);
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
    const share = ((mixed ^ (mixed >>> 16)) >>> 0) / 2 ** 32;
    return (
      this.#sizes[this.#cumulativeShares.findIndex((cumulative) => share < cumulative)] ??
      (this.#sizes.at(-1) as number)
    );
  }
}

/**
 * Describes a key or value that this run did not write: its first bytes, and its length, which exposes a truncated
 * value.
 */
export function foreignText(bytes: Uint8Array): string {
  return `${decoder.decode(bytes.subarray(0, FOREIGN_SHOWN_BYTES))} (${bytes.length} bytes, not written by this run)`;
}

/** The text that the history has for a value that the operation mix did not write. */
export function otherValueText(bytes: Uint8Array): string {
  return LEASE_VALUE_BYTES.equals(bytes) ? LEASE_VALUE : foreignText(bytes);
}

/** Formats a lease id as etcdctl does: 16 hex digits. */
export function leaseName(lease: bigint): string {
  return BigInt.asUintN(64, lease).toString(16).padStart(16, "0");
}
