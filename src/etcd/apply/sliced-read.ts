/** Reads the store in slices: a walk over a key range, and the driver for reads that are not part of a log entry. */
import { assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import { DECODED_WEIGHT, type SliceLimits } from "../model.ts";
import type { KeyRange } from "../mvcc/key.ts";
import type { SliceOptions, StoreView } from "../mvcc/view.ts";
import type { ReadBudget } from "./read-budget.ts";
import { SliceMeter, type Slices } from "./slices.ts";

/** The smallest step of `skipToLast`. Shorter steps would take long to cross a run of deleted keys. */
const SKIPPED_MIN_KEYS = 32;

export interface Walk {
  readonly view: StoreView;
  readonly at: Revision;
  readonly meter: SliceMeter;
  /** Is charged for the keys that are scanned, and ends the walk once it is exceeded. Null means no limit. */
  readonly budget: ReadBudget | null;
}

/** What one step of a walk has read. */
export interface ReadStep {
  readonly keys: number;
  readonly bytes: number;
  /** The key at which the next step starts, or null at the end of the step's range. */
  readonly next: string | null;
}

export interface StepReader {
  /** Maximum number of key-values to read; the rest are only counted. */
  readonly limit: number;
  readonly decodes: boolean;
  /** Reads the first key-values of `range`. */
  read(range: KeyRange, options: SliceOptions): ReadStep;
  /** Returns work to do before the next step, if there is any. */
  between?(): Slices<void> | null;
}

/** Returns the number of live keys in a range, and has `reader` read the first ones. */
export function* walkRange(walk: Walk, range: KeyRange, reader: StepReader | null): Slices<number> {
  const { view, at, meter, budget } = walk;
  let count = 0;
  let wanted = reader?.limit ?? 0;
  const weight = reader?.decodes ? DECODED_WEIGHT : 1;
  for (let from: string | null = range.from; from !== null && !budget?.isExceeded;) {
    if (meter.isFull) yield;
    // Each window is counted before it is read. That also bounds the deleted keys that a read has to skip.
    const window = view.countSlice({ from, to: range.to }, at, meter.left.scannedKeys);
    meter.spend(0, 0, window.visited);
    budget?.visit(window.visited);
    count += window.count;
    const to = window.next ?? range.to;
    let start: string | null = window.count > 0 ? from : null;
    while (reader !== null && start !== null && wanted > 0 && !budget?.isExceeded) {
      if (meter.isFull) yield;
      const { keys, bytes } = meter.left;
      const limit = Math.min(Math.ceil(keys / weight), wanted);
      const step: ReadStep = reader.read({ from: start, to }, { at, limit, maxBytes: bytes });
      meter.spend(weight * step.keys, step.bytes);
      wanted -= step.keys;
      start = step.next;
      const work = reader.between?.();
      if (work != null) yield* work;
    }
    from = window.next;
  }
  return count;
}

/** Shortens a range to little more than its last `keys` live keys, from the index alone, and counts those before. */
export function* skipToLast(
  walk: Walk,
  range: KeyRange,
  keys: number,
): Slices<{ readonly skipped: number; readonly rest: KeyRange }> {
  const { view, at, meter } = walk;
  const surplus = (yield* walkRange(walk, range, null)) - keys;
  let skipped = 0;
  let rest = range;
  while (surplus - skipped >= SKIPPED_MIN_KEYS) {
    if (meter.isFull) yield;
    const { count, next, visited } = view.countSlice(rest, at, Math.min(surplus - skipped, meter.left.scannedKeys));
    assert(next !== null, "the last keys follow the skipped ones");
    meter.spend(0, 0, visited);
    skipped += count;
    rest = { from: next, to: range.to };
  }
  return { skipped, rest };
}

/**
 * Runs a read, and awaits `pause` between its slices. What is readable at its start is pinned against compaction until
 * it ends. If a snapshot replaces the store meanwhile, `begin` is called again.
 */
export async function readInSlices<Result>(
  view: StoreView,
  limits: SliceLimits,
  begin: (meter: SliceMeter) => Slices<Result>,
  pause: () => Promise<void>,
): Promise<Result> {
  const meter = new SliceMeter(limits);
  for (;;) {
    while (view.generation === null) await pause();
    const { generation } = view;
    const unpin = view.pin();
    try {
      for (const slices = begin(meter); view.generation === generation; await pause()) {
        meter.reset();
        const slice = slices.next();
        if (slice.done === true) return slice.value;
      }
    } finally {
      unpin();
    }
  }
}
