/**
 * Decides a small history by trying every order of its requests on the naive store. Intervals are closed, and a request
 * of unknown outcome takes effect at any time after its call, or never. Serializable reads and watches may lag, so they
 * are not part of the order: they are compared with the revisions that an order produced.
 */
import { isDeepStrictEqual } from "node:util";
import type { Call, CallResult, RecordedKeyValue } from "../../../../src/harness/model/calls.ts";
import type {
  CallRecord,
  OperationRecord,
  WatchEventRecord,
  WatcherRecord,
} from "../../../../src/harness/model/history.ts";
import {
  callOfList,
  callOfOperation,
  type EventContent,
  eventsOf,
  isRequest,
  type RequestRecord,
  responseOfOperation,
  type SmallHistory,
  type WatchRecord,
} from "./records.ts";
import {
  compact,
  EMPTY_STORE,
  ERRORS,
  type Expected,
  errorsOf,
  execute,
  grant,
  isSerializable,
  revisionOf,
  revoke,
  type Store,
} from "./store.ts";

type LocalRead = OperationRecord | CallRecord;

/** The state after a prefix of an order. */
interface Prefix {
  readonly store: Store;
  /** For each revision, the latest call among the writes up to it. No member can show the revision before then. */
  readonly earliestNs: readonly number[];
  /** The indexes of the requests that changed the state, in order; they determine the rest. */
  readonly path: string;
}

const STATE_ERRORS: readonly string[] = Object.values(ERRORS);
const REQUESTS_MAX = 30;

/** Whether a correct etcd can produce the history. Throws if it has more than 30 requests to order. */
export function isLegal(history: SmallHistory): boolean {
  // Other errors, such as "no leader", can occur in any state and have no effect.
  const requests = history
    .filter(isRequest)
    .filter(({ outcome }) => outcome.kind !== "failed" || STATE_ERRORS.includes(outcome.reason));
  const ordered = requests.filter((request) => !isLocal(request));
  const local = requests.filter(isLocal).filter(({ outcome }) => outcome.kind !== "unknown");
  const watches = history.filter((record) => record.type === "watcher").filter(({ what }) => what === "opened");
  if (ordered.length > REQUESTS_MAX) throw new Error(`${ordered.length} requests are too many for brute force`);
  const visited = new Set<string>();

  const canComplete = (prefix: Prefix, placed: number): boolean => {
    const state = `${placed}${prefix.path}`;
    if (visited.has(state)) return false;
    visited.add(state);
    const isOpen = (i: number): boolean => (placed & (1 << i)) === 0;
    const required = ordered.filter(({ outcome }, i) => isOpen(i) && outcome.kind !== "unknown");
    if (
      required.length === 0 &&
      local.every((read) => isLocalReadLegal(read, prefix, history)) &&
      watches.every((opened) => isWatchLegal(opened, prefix, history))
    )
      return true;
    return ordered.some((request, i) => {
      if (!isOpen(i) || required.some(({ endNs }) => endNs < request.startNs)) return false;
      if (revisionOf(prefix.store) < shownBefore(request.startNs, local, history)) return false;
      const store = apply(prefix.store, request);
      if (store === null) return false;
      if (store === prefix.store) return request.outcome.kind !== "unknown" && canComplete(prefix, placed | (1 << i));
      const earliestNs = [...prefix.earliestNs];
      earliestNs[revisionOf(store)] ??= Math.max(request.startNs, ...earliestNs);
      return canComplete({ store, earliestNs, path: `${prefix.path} ${i}` }, placed | (1 << i));
    });
  };
  return canComplete({ store: EMPTY_STORE, earliestNs: [0, 0], path: "" }, 0);
}

/** A member applies only committed writes, so what it has shown precedes every request that starts later. */
function shownBefore(ns: number, reads: readonly LocalRead[], history: SmallHistory): number {
  const read = reads.map(({ outcome, endNs }) => (outcome.kind === "ok" && endNs < ns ? outcome.response.revision : 0));
  const watched = history.map((record) => {
    if (isRequest(record) || record.atNs >= ns) return 0;
    if (record.type === "event" || record.what === "progress") return record.revision;
    return record.fromNow ? record.revision - 1 : 0;
  });
  return Math.max(0, ...read, ...watched);
}

function isLocal(record: RequestRecord): record is LocalRead {
  if (record.type === "call") return isSerializable(record.request);
  return record.type === "operation" && record.request.kind === "get" && record.request.serializable;
}

/** The state after the request, or null if it cannot have its recorded outcome in `store`. */
function apply(store: Store, record: RequestRecord): Store | null {
  const { after, error, isRecorded } = attempt(store, record);
  const { outcome } = record;
  if (outcome.kind === "unknown") return after;
  return (outcome.kind === "failed" ? outcome.reason === error : error === null && isRecorded) ? after : null;
}

