/** The key space of a run, and the distributions by which operations pick keys from it. */

import { assert } from "../../base/assert.ts";
import { prefixEnd } from "../../base/bytes.ts";
import type { Prng } from "../../base/prng.ts";
import { HOT_KEYS_SHARE, HOT_OPERATIONS_SHARE, ZIPF_EXPONENT } from "../model/key-distribution.ts";
import type { KeySpace } from "../model/plan.ts";

const encoder = new TextEncoder();
const DIGIT_ZERO = 48;
/** A dot sorts before every digit, so no range, list or delete of the operation mix reaches the keys of leases. */
const LEASE_FOLDER = ".lease/";

/** Each key is the prefix followed by its index, zero-padded to the width of the last index. */
export class Keys {
  readonly count: number;
  readonly prefixBytes: Uint8Array;
  readonly prefix: string;
  readonly #digits: number;

  constructor(space: Pick<KeySpace, "prefix" | "count">) {
    assert(space.count >= 1, "there is at least one key");
    this.count = space.count;
    this.prefix = space.prefix;
    this.prefixBytes = encoder.encode(space.prefix);
    this.#digits = String(space.count - 1).length;
  }

  /** The length of every key. */
  get keyBytes(): number {
    return this.prefixBytes.length + this.#digits;
  }

  text(index: number): string {
    return this.prefix + String(index).padStart(this.#digits, "0");
  }

  bytes(index: number): Uint8Array {
    const out = new Uint8Array(this.keyBytes);
    out.set(this.prefixBytes);
    return this.overwrite(out, index);
  }

  /** Turns `key`, a result of `bytes`, into the key with this index, and returns it. */
  overwrite(key: Uint8Array, index: number): Uint8Array {
    for (let at = key.length - 1; at >= this.prefixBytes.length; at--) {
      key[at] = DIGIT_ZERO + (index % 10);
      index = Math.floor(index / 10);
    }
    return key;
  }

  /** The index of a key of this run, or -1 for any other key. */
  indexOf(bytes: Uint8Array): number {
    const prefix = this.prefixBytes;
    const start = prefix.length;
    if (bytes.length !== start + this.#digits) return -1;
    for (let at = 0; at < start; at++) if (bytes[at] !== prefix[at]) return -1;
    const index = decimal(bytes, start, bytes.length);
    return index < this.count ? index : -1;
  }

  /** A key for the workload `leases`. It has the prefix, so that the watchers of all keys receive its events. */
  leaseKey(slot: number): string {
    return `${this.prefix}${LEASE_FOLDER}${slot}`;
  }

  /** The text of a result of `leaseKey`, or null for any other key. */
  asLeaseKey(bytes: Uint8Array): string | null {
    const slot = decimal(bytes, this.prefixBytes.length + LEASE_FOLDER.length, bytes.length);
    const text = this.leaseKey(slot);
    return slot >= 0 && Buffer.from(text).equals(bytes) ? text : null;
  }

  /** The `range_end` that selects all keys with the prefix. */
  rangeEnd(): Uint8Array {
    return prefixEnd(this.prefixBytes);
  }
}

/** Parses the bytes from `start` to `end` as a decimal number. Returns -1 if one is not a digit. */
export function decimal(bytes: Uint8Array, start: number, end: number): number {
  let number = 0;
  for (let at = start; at < end; at++) {
    const digit = (bytes[at] as number) - DIGIT_ZERO;
    if (digit < 0 || digit > 9) return -1;
    number = number * 10 + digit;
  }
  return number;
}

/** Picks the key index for a phase's operation. `sequence` counts the phase's operations from 0. */
export type KeyPicker = (prng: Prng, sequence: number) => number;

/**
 * `sequential` cycles through the keys in order. `hot` sends 80 % of the operations to the first 20 % of the keys.
 * `zipfian` picks key i in proportion to 1 / (i + 1)^0.99.
 */
export function keyPicker(count: number, distribution: KeySpace["distribution"]): KeyPicker {
  if (distribution === "uniform") return (prng) => prng.below(count);
  if (distribution === "sequential") return (_, sequence) => sequence % count;
  if (distribution === "hot") {
    const hot = Math.ceil(count * HOT_KEYS_SHARE);
    return (prng) =>
      hot === count || prng.float() < HOT_OPERATIONS_SHARE ? prng.below(hot) : hot + prng.below(count - hot);
  }
  const cumulative = new Float64Array(count);
  let total = 0;
  for (let i = 0; i < count; i++) {
    total += (i + 1) ** -ZIPF_EXPONENT;
    cumulative[i] = total;
  }
  return (prng) => {
    const point = prng.float() * total;
    let low = 0;
    let high = count - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((cumulative[middle] as number) > point) high = middle;
      else low = middle + 1;
    }
    return low;
  };
}
