/**
 * Runs a sliced read as its `SliceGate` allows. A read that must wait drops what it has read, and starts again later.
 * Otherwise its partial response would take the room of smaller reads, and its pin would hold up compactions and
 * Defragment, for as long as other clients are slow.
 */
import { readInSlices } from "../apply/sliced-read.ts";
import type { SliceMeter, Slices } from "../apply/slices.ts";
import type { SliceGate, SliceLimits } from "../model.ts";
import type { StoreView } from "../mvcc/view.ts";

export interface GatedRead<Result> {
  readonly view: StoreView;
  readonly limits: SliceLimits;
  /** As much of the response's size as is known beforehand. */
  readonly expectedBytes: number;
  /** Starts one attempt, on the state of that moment. */
  readonly begin: (meter: SliceMeter) => Slices<Result>;
  /** Waits for the turn of the next slice. */
  readonly turn: () => Promise<void>;
}

type Attempt<Result> = { readonly result: Result } | { readonly wait: Promise<void> };

/** Rejects with what `gate` throws. */
export async function readThroughGate<Result>(read: GatedRead<Result>, gate: SliceGate): Promise<Result> {
  let { expectedBytes } = read;
  function* attempt(meter: SliceMeter): Slices<Attempt<Result>> {
    const slices: Iterator<void, Result> = read.begin(meter);
    const ask = (): Promise<void> | null => gate(Math.max(expectedBytes, meter.heldBytes));
    try {
      let wait = ask();
      while (wait === null) {
        const slice = slices.next();
        if (slice.done === true) return { result: slice.value };
        wait = ask();
        if (wait !== null) break;
        yield;
        // Other reads have taken memory in the meantime.
        wait = ask();
      }
      // Doubling keeps a read from being dropped again one slice further on.
      if (meter.heldBytes > expectedBytes) expectedBytes = 2 * meter.heldBytes;
      return { wait };
    } finally {
      slices.return?.();
    }
  }
  for (;;) {
    // One ReadIndex round may clear many large reads, so even the first slice waits for its turn.
    await read.turn();
    const outcome = await readInSlices(read.view, read.limits, attempt, read.turn);
    if ("result" in outcome) return outcome.result;
    await outcome.wait;
  }
}
