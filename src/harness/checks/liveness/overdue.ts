/** Finds what a healthy cluster left undone: lease expiries, progress notifications and lock handovers. */

import { groupBy } from "../../../base/group-by.ts";
import type { RunHistory } from "../../history/run-history.ts";
import type { Span } from "../../metrics/intervals.ts";
import type { SpanSet } from "../../metrics/span-set.ts";
import type { Call, CallResult } from "../../model/calls.ts";
import { formatRoughDuration, formatTimestamp } from "../../model/format.ts";
import { EXPIRIES_PER_SECOND, isAlive, ttlOf } from "../lease.ts";
import { headOf, isAcquire } from "../lock.ts";
import type { MemberClocks } from "../member-clocks.ts";

/** Go etcd drops a progress request that finds a watcher unsynced, so only repeated ones must be answered. */
const PROGRESS_REQUESTS_MIN = 3;

export type LivenessHistory = Pick<RunHistory, "header" | "operations" | "events"> &
  Partial<Pick<RunHistory, "leases" | "locks" | "watchers" | "lists" | "calls" | "identities" | "custom">>;

export const LEASE_EXPIRY = "lease expiry";

/** A healthy period, longer than `limitNs`, in which something should have happened. */
export interface Overdue extends Span {
  readonly duty: typeof LEASE_EXPIRY | "progress requests" | "lock handover";
  readonly limitNs: number;
  readonly text: string;
}

export interface Health {
  /** Faults, recovery times, leader changes and overload. A deadline starts again after each. */
  readonly unhealthy: SpanSet;
  /** How long the cluster may take for something that is due. */
  readonly graceNs: number;
  /** Deadlines are measured by the slowest of these. */
  readonly clocks: MemberClocks;
}

/** Everything that was overdue, earliest first. */
export function overdue(run: LivenessHistory, health: Health): Overdue[] {
  const found = [...lateExpiries(run, health), ...unansweredProgress(run, health), ...lateHandovers(run, health)];
  return found.sort((a, b) => a.startNs + a.limitNs - b.startNs - b.limitNs);
}

function healthyParts({ unhealthy, clocks }: Health, span: Span, limitNs: number): readonly Span[] {
  const isLong = ({ startNs, endNs }: Span): boolean => clocks.slowestNs(startNs, endNs) > limitNs;
  return isLong(span) ? unhealthy.gapsIn(span).filter(isLong) : [];
}

function late(duty: Overdue["duty"], span: Span, limitNs: number, what: string): Overdue {
  const period = `${formatTimestamp(span.startNs)} to ${formatTimestamp(span.endNs)}, limit ${formatRoughDuration(limitNs)}`;
  return {
    ...span,
    duty,
    limitNs,
    text: `${what} in ${formatRoughDuration(span.endNs - span.startNs)} with no fault or election (${period})`,
  };
}

/** Leases that were seen alive long after the last keepalive that may have reached the store. */
function* lateExpiries(run: LivenessHistory, health: Health): Iterable<Overdue> {
  const leases = groupBy(run.leases ?? [], ({ lease }) => lease);
  if (leases.size === 0) return;
  const keysSeenNs = lastSeenOnKeys(run);
  const expiring = [...leases].filter(
    ([, own]) => !own.some((one) => one.action === "revoke" && one.outcome.kind === "ok"),
  );
  const backlogNs = (expiring.length / EXPIRIES_PER_SECOND) * 1e9;
  for (const [lease, own] of leases) {
    const grant = own.find((record) => record.action === "grant" && isAlive(record));
    if (grant === undefined) continue;
    const limitNs = ttlOf(grant) * 1e9 + health.graceNs + backlogNs;
    const requests = own.map((one) => {
      const mayRenew = one.action === "keepalive" && one.outcome.kind !== "failed";
      return { atNs: one.startNs, isAlive: isAlive(one), renewedNs: mayRenew ? one.endNs : 0 };
    });
    requests.push({ atNs: keysSeenNs.get(lease) ?? 0, isAlive: true, renewedNs: 0 });
    let [startNs, longest]: [number, Span?] = [grant.endNs];
    for (const { atNs, isAlive, renewedNs } of requests.sort((a, b) => a.atNs - b.atNs)) {
      if (isAlive) longest = healthyParts(health, { startNs, endNs: atNs }, limitNs)[0] ?? longest;
      startNs = Math.max(startNs, renewedNs);
    }
    if (longest)
      yield late(LEASE_EXPIRY, longest, limitNs, `lease ${lease} (TTL ${ttlOf(grant)} s, not renewed) did not expire`);
  }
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
  /** `known` is a revision that the store had reached by then. */
  requests: { readonly atNs: number; readonly delivered: number; readonly known: number }[];
}

/**
 * Streams that left repeated progress requests unanswered. Go etcd 3.7 answers only if the stream has a watch, and each
 * of its watches is synced and has reached its start revision. A watch that was cancelled as compacted stays unsynced.
 */
function* unansweredProgress(
  { header, operations, watchers = [] }: LivenessHistory,
  health: Health,
): Iterable<Overdue> {
  const streams = new Map<number, { readonly name: string; readonly watches: Map<number, Watch> }>();
  const shared: typeof streams = new Map();
  let [row, known] = [0, header.initialRevision];
  for (const { watcher, member, what, atNs, revision, stream: id, compactRevision } of watchers) {
    if (what === "opened") {
      const stream = shared.get(id ?? -1) ?? { name: `watcher ${watcher} on ${member}`, watches: new Map() };
      streams.set(watcher, stream);
      if (id !== undefined) shared.set(id, stream);
    }
    const stream = streams.get(watcher);
    if (stream === undefined) continue;
    if (what === "progress-requested") {
      for (; row < operations.length && operations.endNs.get(row) < atNs; row++)
        if (operations.isOk(row)) known = Math.max(known, operations.revision.get(row));
      stream.watches.get(watcher)?.requests.push({ atNs, delivered: revision, known });
      continue;
    }
    yield* unanswered(stream.name, [...stream.watches.values()], health);
    for (const watch of stream.watches.values()) watch.requests = [];
    if (what === "opened") stream.watches.set(watcher, { startRevision: revision, requests: [] });
    else if (what === "closed" && !compactRevision) stream.watches.delete(watcher);
  }
  for (const { name, watches } of new Set(streams.values())) yield* unanswered(name, [...watches.values()], health);
}

function* unanswered(name: string, watches: readonly Watch[], health: Health): Iterable<Overdue> {
  const requests = watches[0]?.requests ?? [];
  const all = { startNs: requests[0]?.atNs ?? 0, endNs: requests.at(-1)?.atNs ?? 0 };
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
      yield late(
        "progress requests",
        { startNs, endNs },
        health.graceNs,
        `${name} had caught up, but none of ${number} progress requests was answered`,
      );
  }
}

/** Waiters whose Lock or Campaign call stayed blocked after a read had shown them first in the wait queue. */
function* lateHandovers({ locks = [] }: LivenessHistory, health: Health): Iterable<Overdue> {
  const waits = new Map(locks.filter(isAcquire).map((record) => [record.lease, record]));
  for (const read of locks) {
    const wait = waits.get(headOf(read)?.lease ?? "");
    if (wait === undefined) continue;
    waits.delete(wait.lease);
    const what = `lease ${wait.lease} was first in the wait queue of ${wait.name}, but ${wait.member} did not answer its ${wait.action} call`;
    for (const part of healthyParts(health, { startNs: read.endNs, endNs: wait.endNs }, health.graceNs))
      yield late("lock handover", part, health.graceNs, what);
  }
}
