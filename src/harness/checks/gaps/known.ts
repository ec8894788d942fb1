/**
 * What the history itself says about each gap: its possible writers, the keys that it changes, and their values and
 * leases. This module never reads the log or a choice of the search, so each of its answers holds in every log that
 * explains the history.
 *
 * A pin shows less than it seems to. A create revision shows that some write created the key, but not which. A value
 * may have several writers. A watch event may be followed by another change of its key in the same revision.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { PutCall } from "../../model/calls.ts";
import { executedCalls, simpleCalls } from "../index/calls.ts";
import { type Fact, FIELDS, type Field, isEventFact } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { Lease } from "../index/leases.ts";
import type { RevisionClock } from "../index/revision-clock.ts";
import { type Key, toValue, UNKNOWN } from "../model/store.ts";
import type { Candidates, CandidateWrite } from "./candidates.ts";
import { type Effects, effectsOf } from "./effects.ts";
import { type LeaseEnd, leaseEndsOf } from "./lease-ends.ts";
import type { ObservedChanges } from "./observed.ts";
import type { OlderKeys } from "./older-keys.ts";
import { type Proven, proven } from "./proven.ts";

interface Evidence {
  readonly history: IndexedHistory;
  readonly clock: RevisionClock;
  readonly observed: ObservedChanges;
  readonly leases: ReadonlyMap<string, Lease>;
  readonly candidates: Candidates;
  readonly olderKeys: OlderKeys;
}

/** The gaps in which the candidates may put a key, or may delete it. */
interface Reach {
  /** The first gap that a candidate without a fixed revision may fill. */
  readonly from: number;
  /** The revisions of the others, in order. */
  readonly fixed: readonly number[];
}

const PLAIN_PUT: Effects = { updates: true, rewrites: false, undoes: false };

export class KnownGaps {
  readonly leaseEnds: ReadonlyMap<string, LeaseEnd>;
  /** The gaps that are pinned to each key, in order. */
  readonly pinnedByKey: Map<Key, number[]> = new Map();
  readonly #evidence: Evidence;
  readonly #leasedKeys = new Set<Key>();
  readonly #writers = new Map<number, readonly CandidateWrite[]>();
  readonly #effects = new Map<string, Effects>();
  readonly #reaches = new Map<Key, readonly [puts: Reach, deletes: Reach]>();

  constructor(evidence: Evidence) {
    const { history, leases, clock, observed } = evidence;
    this.#evidence = evidence;
    this.leaseEnds = leaseEndsOf(history, leases, clock);
    for (const { keys } of leases.values()) for (const key of keys) this.#leasedKeys.add(key);
    for (const gap of observed.pinned)
      for (const { key } of observed.pins.get(gap) ?? []) {
        const own = this.pinnedByKey.get(key) ?? [];
        if (own.at(-1) !== gap) own.push(gap);
        this.pinnedByKey.set(key, own);
      }
  }

  /** The number of gaps above `from` and up to `to` of which no change is known. */
  openBetween(from: number, to: number): number {
    const { history, observed, clock } = this.#evidence;
    const last = Math.min(to, clock.lastRevision);
    if (last <= from) return 0;
    return history.gapsBetween(from, last) - observed.pinnedThrough(last) + observed.pinnedThrough(from);
  }

  /** A list that has every possible writer of a pinned gap, and is cheap to get. */
  candidatesFor(gap: number): readonly CandidateWrite[] {
    const { observed, candidates, olderKeys } = this.#evidence;
    const reserved = candidates.reserved.get(gap);
    if (reserved !== undefined) return [reserved];
    const [{ key, kind }] = observed.pins.get(gap) as [Fact];
    const own = candidates.byKey.get(key) ?? [];
    const mayExpire = kind === "delete" && olderKeys.mayExpireAt(key, gap);
    return mayExpire ? [...new Set([...own, ...candidates.olderLeaseEnds])] : own;
  }

