import type { Operations } from "../../history/operations.ts";
import type { StoreFacts } from "../index/key-writes.ts";
import type { Judged } from "./completed-ops.ts";
import type { FreeRevisions } from "./key-model.ts";

/** A change of the key, with what of unknown outcome is taken to have come between it and the one before it. */
interface Link {
  readonly revision: number;
  /** The number of what was put. */
  readonly value: number;
  /** The revision of the last operation that stands at this link. */
  seen: number;
  /** The earliest end of the operations that do. */
  endNs: number;
  hidden: number;
}

/**
 * Acknowledged writes of the keys that are put in order in one sweep, but for those of the last key: of writes that nobody reads each takes
 * about 100 bytes until the end.
 */
const WRITES_AT_ONCE = 2_000_000;

/**
 * The keys whose answered operations do not stand in the order of their revisions, with as few writes of unknown outcome between them as
 * the versions that were shown take. All keys are looked at in one sweep, each operation once, and none is kept: of the millions that a
 * long run asks of one key, a search would keep all. That a key is not among these proves that an order exists, of the rules that
 * `keyProblem` has; that it is says nothing.
 */
export function keysOutOfOrder(judged: Judged, free: FreeRevisions): ReadonlySet<number> {
  const { rows } = judged.facts;
  const shown = shownPuts(judged);
  const outOfOrder = new Set<number>();
  for (let piece = 0; piece === 0 || piece * WRITES_AT_ONCE < rows.length; piece++)
    sweep(judged, piece, (key) => new KeyOrder(judged.facts, key, shown, free), outOfOrder);
  return outOfOrder;
}

/** Puts of unknown outcome that somebody was shown. */
function shownPuts({ facts, unclaimed }: Judged): ReadonlySet<number> {
  const { key, value, modRevision } = facts.operations;
  const shown = new Set<number>();
  for (const row of unclaimed)
    if (facts.owner(modRevision.get(row)) < 0)
      for (const put of facts.unknownPutsOf(key.get(row), value.get(row))) shown.add(put);
  return shown;
}

/** Looks at the keys whose acknowledged writes begin in this piece of all; those that have none belong to the first. */
function sweep(
  { facts, byRevision }: Judged,
  piece: number,
  begin: (key: number) => KeyOrder,
  outOfOrder: Set<number>,
): void {
  const { operations } = facts;
  const { key, revision } = operations;
  /** Null: of another piece, or out of order. */
  const orders = new Map<number, KeyOrder | null>();
  const add = (row: number): void => {
    const own = key.get(row);
    let order = orders.get(own);
    if (order === undefined) {
      const isHere = Math.floor(facts.ofKey(own).first / WRITES_AT_ONCE) === piece;
      order = isHere ? begin(own) : null;
      orders.set(own, order);
    }
    if (order === null || order.add(row)) return;
    orders.set(own, null);
    outOfOrder.add(own);
  };
  for (let first = 0, end = 0; first < byRevision.length; first = end) {
    const own = revision.get(byRevision[first] as number);
    // At one revision the change comes before those who saw it.
    for (; end < byRevision.length && revision.get(byRevision[end] as number) === own; end++)
      if (operations.changesStore(byRevision[end] as number)) add(byRevision[end] as number);
    for (let i = first; i < end; i++)
      if (!operations.changesStore(byRevision[i] as number)) add(byRevision[i] as number);
  }
}

/** The operations of one key, in the order of their revisions. */
class KeyOrder {
  readonly #facts: StoreFacts;
  readonly #operations: Operations;
  readonly #key: number;
  readonly #free: FreeRevisions;
  /** Of unknown outcome and not used yet, in the order of their calls. */
  readonly #puts: number[];
  readonly #deletes: number[];
  /** Those puts that somebody was shown. */
  readonly #shown: Set<number>;
  /** From the last one on whose version was shown: what is hidden before the others may still be chosen. */
  #links: Link[];
  #last: Link;
  /** What the key holds; version 0: nothing. */
  #version = 0;
  #createRevision = 0;
  /** The version is as somebody was shown it, or the key was seen to be absent. */
  #isSeen = true;
  /** The latest call of all that stands in the order so far: whoever comes behind it must not have ended before. */
  #calledNs = 0;

  constructor(facts: StoreFacts, key: number, shown: ReadonlySet<number>, free: FreeRevisions) {
    this.#facts = facts;
    this.#operations = facts.operations;
    this.#key = key;
    this.#free = free;
    const { unknownPuts, unknownDeletes } = facts.ofKey(key);
    this.#shown = new Set(unknownPuts.filter((put) => shown.has(put)));
    // What deletes its key first explains no version: a search may find room for it.
    this.#puts = unknownPuts.filter((put) => !shown.has(put) && !facts.operations.recreatesKey(put));
    this.#deletes = [...unknownDeletes];
    this.#last = linkOf(facts.initialRevision);
    this.#links = [this.#last];
  }

