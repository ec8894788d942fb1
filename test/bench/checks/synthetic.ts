/** Generates large histories of gets, puts, deletes and compare-and-swaps with timeouts, for `bench:checks`. */
import type { Prng } from "../../../src/base/prng.ts";
import type { RunRecords } from "../../../src/harness/history/run-history.ts";
import {
  DEADLINE_REASON,
  type ObservedKeyValue,
  type OperationRecord,
  type OperationRequest,
  type OperationResponse,
  type WatchEventRecord,
} from "../../../src/harness/model/history.ts";

export type Write = "put" | "delete" | "swap";

export interface Shape {
  readonly operations: number;
  readonly keys: number;
  /** The number of requests in flight, at most. */
  readonly clients: number;
  /** Half of the operations are writes, picked from this list. */
  readonly writes: readonly Write[];
  /** The number of writes of unknown outcome. Half of them take effect, some after their timeout. */
  readonly unknown: number;
  /** Whether they follow each other, as in an outage, so that no response shows what happened between them. */
  readonly outage?: boolean;
  /** Whether a watcher receives every change, which reveals the writes that took effect. */
  readonly watched?: boolean;
  /**
   * Whether a compare-and-swap names only revisions that a response has shown, as a real client's must. By default it
   * also names those of unobserved writes, which makes the search harder.
   */
  readonly swapsSeenRevisions?: boolean;
  /** A violation in the last read. A wrong version is certain to be one only if there is a single key. */
  readonly violation?: "wrong version" | "lost write" | null;
}

const SPACING_NS = 100_000;

/** Keys and values are decimal numbers. The history ends with two puts and a get of key 0, one after the other. */
export function synthesize(prng: Prng, shape: Shape): RunRecords {
  const { operations: count, clients } = shape;
  const halfNs = (clients * SPACING_NS) / 2;
  const timedOut = unknownIds(prng, shape);
  const schedule = Array.from({ length: count }, (_, id) => {
    const servedNs = id * SPACING_NS + prng.below(halfNs);
    const lateNs = timedOut.has(id) && prng.below(4) === 0 ? prng.below(20 * halfNs) : 0;
    return { id, effectNs: servedNs + lateNs, endNs: servedNs + prng.below(halfNs) };
  }).sort((a, b) => a.effectNs - b.effectNs);

  const store = new Registers(shape.watched === true);
  const operations = new Array<OperationRecord>(count);
  const record = (id: number, startNs: number, endNs: number, result: Pick<OperationRecord, "request" | "outcome">) => {
    const client = id % clients;
    const times = { intendedNs: startNs, startNs, endNs };
    operations[id] = { type: "operation", id, client, member: "n1", phase: "load", ...times, ...result };
  };
  for (const { id, effectNs, endNs } of schedule) {
    const isUnknown = timedOut.has(id);
    const kind = isUnknown || prng.below(2) === 0 ? prng.pick(shape.writes) : "get";
    const key = String(prng.below(shape.keys));
    const request = store.request(kind, key, id, prng.below(4) === 0);
    const result = isUnknown && prng.below(2) === 0 ? null : store.apply(request, effectNs);
    if (!isUnknown || !shape.swapsSeenRevisions) store.show(key);
    const unknown = { request, outcome: { kind: "unknown", reason: DEADLINE_REASON } } as const;
    record(id, id * SPACING_NS, endNs, result === null || isUnknown ? unknown : result);
  }

  const last = (kind: "put" | "get"): void => {
    const id = operations.length;
    const startNs = count * SPACING_NS + (22 + 2 * (id - count)) * halfNs;
    record(id, startNs, startNs + halfNs, store.apply(store.request(kind, "0", id, false), startNs));
  };
  last("put");
  const overwritten = store.kvs.get("0")!;
  last("put");
  const newest = store.kvs.get("0")!;
  if (shape.violation === "lost write") store.kvs.set("0", overwritten);
  if (shape.violation === "wrong version") store.kvs.set("0", { ...newest, version: newest.version + 1 });
  last("get");

  const opened = {
    type: "watcher",
    watcher: 0,
    member: "n1",
    atNs: 0,
    what: "opened",
    revision: 2,
    reason: "",
  } as const;
  const watchers = shape.watched ? [opened] : [];
  const header = { type: "history", version: 1, run: "synthetic", members: ["n1"], initialRevision: 1 } as const;
  return {
    header: { ...header, watchers: watchers.length, watchEventsLost: 0 },
    operations,
    watchEvents: store.events,
    watchers,
    leases: [],
    events: shape.watched ? [{ atNs: operations.at(-1)!.endNs, kind: "watchers-waited", caughtUp: true }] : [],
  };
}

function unknownIds(prng: Prng, { operations, unknown, outage }: Shape): Set<number> {
  const ids = new Set<number>();
  while (ids.size < unknown) ids.add(outage ? ((operations - unknown) >> 1) + ids.size : prng.below(operations));
  return ids;
}

class Registers {
  readonly kvs = new Map<string, ObservedKeyValue>();
  readonly events: WatchEventRecord[] = [];
  /** Each key's last two known mod revisions. A compare-and-swap that loses a race compares with the older. */
  readonly #known = new Map<string, readonly [newest: number, outdated: number]>();
  readonly #isWatched: boolean;
  #revision = 1;

  constructor(isWatched: boolean) {
    this.#isWatched = isWatched;
  }

  request(kind: Write | "get", key: string, id: number, isOutdated: boolean): OperationRequest {
    if (kind === "get") return { kind, key, serializable: false };
    if (kind === "delete") return { kind, key };
    if (kind === "put") return { kind, key, value: String(id) };
    const equals = this.#known.get(key)?.[isOutdated ? 1 : 0] ?? 0;
    return { kind: "put", key, value: String(id), condition: { target: "mod-revision", equals, wanted: "put" } };
  }

  /** Makes the key's current mod revision known to the clients. */
  show(key: string): void {
    const [current, known] = [this.kvs.get(key)?.modRevision ?? 0, this.#known.get(key)?.[0] ?? 0];
    if (current !== known) this.#known.set(key, [current, known]);
  }

  /** Returns the request as a history records it, which is a get if its comparison failed, and its outcome. */
  apply(sent: OperationRequest, atNs: number): Pick<OperationRecord, "request" | "outcome"> {
    const { key, condition } = sent;
    const fails = condition !== undefined && condition.equals !== (this.kvs.get(key)?.modRevision ?? 0);
    const request: OperationRequest = fails ? { kind: "get", key, serializable: false, condition } : sent;
    return { request, outcome: { kind: "ok", response: this.#respond(request, atNs) } };
  }

  #respond(request: OperationRequest, atNs: number): OperationResponse {
    const { kind, key } = request;
    const old = this.kvs.get(key) ?? null;
    if (kind === "get") return { kind, revision: this.#revision, kv: old };
    if (kind === "delete" && old === null) return { kind, revision: this.#revision, deleted: 0 };
    const revision = ++this.#revision;
    const written =
      request.kind === "put"
        ? { value: request.value, createRevision: old?.createRevision ?? revision, version: (old?.version ?? 0) + 1 }
        : { value: "", createRevision: 0, version: 0 };
    if (kind === "put") this.kvs.set(key, { ...written, modRevision: revision });
    else this.kvs.delete(key);
    if (this.#isWatched)
      this.events.push({ type: "event", watcher: 0, member: "n1", atNs, kind, key, revision, ...written });
    return kind === "put" ? { kind, revision } : { kind, revision, deleted: 1 };
  }
}
