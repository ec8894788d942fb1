/**
 * Generates legal histories: it runs a script against the naive store, and records only what clients would know. They
 * have overlapping requests of every kind, errors, timeouts, lagging members and watches.
 */
import { Prng } from "../../../../src/base/prng.ts";
import type { Call, CallResult, RecordedKeyValue } from "../../../../src/harness/model/calls.ts";
import { DEADLINE_REASON, type HistoryHeader } from "../../../../src/harness/model/history.ts";
import { chance, RandomCalls, type Vocabulary } from "./random-calls.ts";
import {
  callOfList,
  callOfOperation,
  type RequestRecord,
  responseOfOperation,
  type SmallHistory,
  type WatchRecord,
} from "./records.ts";
import {
  BEFORE_HISTORY_NS,
  type Envelope,
  type Fate,
  LOAD_START_TICKS,
  type Member,
  type Script,
  type Step,
  smallScript,
  type WatchPlan,
} from "./script.ts";
import { type Shape, smallShape, TICK_NS } from "./shape.ts";
import {
  compact,
  EMPTY_STORE,
  type Expected,
  execute,
  grant,
  isSerializable,
  kvsOf,
  revisionOf,
  revoke,
  type Store,
} from "./store.ts";
import { Watcher } from "./watcher.ts";

/** In a small history, the leases are granted before this time, and the other requests start from it. */
export const LOAD_START_NS = LOAD_START_TICKS * TICK_NS;
export const NO_LEADER = { kind: "failed", reason: "unavailable: etcdserver: no leader" } as const;
export const TIMEOUT = { kind: "unknown", reason: DEADLINE_REASON } as const;

const LEASE_EXISTS = "failed precondition: etcdserver: lease already exists";
/** Far longer than any history, so that the lease does not expire. */
const LONG_TTL_SECONDS = 3600;

export interface Generated {
  readonly records: SmallHistory;
  readonly header: Pick<HistoryHeader, "run" | "initialRevision" | "exclusive" | "traits">;
}

/** A history of `length` requests (default: 2 to 10), besides the lease grants, and up to two watches. */
export function generate(prng: Prng, length?: number): SmallHistory {
  return new Execution(smallScript(prng, smallShape(prng, false, length)), prng).records;
}

/**
 * Also has what depends on a client's earlier records: watches that end and reopen, serializable reads of past
 * revisions, and renewals. It is separate from `generate`, because tests pin seeds of that.
 */
export function generateSessions(prng: Prng): SmallHistory {
  return new Execution(smallScript(prng, smallShape(prng, true)), prng).records;
}

/** The history of a script of `drawScript`, and the request of each step that is recorded as a call. */
export function perform(script: Script): Generated & { readonly calls: ReadonlyMap<Step, Call> } {
  const { records, initialRevision, calls } = new Execution(script, new Prng(0));
  const run = script.shape.features.has("run") ? "proof" : "";
  const isShared = script.shape.features.has("other-clients") || script.shape.features.has("others-in-range");
  return { records, header: { run, initialRevision, ...(isShared ? { exclusive: false } : {}) }, calls };
}

class Execution {
  readonly #shape: Shape;
  readonly #vocabularyOfTimeouts: Vocabulary;
  readonly #records: (RequestRecord | WatchRecord)[] = [];
  readonly #olderGrants: (RequestRecord | WatchRecord)[] = [];
  readonly calls = new Map<Step, Call>();
  readonly initialRevision: number;
  /** Every state so far, and the index of the one that each member has reached. */
  readonly #states: Store[] = [EMPTY_STORE];
  readonly #applied: Record<Member, number> = { n1: 0, n2: 0 };
  /** The TTL of each lease's latest grant, and the time after which the lease may expire. */
  readonly #lifetimes = new Map<string, { readonly ttlSeconds: number; untilNs: number }>();
  readonly #watchers = new Map<WatchPlan, Watcher>();
  /** The ids in the script of the watchers that have a turn. A history numbers its watchers without a gap. */
  readonly #watcherIds: readonly number[];
  /** The lowest revision that a request may name. */
  #lowest = 1;
  #prng: Prng;
  #calls: RandomCalls;
  #nowNs = 0;

