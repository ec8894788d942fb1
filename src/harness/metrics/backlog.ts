/** The acknowledged puts to one range of keys that a watcher may still lack. */
import { partitionPoint } from "../../base/partition-point.ts";

/** Merging puts may overstate an age by this share of it. A week's backlog then has a few thousand entries. */
const AGE_ERROR_MAX = 0.01;

export interface AcknowledgedPut {
  readonly revision: number;
  readonly acknowledgedNs: number;
}

export class Backlog {
  /** Ascending in both fields. */
  #puts: readonly AcknowledgedPut[] = [];

  get length(): number {
    return this.#puts.length;
  }

  /** Adds puts in any order. */
  add(puts: readonly AcknowledgedPut[]): void {
    const kept: AcknowledgedPut[] = [];
    for (const put of this.#puts.concat(puts).sort((a, b) => a.revision - b.revision)) {
      // A watcher that lacks a lower revision lacks this one too, so a later acknowledgement is never the oldest.
      while ((kept.at(-1)?.acknowledgedNs ?? -Infinity) >= put.acknowledgedNs) kept.pop();
      kept.push(put);
    }
    this.#puts = kept;
  }

  /** The earliest acknowledgement of a put above this revision; Infinity if there is none. */
  oldestAfter(seenRevision: number): number {
    const next = partitionPoint(this.#puts, ({ revision }) => revision <= seenRevision);
    return this.#puts[next]?.acknowledgedNs ?? Infinity;
  }

  /** Frees the puts up to `seenRevision`, and merges those of similar age, since a watcher may never catch up. */
  release(seenRevision: number, nowNs: number): void {
    const lacking = this.#puts.filter(({ revision }) => revision > seenRevision);
    const kept: AcknowledgedPut[] = [];
    for (const [i, put] of lacking.entries()) {
      const previous = kept.at(-1);
      // An entry that was merged before stands for puts up to the next entry.
      const latestNs = lacking[i + 1]?.acknowledgedNs ?? nowNs;
      if (previous !== undefined && latestNs - previous.acknowledgedNs <= AGE_ERROR_MAX * (nowNs - latestNs))
        kept[kept.length - 1] = { revision: put.revision, acknowledgedNs: previous.acknowledgedNs };
      else kept.push(put);
    }
    this.#puts = kept;
  }
}
