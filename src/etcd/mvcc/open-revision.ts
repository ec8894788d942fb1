/**
 * The changes of the revision that is being written. One small request may replace or delete the whole store, so their
 * events are held only up to a limit. Beyond it, only the span of the changed keys is kept, and watchers read the
 * revision from history.
 */
import { compareBytes } from "../../base/bytes.ts";
import type { PreviousVersion, StoredKeyValue, StoreEvent } from "../model.ts";
import { type KeyRange, keyName } from "./key.ts";
import type { ReadLimit } from "./view.ts";

export class OpenRevision {
  /** The number of changes, which is also the next sub revision. */
  changes = 0;
  /** Limits the events, and the size of the versions that they replaced. */
  readonly #limit: ReadLimit;
  #events: StoreEvent[] = [];
  #previousBytes = 0;
  /** The lowest and highest changed key, once the events were dropped. */
  #span: { low: Uint8Array; high: Uint8Array } | null = null;

  constructor(limit: ReadLimit) {
    this.#limit = limit;
  }

  get holdsEvents(): boolean {
    return this.#span === null;
  }

  /** A range that covers all changed keys if the events were dropped, else null. */
  get unheldKeys(): KeyRange | null {
    return this.#span === null ? null : { from: keyName(this.#span.low), to: `${keyName(this.#span.high)}\0` };
  }

  add(kind: StoreEvent["kind"], kv: StoredKeyValue, previous: PreviousVersion | null): void {
    if (this.#span === null) {
      if (previous !== null) this.#previousBytes += previous.bytes;
      if (this.changes < this.#limit.changes && this.#previousBytes <= this.#limit.bytes) {
        this.changes++;
        this.#events.push({ kind, kv, previous });
        return;
      }
      for (const event of this.#events) this.cover(event.kv.key);
      this.#events = [];
    }
    this.changes++;
    this.cover(kv.key);
  }

  /** Reads the previous versions of the held events. Each is read only once. */
  readPrevious(): void {
    for (const { previous } of this.#events) previous?.read();
  }

  /** Returns the held events, and starts an empty revision. */
  close(): readonly StoreEvent[] {
    const events = this.#events;
    this.changes = 0;
    this.#events = [];
    this.#previousBytes = 0;
    this.#span = null;
    return events;
  }

  /** Once `holdsEvents` is false, a caller may count `changes` itself, and pass their lowest and highest key here. */
  cover(key: Uint8Array): void {
    this.#span ??= { low: key, high: key };
    if (compareBytes(key, this.#span.high) > 0) this.#span.high = key;
    else if (compareBytes(key, this.#span.low) < 0) this.#span.low = key;
  }
}
