/** Tracks the WAL batches that were given to the driver and are not yet synced. */
import { assert } from "../../base/assert.ts";
import type { LogIndex, MemberId, Term } from "../../base/ids.ts";

/** The state that becomes durable when Ready `number` is synced: term, vote, and the log up to `index`. */
export interface Batch {
  readonly number: number;
  readonly term: Term;
  readonly vote: MemberId;
  readonly index: LogIndex;
}

/**
 * The pending batches, oldest first. Truncating the log lowers their indexes, because an entry with the same index and
 * term may be written again later, and an old sync must not mark it as durable.
 */
export class UnsyncedBatches {
  #batches: Batch[] = [];

  handOut(batch: Batch): void {
    const previous = this.#batches.at(-1);
    assert(previous === undefined || batch.number > previous.number, "batches are numbered upwards", { batch });
    assert(previous === undefined || batch.index >= previous.index, "a later batch covers the earlier", { batch });
    this.#batches.push(batch);
  }

  /** Caps every pending batch at `last`, after the log was truncated there. */
  truncated(last: LogIndex): void {
    if (this.#batches.every((batch) => batch.index <= last)) return;
    this.#batches = this.#batches.map((batch) => (batch.index > last ? { ...batch, index: last } : batch));
  }

  /** Marks the batches up to `number` as durable. Returns the newest of them, or null if none was pending. */
  complete(number: number): Batch | null {
    let count = 0;
    while (count < this.#batches.length && (this.#batches[count] as Batch).number <= number) count++;
    const completed = this.#batches.splice(0, count);
    return completed.at(-1) ?? null;
  }
}