  /** The candidates that may have filled a pinned gap: they had started, and have a step for each of its pins. */
  writersOf(gap: number): readonly CandidateWrite[] {
    const { observed, candidates, clock, olderKeys } = this.#evidence;
    let writers = this.#writers.get(gap);
    if (writers !== undefined) return writers;
    const pins = observed.pins.get(gap) ?? [];
    const deadlineNs = clock.deadlineNs(gap);
    const mayMake = (candidate: CandidateWrite, pin: Fact): boolean => {
      if (pin.kind === "put") return candidate.puts.includes(pin.key) && putsMatching(candidate, pin).length > 0;
      if (candidate.deletes.includes(pin.key)) return true;
      return candidates.olderLeaseEnds.has(candidate) && olderKeys.mayExpireAt(pin.key, gap);
    };
    writers = this.candidatesFor(gap).filter(
      (one) => one.mayFill(gap, deadlineNs) && pins.every((pin) => mayMake(one, pin)),
    );
    this.#writers.set(gap, writers);
    return writers;
  }

  /** Whether a gap above `from` and up to `to` may be the end of a lease that no response shows on the key. */
  mayExpire(key: Key, from: number, to: number): boolean {
    const { history, clock, olderKeys } = this.#evidence;
    const { above, through } = olderKeys.expirySpan(key);
    const first = Math.max(from, above, history.initialRevision);
    return history.gapsBetween(first, Math.min(to, through, clock.lastRevision)) > 0;
  }

