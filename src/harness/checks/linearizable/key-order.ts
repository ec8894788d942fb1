/**
 * The fast path of the linearizability check: tries revision order as the linearization of each key, without a search.
 */
import type { Operations } from "../../history/operations.ts";
import type { WriteIndex } from "../index/key-writes.ts";
import type { CompletedOps } from "./completed-ops.ts";
import type { FreeRevisions } from "./key-model.ts";

/**
 * A write of the key with a known revision. `hidden` counts the writes of unknown outcome that are assumed to follow it
 * directly.
 */
interface Link {
  readonly revision: number;
  /** The code of the value that was put. */
  readonly value: number;
  /** The revision of the last operation that is linearized at this write: the write itself or a later read. */
  seen: number;
  /** The earliest end time among this write and the reads that are linearized at it. */
  endNs: number;
  hidden: number;
}

/**
 * Approximate number of acknowledged writes per sweep. Bounds memory: a write that is never read takes about 100 bytes
 * until its sweep ends.
 */
const WRITES_PER_SWEEP = 2_000_000;

/**
 * Returns the keys that need a search. For each key, tries to linearize its successful operations in revision order,
 * inserting only as many writes of unknown outcome as the observed versions require. Visits each operation once and
 * retains none, whereas a search would hold millions in a long run. A key that is not returned is linearizable under
 * the model of `keyProblem`; a key that is returned may or may not be.
 */
export function keysOutOfOrder(completed: CompletedOps, free: FreeRevisions): ReadonlySet<number> {
  const { rows } = completed.index;
  const observed = observedPuts(completed);
  const outOfOrder = new Set<number>();
  for (let batch = 0; batch === 0 || batch * WRITES_PER_SWEEP < rows.length; batch++)
    sweep(completed, batch, (key) => new KeyOrder(completed.index, key, observed, free), outOfOrder);
  return outOfOrder;
}

/** The puts of unknown outcome that a read observed. */
function observedPuts({ index, unclaimed }: CompletedOps): ReadonlySet<number> {
  const { key, value, modRevision } = index.operations;
  const observed = new Set<number>();
  for (const row of unclaimed)
    if (index.owner(modRevision.get(row)) < 0)
      for (const put of index.unknownPutsOf(key.get(row), value.get(row))) observed.add(put);
  return observed;
}

/**
 * Processes the keys whose first acknowledged write lies in batch number `batch`. Keys without one belong to batch 0.
 */
function sweep(
  { index, byRevision }: CompletedOps,
  batch: number,
  begin: (key: number) => KeyOrder,
  outOfOrder: Set<number>,
): void {
  const { operations } = index;
  const { key, revision } = operations;
  /** Null for a key that belongs to another batch or is already out of order. */
  const orders = new Map<number, KeyOrder | null>();
  const add = (row: number): void => {
    const own = key.get(row);
    let order = orders.get(own);
    if (order === undefined) {
      const isHere = Math.floor(index.ofKey(own).first / WRITES_PER_SWEEP) === batch;
      order = isHere ? begin(own) : null;
      orders.set(own, order);
    }
    if (order === null || order.add(row)) return;
    orders.set(own, null);
    outOfOrder.add(own);
  };
  for (let first = 0, end = 0; first < byRevision.length; first = end) {
    const own = revision.get(byRevision[first] as number);
    // Within one revision, the write precedes the reads that observed it.
    for (; end < byRevision.length && revision.get(byRevision[end] as number) === own; end++)
      if (operations.changesStore(byRevision[end] as number)) add(byRevision[end] as number);
    for (let i = first; i < end; i++)
      if (!operations.changesStore(byRevision[i] as number)) add(byRevision[i] as number);
  }
}

/** Greedily linearizes the operations of one key in revision order. */
class KeyOrder {
  readonly #index: WriteIndex;
  readonly #operations: Operations;
  readonly #key: number;
  readonly #free: FreeRevisions;
  /** Puts of unknown outcome that are not linearized yet, by start time. `#deletes` is the same for deletes. */
  readonly #puts: number[];
  readonly #deletes: number[];
  /** Puts of unknown outcome that a read observed and that are not linearized yet. */
  readonly #observed: Set<number>;
  /**
   * The writes with known revisions since the last one whose version was observed. Writes of unknown outcome can still
   * be inserted between them.
   */
  #links: Link[];
  #last: Link;
  /** The key's current version; 0 if it is absent. */
  #version = 0;
  #createRevision = 0;
  /** Whether the current version is certain, because it was observed or follows from a delete. */
  #isSeen = true;
  /** The latest start time of the operations linearized so far. A later operation must not have ended before it. */
  #calledNs = 0;

