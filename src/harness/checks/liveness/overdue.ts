/** Finds what a healthy cluster left undone: lease expiries, progress notifications and lock handovers. */

import type { RunHistory } from "../../history/run-history.ts";
import type { Call, CallResult } from "../../model/calls.ts";
import { clusterLostNs } from "../../model/events.ts";
import { LEASE_EXPIRY, LOCK_HANDOVER, PROGRESS_REQUESTS } from "../../model/failure.ts";
import type { LockRecord, WatcherRecord } from "../../model/history.ts";
import { EXPIRIES_PER_SECOND, isAlive, ttlOf } from "../lease.ts";
import { headOf, isAcquire } from "../lock.ts";
import { isExcused } from "./disruptions.ts";
import { type Health, healthyParts, type Wait } from "./waits.ts";

/** Go etcd drops a progress request that finds a watcher unsynced, so only repeated ones must be answered. */
const PROGRESS_REQUESTS_MIN = 3;
/** A wait is evaluated after this many unanswered requests, and another begins. */
const PROGRESS_REQUESTS_MAX = 10_000;
/** How many leases, streams and waiters that seem to have ended are carried, in case that they show up again. */
const ENDED_MAX = 1000;
/** Reads of an empty wait queue that are further apart say nothing of the time between them. */
const VACANCY_GAP_NS = 3e9;
/** How many past vacancies are kept for the calls that have not ended yet. */
const VACANCIES_MAX = 100;

export type LivenessHistory = Pick<RunHistory, "header" | "operations" | "events"> &
  Partial<Pick<RunHistory, "leases" | "locks" | "watchers" | "lists" | "calls" | "identities" | "custom">>;

/** What the cluster may still have to do at the end of a segment. */
export interface Duties {
  readonly leases: readonly HeldLease[];
  readonly streams: readonly CarriedStream[];
  /** A revision that the store had reached. */
  readonly known: number;
  /** For each lease whose Lock or Campaign call may not have ended, when a read first showed it at the head. */
  readonly heads: readonly (readonly [lease: string, sinceNs: number])[];
  /** The latest periods in which a wait queue was empty. Default: none. */
  readonly vacancies?: readonly Vacancy[];
}

/** The waits that a segment shows to be too long, as far as `health` is known, and the duties that remain. */
export function findWaits(
  run: LivenessHistory,
  health: Health,
  carried: Duties = { leases: [], streams: [], known: run.header.initialRevision, heads: [] },
): { readonly waits: readonly Wait[]; readonly duties: Duties } {
  const waits: Wait[] = [];
  const report = (wait: Wait): void => {
    if (healthyParts(health, wait, wait.limitNs).length > 0) waits.push(wait);
  };
  const search = { run, health, carried, report };
  return {
    waits,
    duties: {
      leases: lateExpiries(search),
      ...unansweredProgress(search),
      heads: lateHandovers(search),
      vacancies: unqueuedCalls(search),
    },
  };
}

interface Search {
  readonly run: LivenessHistory;
  readonly health: Health;
  readonly carried: Duties;
  readonly report: (wait: Wait) => void;
}

interface HeldLease {
  readonly lease: string;
  readonly ttlSeconds: number;
  isRevoked: boolean;
  /** Of the settled requests: the end of the last that may have renewed it, and the start of the last to find it. */
  renewedNs: number;
  seenNs: number;
  /** The other requests. `renewedNs` is 0 for one that cannot have renewed it. */
  requests: { readonly atNs: number; readonly isAlive: boolean; readonly renewedNs: number }[];
}

/** Reports leases that were seen alive long after the last keepalive that may have reached the store. */
function lateExpiries({ run, health, carried, report }: Search): Duties["leases"] {
  const { settledNs } = health.epoch;
  const leases = heldLeases(run, carried.leases, health);
  const backlogNs = (leases.filter(({ isRevoked }) => !isRevoked).length / EXPIRIES_PER_SECOND) * 1e9;
  const active: HeldLease[] = [];
  const ended: HeldLease[] = [];
  for (const held of leases) {
    const limitNs = held.ttlSeconds * 1e9 + health.graceNs + backlogNs;
    const what = `lease ${held.lease} (TTL ${held.ttlSeconds} s, not renewed) did not expire`;
    for (const { atNs, isAlive, renewedNs } of held.requests.sort((a, b) => a.atNs - b.atNs)) {
      if (atNs >= settledNs) break;
      if (isAlive) {
        held.seenNs = Math.max(held.seenNs, atNs);
        report({ duty: LEASE_EXPIRY, startNs: held.renewedNs, endNs: atNs, limitNs, what });
      }
      held.renewedNs = Math.max(held.renewedNs, renewedNs);
    }
    held.requests = held.requests.filter(({ atNs }) => atNs >= settledNs);
    const mayLive = !held.isRevoked && held.renewedNs + limitNs >= settledNs;
    (mayLive || held.requests.length > 0 ? active : ended).push(held);
  }
  ended.sort((a, b) => Number(a.isRevoked) - Number(b.isRevoked) || b.seenNs - a.seenNs);
  return [...active, ...ended.slice(0, ENDED_MAX)];
}