  /** `prng` serves the steps that have no random stream of their own. */
  constructor({ shape, steps }: Script, prng: Prng) {
    this.#shape = shape;
    const { features, vocabulary } = shape;
    const writes = vocabulary.operations.filter((kind) => kind !== "get");
    this.#vocabularyOfTimeouts = features.has("write-timeouts")
      ? { ...vocabulary, reads: 5, operations: writes }
      : vocabulary;
    this.#prng = prng;
    this.#calls = new RandomCalls(prng, vocabulary);
    const ids = new Set(steps.flatMap((step) => (step.kind === "turn" ? step.plan.watcher : [])));
    this.#watcherIds = [...ids].sort((a, b) => a - b);
    for (const step of steps) if (step.atNs === BEFORE_HISTORY_NS) this.#run(step);
    this.initialRevision = revisionOf(this.#store);
    // A store at revision 1 counts as new, so its history has every grant.
    if (this.initialRevision === 1) this.#records.push(...this.#olderGrants);
    if (!features.has("old-revisions")) {
      this.#states.splice(0, this.#states.length - 1);
      this.#lowest = this.initialRevision;
    }
    for (const step of steps) if (step.atNs !== BEFORE_HISTORY_NS) this.#run(step);
  }

  get records(): SmallHistory {
    return this.#records;
  }

  get #store(): Store {
    return this.#states.at(-1)!;
  }