  constructor(index: WriteIndex, key: number, observed: ReadonlySet<number>, free: FreeRevisions) {
    this.#index = index;
    this.#operations = index.operations;
    this.#key = key;
    this.#free = free;
    const { unknownPuts, unknownDeletes } = index.ofKey(key);
    this.#observed = new Set(unknownPuts.filter((put) => observed.has(put)));
    // A put that deletes its key first cannot explain a higher version; leave it to the search.
    this.#puts = unknownPuts.filter((put) => !observed.has(put) && !index.operations.recreatesKey(put));
    this.#deletes = [...unknownDeletes];
    this.#last = linkOf(index.initialRevision);
    this.#links = [this.#last];
  }

  /** Appends the next operation in revision order. Returns false if it does not fit. */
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
    return this.#linearize(operations.startNs.get(row), operations.endNs.get(row));
  }

  #linearize(startNs: number, endNs: number): boolean {
    if (endNs < this.#calledNs) return false;
    this.#calledNs = Math.max(this.#calledNs, startNs);
    this.#last.endNs = Math.min(this.#last.endNs, endNs);
    return true;
  }

  #write(row: number): boolean {
    const { revision, endNs } = this.#operations;
    const own = revision.get(row);
    if (this.#index.ownerRow(own) !== row) return false;
    const isDelete = this.#operations.isDelete(row);
    if (isDelete && this.#version === 0 && !this.#hide("put", endNs.get(row))) return false;
    return this.#link(own, row);
  }

  /** Appends the write in `row`, which created `revision`, to the key's chain of writes. */
  #link(revision: number, row: number): boolean {
    const [isDelete, recreates] = [this.#operations.isDelete(row), this.#operations.recreatesKey(row)];
    const { revision: before, hidden } = this.#last;
    if (revision <= before || (hidden > 0 && this.#free(before, revision) < hidden)) return false;
    if (this.#isSeen) this.#links = [this.#last];
    this.#last = linkOf(revision, this.#operations.value.get(row));
    this.#links.push(this.#last);
    this.#isSeen = isDelete || recreates;
    if (recreates) this.#version = 0;
    if (!isDelete && this.#version === 0) this.#createRevision = revision;
    this.#version = isDelete ? 0 : this.#version + 1;
    return true;
  }

  #read(row: number): boolean {
    const { modRevision, createRevision, version, value } = this.#operations;
    const observed = modRevision.get(row);
    if (observed !== this.#last.revision && !this.#pin(observed, value.get(row))) return false;
    // A read cannot return a value that an already linearized write of unknown outcome has overwritten.
    if (this.#last.hidden > 0 || this.#version === 0 || this.#last.value !== value.get(row)) return false;
    if (!this.#isSeen) this.#explain(version.get(row), createRevision.get(row));
    this.#isSeen = true;
    return version.get(row) === this.#version && createRevision.get(row) === this.#createRevision;
  }

  /**
   * Links the put of unknown outcome that a read observed at `revision`, if exactly one put can have written the value.
   */
  #pin(revision: number, value: number): boolean {
    const [put, other] = this.#index.unknownPutsOf(this.#key, value);
    if (put === undefined || other !== undefined || !this.#observed.delete(put)) return false;
    // An operation already linearized at this revision or later would have seen the put.
    if (revision <= this.#last.seen || this.#index.owner(revision) >= 0 || !this.#link(revision, put)) return false;
    return this.#linearize(this.#operations.startNs.get(put), Number.POSITIVE_INFINITY);
  }

  /** Linearizes an unobserved write of unknown outcome after all operations so far. It must have started by `endNs`. */
  #hide(kind: "put" | "delete", endNs: number): boolean {
    if (!this.#use(kind === "put" ? this.#puts : this.#deletes, endNs)) return false;
    this.#last.hidden++;
    this.#version = kind === "put" ? 1 : 0;
    this.#createRevision = -1;
    this.#isSeen = true;
    return true;
  }

  /**
   * On the first read of the latest write, inserts writes of unknown outcome to explain the version that was read, as
   * far as unclaimed revisions allow.
   */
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

  /**
   * Explains an unexpected create revision: the key was created at `revision`, by a known write or by a put of unknown
   * outcome.
   */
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

  /**
   * Inserts a link for a put of unknown outcome at `revision`. No operation before `position` may have reached that
   * revision.
   */
  #insert(position: number, revision: number, endNs: number): boolean {
    const before = this.#links[position - 1] as Link;
    if (revision <= before.seen || this.#index.owner(revision) >= 0) return false;
    if (this.#free(before.revision, revision) < before.hidden || !this.#use(this.#puts, endNs)) return false;
    this.#links.splice(position, 0, linkOf(revision));
    return true;
  }

  /**
   * Inserts a write of unknown outcome before the known write at `position`, if the gap before it has an unclaimed
   * revision left.
   */
  #hideBefore(position: number, unknown: number[], endNs: number): boolean {
    const [before, next] = [this.#links[position - 1] as Link, this.#links[position] as Link];
    if (before.hidden >= this.#free(before.revision, next.revision) || !this.#use(unknown, endNs)) return false;
    before.hidden++;
    return true;
  }

  /** Consumes the earliest of the interchangeable writes in `unknown`, provided that it started by `endNs`. */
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