  /** The next in the order of revisions; false when it does not fit. */
  add(row: number): boolean {
    const operations = this.#operations;
    const fits = operations.changesStore(row)
      ? this.#write(row)
      : operations.hasValue(row)
        ? this.#read(row)
        : this.#version === 0 || this.#hide("delete", operations.endNs.get(row));
    const revision = operations.revision.get(row);
    if (!fits || revision < this.#last.revision) return false;
    this.#last.seen = revision;
    return this.#stand(operations.startNs.get(row), operations.endNs.get(row));
  }

  #stand(startNs: number, endNs: number): boolean {
    if (endNs < this.#calledNs) return false;
    this.#calledNs = Math.max(this.#calledNs, startNs);
    this.#last.endNs = Math.min(this.#last.endNs, endNs);
    return true;
  }

  #write(row: number): boolean {
    const { revision, endNs } = this.#operations;
    const own = revision.get(row);
    if (this.#facts.ownerRow(own) !== row) return false;
    const isDelete = this.#operations.isDelete(row);
    if (isDelete && this.#version === 0 && !this.#hide("put", endNs.get(row))) return false;
    return this.#link(own, row);
  }

  /** `row`: the write that made this revision. */
  #link(revision: number, row: number): boolean {
    const [isDelete, isAnew] = [this.#operations.isDelete(row), this.#operations.recreatesKey(row)];
    const { revision: before, hidden } = this.#last;
    if (revision <= before || (hidden > 0 && this.#free(before, revision) < hidden)) return false;
    if (this.#isSeen) this.#links = [this.#last];
    this.#last = linkOf(revision, this.#operations.value.get(row));
    this.#links.push(this.#last);
    this.#isSeen = isDelete || isAnew;
    if (isAnew) this.#version = 0;
    if (!isDelete && this.#version === 0) this.#createRevision = revision;
    this.#version = isDelete ? 0 : this.#version + 1;
    return true;
  }

  #read(row: number): boolean {
    const { modRevision, createRevision, version, value } = this.#operations;
    const shown = modRevision.get(row);
    if (shown !== this.#last.revision && !this.#pin(shown, value.get(row))) return false;
    // Nobody sees a change that something hidden has followed.
    if (this.#last.hidden > 0 || this.#version === 0 || this.#last.value !== value.get(row)) return false;
    if (!this.#isSeen) this.#explain(version.get(row), createRevision.get(row));
    this.#isSeen = true;
    return version.get(row) === this.#version && createRevision.get(row) === this.#createRevision;
  }

  /** A put of unknown outcome was shown to have made this revision: the only one that can have. */
  #pin(revision: number, value: number): boolean {
    const [put, other] = this.#facts.unknownPutsOf(this.#key, value);
    if (put === undefined || other !== undefined || !this.#shown.delete(put)) return false;
    // Whoever had read as much or more would have seen it.
    if (revision <= this.#last.seen || this.#facts.owner(revision) >= 0 || !this.#link(revision, put)) return false;
    return this.#stand(this.#operations.startNs.get(put), Number.POSITIVE_INFINITY);
  }

  /** Something of unknown outcome takes effect behind all that stands here, before somebody's end. */
  #hide(kind: "put" | "delete", endNs: number): boolean {
    if (!this.#use(kind === "put" ? this.#puts : this.#deletes, endNs)) return false;
    this.#last.hidden++;
    this.#version = kind === "put" ? 1 : 0;
    this.#createRevision = -1;
    this.#isSeen = true;
    return true;
  }

  /** The last change was shown for the first time: what must have come between it and what was shown before, as far as there is room? */
  #explain(version: number, createRevision: number): void {
    if (createRevision !== this.#createRevision && !this.#create(createRevision)) return;
    let endNs = Number.POSITIVE_INFINITY;
    for (let i = this.#links.length - 1; i > 0 && this.#version < version; i--) {
      const link = this.#links[i] as Link;
      if (link.revision === this.#createRevision) return;
      endNs = Math.min(endNs, link.endNs);
      while (this.#version < version && this.#hideBefore(i, this.#puts, endNs)) this.#version++;
    }
  }

  /** The key was created later than it seemed, or earlier: by a change that stands here, or by a put that nobody saw. */
  #create(revision: number): boolean {
    const links = this.#links;
    const before = links.findLastIndex((link) => link.revision < revision);
    const created = before + 1;
    const next = links[created];
    if (before < 0 || next === undefined) return false;
    const endNs = links.slice(created).reduce((earliest, link) => Math.min(earliest, link.endNs), next.endNs);
    const wasAbsent = next.revision === this.#createRevision;
    if (next.revision !== revision && !this.#insert(created, revision, endNs)) return false;
    if (!wasAbsent && !this.#hideBefore(created, this.#deletes, endNs)) return false;
    this.#version = links.length - created;
    this.#createRevision = revision;
    return true;
  }

  /** A put of unknown outcome made this revision, which nobody who stands before that place may have seen. */
  #insert(place: number, revision: number, endNs: number): boolean {
    const before = this.#links[place - 1] as Link;
    if (revision <= before.seen || this.#facts.owner(revision) >= 0) return false;
    if (this.#free(before.revision, revision) < before.hidden || !this.#use(this.#puts, endNs)) return false;
    this.#links.splice(place, 0, linkOf(revision));
    return true;
  }

  /** Between two changes there is room for as many as there are revisions that nobody is known to have made. */
  #hideBefore(place: number, unknown: number[], endNs: number): boolean {
    const [before, next] = [this.#links[place - 1] as Link, this.#links[place] as Link];
    if (before.hidden >= this.#free(before.revision, next.revision) || !this.#use(unknown, endNs)) return false;
    before.hidden++;
    return true;
  }

  /** Of operations that differ in nothing else, the one that was called first. */
  #use(unknown: number[], endNs: number): boolean {
    const [row] = unknown;
    if (row === undefined) return false;
    const startNs = this.#operations.startNs.get(row);
    if (startNs > endNs) return false;
    unknown.shift();
    this.#calledNs = Math.max(this.#calledNs, startNs);
    return true;
  }
}

function linkOf(revision: number, value = 0): Link {
  return { revision, value, seen: revision, endNs: Number.POSITIVE_INFINITY, hidden: 0 };
}
