/** The writes that may fill a gap: requests of unknown outcome, and the ends of leases. */
import type { Call, PutCall } from "../../model/calls.ts";
import { traitsOf } from "../../model/store-traits.ts";
import { comparisons, executedCalls, simpleCalls } from "../index/calls.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { Lease } from "../index/leases.ts";
import { Execution } from "../model/execute.ts";
import { inRange, type Key, type KeyChange, precedes, toValue, UNKNOWN, type Value } from "../model/store.ts";
import { effectsOf } from "./effects.ts";
import type { ObservedChanges } from "./observed.ts";

/** Writes that no response can tell apart. They are used in order of their start, which loses no solution. */
export class CandidateWrite {
  /** The writes as indexes of `IndexedHistory`, and the time from which each can take effect. */
  readonly writers: number[] = [];
  readonly startsNs: number[] = [];
  /** The revisions of those that the log contains. */
  readonly revisions: number[] = [];
  /** The only revision that it can have, or 0. */
  onlyAt = 0;
  /** The request, or the id of the lease that ends. */
  readonly action: Call | string;
  /** The keys that it may put, and those that it may delete. */
  readonly puts: readonly Key[];
  readonly deletes: readonly Key[];
  /** For a compare-and-swap: the mod revision that its key must have. Otherwise UNKNOWN. */
  requires: number = UNKNOWN;
  /** It fails if it reads below this revision, to which the store had been compacted. */
  compacted = 0;

  constructor(action: Call | string, puts: readonly Key[], deletes: readonly Key[]) {
    this.action = action;
    this.puts = puts;
    this.deletes = deletes;
  }

  get used(): number {
    return this.revisions.length;
  }

  /** Whether the history allows one of the writes at `revision`, which existed by `deadlineNs`. */
  mayFill(revision: number, deadlineNs: number): boolean {
    return (this.onlyAt || revision) === revision && (this.startsNs[0] as number) <= deadlineNs;
  }

  /** Whether one of the writes is still unused and had started by `ns`. */
  isAvailable(ns: number): boolean {
    return (this.startsNs[this.used] ?? Number.NaN) <= ns;
  }

  /** What it would change as the write of `revision`, which must be next in the log. `variant` replaces `action`. */
  changesAt(history: IndexedHistory, revision: number, variant?: Call): readonly KeyChange[] {
    const action = variant ?? this.action;
    const writer = this.writers[Math.min(this.used, this.writers.length - 1)] as number;
    if (typeof action === "string")
      return this.deletes.flatMap((key) => (key.current?.lease === action ? key.deletion(revision, writer) : []));
    if (this.requires !== UNKNOWN && variant === undefined) {
      const current = (this.puts[0] ?? this.deletes[0])?.current?.modRevision ?? 0;
      if (current !== this.requires && current !== UNKNOWN) return [];
    }
    const { errors, changes, steps: taken } = new Execution(history.store, revision - 1, writer, action);
    const isCompacted = taken.some(
      (step) => step.kind === "range" && (step.revision || this.compacted) < this.compacted,
    );
    return errors.length === 0 && !isCompacted ? changes : [];
  }
}

export class Candidates {
  /** The writes of unknown outcome. */
  readonly requests: readonly CandidateWrite[];
  /** The start of each write, ascending. */
  readonly startsNs: readonly number[];
  /** The candidates that may change each key, without those in `reserved`. Conditional ones come first. */
  readonly byKey: Map<Key, CandidateWrite[]> = new Map();
  /** For a gap that is pinned to a value: the only write of unknown outcome that has this value. */
  readonly reserved: Map<number, CandidateWrite> = new Map();
  readonly leaseEnds: Map<string, CandidateWrite> = new Map();
  /** The ends of the leases from before the history. They may also delete keys whose lease no response shows. */
  readonly olderLeaseEnds: ReadonlySet<CandidateWrite>;
  /** The keys that one request may delete and put again. */
  readonly recreated: Set<Key> = new Set();
  /** The keys that one request may put and then delete. */
  readonly undone: Set<Key> = new Set();
  /** The keys that a candidate may change together with another key. */
  readonly coupled: Set<Key> = new Set();
  readonly #history: IndexedHistory;
  /** The keys whose value matters even if no response returns it at its own revision. */
  readonly valueSensitive: Set<Key> = new Set();

