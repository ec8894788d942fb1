/** Random changes to a small history. A change may leave the history legal; only brute force can tell. */
import type { Prng } from "../../../../src/base/prng.ts";
import type { RecordedKeyValue } from "../../../../src/harness/model/calls.ts";
import { CANCELED_PREFIX, type WatchEventRecord } from "../../../../src/harness/model/history.ts";
import { LOAD_START_NS, NO_LEADER, TIMEOUT } from "./generate.ts";
import { chance, KEYS, LEASES } from "./random-calls.ts";
import { isRequest, type RequestRecord, type SmallHistory, withoutKey } from "./records.ts";
import { TICK_NS } from "./shape.ts";
import { ERRORS, isSerializable } from "./store.ts";

export interface Corrupted {
  readonly history: SmallHistory;
  /** The kind of change, such as "call count". */
  readonly change: string;
}

type Fields = Record<string, unknown>;

/** A field that can change. `values` returns candidates for it, in which undefined stands for an absent field. */
interface Site {
  readonly change: string;
  readonly owner: Fields;
  readonly field: string;
  readonly values: () => readonly unknown[];
}

/** Changes one field of one response, event or progress notification. Returns null if the history has none. */
export function mutateField(prng: Prng, original: SmallHistory): Corrupted | null {
  // Unlike structuredClone, this separates the records that share a key-value object.
  const history: SmallHistory = JSON.parse(JSON.stringify(original));
  const sites = new Sites(prng, history).all;
  if (sites.length === 0) return null;
  const { change, owner, field, values } = prng.pick(sites);
  const before = JSON.stringify(owner[field]);
  const value = prng.pick(values().filter((candidate) => JSON.stringify(candidate) !== before));
  if (value === undefined) delete owner[field];
  else owner[field] = value;
  // A record of a delete event has no value.
  if (field === "kind" && value === "delete") owner["value"] = "";
  return { history, change };
}

class Sites {
  readonly all: Site[] = [];
  readonly #prng: Prng;
  readonly #values: readonly string[];
  #type = "";

  constructor(prng: Prng, history: SmallHistory) {
    this.#prng = prng;
    const written = [...JSON.stringify(history).matchAll(/"value":"([^"]+)"/g)].map((match) => match[1]!);
    this.#values = [...written, "never-written", ""];
    for (const record of history) {
      this.#type = record.type;
      if (record.type === "event") this.#event(record);
      else if (record.type === "watcher") {
        if (record.what === "progress") this.#number(record, "revision");
      } else if (record.outcome.kind !== "ok") continue;
      else if (record.type === "lease" && record.action === "revoke") this.#number(record.outcome, "revision");
      else if (record.type === "list") this.#response({ kind: "range" }, record.outcome);
      else if ("response" in record.outcome) this.#response(record.outcome.response, record.outcome.response);
    }
  }

  #add(owner: object, field: string, values: () => readonly unknown[]): void {
    this.all.push({ change: `${this.#type} ${field}`, owner: owner as Fields, field, values });
  }

  /** A header's revision stays above 0, which would be recorded as an absent header. */
  #number(owner: object, field: string): void {
    const value = (owner as Fields)[field] as number;
    const near = [value - 1, value - 1, value + 1, value + 1, value - 2, value + 2, this.#prng.below(12)];
    this.#add(owner, field, () => near.filter((other) => other >= (field === "revision" ? 1 : 0)));
  }

  #response({ kind }: { readonly kind: string }, response: object): void {
    const fields = response as Fields;
    for (const [field, value] of Object.entries(fields)) {
      if (typeof value === "number") this.#number(response, field);
      if (typeof value === "boolean") this.#add(response, field, () => [!value]);
    }
    if (this.#type === "operation") {
      if (kind === "get") this.#optionalPair(fields, "kv", null, withoutKey(this.#inventedPair()));
    } else if (kind === "put") this.#optionalPair(fields, "prevKv", undefined, this.#inventedPair());
    else if (kind === "txn") {
      const responses = fields["responses"] as { readonly kind: string }[];
      if (responses.length > 0) this.#add(response, "responses", () => this.#rearranged(responses));
      for (const inner of responses) this.#response(inner, inner);
    } else {
      const field = kind === "range" ? "kvs" : "prevKvs";
      const kvs = (fields[field] ?? []) as object[];
      this.#add(response, field, () => [...this.#rearranged(kvs), [...kvs, this.#inventedPair()]]);
      for (const kv of kvs) this.#pair(kv);
    }
  }

  #event(event: WatchEventRecord): void {
    for (const field of ["revision", "version", "createRevision"]) this.#number(event, field);
    this.#add(event, "key", () => KEYS);
    if (!event.anew) this.#add(event, "kind", () => ["put", "delete"]);
    if (event.previous !== undefined) this.#optionalPair(event, "previous", null, withoutKey(this.#inventedPair()));
    if (event.kind === "delete") return;
    this.#add(event, "value", () => this.#values);
    this.#add(event, "lease", () => [...LEASES, undefined]);
    if (event.version === 1) this.#add(event, "anew", () => [true, undefined]);
  }

  #optionalPair(owner: object, field: string, absent: null | undefined, invented: unknown): void {
    const kv = (owner as Fields)[field];
    this.#add(owner, field, () => [kv ? absent : invented]);
    if (kv) this.#pair(kv);
  }

  #pair(kv: object): void {
    for (const field of ["createRevision", "modRevision", "version"]) this.#number(kv, field);
    if ("key" in kv) this.#add(kv, "key", () => KEYS);
    this.#add(kv, "value", () => this.#values);
    this.#add(kv, "lease", () => [...LEASES, undefined]);
  }

  #inventedPair(): RecordedKeyValue {
    const prng = this.#prng;
    const revision = 2 + prng.below(4);
    const [key, value] = [prng.pick(KEYS), prng.pick(this.#values)];
    return { key, value, createRevision: revision, modRevision: revision, version: 1 };
  }

  /** The list without one item, with one item twice, and reversed. */
  #rearranged(items: readonly unknown[]): unknown[] {
    if (items.length === 0) return [];
    const at = this.#prng.below(items.length);
    return [items.filter((_, i) => i !== at), [...items.slice(0, at + 1), ...items.slice(at)], [...items].reverse()];
  }
}

