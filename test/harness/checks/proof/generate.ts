/**
 * Generates small legal histories from the naive store: overlapping requests of every kind, errors, timeouts, lagging
 * members and watches. The clock is coarse, so that calls and returns often coincide.
 */
import type { Prng } from "../../../../src/base/prng.ts";
import type { Call, CallResult, RecordedKeyValue } from "../../../../src/harness/model/calls.ts";
import {
  CANCELED_PREFIX,
  DEADLINE_REASON,
  type WatcherRecord,
  type WatchSelection,
} from "../../../../src/harness/model/history.ts";
import { chance, KEYS, LEASES, RandomCalls } from "./random-calls.ts";
import {
  callOfList,
  callOfOperation,
  eventsOf,
  type RequestRecord,
  responseOfOperation,
  type SmallHistory,
  type WatchRecord,
} from "./records.ts";
import {
  compact,
  EMPTY_STORE,
  type Expected,
  execute,
  grant,
  isSerializable,
  revisionOf,
  revoke,
  type Store,
} from "./store.ts";

export const TICK_NS = 1e6;
/** The leases are granted before this time, and the other requests start from it. */
export const LOAD_START_NS = 2 * TICK_NS;
export const NO_LEADER = { kind: "failed", reason: "unavailable: etcdserver: no leader" } as const;
export const TIMEOUT = { kind: "unknown", reason: DEADLINE_REASON } as const;

const MEMBERS = ["n1", "n2"] as const;
type Member = (typeof MEMBERS)[number];
/** Far longer than any history, so that no lease expires. */
const TTL_SECONDS = 3600;

/** `applied` and `lost` are timeouts, with and without an effect. */
type Fate = "served" | "rejected" | "applied" | "lost";

interface Envelope {
  readonly client: number;
  readonly member: Member;
  readonly startNs: number;
  readonly endNs: number;
}

/** A history of `length` requests (default: 2 to 10), besides the lease grants, and up to two watches. */
export function generate(prng: Prng, length?: number): SmallHistory {
  return new Generator(prng, false).run(length);
}

/**
 * Also has what depends on a client's earlier records: watches that end and reopen, serializable reads of past
 * revisions, and renewals. It is separate from `generate`, because tests pin seeds of that.
 */
export function generateSessions(prng: Prng): SmallHistory {
  return new Generator(prng, true).run(6 + prng.below(5));
}

class Generator {
  readonly #prng: Prng;
  readonly #hasSessions: boolean;
  readonly #leases: readonly string[];
  readonly #calls: RandomCalls;
  readonly #records: (RequestRecord | WatchRecord)[] = [];
  readonly #agenda: { readonly atNs: number; readonly action: () => void }[] = [];
  /** Every state so far, and the index of the one that each member has reached. */
  readonly #states: Store[];
  readonly #applied: Record<Member, number> = { n1: 0, n2: 0 };

  constructor(prng: Prng, hasSessions: boolean) {
    this.#prng = prng;
    this.#hasSessions = hasSessions;
    this.#leases = LEASES.slice(0, prng.pick([0, 0, 1, 2]));
    this.#calls = new RandomCalls(prng, this.#leases);
    this.#states = [this.#leases.reduce(grant, EMPTY_STORE)];
  }

  run(length?: number): SmallHistory {
    const prng = this.#prng;
    const outcome = { kind: "ok", ttlSeconds: TTL_SECONDS } as const;
    for (const lease of this.#leases)
      this.#records.push({ type: "lease", lease, action: "grant", member: "n1", startNs: 0, endNs: TICK_NS, outcome });
    const requests = length ?? Math.min(10, 2 + prng.below(12));
    const ticks = requests * prng.pick([1, 2, 4]);
    const timeouts = prng.pick([0, 15, 30, 30, 55]);
    const operationsOnly = chance(prng, 20);
    for (let i = 0; i < requests; i++) this.#schedule(ticks, timeouts, operationsOnly);
    const watchers = prng.pick(this.#hasSessions ? [1, 2] : [0, 0, 1, 1, 2]);
    for (let watcher = watchers - 1; watcher >= 0; watcher--) this.#watch(watcher, ticks);
    // The fraction of a tick orders simultaneous actions at random.
    const agenda = this.#agenda.map(({ atNs, action }) => ({ order: atNs + prng.float(), action }));
    for (const { action } of agenda.sort((a, b) => a.order - b.order)) action();
    return this.#records;
  }

  get #store(): Store {
    return this.#states.at(-1)!;
  }

  #ticks(bound: number): number {
    return this.#prng.below(bound) * TICK_NS;
  }