/** The carried leases and those that the segment grants, with the segment's requests. */
function heldLeases(run: LivenessHistory, carried: Duties["leases"], { disruptions }: Health): HeldLease[] {
  const { leases: records = [] } = run;
  const leases = new Map(carried.map((held) => [held.lease, { ...held, requests: [...held.requests] }]));
  for (const record of records) {
    const { lease, action, endNs } = record;
    if (action === "grant" && isAlive(record) && !leases.has(lease))
      leases.set(lease, {
        lease,
        ttlSeconds: ttlOf(record),
        isRevoked: false,
        renewedNs: endNs,
        seenNs: 0,
        requests: [],
      });
  }
  if (leases.size === 0) return [];
  for (const record of records) {
    const { lease, action, outcome, startNs, endNs } = record;
    const held = leases.get(lease);
    if (held === undefined) continue;
    if (action === "revoke" && outcome.kind === "ok") held.isRevoked = true;
    const mayRenew = action === "keepalive" && outcome.kind !== "failed";
    // An isolated member does not learn that the others have let a lease expire.
    const isSeen = isAlive(record) && !isExcused(disruptions, record.member, record);
    held.requests.push({ atNs: startNs, isAlive: isSeen, renewedNs: mayRenew ? endNs : 0 });
  }
  for (const [lease, atNs] of lastSeenOnKeys(run))
    leases.get(lease)?.requests.push({ atNs, isAlive: true, renewedNs: 0 });
  return [...leases.values()];
}

/** For each lease, the start of the last put or linearizable read of the current revision that found it alive. */
function lastSeenOnKeys({ operations, lists = [], calls = [] }: LivenessHistory): ReadonlyMap<string, number> {
  const seenNs = new Map<string, number>();
  const see = (lease: string | undefined, atNs: number): void => {
    if (lease) seenNs.set(lease, Math.max(seenNs.get(lease) ?? 0, atNs));
  };
  const seeCall = (call: Call | undefined, result: CallResult, atNs: number): void => {
    if (call?.kind === "put") see(call.lease, atNs);
    else if (call?.kind === "range" && result.kind === "range" && !call.serializable && !call.revision)
      for (const { lease } of result.kvs) see(lease, atNs);
    else if (call?.kind === "txn" && result.kind === "txn")
      for (const [i, one] of result.responses.entries())
        seeCall((result.succeeded ? call.success : call.failure)[i], one, atNs);
  };
  for (let row = 0; row < operations.length; row++)
    if (operations.isOk(row) && !operations.isSerializable(row))
      see(operations.lease(row), operations.startNs.get(row));
  for (const { request, outcome, startNs } of lists)
    if (outcome.kind === "ok" && request.revision === 0) for (const { lease } of outcome.kvs) see(lease, startNs);
  for (const { request, outcome, startNs } of calls)
    if (outcome.kind === "ok") seeCall(request, outcome.response, startNs);
  return seenNs;
}

/** An open watch, and its progress requests since the stream's last other record. */
interface Watch {
  readonly startRevision: number;
  /** Whether it was cancelled as compacted. */
  isCompacted: boolean;
  /** `known` is a revision that the store had reached by then. */
  requests: { readonly atNs: number; readonly delivered: number; readonly known: number }[];
}

interface Stream {
  /** Null if it has only one watch. */
  readonly id: number | null;
  readonly name: string;
  readonly member?: string | undefined;
  /** By watcher. */
  readonly watches: Map<number, Watch>;
}

interface CarriedStream extends Omit<Stream, "watches"> {
  readonly watches: readonly (readonly [number, Watch])[];
  /** The watchers whose open watch is on it. */
  readonly watchers: readonly number[];
}