  constructor(history: IndexedHistory, observed: ObservedChanges, leases: ReadonlyMap<string, Lease>) {
    this.#history = history;
    this.#inspectRequests();
    const requests = this.#requests(observed);
    this.requests = requests;
    const all = [...requests, ...[...leases].map(([id, lease]) => this.#leaseEnd(id, lease))];
    for (const { id, ends } of history.past?.leases ?? [])
      for (const { revision } of ends) this.leaseEnds.get(id)?.revisions.push(revision);
    this.startsNs = all.flatMap(({ startsNs }) => startsNs).sort((a, b) => a - b);
    this.#reserve(all, observed);
    const reserved = new Set(this.reserved.values());
    const isOlderLease = ({ action }: CandidateWrite): boolean =>
      typeof action === "string" && leases.get(action)?.isOlder === true;
    this.olderLeaseEnds = new Set(all.filter(isOlderLease));
    for (const candidate of all.sort((a, b) => Number(isUnconditional(a)) - Number(isUnconditional(b)))) {
      const keys = new Set([...candidate.puts, ...candidate.deletes]);
      for (const key of keys) {
        if (keys.size > 1 || isOlderLease(candidate)) this.coupled.add(key);
        // A pin tells all about such a write, unless the write may delete the key that it has put.
        if (reserved.has(candidate) && keys.size === 1 && !this.undone.has(key)) continue;
        if (!this.byKey.has(key)) this.byKey.set(key, []);
        this.byKey.get(key)?.push(candidate);
      }
    }
  }

  /** Whether one request may both put and delete the key. */
  hasTwoChanges(key: Key): boolean {
    return this.recreated.has(key) || this.undone.has(key);
  }

  #inspectRequests(): void {
    const { store, operations, entries } = this.#history;
    for (let row = 0; row < operations.length; row++)
      if (operations.recreatesKey(row)) this.recreated.add(this.#history.keyOf(operations.key.get(row)));
    for (const { call, result, record } of entries) {
      if (call === null) continue;
      const own = simpleCalls(call);
      const byValue = own.filter((step) =>
        step.kind === "put" ? step.ignoreValue : step.kind === "range" && step.sortTarget === "value",
      );
      for (const range of [...byValue, ...comparisons(call).filter(({ target }) => target === "value")])
        for (const key of store.keysIn(range)) this.valueSensitive.add(key);
      if (record.type !== "call" || record.outcome.kind === "failed") continue;
      for (const { kind, key } of own) {
        if (kind !== "put" || !own.some((step) => step.kind === "delete" && inRange(key, step))) continue;
        const steps = result === null ? [call] : executedCalls(call, result).map(([step]) => step);
        const { rewrites, undoes } = effectsOf(steps, key);
        if (rewrites) this.recreated.add(store.key(key));
        if (undoes) this.undone.add(store.key(key));
      }
    }
  }

  #requests(observed: ObservedChanges): CandidateWrite[] {
    const history = this.#history;
    const { store, operations } = history;
    const unknown: number[] = [];
    for (let i = 0; i < history.length; i++)
      if (i < operations.length ? operations.isUnknown(i) && !operations.isGet(i) : history.outcome(i) === "unknown")
        unknown.push(i);
    const seen = unknown.length === 0 ? new Set() : seenValues(history, observed);
    const classes = new Map<string, CandidateWrite>();
    for (const writer of unknown.sort((a, b) => history.startNs(a) - history.startNs(b))) {
      const { call } = history.call(writer);
      if (call === null || simpleCalls(call).every(({ kind }) => kind === "range")) continue;
      const name = JSON.stringify(call, (_, part: Partial<PutCall> | null) => {
        const key = part?.kind === "put" ? store.key(part.key as string) : null;
        const isHidden =
          key !== null && !this.valueSensitive.has(key) && !seen.has(valueName(key, toValue(part?.value ?? "")));
        return isHidden ? { ...part, value: null } : part;
      });
      const compacted = simpleCalls(call).some((step) => step.kind === "range" && step.revision)
        ? compactedBefore(history, writer)
        : 0;
      let candidate = classes.get(name + compacted);
      if (candidate === undefined) {
        const keysOf = (kind: Call["kind"]): Key[] =>
          simpleCalls(call).flatMap((step) => (step.kind === kind ? store.keysIn(step) : []));
        candidate = new CandidateWrite(call, keysOf("put"), keysOf("delete"));
        const condition = writer < history.operations.length ? history.operations.condition(writer) : undefined;
        if (condition?.target === "mod-revision") candidate.requires = condition.equals;
        candidate.compacted = compacted;
        classes.set(name + compacted, candidate);
      }
      candidate.writers.push(writer);
      candidate.startsNs.push(history.startNs(writer));
    }
    return [...classes.values()];
  }

  /** The expiry or revocation of a lease, which deletes its keys in key order. */
  #leaseEnd(id: string, { keys, origin, revocation, endsFromNs, grants }: Lease): CandidateWrite {
    const history = this.#history;
    const candidate = new CandidateWrite(
      id,
      [],
      [...keys].sort((a, b) => (precedes(a.name, b.name) ? -1 : 1)),
    );
    // A revocation's response does not say whether it created its revision, which depends on the lease's keys.
    if (revocation >= 0) candidate.onlyAt = history.revision(revocation);
    for (let lifetime = 0; lifetime < Math.max(grants, 1); lifetime++) {
      candidate.writers.push(revocation >= 0 ? revocation : origin);
      candidate.startsNs.push(revocation >= 0 ? history.startNs(revocation) : endsFromNs);
    }
    this.leaseEnds.set(id, candidate);
    return candidate;
  }