  #schedule(ticks: number, timeouts: number, operationsOnly: boolean): void {
    const prng = this.#prng;
    const startNs = LOAD_START_NS + this.#ticks(ticks);
    const servedNs = startNs + this.#ticks(3);
    const endNs = servedNs + this.#ticks(3);
    const client = prng.below(3);
    const member = chance(prng, 85) ? MEMBERS[client % MEMBERS.length]! : prng.pick(MEMBERS);
    const timeout = chance(prng, 70) ? "applied" : "lost";
    const fate = chance(prng, timeouts) ? timeout : chance(prng, 5) ? "rejected" : "served";
    const atNs = fate === "applied" && chance(prng, 40) ? endNs + this.#ticks(ticks) : servedNs;
    const action = (): void => {
      const envelope = { client, member, startNs, endNs };
      const roll = operationsOnly ? 0 : prng.below(100);
      if (this.#hasSessions && chance(prng, 65)) this.#sessionRequest(envelope, fate);
      else if (roll < 35) this.#operation(envelope, fate);
      else if (roll < 43) this.#list(envelope, fate);
      else if (roll < 50) this.#compaction(envelope, fate);
      else if (roll < 60 && this.#leases.length > 0) this.#revocation(envelope, fate);
      else this.#call(envelope, fate);
    };
    this.#agenda.push({ atNs, action });
  }

  #sessionRequest(envelope: Envelope, fate: Fate): void {
    const roll = this.#prng.below(100);
    const key = this.#prng.pick(KEYS);
    const revision = this.#calls.revision(this.#store);
    if (roll < 25) this.#compaction(envelope, fate);
    else if (roll < 50) this.#call(envelope, fate, { kind: "range", key, revision, serializable: true });
    else if (roll < 65 && this.#leases.length > 0) this.#leaseQuery(envelope, fate);
    else this.#call(envelope, fate, { kind: "put", key, value: `s${this.#records.length}` });
  }

  #leaseQuery({ client: _, ...envelope }: Envelope, fate: Fate): void {
    const lease = this.#prng.pick(this.#leases);
    const action = this.#prng.pick(["keepalive", "time-to-live"] as const);
    const notFound = action === "keepalive" ? 0 : -1;
    const ttlSeconds = this.#store.leases.includes(lease) ? TTL_SECONDS : notFound;
    const outcome = this.#settle(this.#store, envelope.member, fate) ?? { kind: "ok", ttlSeconds };
    this.#records.push({ type: "lease", lease, action, ...envelope, outcome });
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
    if (fate !== "lost" && !isLocal && typeof after !== "string" && after !== this.#store) this.#states.push(after);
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
    this.#records.push({ ...record, request: recorded, outcome: { kind: "ok", response } });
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
    const lease = this.#prng.pick(this.#leases);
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

  /** Schedules a watcher. A turn opens its watch, ends it, or delivers whatever its member has applied. */
  #watch(watcher: number, ticks: number): void {
    const prng = this.#prng;
    const member = prng.pick(MEMBERS);
    const wantsPrevious = chance(prng, 50);
    const selects: WatchSelection = {
      from: prng.pick(["a", "a", "b"]),
      to: prng.pick([null, null, "d", "c"]),
      kinds: prng.pick(["all", "all", "all", "puts", "deletes"] as const),
    };
    let next: number | null = null;
    let response = 0;
    /** Like etcd's `minRev`, this passes only the revisions of events. */
    let needed = 0;
    const turn = (atNs: number): void => {
      const store = this.#lagging(member);
      const revision = revisionOf(store);
      const common = { watcher, member, atNs };
      const notice = { type: "watcher", ...common, reason: "" } as const;
      if (next === null) {
        const fromNow = chance(prng, 30);
        next = fromNow ? revision + 1 : Math.max(store.compacted, 1 + prng.below(revision + 2));
        if (this.#hasSessions && !fromNow && chance(prng, 30)) next = 1 + prng.below(revision);
        if (next < store.compacted && response > 0 && chance(prng, 70)) {
          this.#records.push({ ...notice, what: "refused", revision: next, ...compactedAt(store) });
          next = null;
          return;
        }
        needed = next;
        const start = { revision: next, ...(fromNow ? { fromNow } : {}) };
        this.#records.push({ ...notice, what: "opened", ...start, response: response++, selects });
        return;
      }
      const end = this.#hasSessions ? this.#endOfWatch(store, needed) : [];
      for (const part of end) this.#records.push({ ...notice, revision: next - 1, ...part });
      if (end.length > 0) {
        next = null;
        return;
      }
      const events = eventsOf(store, next, selects);
      for (const [i, { previous, ...event }] of events.entries()) {
        const extra = wantsPrevious ? { previous: event.revision <= store.compacted ? null : previous } : {};
        this.#records.push({ type: "event", ...common, ...event, ...extra, response });
        needed = event.revision + 1;
        const following = events[i + 1];
        if (following === undefined || (following.revision > event.revision && chance(prng, 60))) response++;
      }
      if (revision >= next && chance(prng, 35))
        this.#records.push({ ...notice, what: "progress", revision, response: response++ });
      if (this.#hasSessions && chance(prng, 20))
        this.#records.push({ ...notice, what: "progress-requested", revision });
      next = Math.max(next, revision + 1);
    };
    const times = [chance(prng, 70) ? 0 : this.#ticks(ticks)];
    for (let turns = (this.#hasSessions ? 4 : 1) + prng.below(5); turns > 0; turns--)
      times.push(LOAD_START_NS + this.#ticks(ticks + 6));
    // Only time separates one watch of a watcher from the next.
    for (const atNs of this.#hasSessions ? new Set(times) : times)
      this.#agenda.push({ atNs, action: () => turn(atNs) });
  }

  /** The records with which a watch ends now, if it does. */
  #endOfWatch(store: Store, needed: number): Pick<WatcherRecord, "what" | "compactRevision">[] {
    if (needed < store.compacted && chance(this.#prng, 70)) return [{ what: "closed", ...compactedAt(store) }];
    if (!chance(this.#prng, 15)) return [];
    return chance(this.#prng, 50) ? [{ what: "cancel-requested" }, { what: "closed" }] : [{ what: "closed" }];
  }
}

function compactedAt({ compacted }: Store): Pick<WatcherRecord, "reason" | "compactRevision"> {
  return { reason: CANCELED_PREFIX, compactRevision: compacted };
}

function listOutcome(expected: Expected) {
  const { revision, count, more, choices } = expected as Extract<Expected, { kind: "range" }>;
  return { kind: "ok", revision, count, more, kvs: choices.flat() } as const;
}
