/**
 * Reads past revisions for watchers that are catching up. The last span read is cached, so watchers that read the same
 * revisions one after another, or in small slices, cost only one scan of the store.
 */

import { assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import type { HistoryView, PinnedHistory, SpanLimit, StoreView } from "../mvcc/view.ts";
import { SharedChange } from "./responses.ts";

export type WatchedStore = HistoryView & Pick<StoreView, "pinHistory">;

/** Revision 1 is the empty store, so the first change has revision 2. */
const FIRST_CHANGE = 2 as Revision;

/** The changes of the revisions in [from, next). */
interface Span {
  readonly from: Revision;
  readonly next: Revision;
  readonly changes: readonly SharedChange[];
}

export class History {
  readonly #store: WatchedStore;
  #pinned: PinnedHistory | null = null;
  /** Limits one scan, and thus roughly the size of the cached span. */
  readonly #limit: SpanLimit;
  #span: Span | null = null;

  constructor(store: WatchedStore, limit: SpanLimit) {
    this.#store = store;
    this.#limit = limit;
  }

  /** What can be read: the pinned history, or else the store's. */
  get view(): HistoryView {
    return this.#pinned ?? this.#store;
  }

  /** Keeps the store's current history readable through later compactions, and gives up any older history. */
  pin(): void {
    if (this.#pinned?.compactedRevision === this.#store.compactedRevision) return;
    this.unpin();
    this.#pinned = this.#store.pinHistory();
  }

  unpin(): void {
    if (this.#pinned === null) return;
    this.#pinned.close();
    this.#pinned = null;
    this.forget();
  }

  /**
   * Returns the changes of whole revisions from `from` on, which must not be compacted. Returns null if that revision
   * is too large to be read at once.
   */
  read(from: Revision): Span | null {
    const { view } = this;
    assert(
      from <= view.revision && from >= view.compactedRevision,
      "the revision is neither compacted nor in the future",
      { from },
    );
    const cached = this.#span;
    if (cached !== null && cached.from <= from && from < cached.next) return cut(cached, from);
    const { changes, next } = view.changesFrom(from < FIRST_CHANGE ? FIRST_CHANGE : from, this.#limit);
    if (next === from) return null;
    this.#span = { from, next, changes: changes.map((kv) => new SharedChange(kv, () => view.previousOf(kv))) };
    return this.#span;
  }

  /** Drops the cached span, when no watcher is catching up or the store was replaced. */
  forget(): void {
    this.#span = null;
  }
}

function cut({ next, changes }: Span, from: Revision): Span {
  const low = partitionPoint(changes, ({ kv }) => kv.modRevision < from);
  return { from, next, changes: low === 0 ? changes : changes.slice(low) };
}