  /** Whether a response or event shows that `gap` put the key, or that it deleted the key. */
  hasChange(key: Key, gap: number, kind: "put" | "delete"): Proven {
    return proven(this.#pin(key, gap, kind) !== undefined);
  }

  /** Whether any request, or the state from before the history, may have attached the key to a lease. */
  mayHaveLease(key: Key): boolean {
    return this.#leasedKeys.has(key) || this.#evidence.olderKeys.stateOf(key) !== null;
  }

  /**
   * Whether `gap` puts `key` on a lease that cannot exist then. Either a response shows the lease, or every step that
   * can have made the put names such a lease.
   */
  putsOnDeadLease(key: Key, gap: number): Proven {
    const pin = this.#pin(key, gap, "put");
    if (pin === undefined) return false;
    const isDead = (writer: CandidateWrite, step: PutCall): boolean =>
      this.isLeaseDead(pin.lease ?? step.lease ?? "", gap, writer.startsNs[0] as number);
    const writers = this.writersOf(gap);
    if (writers.length === 0) return this.isLeaseDead(pin.lease ?? "", gap, 0);
    return proven(writers.every((writer) => putsMatching(writer, pin).every((step) => isDead(writer, step))));
  }

  /** Whether `gap` puts `key` on the lease `id`, by a response or by every step that can have made the put. */
  putsOnLease(key: Key, gap: number, id: string): Proven {
    const pin = this.#pin(key, gap, "put");
    if (pin === undefined) return false;
    const leases = pin.lease === null ? this.#leasesOfWriters(pin) : new Set([pin.lease]);
    return proven(leases.size === 1 && leases.has(id));
  }

  /**
   * Whether the lease cannot exist for a write of `revision` that started at `startNs`: it had not been granted by the
   * time that revision existed, or a response had shown its end. An id that is granted again may be alive at any time.
   */
  isLeaseDead(id: string, revision: number, startNs: number): Proven {
    const { leases, clock } = this.#evidence;
    const lease = leases.get(id);
    if (lease === undefined || lease.grants > 1) return false;
    if (lease.grantedNs > Math.min(clock.deadlineNs(revision), Number.MAX_VALUE)) return proven(true);
    const end = this.leaseEnds.get(id);
    return proven(end !== undefined && (revision > end.revision || startNs > end.byNs));
  }

  /**
   * Whether two logs that agree on the key's existence and on `fields` at revision `from` also agree on them at `to`.
   * An acknowledged write has the same effect in both, so only the gaps in between matter.
   */
  areChangesKnown(key: Key, from: number, to: number, fields: readonly Field[]): Proven {
    const last = Math.min(to, this.#evidence.clock.lastRevision);
    if (last <= from) return proven(true);
    if (this.mayExpire(key, from, last)) return false;
    if (this.#mayChangeUnseen(key, false, from, last) || this.#mayChangeUnseen(key, true, from, last)) return false;
    const own = this.pinnedByKey.get(key) ?? [];
    for (let at = partitionPoint(own, (gap) => gap <= from); (own[at] ?? Infinity) <= last; at++)
      if (!this.isChangeKnown(key, own[at] as number, fields)) return false;
    return proven(true);
  }

  /** Whether every writer that fits the pins of `gap`, one of which is about `key`, has the same effect on `fields`. */
  isChangeKnown(key: Key, gap: number, fields: readonly Field[] = FIELDS): Proven {
    const put = this.#pin(key, gap, "put");
    const deletion = this.#pin(key, gap, "delete");
    if (put === undefined) return proven(deletion !== undefined && this.#endsRevision(deletion));
    if (!this.#endsRevision(put)) return false;
    const isKnown = (field: Field): boolean => {
      if (field === "value") return put.value !== UNKNOWN;
      if (field === "lease")
        return put.lease !== null || !this.mayHaveLease(key) || this.#leasesOfWriters(put).size < 2;
      const { updates, rewrites } = this.effectsAt(key, gap);
      return deletion !== undefined || !(updates && rewrites);
    };
    return proven(fields.every(isKnown));
  }

  /**
   * What the fact shows of the state in which its revision leaves the key, or null if nothing. Only a watch event can
   * show a change that the same revision overwrites.
   */
  atEndOfRevision(fact: Fact): Fact | null {
    const { history, candidates } = this.#evidence;
    if (!candidates.hasTwoChanges(fact.key) || !isEventFact(history, fact)) return fact;
    if (!this.#endsRevision(fact)) return null;
    // A delete that may follow a put of the same revision does not show that the key existed before.
    return fact.kind === "delete" && this.effectsAt(fact.key, fact.modRevision).undoes
      ? { ...fact, kind: "clear" }
      : fact;
  }

  /** What the write of `revision` may do to the key: an acknowledged write, or any writer of a pinned gap. */
  effectsAt(key: Key, revision: number): Effects {
    const { history, candidates, observed } = this.#evidence;
    if (!candidates.hasTwoChanges(key)) return PLAIN_PUT;
    const writer = history.writerOf(revision);
    if (writer >= history.operations.length) {
      const { call, result } = history.call(writer);
      const steps = call === null || result === null ? [] : executedCalls(call, result).map(([step]) => step);
      return effectsOf(steps, key.name);
    }
    if (writer >= 0)
      return history.operations.recreatesKey(writer) ? { updates: false, rewrites: true, undoes: false } : PLAIN_PUT;
    // Every watcher's event asks again, and a gap of a hot key may have thousands of writers.
    const name = `${revision} ${key.name}`;
    let effects = this.#effects.get(name);
    if (effects !== undefined) return effects;
    const all = (observed.pins.has(revision) ? this.writersOf(revision) : []).flatMap(({ action, puts }) =>
      typeof action === "string" || !puts.includes(key) ? [] : effectsOf([action], key.name),
    );
    effects = {
      updates: all.some(({ updates }) => updates),
      rewrites: all.some(({ rewrites }) => rewrites),
      undoes: all.some(({ undoes }) => undoes),
    };
    this.#effects.set(name, effects);
    return effects;
  }

  /**
   * Whether no change of the other kind can follow this put or delete in its revision: no writer has such a step, or a
   * watch would have delivered that change. A compaction hides only changes that are overwritten.
   */
  #endsRevision({ key, kind, modRevision: revision }: Fact): boolean {
    const { history, observed } = this.#evidence;
    const { rewrites, undoes } = this.effectsAt(key, revision);
    if (!(kind === "put" ? undoes : rewrites)) return true;
    const isWatched = history.isGap(revision) && observed.isWatched(key, kind === "put", revision, revision);
    return isWatched && this.#pin(key, revision, kind === "put" ? "delete" : "put") === undefined;
  }

  /** Whether a gap above `from` and up to `to` that has no pin of `key` may put (or delete) it. */
  #mayChangeUnseen(key: Key, isDelete: boolean, from: number, to: number): boolean {
    const { history, observed, candidates } = this.#evidence;
    const reach = this.#reachOf(key)[isDelete ? 1 : 0];
    const mayChange = (gap: number): boolean => {
      const pins = observed.pins.get(gap);
      if (pins === undefined) return true;
      if (pins.some((pin) => pin.key === key)) return false;
      return this.writersOf(gap).some(({ puts, deletes }) => (isDelete ? deletes : puts).includes(key));
    };
    for (let at = partitionPoint(reach.fixed, (gap) => gap <= from); (reach.fixed[at] ?? Infinity) <= to; at++) {
      const gap = reach.fixed[at] as number;
      if (history.isGap(gap) && !observed.isWatched(key, isDelete, gap, gap) && mayChange(gap)) return true;
    }
    for (const { first, last } of observed.unwatched(key, isDelete, Math.max(from + 1, reach.from), to)) {
      if (this.openBetween(first - 1, last) > 0) return true;
      // A gap that is pinned to other keys changes this key only if one write has steps for both.
      if (!candidates.coupled.has(key)) continue;
      for (let at = observed.pinnedThrough(first - 1); (observed.pinned[at] ?? Infinity) <= last; at++)
        if (mayChange(observed.pinned[at] as number)) return true;
    }
    return false;
  }

  #reachOf(key: Key): readonly [puts: Reach, deletes: Reach] {
    const { candidates, clock, history } = this.#evidence;
    const reachOf = (kind: "puts" | "deletes"): Reach => {
      const own = (candidates.byKey.get(key) ?? []).filter((candidate) => candidate[kind].includes(key));
      const startNs = own.reduce((ns, one) => (one.onlyAt ? ns : Math.min(ns, one.startsNs[0] as number)), Infinity);
      const before = Math.max(clock.revisionBefore(startNs), history.initialRevision);
      const fixed = own.flatMap(({ onlyAt }) => onlyAt || []).sort((a, b) => a - b);
      return { from: Number.isFinite(startNs) ? before + 1 : Infinity, fixed };
    };
    const both = this.#reaches.get(key) ?? ([reachOf("puts"), reachOf("deletes")] as const);
    this.#reaches.set(key, both);
    return both;
  }

  /** The leases that the possible writers of a pinned put name. Null stands for `ignoreLease`. */
  #leasesOfWriters(pin: Fact): ReadonlySet<string | null> {
    const steps = this.writersOf(pin.modRevision).flatMap((writer) => putsMatching(writer, pin));
    return new Set(steps.map(({ ignoreLease, lease = "" }) => (ignoreLease ? null : lease)));
  }

  #pin(key: Key, gap: number, kind: "put" | "delete"): Fact | undefined {
    return this.#evidence.observed.pins.get(gap)?.find((pin) => pin.key === key && pin.kind === kind);
  }
}

/** The steps of a candidate that can have made a pinned put. */
function putsMatching({ action }: CandidateWrite, { key, value, lease }: Fact): PutCall[] {
  return (typeof action === "string" ? [] : simpleCalls(action)).filter(
    (step): step is PutCall =>
      step.kind === "put" &&
      step.key === key.name &&
      (value === UNKNOWN || step.ignoreValue === true || toValue(step.value) === value) &&
      (lease === null || step.ignoreLease === true || (step.lease ?? "") === lease),
  );
}
