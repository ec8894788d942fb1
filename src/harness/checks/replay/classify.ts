/** Names the class of anomaly behind a wrong state or an unexplained revision, and finds the requests that prove it. */
import { formatRoughDuration } from "../../model/format.ts";
import type { Gaps } from "../gaps/gaps.ts";
import { simpleCalls } from "../index/calls.ts";
import { isSameState } from "../model/difference.ts";
import { type Key, type KeyChange, type KeyState, toValue, UNKNOWN, type Value } from "../model/store.ts";
import type { Unexplained } from "../search/unexplained.ts";
import { mismatchText, stateText } from "../steps.ts";
import type { Explanation } from "./anomaly.ts";

/** How many later changes of a key are searched for a sign that a write survived. */
const LATER_CHANGES_MAX = 100;

export class Classifier {
  readonly #gaps: Gaps;
  /** For each change of the log, the highest revision at which a read showed it correctly. */
  readonly #readAt: Float64Array;
  /** The same for the changes of the past that the log leaves out, above the floor. */
  readonly #pastReadAt = new Map<KeyChange, number>();
  #puts: Map<Value, number[]> | null = null;

  constructor(gaps: Gaps) {
    this.#gaps = gaps;
    this.#readAt = new Float64Array(gaps.history.store.log.length);
  }

