/**
 * The checker's copy of one machine's Raft log: its base (the snapshot position), the entries after it, and the
 * resulting configuration.
 */
import { equalBytes } from "../../base/bytes.ts";
import type { LogIndex, Term } from "../../base/ids.ts";
import type { ClusterMember, Configuration, Entry, HardState, LogBase } from "../../etcd/model.ts";
import { decodeConfigEntry } from "../../etcd/raft/configuration.ts";
import type { SnapshotRecord } from "../../etcd/wal/record.ts";

/** The log base of a new member, which learns the configuration from a snapshot. */
export const EMPTY_BASE: LogBase = {
  index: 0 as LogIndex,
  term: 0 as Term,
  configuration: { voters: [], learners: [] },
};

/** One unit of writing and syncing in the WAL. */
export interface Batch {
  readonly snapshot: Pick<SnapshotRecord, "kind" | "base"> | null;
  readonly hardState: HardState | null;
  readonly entries: readonly Entry[];
}

interface Configured {
  readonly index: number;
  readonly configuration: Configuration;
}

export class KnownLog {
  #base: LogBase = EMPTY_BASE;
  #entries: Entry[] = [];
  /** The configurations set by the entries, in log order. */
  #configured: Configured[] = [];

  constructor(base: LogBase, entries: readonly Entry[] = []) {
    this.#base = base;
    this.#add(entries);
  }

  get base(): LogBase {
    return this.#base;
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length;
  }

  /** The latest configuration in the log, committed or not. */
  get configuration(): Configuration {
    return this.#configured.at(-1)?.configuration ?? this.#base.configuration;
  }

  /** The configuration changes after the base. */
  get configured(): readonly Configured[] {
    return this.#configured;
  }

  /** The entry at `index`; undefined at or before the base. */
  at(index: number): Entry | undefined {
    return this.#entries[index - this.#base.index - 1];
  }

  termAt(index: number): number | undefined {
    return index === this.#base.index ? this.#base.term : this.at(index)?.term;
  }

  /** The configuration in effect at `index`, which must not be before the base. */
  configurationAt(index: number): Configuration {
    return this.#configured.findLast((each) => each.index <= index)?.configuration ?? this.#base.configuration;
  }

  copy(): KnownLog {
    const copy = new KnownLog(this.#base);
    copy.#entries = [...this.#entries];
    copy.#configured = [...this.#configured];
    return copy;
  }

  apply({ snapshot, entries }: Pick<Batch, "snapshot" | "entries">): void {
    if (snapshot !== null) this.#applySnapshot(snapshot);
    const [first] = entries;
    if (first === undefined) return;
    this.#entries.length = Math.min(this.#entries.length, first.index - this.#base.index - 1);
    this.#configured = this.#configured.filter(({ index }) => index < first.index);
    this.#add(entries);
  }

  /** A received snapshot replaces the whole log; a local one only compacts its prefix. */
  #applySnapshot({ kind, base }: NonNullable<Batch["snapshot"]>): void {
    if (kind === "received") {
      this.#entries = [];
      this.#configured = [];
    } else {
      this.#entries.splice(0, base.index - this.#base.index);
      this.#configured = this.#configured.filter(({ index }) => index > base.index);
    }
    this.#base = base;
  }

  #add(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#entries.push(entry);
      if (entry.kind !== "config") continue;
      this.#configured.push({ index: entry.index, configuration: decodeConfigEntry(entry).configuration });
    }
  }
}

/**
 * Whether two log entries are equal. Compares by identity first, because the simulated network delivers the same
 * object.
 */
export function isSameEntry(one: Entry | undefined, other: Entry | undefined): boolean {
  if (one === other) return true;
  if (one === undefined || other === undefined) return false;
  return one.term === other.term && one.kind === other.kind && equalBytes(one.data, other.data);
}

export function isSameLog(one: KnownLog, other: KnownLog): boolean {
  if (!isSameBase(one.base, other.base) || one.lastIndex !== other.lastIndex) return false;
  for (let index = one.base.index + 1; index <= one.lastIndex; index++)
    if (!isSameEntry(one.at(index), other.at(index))) return false;
  return true;
}

export function spanOf({ base, lastIndex }: KnownLog): string {
  return `entries ${base.index + 1} to ${lastIndex}`;
}

export function isSameBase(one: LogBase, other: LogBase): boolean {
  return (
    one.index === other.index && one.term === other.term && isSameConfiguration(one.configuration, other.configuration)
  );
}

export function configurationOf(members: readonly ClusterMember[]): Configuration {
  const idsOf = (isLearner: boolean) => members.filter((each) => each.isLearner === isLearner).map(({ id }) => id);
  return { voters: idsOf(false), learners: idsOf(true) };
}

export function isSameConfiguration(one: Configuration, other: Configuration): boolean {
  return one.voters.join() === other.voters.join() && one.learners.join() === other.learners.join();
}