/** Runs a request. `isRecorded` says whether the recorded response, if there is one, is a possible one. */
function attempt(store: Store, record: RequestRecord): { after: Store; error: string | null; isRecorded: boolean } {
  const failure = (error: string) => ({ after: store, error, isRecorded: false });
  const run = (call: Call, isRecorded: (expected: Expected) => boolean) => {
    const { store: after, result } = execute(store, call);
    if (typeof result !== "string") return { after, error: null, isRecorded: isRecorded(result) };
    const { outcome } = record;
    return failure(
      errorsOf(store, call).find((error) => outcome.kind === "failed" && outcome.reason === error) ?? result,
    );
  };
  switch (record.type) {
    case "operation": {
      const { request, outcome } = record;
      return run(
        callOfOperation(request),
        (expected) =>
          outcome.kind === "ok" && isDeepStrictEqual(outcome.response, responseOfOperation(request, expected)),
      );
    }
    case "call": {
      const { request, outcome } = record;
      return run(request, (expected) => outcome.kind === "ok" && matches(outcome.response, expected));
    }
    case "list": {
      const { request, outcome } = record;
      return run(
        callOfList(request),
        (expected) => outcome.kind === "ok" && matches({ ...outcome, kind: "range" }, expected),
      );
    }
    case "compaction": {
      const after = compact(store, record.revision);
      return typeof after === "string" ? failure(after) : { after, error: null, isRecorded: true };
    }
    case "lease": {
      const { action, lease, outcome } = record;
      if (action === "grant") return { after: grant(store, lease), error: null, isRecorded: true };
      if (action !== "revoke") {
        const isFound = outcome.kind === "ok" && outcome.ttlSeconds > 0;
        return { after: store, error: null, isRecorded: isFound === store.leases.includes(lease) };
      }
      const after = revoke(store, lease);
      if (typeof after === "string") return failure(after);
      return { after, error: null, isRecorded: outcome.kind === "ok" && outcome.revision === revisionOf(after) };
    }
  }
}

function matches(got: CallResult, expected: Expected): boolean {
  if (got.revision !== undefined && got.revision !== expected.revision) return false;
  switch (expected.kind) {
    case "range":
      return (
        got.kind === "range" &&
        got.count === expected.count &&
        got.more === expected.more &&
        got.kvs.length === expected.choices.length &&
        new Set(got.kvs.map(({ key }) => key)).size === got.kvs.length &&
        got.kvs.every((kv, i) => expected.choices[i]!.some((choice) => isSamePair(kv, choice, expected.keysOnly)))
      );
    case "put":
      return got.kind === "put" && isDeepStrictEqual(got.prevKv ?? null, expected.prevKv);
    case "delete":
      return (
        got.kind === "delete" &&
        got.deleted === expected.deleted &&
        isDeepStrictEqual(got.prevKvs ?? [], expected.prevKvs)
      );
    case "txn":
      return (
        got.kind === "txn" &&
        got.succeeded === expected.succeeded &&
        got.responses.length === expected.responses.length &&
        got.responses.every((inner, i) => matches(inner, expected.responses[i]!))
      );
  }
}

/** etcd 3.7 serves most `keysOnly` reads from its index, which has no leases. Earlier releases return the lease. */
function isSamePair(got: RecordedKeyValue, stored: RecordedKeyValue, keysOnly: boolean): boolean {
  if (!keysOnly) return isDeepStrictEqual(got, stored);
  const { lease: _, ...withoutLease } = stored;
  return isDeepStrictEqual(got, { ...(got.lease === undefined ? withoutLease : stored), value: "" });
}

/** A serializable read is not older than any response that the same member has already given to the same client. */
function seenBefore(read: LocalRead, history: SmallHistory): number {
  const earlier = history
    .filter((record) => record.type === "operation" || record.type === "call")
    .filter(({ client, member, endNs }) => client === read.client && member === read.member && endNs < read.startNs);
  return Math.max(0, ...earlier.map(({ outcome }) => (outcome.kind === "ok" ? outcome.response.revision : 0)));
}

function isVisible(revision: number, atNs: number, { earliestNs }: Prefix): boolean {
  return revision >= 1 && (earliestNs[revision] ?? Number.POSITIVE_INFINITY) <= atNs;
}

/** The highest revision to which a member may have compacted by `atNs`. */
function mayBeCompacted(history: SmallHistory, atNs: number, { store }: Prefix): number {
  const begun = history
    .filter((record) => record.type === "compaction")
    .filter(
      ({ outcome, startNs, revision }) => outcome.kind !== "failed" && startNs <= atNs && revision <= revisionOf(store),
    );
  return Math.max(0, ...begun.map(({ revision }) => revision));
}