/**
 * Streams that left repeated progress requests unanswered. Go etcd 3.7 answers only if the stream has a watch, and each
 * of its watches is synced and has reached its start revision. A watch that was cancelled as compacted stays unsynced.
 */
function unansweredProgress({ run, health, carried, report }: Search): Pick<Duties, "streams" | "known"> {
  const { operations, watchers = [] } = run;
  const streams = new Streams(carried.streams);
  let { known } = carried;
  let row = 0;
  let lostNs = clusterLostNs(run.events);
  const endWait = ({ name, member, watches }: Stream): void => {
    for (const wait of unanswered({ name, member }, [...watches.values()], health)) report(wait);
    for (const watch of watches.values()) watch.requests = [];
  };
  for (const record of watchers) {
    const { watcher, what, atNs, revision, compactRevision } = record;
    const stream = streams.of(record);
    if (stream === undefined) continue;
    const watch = stream.watches.get(watcher);
    if (what === "progress-requested") {
      if (atNs >= lostNs) {
        // A restored cluster need not have reached the revisions of the lost one.
        while (row < operations.length && operations.startNs.get(row) < lostNs) row++;
        known = 0;
        lostNs = Number.POSITIVE_INFINITY;
      }
      for (; row < operations.length && operations.endNs.get(row) < atNs; row++)
        if (operations.isOk(row)) known = Math.max(known, operations.revision.get(row));
      watch?.requests.push({ atNs, delivered: revision, known });
      if (watch?.requests.length === PROGRESS_REQUESTS_MAX) endWait(stream);
      continue;
    }
    endWait(stream);
    if (what === "opened") stream.watches.set(watcher, { startRevision: revision, isCompacted: false, requests: [] });
    else if (what === "closed" && !compactRevision) stream.watches.delete(watcher);
    else if (what === "closed" && watch !== undefined) watch.isCompacted = true;
  }
  if (health.epoch.isLast) {
    for (const stream of streams.inUse()) endWait(stream);
    return { streams: [], known };
  }
  for (; row < operations.length; row++)
    if (operations.isOk(row) && operations.endNs.get(row) < health.epoch.untilNs)
      known = Math.max(known, operations.revision.get(row));
  return { streams: streams.carried(), known };
}

/** Tells which stream each watcher uses. */
class Streams {
  readonly #byWatcher = new Map<number, Stream>();
  readonly #shared = new Map<number, Stream>();

  constructor(carried: readonly CarriedStream[]) {
    for (const { id, name, member, watches, watchers } of carried) {
      const copies = watches.map(([watcher, watch]): [number, Watch] => [
        watcher,
        { ...watch, requests: [...watch.requests] },
      ]);
      const stream = { id, name, member, watches: new Map(copies) };
      for (const watcher of watchers) this.#byWatcher.set(watcher, stream);
      if (id !== null) this.#shared.set(id, stream);
    }
  }

