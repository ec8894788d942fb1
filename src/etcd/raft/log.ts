/**
 * The in-memory Raft log: the entries after the last snapshot, and how far they are persisted, committed and applied.
 */
import { assert } from "../../base/assert.ts";
import type { LogIndex, Term } from "../../base/ids.ts";
import type { Configuration, Entry, LogBase, LogConflict } from "../model.ts";
import { ConfigurationHistory } from "./configuration.ts";
import type { LogPosition, RaftMutationPoints } from "./mutation-points.ts";

export function plus(index: LogIndex, count: number): LogIndex {
  const sum = index + count;
  assert(Number.isSafeInteger(sum) && sum >= 0, "an index is a safe natural number", { index, count });
  return sum as LogIndex;
}

/** A log as read from disk at startup. */
export interface RestoredLog {
  readonly base: LogBase;
  /** Contiguous entries, starting right after the base. */
  readonly entries: readonly Entry[];
  readonly committed: LogIndex;
  readonly applied: LogIndex;
}

/**
 * The entries after the base (a snapshot's index, or 0), the configurations among them, and four indexes:
 *
 *   base <= applied <= min(committed, persisted)      applied: given to the driver to apply
 *   persisted <= handedOut <= lastIndex               handedOut: given to the driver to persist
 *   committed <= lastIndex                            committed may be ahead of persisted
 *
 * Uncommitted entries may be overwritten. `persisted` and `handedOut` then fall back to the last entry kept.
 */
export class RaftLog {
  readonly #mutationPoints: RaftMutationPoints;
  #base: LogPosition;
  #entries: Entry[];
  #history: ConfigurationHistory;
  #committed: LogIndex;
  #persisted: LogIndex;
  #handedOut: LogIndex;
  #applied: LogIndex;
  #conflict: LogConflict | null = null;

  /** The restored entries come from this member's disk, so they count as persisted. */
  constructor({ base, entries, committed, applied }: RestoredLog, mutationPoints: RaftMutationPoints) {
    this.#mutationPoints = mutationPoints;
    this.#base = { index: base.index, term: base.term };
    this.#entries = [];
    this.#history = new ConfigurationHistory(base.index, base.configuration);
    for (const entry of entries) this.append(entry);
    this.#persisted = this.lastIndex;
    this.#handedOut = this.lastIndex;
    this.#committed = committed;
    this.#applied = applied;
    this.#check();
  }

  /** The last compacted entry, or index 0 if the log was never compacted. */
  get base(): LogPosition {
    return this.#base;
  }

  get lastIndex(): LogIndex {
    return (this.#base.index + this.#entries.length) as LogIndex;
  }

  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#base.term;
  }

  get last(): LogPosition {
    return { index: this.lastIndex, term: this.lastTerm };
  }

  get committed(): LogIndex {
    return this.#committed;
  }

  get persisted(): LogIndex {
    return this.#persisted;
  }

