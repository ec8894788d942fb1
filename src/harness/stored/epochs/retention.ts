/** Decides which checked epochs to delete, so that a long run stays within its disk budget. */
import type { EpochSpan } from "../../model/epochs.ts";

/** A file that several epochs may need. */
interface SharedFile {
  readonly name: string;
  readonly bytes: number;
}

interface KeptEpoch {
  readonly epoch: number;
  readonly untilNs: number;
  readonly bytes: number;
  readonly shared: readonly SharedFile[];
  /** The first epoch with a finding that this one is near; null if there is none. */
  finding: number | null;
}

/**
 * Epochs far from any finding go first, the oldest first. The others follow, the newest first, because later findings
 * tend to be consequences. Those around the first finding stay whatever their size.
 */
export class EpochRetention {
  readonly #budgetBytes: number;
  readonly #kept: KeptEpoch[] = [];
  /** How many kept epochs need each shared file. Its size counts once, until the last of them goes. */
  readonly #users = new Map<string, number>();
  #bytes = 0;
  #firstFinding: number | null = null;
  #lastFinding: number | null = null;

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes;
  }

  /**
   * Adds the epoch that has just been checked, and returns the epochs to delete. `findingNs` is the time of its
   * earliest finding, which may lie in an earlier epoch, or null. A finding keeps the epochs from there to here, and
   * one more on each side.
   */
  add(
    { epoch, untilNs }: EpochSpan,
    bytes: number,
    findingNs: number | null,
    shared: readonly SharedFile[] = [],
  ): readonly number[] {
    const finding = this.#lastFinding === epoch - 1 ? this.#lastFinding : null;
    this.#kept.push({ epoch, untilNs, bytes, shared, finding });
    this.#bytes += bytes;
    for (const file of shared) this.#addUsers(file, 1);
    if (findingNs !== null) {
      this.#firstFinding ??= epoch;
      this.#lastFinding = epoch;
      const first = this.#kept.find((kept) => kept.untilNs > findingNs)?.epoch ?? epoch;
      for (const kept of this.#kept) if (kept.epoch >= first - 1) kept.finding ??= epoch;
    }
    const deleted: number[] = [];
    while (this.#bytes > this.#budgetBytes) {
      const next =
        this.#kept.find(({ finding }) => finding === null) ??
        this.#kept.findLast(({ finding }) => finding !== this.#firstFinding);
      if (next === undefined) break;
      this.#kept.splice(this.#kept.indexOf(next), 1);
      this.#bytes -= next.bytes;
      for (const file of next.shared) this.#addUsers(file, -1);
      deleted.push(next.epoch);
    }
    return deleted;
  }

  /** Whether a kept epoch needs the shared file of this name. */
  needs(name: string): boolean {
    return this.#users.has(name);
  }

  #addUsers({ name, bytes }: SharedFile, change: 1 | -1): void {
    const users = (this.#users.get(name) ?? 0) + change;
    if (!this.needs(name)) this.#bytes += bytes;
    this.#users.set(name, users);
    if (users > 0) return;
    this.#users.delete(name);
    this.#bytes -= bytes;
  }
}
