/**
 * Work that is too long for one event loop turn is a generator, which yields whenever its `SliceMeter` is full. Its
 * driver resets the meter and resumes it in a later turn. Work that fits into one slice never yields.
 *
 * Slices are measured by count and bytes, not by time, so that they are the same in the simulator.
 *
 * A large entry is applied directly to the index. Readers need no copy of the state, because they read at the last
 * committed revision. Only the leases' key sets, which have no revisions, keep a list of the entry's changes.
 */
import type { SliceLimits } from "../model.ts";

export type Slices<Result> = Generator<void, Result, void>;

/** Measures the work of one slice. Keys, bytes and scanned keys each fill their share of it. */
export class SliceMeter {
  readonly limits: SliceLimits;
  #used = 0;
  #heldBytes = 0;

  constructor(limits: SliceLimits) {
    this.limits = limits;
  }

  /** The share of the slice that is used: 1 or more when it is full. */
  get used(): number {
    return this.#used;
  }

  /** The bytes of all slices so far, except those that were discarded. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  get isFull(): boolean {
    return this.#used >= 1;
  }

  /** What still fits into the slice; at least 1 of each, so that work always advances. */
  get left(): SliceLimits {
    const { keys, bytes, scannedKeys } = this.limits;
    const share = (limit: number): number => Math.max(1, Math.ceil((1 - this.#used) * limit));
    return this.#used === 0 ? this.limits : { keys: share(keys), bytes: share(bytes), scannedKeys: share(scannedKeys) };
  }

  spend(keys: number, bytes: number, scannedKeys = 0): void {
    const { limits } = this;
    this.#heldBytes += bytes;
    this.#used += keys / limits.keys + bytes / limits.bytes + scannedKeys / limits.scannedKeys;
  }

  /** Records that `bytes` were only examined. They count as work, but take no memory. */
  discard(bytes: number): void {
    this.#heldBytes -= bytes;
  }

  reset(): void {
    this.#used = 0;
  }
}

/** Runs all slices at once, for work that is known to be small. */
export function runAtOnce<Result>(slices: Slices<Result>, meter: SliceMeter): Result {
  for (;;) {
    meter.reset();
    const slice = slices.next();
    if (slice.done === true) return slice.value;
  }
}

/** A stable bottom-up merge sort. `items` must not change until it has finished. */
export function* sortInSlices<Item>(
  items: Iterable<Item>,
  compare: (a: Item, b: Item) => number,
  meter: SliceMeter,
): Slices<Item[]> {
  let runs: Item[][] = [];
  let run: Item[] = [];
  for (const item of items) {
    if (run.length === meter.limits.keys) {
      runs.push(run.sort(compare));
      meter.spend(run.length, 0);
      run = [];
      yield;
    }
    run.push(item);
  }
  runs.push(run.sort(compare));
  while (runs.length > 1) {
    const merged: Item[][] = [];
    for (let i = 0; i < runs.length; i += 2)
      merged.push(yield* merge(runs[i] as Item[], runs[i + 1] ?? [], compare, meter));
    runs = merged;
  }
  return runs[0] as Item[];
}

function* merge<Item>(a: Item[], b: Item[], compare: (a: Item, b: Item) => number, meter: SliceMeter): Slices<Item[]> {
  if (b.length === 0) return a;
  const merged = new Array<Item>(a.length + b.length);
  let [i, j] = [0, 0];
  while (i + j < merged.length) {
    if (meter.isFull) yield;
    const steps = Math.min(merged.length - i - j, meter.left.scannedKeys);
    for (let at = i + j, end = at + steps; at < end; at++) {
      const isLeft = j === b.length || (i < a.length && compare(a[i] as Item, b[j] as Item) <= 0);
      merged[at] = (isLeft ? a[i++] : b[j++]) as Item;
    }
    meter.spend(0, 0, steps);
  }
  return merged;
}