  /** A value identifies its write only if no other write has it, and none can copy it with `ignoreValue`. */
  #reserve(all: readonly CandidateWrite[], observed: ObservedChanges): void {
    // The candidate that puts each key and value is null if there are several.
    const authors = new Map<string, CandidateWrite | null>();
    const copied = new Set<string>();
    for (const candidate of all)
      for (const step of typeof candidate.action === "string" ? [] : simpleCalls(candidate.action)) {
        if (step.kind !== "put") continue;
        const name = valueName(this.#history.store.key(step.key), toValue(step.value));
        if (step.ignoreValue) copied.add(step.key);
        else
          authors.set(
            name,
            (authors.get(name) ?? candidate) === candidate && authors.get(name) !== null ? candidate : null,
          );
      }
    for (const revision of observed.pinned)
      for (const { key, value } of observed.pins.get(revision) ?? []) {
        const author = copied.has(key.name) ? null : authors.get(valueName(key, value));
        if (author?.writers.length !== 1) continue;
        this.reserved.set(revision, author);
        author.onlyAt ||= revision;
      }
  }
}

/** Whether the candidate is a request without a comparison. */
export function isUnconditional({ action }: CandidateWrite): boolean {
  return typeof action !== "string" && (action.kind !== "txn" || action.compare.length === 0);
}

/** The keys and values, as results of `valueName`, that a response may have from a write of unknown outcome. */
function seenValues(history: IndexedHistory, observed: ObservedChanges): ReadonlySet<string> {
  const seen = new Set([...observed.pins.values()].flat().map(({ key, value }) => valueName(key, value)));
  if (traitsOf(history.recorded.header).profile !== "kubernetes") return seen;
  // Under this profile a prev_kv has no mod revision, so it pins no gap.
  const { contents } = history.events;
  for (let row = 0; row < contents.length; row++) {
    const previous = contents.previous(row);
    if (previous != null) seen.add(valueName(history.keyOf(contents.key.get(row)), history.valueOf(previous.value)));
  }
  return seen;
}

function compactedBefore(history: IndexedHistory, request: number): number {
  const startNs = history.startNs(request);
  const { compactions = [] } = history.recorded;
  return compactions.reduce(
    (to, one) => (one.outcome.kind === "ok" && one.endNs < startNs ? Math.max(to, one.revision) : to),
    history.past?.compacted ?? 0,
  );
}

function valueName(key: Key, value: Value): string {
  return `${typeof value}:${String(value).length}:${value}${key.name}`;
}