/** A lagging member may be at any visible revision, and may or may not have applied the compactions. */
function isLocalReadLegal(read: LocalRead, prefix: Prefix, history: SmallHistory): boolean {
  const { revisions } = prefix.store;
  const seen = seenBefore(read, history);
  return [0, mayBeCompacted(history, read.endNs, prefix)].some((compacted) =>
    revisions.some(
      (_, revision) =>
        revision >= seen &&
        isVisible(revision, read.endNs, prefix) &&
        apply({ revisions: revisions.slice(0, revision + 1), compacted, leases: [] }, read) !== null,
    ),
  );
}

/** A watch delivers a prefix of its events, in whole revisions. Progress covers exactly what has been delivered. */
function isWatchLegal(opened: WatcherRecord, prefix: Prefix, history: SmallHistory): boolean {
  if (opened.fromNow && !isVisible(opened.revision - 1, opened.atNs, prefix)) return false;
  const records = recordsAfter(opened, history);
  // etcd registers a watch from now before it reads the revision for the header, so the watch may start earlier.
  const first = records.find((record) => record.type === "event");
  const start = opened.fromNow && first?.type === "event" ? Math.min(opened.revision, first.revision) : opened.revision;
  const neededAtFirst = opened.fromNow ? start - 1 : start;
  const expected = eventsOf(prefix.store, start, opened.selects);
  let delivered = 0;
  let reached = 0;
  let last: WatchEventRecord | null = null;
  for (const record of records) {
    if (record.type === "watcher" && record.what !== "progress") {
      const needed = last === null ? neededAtFirst : last.revision + 1;
      if (!isNoticeLegal(record, needed, mayBeCompacted(history, record.atNs, prefix))) return false;
      continue;
    }
    const isOwn = (event: EventContent): boolean =>
      record.type === "event" && isSameEvent(record, event, prefix, history);
    for (let one = expected[delivered]; one && !isOwn(one) && isCompactedAway(one, record.atNs, prefix, history);)
      if (one.revision > record.revision) break;
      else one = expected[++delivered];
    const next = expected[delivered];
    if (record.revision < reached || !isVisible(record.revision, record.atNs, prefix)) return false;
    reached = record.revision;
    if (record.type === "watcher") {
      if (next !== undefined && next.revision <= record.revision) return false;
      continue;
    }
    if (next === undefined || !isSameEvent(record, next, prefix, history)) return false;
    if (last?.revision === record.revision && last.response !== record.response) return false;
    last = record;
    delivered++;
  }
  return last === null || expected[delivered]?.revision !== last.revision;
}

/** The watcher's records until it opens its next watch. */
function recordsAfter(opened: WatcherRecord, history: SmallHistory): readonly WatchRecord[] {
  const own = history.filter((record) => "watcher" in record).filter(({ watcher }) => watcher === opened.watcher);
  const later = own.slice(own.indexOf(opened) + 1);
  const end = later.findIndex((record) => record.type === "watcher" && record.what === "opened");
  return end < 0 ? later : later.slice(0, end);
}

/** A watch may end at any time, but as compacted only if the next revision that it would read is gone. */
function isNoticeLegal(notice: WatcherRecord, needed: number, compacted: number): boolean {
  const { what, revision, reason, compactRevision } = notice;
  if (compactRevision === undefined && reason !== ERRORS.compacted) return what !== "unexpected";
  const next = what === "refused" ? revision : needed;
  const claimed = compactRevision ?? compacted;
  return next !== 0 && next < claimed && claimed <= compacted;
}

/** A compaction to a revision that deletes a key and puts it again keeps only the put. */
function isCompactedAway(
  { kind, key, revision }: EventContent,
  atNs: number,
  prefix: Prefix,
  history: SmallHistory,
): boolean {
  const isPutAgain =
    eventsOf(prefix.store, revision, { from: key, to: `${key}\0`, kinds: "puts" })[0]?.revision === revision;
  const exact = history.filter((record) => record.type === "compaction" && record.revision === revision);
  return kind === "delete" && isPutAgain && mayBeCompacted(exact, atNs, prefix) === revision;
}

function isSameEvent(got: WatchEventRecord, expected: EventContent, prefix: Prefix, history: SmallHistory): boolean {
  const fields = ["kind", "key", "value", "revision", "version", "createRevision", "lease", "anew"] as const;
  if (fields.some((field) => got[field] !== expected[field])) return false;
  if (got.previous === undefined || isDeepStrictEqual(got.previous, expected.previous)) return true;
  // etcd reads prev_kv at the revision before the event's when it sends the event, and omits it if that read fails.
  return got.previous === null && mayBeCompacted(history, got.atNs, prefix) >= got.revision;
}