  noteRead(change: KeyChange, revision: number): void {
    if (this.#lastRead(change) >= revision) return;
    if (change.index >= 0) this.#readAt[change.index] = revision;
    else if (change.modRevision > this.#gaps.history.floor) this.#pastReadAt.set(change, revision);
  }

  #lastRead(change: KeyChange): number {
    return (change.index >= 0 ? this.#readAt[change.index] : this.#pastReadAt.get(change)) ?? 0;
  }

  /** Explains a response that shows `key` as `got` at `revision`. */
  state(key: Key, revision: number, got: KeyState | null): Explanation {
    const expected = key.lastChange(revision);
    if (got !== null && got.modRevision > revision) {
      const reason = `revision ${got.modRevision} is later than the revision ${revision} that it read`;
      return { class: "future read", reason, against: this.#gaps.history.writerOf(got.modRevision) };
    }
    const original = got === null ? null : key.at(got.modRevision);
    if (got !== null && (original === null || original.modRevision !== got.modRevision || !isSameValue(original, got)))
      return this.#unlogged(key, got.value, got.modRevision);
    if (got !== null && original !== null && !isSameState(original, got)) {
      const metadata = this.#metadata(original, got);
      // That the write is outdated matters more than its wrong metadata.
      if (original === expected || metadata.class !== "wrong metadata") return metadata;
    }
    if (expected === null || isSameState(key.at(revision), got))
      return { class: "malformed response", reason: `${key.name} does not belong there` };
    return this.#missed(expected, revision, got, original);
  }

  /** The response shows an older state than `expected`. */
  #missed(expected: KeyChange, revision: number, got: KeyState | null, original: KeyChange | null): Explanation {
    const { key, modRevision, writer, lease } = expected;
    const what = expected.version === 0 ? `deleted ${key.name}` : `wrote ${stateText(key.name, expected)}`;
    const proof = { reason: `revision ${modRevision} ${what}`, against: writer, context: [original?.writer ?? -1] };
    const siblings = this.#gaps.history.store.changesAt(modRevision).filter((change) => change.key !== key);
    if (this.#survives(expected, revision)) return { ...proof, class: got === null ? "missing key" : "stale read" };
    const cause = { revision: modRevision, scope: "key" } as const;
    const { clock, leases } = this.#gaps;
    const isValid = (leases.get(lease ?? "")?.endsFromNs ?? 0) > clock.deadlineNs(revision);
    if (got === null && lease) return { ...proof, cause, class: isValid ? "premature expiry" : "non-atomic expiry" };
    const isPartial = siblings.some((change) => this.#survives(change, modRevision));
    return { ...proof, cause, class: isPartial ? "non-atomic transaction" : "lost write" };
  }

  /** The response shows the right write with a wrong version, create revision or lease. */
  #metadata(original: KeyChange, got: KeyState): Explanation {
    const { key, modRevision, version, writer } = original;
    const reason = `its ${mismatchText(original, got)}`;
    const proof = { reason, against: writer, context: [key.lastChange(modRevision - 1)?.writer ?? -1] };
    // No lost write explains version 0: the store does not count versions.
    if ([version, UNKNOWN, 0].includes(got.version) || this.#survives(original, modRevision))
      return { ...proof, class: "wrong metadata" };
    const cause = { revision: Math.min(got.createRevision, original.createRevision), scope: "key" } as const;
    return { ...proof, cause, class: got.version > version ? "duplicate write" : "lost write" };
  }

  /** A response shows a put at `revision` that the log does not have there. */
  #unlogged(key: Key, value: Value, revision: number): Explanation {
    const { history } = this.#gaps;
    const [owner, author] = [history.writerOf(revision), this.#authorOf(key, value)];
    const cause = { revision, scope: "key" } as const;
    if (author < 0) {
      if (owner >= 0)
        return { class: "wrong value", reason: `revision ${revision} did not write that`, against: owner };
      return { class: "phantom write", reason: "no request wrote that", cause };
    }
    const proof = { against: author, context: [owner], cause };
    const outcome = history.outcome(author);
    if (outcome === "failed") return { ...proof, class: "failed write applied", reason: "that write had failed" };
    if (outcome === "unknown" && owner >= 0) {
      const reason = `revision ${revision} was assigned again to another write`;
      return { class: "lost write", reason, against: owner, context: [author], cause: { revision, scope: "store" } };
    }
    if (outcome === "unknown") {
      const reason = `that write cannot have succeeded at revision ${revision}, after ${stateText(key.name, key.at(revision - 1))}`;
      return { ...proof, class: "wrong comparison", reason, context: [key.lastChange(revision - 1)?.writer ?? -1] };
    }
    const own = history.revision(author);
    if (history.claim(author) !== "write" || own === revision)
      return { ...proof, class: "wrong comparison", reason: "that request took its other branch" };
    if (owner >= 0)
      return { class: "wrong value", reason: `that value is from revision ${own}`, against: author, context: [owner] };
    return {
      ...proof,
      class: "duplicate write",
      reason: `that write was acknowledged as revision ${own}, not ${revision}`,
    };
  }

  /** Explains a gap that no write fills, for a response that shows a change of `key` there, if any does. */
  gap({ revision, count, why, candidate, changes }: Unexplained, key: Key | undefined): Explanation {
    const { history, observed, clock } = this.#gaps;
    const pin = observed.pins.get(revision)?.find((fact) => fact.key === key);
    if (pin === undefined) {
      const span = count === 1 ? `revision ${revision}` : `revisions ${revision} to ${revision + count - 1}`;
      const reason = `no write that had started by then can have created ${span}`;
      const against = history.writes[history.writesThrough(revision) - 1];
      return { class: "unexplained revision", reason, against, cause: { revision, scope: "revision" } };
    }
    const proof = { against: changes[0]?.writer, cause: { revision, scope: "key" } } as const;
    if (why === "early" && typeof candidate?.action === "string") {
      const left = formatRoughDuration((candidate.startsNs[0] as number) - clock.deadlineNs(revision));
      return {
        ...proof,
        class: "premature expiry",
        reason: `lease ${candidate.action} was still valid, for another ${left}`,
      };
    }
    if (why === "early")
      return { ...proof, class: "future read", reason: `revision ${revision} existed before that write started` };
    if (why === "repeated")
      return { ...proof, class: "duplicate write", reason: "that write had taken effect already" };
    // A write that makes every pinned change, but with another lease or version, is not a partial one.
    const logged = pin.kind === "put" ? pin.key.at(revision) : null;
    const isWhole = observed.pins.get(revision)?.every((one) => changes.some(({ key }) => key === one.key));
    if (why === "inexact" && isWhole && logged?.modRevision === revision && !isSameState(logged, pin))
      return this.#metadata(logged, { ...pin, version: pin.version === UNKNOWN ? logged.version : pin.version });
    if (why === "inexact")
      return {
        ...proof,
        class: "non-atomic transaction",
        reason: `the rest of revision ${revision} does not match that write`,
      };
    if (pin.kind === "put" && pin.value !== UNKNOWN) return this.#unlogged(pin.key, pin.value, revision);
    const next = pin.key.changes.find(({ modRevision }) => modRevision > revision);
    if (
      pin.kind === "put" &&
      next !== undefined &&
      next.version !== 0 &&
      next.writer >= 0 &&
      history.startNs(next.writer) <= clock.deadlineNs(revision)
    )
      return {
        ...proof,
        against: next.writer,
        class: "duplicate write",
        reason: `only this write can also have made revision ${revision}`,
      };
    const what = pin.kind === "put" ? "put" : "deleted";
    const reason = `no request can have ${what} ${pin.key.name} at revision ${revision}`;
    return { ...proof, class: "phantom write", reason, against: pin.key.lastChange(revision - 1)?.writer };
  }

  /** Whether a read at `revision` or later shows the change, or a later version that counts it. */
  #survives(change: KeyChange, revision: number): boolean {
    const { changes } = change.key;
    const first = changes.lastIndexOf(change);
    for (const later of changes.slice(first, first + LATER_CHANGES_MAX)) {
      if (later !== change && later.version === 0) return false;
      if (this.#lastRead(later) >= revision) return true;
    }
    return false;
  }

  /** A request that puts this value under this key, or -1. */
  #authorOf(key: Key, value: Value): number {
    const { history } = this.#gaps;
    const putsOf = (i: number): { readonly key: string; readonly value: string }[] => {
      const { call } = history.call(i);
      return call === null ? [] : simpleCalls(call).filter((step) => step.kind === "put");
    };
    if (this.#puts === null) {
      const { operations } = history;
      const puts = new Map<Value, number[]>();
      const add = (own: Value, i: number): unknown => puts.get(own)?.push(i) ?? puts.set(own, [i]);
      for (let row = 0; row < operations.length; row++)
        if (!operations.isGet(row) && !operations.isDelete(row)) add(history.valueOf(operations.value.get(row)), row);
      for (let i = operations.length; i < history.length; i++) for (const put of putsOf(i)) add(toValue(put.value), i);
      this.#puts = puts;
    }
    return (
      this.#puts
        .get(value)
        ?.find((i) => putsOf(i).some((put) => put.key === key.name && toValue(put.value) === value)) ?? -1
    );
  }
}

function isSameValue(a: KeyState, b: KeyState): boolean {
  return a.value === b.value || a.value === UNKNOWN || b.value === UNKNOWN;
}
