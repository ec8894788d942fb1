/**
 * Sorts slots by their keys with a three-way radix quicksort (Bentley and Sedgewick), three bytes at a time. It
 * partitions an array of those bytes, so it touches a key once per three bytes, not once per comparison.
 */
import { Prng } from "../../base/prng.ts";
import { DIGIT_BYTES } from "./key-arena.ts";
import type { KeyTable, Slot } from "./key-table.ts";

/** Keys to fetch or partition between two yields: a few milliseconds. */
const SLICE_KEYS = 32_768;

/** The slots in [start, end), whose keys agree in their first `depth` bytes. */
interface Group {
  readonly start: number;
  readonly end: number;
  readonly depth: number;
  /** Whether `digits` already holds the keys' digits at `depth`. */
  readonly hasDigits: boolean;
}

/** Sorts `slots` in place, and yields between slices of the work. Their keys must be distinct. */
export function* sortSlots(slots: Int32Array, table: KeyTable): Generator<void> {
  const digits = new Int32Array(slots.length);
  // Random pivots make the running time independent of the order in which the keys were written.
  const prng = new Prng(slots.length);
  const groups: Group[] = slots.length > 1 ? [{ start: 0, end: slots.length, depth: 0, hasDigits: false }] : [];
  let work = 0;
  for (let group = groups.pop(); group !== undefined; group = groups.pop()) {
    const { start, end, depth } = group;
    for (let from = group.hasDigits ? end : start; from < end; from += SLICE_KEYS) {
      if (from > start) yield;
      const to = Math.min(end, from + SLICE_KEYS);
      for (let at = from; at < to; at++) digits[at] = table.digit(slots[at] as Slot, depth);
    }
    partition(slots, digits, group, digits[start + prng.below(end - start)] as number, groups);
    work += end - start;
    if (work < SLICE_KEYS) continue;
    work = 0;
    yield;
  }
}

/** Splits a group into the keys whose digit is below, at and above `pivot`, and adds the unsorted parts to `groups`. */
function partition(slots: Int32Array, digits: Int32Array, group: Group, pivot: number, groups: Group[]): void {
  const { start, end, depth } = group;
  let below = start;
  let above = end;
  for (let at = start; at < above;) {
    const digit = digits[at] as number;
    if (digit === pivot) {
      at++;
      continue;
    }
    const other = digit < pivot ? below++ : --above;
    const slot = slots[at] as number;
    digits[at] = digits[other] as number;
    slots[at] = slots[other] as number;
    digits[other] = digit;
    slots[other] = slot;
    if (digit < pivot) at++;
  }
  if (below - start > 1) groups.push({ start, end: below, depth, hasDigits: true });
  if (end - above > 1) groups.push({ start: above, end, depth, hasDigits: true });
  if (above - below > 1) groups.push({ start: below, end: above, depth: depth + DIGIT_BYTES, hasDigits: false });
}