/** Changes a field, a request's outcome or times, or the sequence of a watch's events. */
export function corrupt(prng: Prng, history: SmallHistory): Corrupted {
  const roll = prng.below(100);
  const corrupted = (roll < 35 ? mutateField : roll < 75 ? corruptRequest : corruptWatch)(prng, history);
  return corrupted ?? corruptRequest(prng, history);
}

/** Lets a member claim a future revision or a compaction, or send a malformed watch response. */
export function corruptSession(prng: Prng, history: SmallHistory): Corrupted {
  const reads = history
    .filter((record) => record.type === "call")
    .filter((record) => isSerializable(record.request) && stateErrorsOf(record).length > 0);
  if (reads.length > 0 && chance(prng, 40)) {
    const read = prng.pick(reads);
    const refused = { ...read, outcome: { kind: "failed", reason: ERRORS.future } } as const;
    return { history: history.with(history.indexOf(read), refused), change: "future revision" };
  }
  const { watcher, member } = prng.pick(history.filter((record) => record.type === "watcher"));
  const last = history.filter((record) => "watcher" in record).findLast((record) => record.watcher === watcher)!;
  const hasEnded = last.type === "watcher" && ["closed", "refused"].includes(last.what);
  const atNs = last.atNs + (1 + prng.below(8)) * TICK_NS;
  const notice = { type: "watcher", watcher, member, atNs, revision: prng.below(4), reason: CANCELED_PREFIX } as const;
  if (chance(prng, 5))
    return { history: [...history, { ...notice, what: "unexpected" }], change: "malformed response" };
  const compacted = history.flatMap((record) => (record.type === "compaction" ? record.revision : []));
  const claim = chance(prng, 80)
    ? { compactRevision: prng.pick([...compacted, 1 + prng.below(6)]) }
    : { reason: ERRORS.compacted };
  return {
    history: [...history, { ...notice, what: hasEnded ? "refused" : "closed", ...claim }],
    change: "cancellation",
  };
}

function corruptRequest(prng: Prng, history: SmallHistory): Corrupted {
  // Grants stay as they are: without a response, a lease's TTL is unknown and it could expire at any time.
  const request = prng.pick(history.filter(isRequest).filter(({ startNs }) => startNs >= LOAD_START_NS));
  const replace = (change: string, fields: Partial<RequestRecord>): Corrupted => ({
    history: history.map((record) => (record === request ? ({ ...record, ...fields } as RequestRecord) : record)),
    change,
  });
  const roll = prng.below(100);
  if (roll < 45) {
    const startNs = Math.max(LOAD_START_NS, request.startNs + (prng.below(17) - 8) * TICK_NS);
    return replace("moved request", { startNs, endNs: startNs + prng.below(3) * TICK_NS });
  }
  if (roll < 60) return replace("timeout", { outcome: TIMEOUT });
  const errors = stateErrorsOf(request);
  if (roll < 80 || errors.length === 0) return replace("rejection", { outcome: NO_LEADER });
  return replace("error", { outcome: { kind: "failed", reason: prng.pick(errors) } });
}

/** The errors that the request could get in some state. */
function stateErrorsOf(record: RequestRecord): string[] {
  if (record.type === "lease") return record.action === "revoke" ? [ERRORS.noLease] : [];
  if (record.type === "compaction") return [ERRORS.compacted, ERRORS.future];
  const request = JSON.stringify(record.request);
  return [
    ...(/"(revision|at)":[1-9]/.test(request) ? [ERRORS.compacted, ERRORS.future] : []),
    ...(request.includes('"lease":') ? [ERRORS.noLease] : []),
    ...(request.includes('"ignore') ? [ERRORS.noKey] : []),
  ];
}

function corruptWatch(prng: Prng, history: SmallHistory): Corrupted | null {
  const events = history.filter((record) => record.type === "event");
  if (events.length === 0) return null;
  const event = prng.pick(events);
  const at = history.indexOf(event);
  const next = events.find((other) => other.watcher === event.watcher && history.indexOf(other) > at);
  if (next !== undefined && chance(prng, 50)) {
    if (next.response === event.response && chance(prng, 50)) {
      const split = history.map((record, i) =>
        i > at && !isRequest(record) && record.watcher === event.watcher && record.response !== undefined
          ? { ...record, response: record.response + 1 }
          : record,
      );
      return { history: split, change: "split response" };
    }
    const inPlaceOf = ({ atNs, response }: WatchEventRecord, other: WatchEventRecord): WatchEventRecord => ({
      ...other,
      atNs,
      response: response!,
    });
    const swapped = history.map((record) =>
      record === event ? inPlaceOf(event, next) : record === next ? inPlaceOf(next, event) : record,
    );
    return { history: swapped, change: "swapped events" };
  }
  if (chance(prng, 70)) return { history: history.filter((record) => record !== event), change: "dropped event" };
  return { history: [...history.slice(0, at), { ...event }, ...history.slice(at)], change: "repeated event" };
}