  get handedOut(): LogIndex {
    return this.#handedOut;
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  /** The configuration in effect: the latest in the log, committed or not (dissertation, section 4.1). */
  get configuration(): Configuration {
    return this.#history.latest;
  }

  /** The index of the latest config entry, or of the base if there is none. */
  get configurationIndex(): LogIndex {
    return this.#history.latestIndex;
  }

  /** The configuration before the one in effect, or null if it was compacted. */
  get previousConfiguration(): Configuration | null {
    return this.#history.previous;
  }

  /** The highest index that may be applied: committed, and synced locally (docs/internals/decisions.md, D3). */
  get applicable(): LogIndex {
    return Math.min(this.#committed, this.#persisted) as LogIndex;
  }

  /** The term of the entry at `index`, which may be the base. Null if the index is compacted or past the end. */
  termAt(index: LogIndex): Term | null {
    assert(index >= 0, "an index is not negative", { index });
    if (index === this.#base.index) return this.#base.term;
    return this.#entries[index - this.#base.index - 1]?.term ?? null;
  }

  /** The snapshot metadata (term and configuration) for `index`, or null if the index is not in the log. */
  baseAt(index: LogIndex): LogBase | null {
    const term = this.termAt(index);
    return term === null ? null : { index, term, configuration: this.#history.at(index) };
  }

  /** Entries from `from` on: at least one, and as many as stay within `maxBytes` of data. Empty beyond the end. */
  slice(from: LogIndex, maxBytes: number): readonly Entry[] {
    assert(from > this.#base.index, "a slice starts after the base", { from, base: this.#base.index });
    const start = from - this.#base.index - 1;
    let bytes = 0;
    let end = start;
    for (; end < this.#entries.length; end++) {
      bytes += (this.#entries[end] as Entry).data.length;
      if (bytes > maxBytes && end > start) break;
    }
    return this.#entries.slice(start, end);
  }

  /** Bytes of data in the entries after `from`, up to and including `to`. */
  bytesBetween(from: LogIndex, to: LogIndex): number {
    const { index: base } = this.#base;
    assert(base <= from && from <= to && to <= this.lastIndex, "a range lies inside the log", { base, from, to });
    let bytes = 0;
    for (let position = from - base; position < to - base; position++)
      bytes += (this.#entries[position] as Entry).data.length;
    return bytes;
  }

  /** The lowest index such that the entries after it, up to `to`, hold at most `maxBytes` of data. */
  startWithin(to: LogIndex, maxBytes: number): LogIndex {
    const { index: base } = this.#base;
    assert(base <= to && to <= this.lastIndex, "a range ends inside the log", { base, to, last: this.lastIndex });
    let start = to - base;
    for (let bytes = 0; start > 0; start--) {
      bytes += (this.#entries[start - 1] as Entry).data.length;
      if (bytes > maxBytes) break;
    }
    return (base + start) as LogIndex;
  }

  /** Appends an entry at the end. Never overwrites (Leader Append-Only, Raft, figure 3). */
  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, "entries are contiguous", { index: entry.index, last: this.lastIndex });
    assert(entry.term >= this.lastTerm, "terms never fall along a log", { term: entry.term, last: this.lastTerm });
    this.#entries.push(entry);
    this.#history.append(entry);
  }

  /**
   * Appends a leader's entries on a follower. Returns null if `previous` does not match, otherwise the last index known
   * to match the leader's log. Matching entries are kept; the first conflicting one and all after it are replaced.
   */
  tryAppend(previous: LogPosition, entries: readonly Entry[]): LogIndex | null {
    // Compacted entries were committed, so they match any leader's log.
    if (previous.index < this.#base.index) {
      const rest = entries.filter((entry) => entry.index > this.#base.index);
      return rest.length === 0 ? this.#base.index : this.tryAppend(this.#base, rest);
    }
    if (!this.#mutationPoints.matches(this.termAt(previous.index), previous.term)) {
      assert(previous.index > this.#committed, "no leader contradicts a committed entry", { ...previous });
      return null;
    }
    for (const [offset, entry] of entries.entries()) {
      assert(entry.index === previous.index + 1 + offset, "entries follow one another", { offset, previous });
      const own = this.termAt(entry.index);
      if (own !== null && !this.#mutationPoints.conflicts(own, entry.term)) continue;
      if (own !== null) this.#truncate({ index: entry.index, existingTerm: own, conflictingTerm: entry.term });
      this.append(entry);
    }
    return plus(previous.index, entries.length);
  }

  /**
   * Returns the last position at or before `index` whose term is at most `term`: where two logs may still agree. If
   * that is compacted, returns an index below the base, with term 0.
   */
  findConflictByTerm(index: LogIndex, term: Term): LogPosition {
    const { index: base } = this.#base;
    for (let at = Math.min(index, this.lastIndex) as LogIndex; at >= base; at = plus(at, -1)) {
      const own = this.termAt(at) as Term;
      if (own <= term) return { index: at, term: own };
    }
    return { index: Math.min(index, base - 1) as LogIndex, term: 0 as Term };
  }

  /** Commits up to `index`; never moves back. */
  commitTo(index: LogIndex): void {
    if (index <= this.#committed) return;
    assert(index <= this.lastIndex, "the commit index is within the log", { index, last: this.lastIndex });
    this.#committed = index;
  }

  /** Returns the entries not yet given to the driver to persist, and marks them as handed out. */
  takeEntriesToPersist(): readonly Entry[] {
    if (this.#handedOut === this.lastIndex) return [];
    const entries = this.#entries.slice(this.#handedOut - this.#base.index);
    this.#handedOut = this.lastIndex;
    return entries;
  }

  /** The driver has synced everything up to `index`. */
  persistedTo(index: LogIndex): void {
    const handedOut = this.#handedOut;
    assert(index <= handedOut, "only entries that were handed out are reported as synced", { index, handedOut });
    if (index > this.#persisted) this.#persisted = index;
  }

  /** Returns the entries that have become applicable since the last call. */
  takeEntriesToApply(): readonly Entry[] {
    const end = this.applicable;
    if (end <= this.#applied) return [];
    const entries = this.#entries.slice(this.#applied - this.#base.index, end - this.#base.index);
    this.#applied = end;
    return entries;
  }

  /** Discards the entries up to `index`, which must be applied. Does nothing if they are already compacted. */
  compact(index: LogIndex): void {
    if (index <= this.#base.index) return;
    assert(index <= this.#applied, "only applied entries are compacted", { index, applied: this.#applied });
    const term = this.termAt(index);
    assert(term !== null, "an applied entry is in the log", { index });
    this.#entries = this.#entries.slice(index - this.#base.index);
    this.#base = { index, term };
    this.#history.compact(index);
    this.#check();
  }

  /**
   * Replaces the log with a snapshot beyond the commit index. The driver must persist its record before any later
   * entry.
   */
  restore(snapshot: LogBase): void {
    const { index, term, configuration } = snapshot;
    assert(index > this.#committed, "a snapshot never takes back what is committed", {
      index,
      committed: this.#committed,
    });
    this.#base = { index, term };
    this.#entries = [];
    this.#history = new ConfigurationHistory(index, configuration);
    this.#committed = index;
    this.#persisted = index;
    this.#handedOut = index;
    this.#applied = index;
    this.#check();
  }

  /** Returns the last conflict at which the log was truncated since the previous call, or null. */
  takeConflict(): LogConflict | null {
    const conflict = this.#conflict;
    this.#conflict = null;
    return conflict;
  }

  #truncate(conflict: LogConflict): void {
    const from = conflict.index;
    this.#conflict = conflict;
    assert(from > this.#committed, "a committed entry is never replaced", { from, committed: this.#committed });
    this.#entries.length = from - this.#base.index - 1;
    this.#history.truncate(from);
    this.#handedOut = Math.min(this.#handedOut, from - 1) as LogIndex;
    this.#persisted = Math.min(this.#persisted, from - 1) as LogIndex;
    this.#check();
  }

  #check(): void {
    const [base, applied, committed, persisted] = [this.#base.index, this.#applied, this.#committed, this.#persisted];
    const marks = { base, applied, committed, persisted, last: this.lastIndex };
    assert(base <= applied, "no entry is compacted before it is applied", marks);
    assert(applied <= this.applicable, "applied entries are committed and persisted", marks);
    assert(committed <= this.lastIndex, "committed entries are in the log", marks);
    assert(persisted <= this.#handedOut, "persisted entries were handed out", marks);
  }
}
