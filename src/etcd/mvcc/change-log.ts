/** Reads the store by revision instead of by key: the changes that watchers catch up on, and their previous values. */
import { assert } from "../../base/assert.ts";
import { bytesAfter } from "../../base/bytes.ts";
import type { Revision } from "../../base/ids.ts";
import type { KeyValue } from "../backend/backend.ts";
import type { StoredKeyValue } from "../model.ts";
import type { KeyIndex } from "./key-index.ts";
import { mainOf, revisionKey, subOf } from "./revision-key.ts";
import { KEY_BUCKET, readChange, type StoreStorage } from "./storage.ts";
import type { ChangeSpan, HistoryView, RevisionReader, SpanLimit, StoreView } from "./view.ts";

export interface ChangeSource {
  readonly store: Pick<StoreView, "revision" | "get">;
  /** Throws while the store is detached. */
  loaded(): { readonly storage: StoreStorage; readonly index: KeyIndex };
  /** See `Compaction.pin`. */
  pin(compacted: Revision): () => void;
}

/** The changes since one compacted revision. To read them after a later compaction, the caller must pin them. */
export class ChangeLog implements HistoryView {
  readonly compactedRevision: Revision;
  readonly #source: ChangeSource;

  constructor(source: ChangeSource, compactedRevision: Revision) {
    this.#source = source;
    this.compactedRevision = compactedRevision;
  }

  get revision(): Revision {
    return this.#source.store.revision;
  }

  changesFrom(revision: Revision, limit: SpanLimit): ChangeSpan {
    assert(revision >= this.compactedRevision, "history goes back to the compacted revision", { revision });
    const end = (this.revision + 1) as Revision;
    const found = this.#records(revisionKey(revision, 0, false), end, limit.changes, limit.bytes);
    const last = found.at(-1);
    if (last === undefined) return { changes: [], next: Math.max(revision, end) as Revision };
    // The limit may have cut the last revision short. Read the rest of it, however large.
    const next = (mainOf(last.key) + 1) as Revision;
    const { changes = Number.POSITIVE_INFINITY, bytes = Number.POSITIVE_INFINITY } = limit.rest ?? {};
    const rest = this.#records(bytesAfter(last.key), next, changes, bytes);
    const restBytes = rest.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    if (rest.length < changes && restBytes < bytes)
      return { changes: this.#decode(rest.length === 0 ? found : [...found, ...rest]), next };
    const before = found.filter(({ key }) => mainOf(key) < next - 1);
    return { changes: this.#decode(before), next: (next - 1) as Revision };
  }

  readRevision(revision: Revision): RevisionReader {
    const { compactedRevision } = this;
    assert(revision >= compactedRevision && revision <= this.revision, "history holds committed revisions", {
      revision,
    });
    let from = revisionKey(revision, 0, false);
    return {
      next: ({ changes, bytes }) => {
        const found = this.#records(from, revision + 1, changes, bytes);
        const last = found.at(-1);
        if (last === undefined) return null;
        from = bytesAfter(last.key);
        return this.#decode(found);
      },
      previousOf: (change) => this.previousOf(change),
      close: this.#source.pin(compactedRevision),
    };
  }

  previousOf(change: StoredKeyValue): StoredKeyValue | null {
    const at = (change.modRevision - 1) as Revision;
    if (change.version === 1 || at < this.compactedRevision) return null;
    return this.#source.store.get(change.key, at);
  }

  /** The records from the key `from` up to the revision `end`, which is excluded. */
  #records(from: Uint8Array, end: number, limit: number, maxBytes: number): readonly KeyValue[] {
    return this.#source.loaded().storage.range(KEY_BUCKET, { from, to: revisionKey(end, 0, false), limit, maxBytes });
  }

  #decode(records: readonly KeyValue[]): readonly StoredKeyValue[] {
    return records.filter((each) => !this.#isRemovable(each)).map(readChange);
  }

  /** Whether the change was superseded within the compacted revision itself, so that compaction removes it. */
  #isRemovable(change: KeyValue): boolean {
    if (mainOf(change.key) !== this.compactedRevision) return false;
    const { index } = this.#source.loaded();
    const slot = index.get(readChange(change).key);
    const last = slot === null ? null : index.table.changeAt(slot, this.compactedRevision);
    return last?.sub !== subOf(change.key);
  }
}