  /** The stream of the next record. Undefined if its watcher has opened no watch. */
  of({ watcher, member, what, stream: id }: WatcherRecord): Stream | undefined {
    if (what !== "opened") return this.#byWatcher.get(watcher);
    const stream = this.#shared.get(id ?? -1) ?? {
      id: id ?? null,
      name: `watcher ${watcher} on ${member}`,
      member,
      watches: new Map(),
    };
    this.#byWatcher.set(watcher, stream);
    if (id !== undefined) this.#shared.set(id, stream);
    return stream;
  }

  inUse(): ReadonlySet<Stream> {
    return new Set(this.#byWatcher.values());
  }

  /** The streams with an open watch, and the latest shared ones without, which may get another. */
  carried(): CarriedStream[] {
    const all = [...new Set([...this.#shared.values(), ...this.inUse()])].map((stream) => {
      const open = [...stream.watches].filter(([, { isCompacted }]) => !isCompacted);
      const compacted = [...stream.watches].filter(([, { isCompacted }]) => isCompacted).slice(-ENDED_MAX);
      const watchers = open.map(([watcher]) => watcher).filter((watcher) => this.#byWatcher.get(watcher) === stream);
      return { ...stream, watches: [...open, ...compacted], watchers };
    });
    const idle = all.filter(({ id, watches, watchers }) => id !== null && watches.length > 0 && watchers.length === 0);
    return [...idle.slice(-ENDED_MAX), ...all.filter(({ watchers }) => watchers.length > 0)];
  }
}

function* unanswered(
  { name, member }: Pick<Stream, "name" | "member">,
  watches: readonly Watch[],
  health: Health,
): Iterable<Wait> {
  const requests = watches[0]?.requests ?? [];
  const all = { member, startNs: requests[0]?.atNs ?? 0, endNs: requests.at(-1)?.atNs ?? 0 };
  for (const part of healthyParts(health, all, health.graceNs)) {
    // A watch has caught up if it has delivered the known revision, or if it receives no events at all.
    const due = watches.map(({ startRevision, requests }) => {
      const own = requests.filter(
        ({ atNs, known }) => atNs >= part.startNs && atNs <= part.endNs && known >= startRevision,
      );
      return own[0]?.delivered === own.at(-1)?.delivered ? own : own.filter((one) => one.delivered >= one.known);
    });
    const number = Math.min(...due.map(({ length }) => length));
    const startNs = Math.max(...due.map((own) => own[0]?.atNs ?? 0));
    const endNs = Math.min(...due.map((own) => own.at(-1)?.atNs ?? 0));
    if (number >= PROGRESS_REQUESTS_MIN && health.clocks.slowestNs(startNs, endNs) > health.graceNs)
      yield {
        duty: PROGRESS_REQUESTS,
        member,
        startNs,
        endNs,
        limitNs: health.graceNs,
        what: `${name} had caught up, but none of ${number} progress requests was answered`,
      };
  }
}

/** Waiters whose Lock or Campaign call stayed blocked after a read had shown them first in the wait queue. */
function lateHandovers({ run: { locks = [] }, health, carried, report }: Search): Duties["heads"] {
  const heads = new Map(carried.heads);
  for (const read of locks) {
    const lease = headOf(read)?.lease;
    if (lease !== undefined && !heads.has(lease)) heads.set(lease, read.endNs);
  }
  for (const { lease, name, member, action, endNs } of locks.filter(isAcquire)) {
    const startNs = heads.get(lease);
    if (startNs === undefined) continue;
    heads.delete(lease);
    const what = `lease ${lease} was first in the wait queue of ${name}, but ${member} did not answer its ${action} call`;
    report({ duty: LOCK_HANDOVER, member, startNs, endNs, limitNs: health.graceNs, what });
  }
  return [...heads].slice(-ENDED_MAX);
}

/** A period in which every read found the wait queue `name` empty. */
interface Vacancy {
  readonly name: string;
  readonly startNs: number;
  readonly endNs: number;
  /** Whether the next read can prolong it. */
  readonly isOpen: boolean;
}

/**
 * Lock and Campaign calls that stayed blocked while their wait queue was empty. Such a call has no deadline and is
 * never seen first in the queue, so nothing else shows that the store ignores it.
 */
function unqueuedCalls({ run: { locks = [] }, health, carried, report }: Search): readonly Vacancy[] {
  const { vacancies = [] } = carried;
  const open = new Map(vacancies.filter(({ isOpen }) => isOpen).map((vacancy) => [vacancy.name, vacancy]));
  const long = vacancies.filter(({ isOpen }) => !isOpen);
  const addRead = (read: LockRecord): void => {
    const { name } = read;
    const last = open.get(name);
    const isEmpty = headOf(read) === undefined;
    if (last !== undefined && isEmpty && read.endNs - last.endNs <= VACANCY_GAP_NS) {
      open.set(name, { ...last, endNs: Math.max(last.endNs, read.startNs) });
      return;
    }
    if (last !== undefined && last.endNs - last.startNs > health.graceNs) long.push({ ...last, isOpen: false });
    if (long.length > VACANCIES_MAX) long.shift();
    if (isEmpty) open.set(name, { name, startNs: read.endNs, endNs: read.endNs, isOpen: true });
    else open.delete(name);
  };
  for (const record of locks) {
    const { lease, name, member, action, outcome } = record;
    if (action === "leader" && outcome.kind === "ok") addRead(record);
    if (!isAcquire(record) || record.endNs - record.startNs <= health.graceNs) continue;
    const what = `the wait queue of ${name} was empty, but ${member} did not answer the ${action} call of lease ${lease}`;
    for (const vacancy of [...long, ...open.values()].filter((one) => one.name === name)) {
      const startNs = Math.max(vacancy.startNs, record.startNs);
      const endNs = Math.min(vacancy.endNs, record.endNs);
      if (startNs < endNs) report({ duty: LOCK_HANDOVER, member, startNs, endNs, limitNs: health.graceNs, what });
    }
  }
  return [...long, ...open.values()];
}