  #run(step: Step): void {
    this.#nowNs = Math.max(0, step.atNs);
    if (step.own !== undefined) {
      this.#prng = new Prng(step.own.seed);
      const isTimeout = step.kind === "request" && (step.fate === "applied" || step.fate === "lost");
      const vocabulary = isTimeout ? this.#vocabularyOfTimeouts : this.#shape.vocabulary;
      this.#calls = new RandomCalls(new Prng(step.own.requestSeed), vocabulary, this.#lowest, step.own.id * 100);
    }
    switch (step.kind) {
      case "request": {
        if (step.call !== undefined) this.#call(step.envelope, step.fate, step.call);
        else this.#request(step.envelope, step.fate);
        const record = this.#records.at(-1);
        if (record?.type === "call") this.calls.set(step, record.request);
        break;
      }
      case "turn":
        this.#turn(step.plan, step.isLast === true);
        break;
      case "expiry": {
        const overdue = this.#store.leases.filter((lease) => this.#isOverdue(lease));
        if (overdue.length > 0) this.#commit(revoke(this.#store, this.#prng.pick(overdue)));
        break;
      }
      case "outside-write":
        this.#commit(execute(this.#store, this.#calls.plainWrite(step.key, step.leases)).store);
        break;
      case "outside-compaction":
        // A store at revision 1 counts as new, so no client has compacted it.
        if (revisionOf(this.#store) > 1) this.#commit(compact(this.#store, revisionOf(this.#store)));
        break;
      case "first-grant": {
        const envelope = { client: 0, member: "n1", startNs: 0, endNs: this.#shape.tickNs } as const;
        this.#grant(envelope, "served", step.lease);
        this.#applied.n1 = 0;
        if (!step.isRecorded) this.#olderGrants.push(this.#records.pop()!);
      }
    }
  }

  #request(envelope: Envelope, fate: Fate): void {
    const kind = this.#calls.kind(this.#shape.mix);
    if (this.#shape.hasSessions && chance(this.#prng, 65)) this.#sessionRequest(envelope, fate);
    else if (kind === "operation") this.#operation(envelope, fate);
    else if (kind === "list") this.#list(envelope, fate);
    else if (kind === "compaction") this.#compaction(envelope, fate);
    else if (kind === "revocation") this.#revocation(envelope, fate);
    else if (kind === "grant") this.#grant(envelope, fate, this.#prng.pick(this.#shape.vocabulary.leases));
    else if (kind === "lease-query") this.#leaseQuery(envelope, fate);
    else this.#call(envelope, fate);
  }

  #sessionRequest(envelope: Envelope, fate: Fate): void {
    const { keys, leases } = this.#shape.vocabulary;
    const roll = this.#prng.below(100);
    const key = this.#prng.pick(keys);
    const revision = this.#calls.revision(this.#store);
    if (roll < 25) this.#compaction(envelope, fate);
    else if (roll < 50) this.#call(envelope, fate, { kind: "range", key, revision, serializable: true });
    else if (roll < 65 && leases.length > 0) this.#leaseQuery(envelope, fate);
    else this.#call(envelope, fate, { kind: "put", key, value: `s${this.#records.length}` });
  }

  #turn(plan: WatchPlan, isLast: boolean): void {
    // The events of the initial revision are from before the history, unless the store is new.
    const lowest = this.#lowest === 1 ? 1 : this.#lowest + 1;
    const watcher =
      this.#watchers.get(plan) ??
      new Watcher({ ...plan, watcher: this.#watcherIds.indexOf(plan.watcher) }, lowest, this.initialRevision);
    this.#watchers.set(plan, watcher);
    if (isLast) this.#applied[plan.member] = this.#states.length - 1;
    const records = watcher.turn(this.#prng, this.#lagging(plan.member), this.#nowNs);
    this.#records.push(...(this.#shape.features.has("bare-events") ? records.map(bare) : records));
  }

  #grant({ client: _, ...envelope }: Envelope, fate: Fate, lease: string): void {
    const { features, vocabulary } = this.#shape;
    const ttlSeconds = features.has("expiries") ? this.#prng.pick([1, 1, 1, 2, 5, 20]) : LONG_TTL_SECONDS;
    const before = this.#store;
    const failure = this.#settle(
      before.leases.includes(lease) ? LEASE_EXISTS : grant(before, lease),
      envelope.member,
      fate,
    );
    if (this.#store !== before) this.#lifetimes.set(lease, { ttlSeconds, untilNs: this.#nowNs + ttlSeconds * 1e9 });
    const header = vocabulary.client === "robustness" ? { revision: revisionOf(before) } : {};
    const outcome = failure ?? { kind: "ok", ttlSeconds, ...header };
    this.#records.push({ type: "lease", lease, action: "grant", ...envelope, outcome });
  }

  #isOverdue(lease: string): boolean {
    return this.#lifetimes.get(lease)!.untilNs < this.#nowNs;
  }

  #leaseQuery({ client: _, ...envelope }: Envelope, fate: Fate): void {
    const lease = this.#prng.pick(this.#shape.vocabulary.leases);
    const action = this.#prng.pick(["keepalive", "time-to-live"] as const);
    // etcd renews no lease whose TTL has passed: it waits for the revocation.
    if (this.#store.leases.includes(lease) && this.#isOverdue(lease)) this.#commit(revoke(this.#store, lease));
    const lifetime = this.#store.leases.includes(lease) ? this.#lifetimes.get(lease) : undefined;
    let response: { ttlSeconds: number; keys?: string[] } = { ttlSeconds: action === "keepalive" ? 0 : -1 };
    if (lifetime !== undefined && (action === "keepalive" || this.#shape.hasSessions)) {
      if (fate === "served" || fate === "applied") lifetime.untilNs = this.#nowNs + lifetime.ttlSeconds * 1e9;
      response = { ttlSeconds: lifetime.ttlSeconds };
    } else if (lifetime !== undefined) {
      const keys = kvsOf(this.#store).flatMap((kv) => (kv.lease === lease ? kv.key : []));
      const ttlSeconds = Math.floor((lifetime.untilNs - this.#nowNs) / 1e9);
      response = chance(this.#prng, 50) ? { ttlSeconds, keys } : { ttlSeconds };
    }
    const outcome = this.#settle(this.#store, envelope.member, fate) ?? { kind: "ok", ...response };
    this.#records.push({ type: "lease", lease, action, ...envelope, outcome });
  }

  /** Makes `after` the store's state, unless it is an error. */
  #commit(after: Store | string): void {
    if (typeof after !== "string" && after !== this.#store) this.#states.push(after);
  }

  /** Lets the member apply some of the states that it lacks, and returns the one that it reaches. */
  #lagging(member: Member): Store {
    const behind = this.#states.length - 1 - this.#applied[member];
    this.#applied[member] += chance(this.#prng, 50) ? behind : this.#prng.below(behind + 1);
    return this.#states[this.#applied[member]]!;
  }

  /** Commits `after` if the request takes effect. Returns the request's outcome, or null if it succeeded. */
  #settle(after: Store | string, member: Member, fate: Fate, isLocal = false) {
    if (fate === "rejected") return NO_LEADER;
    if (fate !== "lost" && !isLocal) this.#commit(after);
    if (fate !== "served") return TIMEOUT;
    if (!isLocal) this.#applied[member] = this.#states.length - 1;
    return typeof after === "string" ? ({ kind: "failed", reason: after } as const) : null;
  }

  #execute(call: Call, member: Member, fate: Fate) {
    const isLocal = isSerializable(call);
    const { store, result } = execute(isLocal ? this.#lagging(member) : this.#store, call);
    return this.#settle(typeof result === "string" ? result : store, member, fate, isLocal) ?? (result as Expected);
  }

  #operation(envelope: Envelope, fate: Fate): void {
    const request = this.#calls.operation(this.#store);
    const result = this.#execute(callOfOperation(request), envelope.member, fate);
    const record = { type: "operation", id: 0, phase: "load", intendedNs: envelope.startNs, ...envelope } as const;
    if ("reason" in result) {
      this.#records.push({ ...record, request, outcome: result });
      return;
    }
    const response = responseOfOperation(request, result)!;
    const { key, condition } = request;
    const recorded =
      response.kind === "get" && condition ? ({ kind: "get", key, serializable: false, condition } as const) : request;
    const [deletion] = result.kind === "txn" && this.#shape.features.has("rewrites") ? result.responses : [];
    const replaced = deletion?.kind === "delete" && response.kind === "put" ? { replaced: deletion.deleted } : {};
    this.#records.push({
      ...record,
      request: recorded,
      outcome: { kind: "ok", response: { ...response, ...replaced } },
    });
    if (request.kind !== "put" || request.at === undefined || result.kind !== "txn") return;
    const read = { from: key, to: `${key}\0`, limit: 0, revision: request.at, countOnly: false, stream: false };
    const { client: _, ...times } = envelope;
    this.#records.push({ type: "list", ...times, request: read, outcome: listOutcome(result.responses[1]!) });
  }

  #call(envelope: Envelope, fate: Fate, request: Call = this.#calls.call(this.#store)): void {
    const result = this.#execute(request, envelope.member, fate);
    const outcome =
      "reason" in result
        ? result
        : ({ kind: "ok", response: { ...this.#respond(result), revision: result.revision } } as const);
    this.#records.push({ type: "call", ...envelope, request, outcome });
  }

  #list({ client: _, ...envelope }: Envelope, fate: Fate): void {
    const request = this.#calls.list(this.#store);
    const result = this.#execute(callOfList(request), envelope.member, fate);
    const outcome = "reason" in result ? result : listOutcome(result);
    this.#records.push({ type: "list", ...envelope, request, outcome });
  }

  #compaction({ client: _, ...envelope }: Envelope, fate: Fate): void {
    const revision = chance(this.#prng, 50) ? revisionOf(this.#store) : this.#calls.revision(this.#store);
    const outcome = this.#settle(compact(this.#store, revision), envelope.member, fate) ?? { kind: "ok" };
    this.#records.push({ type: "compaction", ...envelope, revision, outcome });
  }

  #revocation({ client: _, ...envelope }: Envelope, fate: Fate): void {
    const lease = this.#prng.pick(this.#shape.vocabulary.leases);
    const failure = this.#settle(revoke(this.#store, lease), envelope.member, fate);
    const outcome = failure ?? { kind: "ok", ttlSeconds: 0, revision: revisionOf(this.#store) };
    this.#records.push({ type: "lease", lease, action: "revoke", ...envelope, outcome });
  }

  /** Picks one of the possible responses. Like Go etcd's, a nested transaction's header has no revision. */
  #respond(expected: Expected): CallResult {
    const header = chance(this.#prng, 90) ? { revision: expected.revision } : {};
    switch (expected.kind) {
      case "range": {
        const picked: RecordedKeyValue[] = [];
        for (const ties of expected.choices) picked.push(this.#prng.pick(ties.filter((kv) => !picked.includes(kv))));
        const hasLeases = chance(this.#prng, 50);
        const keyOnly = ({ lease, ...kv }: RecordedKeyValue): RecordedKeyValue =>
          lease !== undefined && hasLeases ? { ...kv, value: "", lease } : { ...kv, value: "" };
        const kvs = expected.keysOnly ? picked.map(keyOnly) : picked;
        return { kind: "range", ...header, kvs, count: expected.count, more: expected.more };
      }
      case "put":
        return { kind: "put", ...header, ...(expected.prevKv === null ? {} : { prevKv: expected.prevKv }) };
      case "delete": {
        const { deleted, prevKvs } = expected;
        return { kind: "delete", ...header, deleted, ...(prevKvs.length === 0 ? {} : { prevKvs }) };
      }
      case "txn": {
        const responses = expected.responses.map((inner) => this.#respond(inner));
        return { kind: "txn", succeeded: expected.succeeded, responses };
      }
    }
  }
}

function listOutcome(expected: Expected) {
  const { revision, count, more, choices } = expected as Extract<Expected, { kind: "range" }>;
  return { kind: "ok", revision, count, more, kvs: choices.flat() } as const;
}

function bare({ response: _, ...record }: WatchRecord): WatchRecord {
  if (record.type === "watcher") return record;
  const { createRevision, ...event } = record;
  return event;
}
