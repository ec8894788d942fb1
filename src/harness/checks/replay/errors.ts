/** Checks the errors that depend on the store's state, and that compactions take effect. */

import type { Call, KeyRange } from "../../model/calls.ts";
import { classifyError, ETCD_MESSAGES } from "../../model/etcd-errors.ts";
import { BY_RECORDS, type Proven } from "../gaps/proven.ts";
import { comparisons, executedCalls, isSerializable, rangesOf, type SimpleCall, simpleCalls } from "../index/calls.ts";
import { type Field, fieldsCompared } from "../index/facts.ts";
import type { Entry, IndexedHistory } from "../index/history.ts";
import type { Lease } from "../index/leases.ts";
import { Execution } from "../model/execute.ts";
import { rowsWhere, sortedBy } from "../rows.ts";
import { isOnDeadLease } from "../search/changes.ts";
import type { Anomaly, Explanation, ModelCheck } from "./anomaly.ts";
import type { Compactions } from "./compactions.ts";
import { ClientSessions, initialBound, type LowerBound } from "./monotonic.ts";
import { type Replay, SHARED } from "./replay.ts";
import { checkOf } from "./responses.ts";

/** Why each error can be wrong. */
const REASONS: Readonly<Record<string, string>> = {
  [ETCD_MESSAGES.compacted]: "no compaction had reached that revision",
  [ETCD_MESSAGES.futureRevision]: "that revision existed",
  [ETCD_MESSAGES.keyNotFound]: "the key existed throughout the request",
  [ETCD_MESSAGES.leaseNotFound]: "a grant or keepalive guaranteed the lease beyond that time",
};
const ERRORS = Object.keys(REASONS);

/** A failed request that overlaps more revisions than this is not compared with each of them. */
const WINDOW_MAX = 1000;

/** etcd's message for the reason of a failure, if that error depends on the store's state. */
export function stateErrorOf(reason: string | null): string | undefined {
  if (reason === null) return undefined;
  // Liveness expects these two by their class, so a store that rewords them could otherwise refuse any past revision.
  const errorClass = classifyError(reason);
  if (errorClass === "compacted") return ETCD_MESSAGES.compacted;
  if (errorClass === "future-revision") return ETCD_MESSAGES.futureRevision;
  return ERRORS.find((text) => reason.endsWith(text));
}

export function checkErrors(replay: Replay, compactions: Compactions): void {
  const { history, anomalies } = replay;
  const { operations } = history;
  const localBounds = boundsOfLocalErrors(history);
  for (let i = 0; i < history.length; i++) {
    const record = history.entry(i)?.record;
    const error = stateErrorOf(history.failure(i));
    if (error === undefined && (record === undefined || history.outcome(i) !== "ok")) continue;
    const check = record === undefined && operations.form(i) === "look-back" ? "lists" : checkOf(history, i);
    if (error !== undefined && check === "lists" && record?.type !== "compaction" && history.isNew(i))
      replay.exercise(check, "responses");
    const isLoss = error === ETCD_MESSAGES.compacted && record?.type !== "compaction";
    if (isLoss) replay.exercise(check, "compacted errors");
    const wrong =
      error === undefined
        ? servedCompacted(history, compactions, i)
        : wrongError(replay, compactions, i, error, localBounds.get(i));
    if (wrong === null && isLoss) noteLoss(replay, check, i);
    if (wrong === null) continue;
    const { isProven, mayBeOutside = false } = wrong;
    const anomaly = { check, rule: "Errors", source: i, revision: history.revision(i), isOptional: true };
    const isCovered = error === undefined || (!compactions.hasOwn && isCompactable(replay, i, error));
    const deviation = wrong.mayBeCached ? "cached-serializable-reads" : isCovered ? "own-compaction" : undefined;
    anomalies.add({ ...anomaly, isProven, mayBeOutside, deviation, explain: () => wrong });
  }
}

/** For each serializable read with an error that depends on the state: how far its member may have lagged. */
function boundsOfLocalErrors(history: IndexedHistory): ReadonlyMap<number, LowerBound> {
  const reads = rowsWhere(history.length, (i) => {
    if (stateErrorOf(history.failure(i)) === undefined) return false;
    const { call } = history.call(i);
    return call !== null && isSerializable(call);
  });
  const bounds = new Map<number, LowerBound>();
  if (reads.length === 0) return bounds;
  const sessions = new ClientSessions(history);
  for (const read of sortedBy(reads, (i) => history.startNs(i))) bounds.set(read, sessions.boundOf(read));
  return bounds;
}

/** The revision of the least compaction that explains the error "compacted" of request `i`. */
function neededCompaction({ history, gaps }: Replay, i: number): number | null {
  const record = history.entry(i)?.record;
  if (record?.type === "compaction") return record.revision;
  const { call } = history.call(i);
  if (call === null) return null;
  // Only a stream fails at the current revision, if that is compacted while it is sent.
  const named = simpleCalls(call).flatMap((step) => (step.kind === "range" && step.revision) || []);
  const read = named.length > 0 ? Math.min(...named) : gaps.clock.revisionBefore(history.startNs(i));
  return read + 1;
}

/** Whether an automatic compaction would explain the error of request `i`. */
function isCompactable(replay: Replay, i: number, error: string): boolean {
  const needed = error === ETCD_MESSAGES.compacted ? neededCompaction(replay, i) : null;
  return needed !== null && needed <= replay.gaps.clock.revisionBefore(replay.history.endNs(i));
}

function noteLoss(replay: Replay, check: ModelCheck, i: number): void {
  const revision = neededCompaction(replay, i);
  if (revision !== null) replay.losses.push({ check, source: i, revision, atNs: replay.history.endNs(i) });
}

/**
 * A compaction cannot take effect before its revision exists. Returns null unless that rules out each one that would
 * explain the error "compacted" of request `i`, which is not served locally.
 */
function refuteCompactions(replay: Replay, compactions: Compactions, i: number): Refutation | null {
  const { history, gaps } = replay;
  const needed = neededCompaction(replay, i);
  if (needed === null || gaps.hasOtherWriters) return null;
  const endNs = history.endNs(i);
  return refuteError(replay, i, {
    mayBeCompacted: true,
    comparesRevisions: false,
    ranges: [],
    fields: [],
    failsAt: (current) => compactions.mayHaveReached(needed, endNs, current),
    first: Math.max(gaps.clock.revisionBefore(history.startNs(i)), history.floor),
    limit: gaps.clock.revisionAfter(endNs),
  });
}

type Refutation = Pick<Anomaly, "isProven" | "mayBeOutside">;

interface Wrong extends Explanation, Refutation {
  /** Only the rule of monotonic reads refutes the error. */
  readonly mayBeCached?: boolean;
}

/** A request that started after a compaction was acknowledged cannot see below it, whatever the log is. */
function servedCompacted(history: IndexedHistory, compactions: Compactions, i: number): Wrong | null {
  const { call, result, record } = history.entry(i) as Entry;
  // A member that serves a request locally may lag behind a compaction.
  if (call !== null && isSerializable(call)) return null;
  const done = record.type === "compaction" ? compactions.rival(i, record) : compactions.before(history.startNs(i));
  if (done === undefined) return null;
  const read = call === null || result === null ? [] : executedCalls(call, result).map(([step]) => step);
  const isWrong = read.some((step) => step.kind === "range" && (step.revision || done.revision) < done.revision);
  if (!isWrong && record.type !== "compaction") return null;
  return {
    class: "lost compaction",
    reason: `the store had been compacted to revision ${done.revision}`,
    against: done.index,
    isProven: BY_RECORDS,
  };
}

/**
 * An error is right if the model gives it at any revision that the store can have had during the request. A
 * serializable read has a `localBound`, and may have seen any revision from there on.
 */
function wrongError(
  replay: Replay,
  compactions: Compactions,
  i: number,
  error: string,
  localBound: LowerBound | undefined,
): Wrong | null {
  const { history, gaps } = replay;
  const { call } = history.call(i);
  const record = history.entry(i)?.record;
  const [startNs, endNs] = [history.startNs(i), history.endNs(i)];
  const isLocal = localBound !== undefined;
  const first = isLocal ? localBound.revision : gaps.clock.revisionBefore(startNs);
  const witness = isLocal ? localBound.against : gaps.clock.newestBefore(startNs);
  // In a store that was in use, a member may still have lagged behind the writes before the history.
  const needsRevision = error === ETCD_MESSAGES.futureRevision || (call !== null && comparisons(call).length > 0);
  const mayLag = isLocal && witness === undefined && needsRevision && gaps.olderKeys.isGuessed;
  // Unless a refutation replaces this proof, only recorded revisions, compactions and lease requests decide.
  const wrong: Wrong = {
    isProven: !mayLag && BY_RECORDS,
    mayBeOutside: mayLag,
    class: error === ETCD_MESSAGES.leaseNotFound ? "premature expiry" : "wrong error",
    reason: REASONS[error] as string,
    against: error === ETCD_MESSAGES.futureRevision ? witness : -1,
  };
  const ifTooEarly = (): Wrong | null => {
    const refutation = error === ETCD_MESSAGES.compacted && !isLocal ? refuteCompactions(replay, compactions, i) : null;
    return refutation && { ...wrong, ...refutation };
  };
  if (record?.type === "compaction") {
    const isRight =
      error === ETCD_MESSAGES.futureRevision
        ? record.revision > first
        : compactions.mayHaveReached(record.revision, endNs);
    return isRight ? ifTooEarly() : wrong;
  }
  if (record?.type === "lease") {
    const lease = gaps.leases.get(record.lease);
    return lease === undefined || mayBeDead(history, lease, i, Number.POSITIVE_INFINITY) ? null : wrong;
  }
  if (call === null) return null;
  const keys = rangesOf(call).flatMap((range) => history.store.keysIn(range));
  if (keys.some((key) => replay.sharedKeys.has(key))) return null;
  const failsAt = failureTest(replay, compactions, i, call, error);
  if ((error === ETCD_MESSAGES.compacted || error === ETCD_MESSAGES.futureRevision) && comparisons(call).length === 0)
    return failsAt(first)
      ? ifTooEarly()
      : { ...wrong, mayBeCached: isLocal && failsAt(initialBound(history).revision) };
  // The model has no state from before the history, in which the comparisons may have chosen another branch.
  const { initialRevision } = history.recorded.header;
  const namesRevision = simpleCalls(call).some((step) => step.kind === "range" && step.revision);
  if (isLocal && namesRevision && first < initialRevision && initialRevision > 1) {
    replay.skip(checkOf(history, i), i, SHARED);
    return null;
  }
  // Whichever branches the comparisons choose, a request can only get an error that one of its steps can cause.
  if (!simpleCalls(call).some((step) => canCause(step, error)))
    return { ...wrong, isProven: BY_RECORDS, mayBeOutside: false };
  const limit = isLocal ? Number.POSITIVE_INFINITY : gaps.clock.revisionAfter(endNs);
  const needed = error === ETCD_MESSAGES.compacted ? neededCompaction(replay, i) : null;
  const fields = comparisons(call).flatMap(fieldsCompared);
  const refutation = refuteError(replay, i, {
    mayBeCompacted: needed !== null && compactions.mayHaveReached(needed, endNs),
    comparesRevisions: comparesRevisions(call),
    ranges: decidingRanges(call),
    fields,
    failsAt,
    first: Math.max(first, history.floor),
    limit,
  });
  if (refutation === null) return null;
  // A transaction that compares an older key may have taken a branch that the model does not try.
  if (gaps.olderKeys.mayExist && comparisons(call).some((range) => isHidden(replay, range, first, fields))) {
    replay.skip(checkOf(history, i), i, SHARED);
    return null;
  }
  if (!history.isReleased(first)) return mayLag ? wrong : { ...wrong, ...refutation };
  replay.cannotCompare(checkOf(history, i), history.member(i), first);
  return null;
}

/** Whether the step gives the error in some state of the store. */
function canCause(step: SimpleCall, error: string): boolean {
  if (error === ETCD_MESSAGES.keyNotFound) return isKeeping(step);
  return step.kind === (error === ETCD_MESSAGES.leaseNotFound ? "put" : "range");
}

function isKeeping(step: SimpleCall): boolean {
  return step.kind === "put" && (step.ignoreValue === true || step.ignoreLease === true);
}

/** The comparisons choose the steps, and a step fails because of its key only if it keeps a value or a lease. */
function decidingRanges(call: Call): readonly KeyRange[] {
  return [...comparisons(call), ...simpleCalls(call).filter(isKeeping)];
}

/** Returns a function that tells whether the model gives the error of request `i` at a revision. */
function failureTest(
  { history, gaps }: Replay,
  compactions: Compactions,
  i: number,
  call: Call,
  error: string,
): FailedRequest["failsAt"] {
  const record = history.entry(i)?.record;
  const endNs = history.endNs(i);
  const isCause = (step: SimpleCall, revision: number): boolean => {
    if (step.kind === "put")
      return (
        error === ETCD_MESSAGES.leaseNotFound && mayBeDead(history, gaps.leases.get(step.lease ?? ""), i, revision)
      );
    // A stream reads at the revision that was current when it began, and fails if that is compacted meanwhile.
    const read =
      step.kind === "range" && (step.revision || (record?.type === "list" && record.request.stream && revision));
    return (
      error === ETCD_MESSAGES.compacted &&
      typeof read === "number" &&
      compactions.mayHaveReached(
        read + 1,
        endNs,
        step.kind === "range" && step.revision && comparisons(call).length > 0 ? revision : undefined,
      )
    );
  };
  return (revision) => {
    const { errors, steps: taken } = new Execution(history.store, revision, i, call);
    return errors.some((one) => error.endsWith(one)) || taken.some((step) => isCause(step, revision));
  };
}

interface FailedRequest {
  /** Whether the error is "compacted", and a compaction would explain it if the store had enough revisions. */
  readonly mayBeCompacted: boolean;
  /** Whether it compares a mod or a create revision. */
  readonly comparesRevisions: boolean;
  /** The keys that decide whether it fails, by their existence and by these fields. */
  readonly ranges: readonly KeyRange[];
  readonly fields: readonly Field[];
  /** Whether the model gives its error at a revision. */
  readonly failsAt: (revision: number) => boolean;
  /** The revisions that it may have seen. */
  readonly first: number;
  readonly limit: number;
}

/**
 * Returns null if some revision explains the error of request `i`. Otherwise the error is wrong in every log if its
 * keys are certain at each revision that it may have seen, and if no choice has cut those revisions short.
 */
function refuteError(replay: Replay, i: number, request: FailedRequest): Refutation | null {
  const { history, gaps, prover } = replay;
  const { mayBeCompacted, ranges, fields, failsAt, first, limit } = request;
  const endNs = history.endNs(i);
  if (failsAt(first)) return null;
  const mayBeOutside = gaps.outside.exists && ranges.some((range) => isHidden(replay, range, first, fields));
  let isProven: Proven = BY_RECORDS;
  for (let revision = first; revision <= limit; revision++) {
    if (revision > gaps.clock.lastRevision) {
      if ((mayBeCompacted && gaps.hasOtherWriters) || failsLater(replay, revision, endNs, failsAt)) return null;
      // Other clients and the ends of older leases create revisions too, which changes those of the later writes.
      const mayShift = gaps.hasOtherWriters || gaps.olderKeys.mayExpireAfter(gaps.clock.lastRevision);
      const { requests } = gaps.candidates;
      const isCompared = requests.some(({ action }) => request.comparesRevisions || comparesRevisions(action as Call));
      const needsRevisions = mayBeCompacted || isCompared;
      const isExcused = mayBeOutside || (mayShift && needsRevisions) || mayBeWrittenDifferently(replay, request, endNs);
      return { isProven: false, mayBeOutside: isExcused };
    }
    // The changes up to the initial revision have no writer, and finding them would scan the base.
    if (revision > Math.max(first, history.initialRevision) && isWrittenAfter(replay, revision, endNs))
      return { isProven: !history.isGap(revision) && isProven, mayBeOutside };
    if (revision > first + WINDOW_MAX || failsAt(revision)) return null;
    for (const range of ranges) isProven &&= prover.isRangeCertain(range, revision, fields);
  }
  return { isProven, mayBeOutside };
}

/**
 * Whether a write of unknown outcome after the end of the log may matter to the failed request, in a way that
 * `failsLater` has not tried: a state that the history does not show decides what that write does.
 */
function mayBeWrittenDifferently(replay: Replay, { mayBeCompacted, ranges }: FailedRequest, ns: number): boolean {
  const { candidates, clock, outside } = replay.gaps;
  if (!outside.exists) return false;
  // The write itself need not change these keys, because it may decide what another write does.
  const mayChange = (range: KeyRange): boolean =>
    replay.history.store.keysIn(range).some((key) => candidates.byKey.has(key));
  if (!mayBeCompacted && !ranges.some(mayChange)) return false;
  return candidates.requests.some((candidate) => {
    const call = candidate.action as Call;
    const fields = comparisons(call).flatMap(fieldsCompared);
    const isUnknown = (range: KeyRange): boolean => isHidden(replay, range, clock.lastRevision, fields);
    // Any write that the log has may really have come after its end, with another in its place.
    return (candidate.startsNs[0] as number) <= ns && decidingRanges(call).some(isUnknown);
  });
}

function comparesRevisions(call: Call): boolean {
  return comparisons(call).some(({ target }) => target === "mod" || target === "create");
}

/** Whether a state that the history does not show may affect the range. A key on a hidden lease may yet expire. */
function isHidden(
  { history, gaps: { outside } }: Replay,
  range: KeyRange,
  revision: number,
  fields: readonly Field[],
): boolean {
  if (outside.mayHaveUnnamedKeys(range, revision)) return true;
  return history.store.keysIn(range).some((key) => outside.hides(key, revision, [...fields, "lease"]));
}

/** Whether the write that the log has at `revision` cannot have taken effect by `ns`. */
function isWrittenAfter({ history, gaps }: Replay, revision: number, ns: number): boolean {
  const writer = history.store.changesAt(revision).find((change) => change.writer >= 0)?.writer;
  if (writer === undefined || history.startNs(writer) <= ns) return false;
  // The writer of a lease's end is only one of the requests that name the lease, and may be later than the end.
  const ends = history.isGap(revision) ? [...gaps.candidates.leaseEnds.values()] : [];
  return !ends.some(({ revisions, startsNs }) => revisions.includes(revision) && (startsNs[0] as number) <= ns);
}

/** Whether writes of unknown outcome after the end of the log can make `failsAt` true. Gives up, with true, on many. */
function failsLater(
  { history, gaps }: Replay,
  next: number,
  ns: number,
  failsAt: (revision: number) => boolean,
): boolean {
  const candidates = [...new Set([...gaps.candidates.byKey.values()].flat())].filter(({ onlyAt }) => onlyAt === 0);
  let tries = 0;
  const extend = (revision: number): boolean =>
    candidates.some((candidate) => {
      const changes = candidate.isAvailable(ns) ? candidate.changesAt(history, revision) : [];
      if (changes.length === 0 || changes.some((change) => isOnDeadLease(gaps, change))) return false;
      for (const change of changes) history.store.append(change);
      candidate.revisions.push(revision);
      const fails = ++tries > WINDOW_MAX || failsAt(revision) || extend(revision + 1);
      candidate.revisions.pop();
      history.store.truncate(revision);
      return fails;
    });
  return extend(next);
}

/** Whether a lease may not have existed at `revision`, during request `i`. */
function mayBeDead(history: IndexedHistory, lease: Lease | undefined, i: number, revision: number): boolean {
  if (lease === undefined) return false;
  const { grants, origin, endsFromNs, revocation } = lease;
  if (grants !== 1 || history.outcome(origin) !== "ok" || history.endNs(origin) >= history.startNs(i)) return true;
  if (revocation < 0) return endsFromNs <= history.endNs(i);
  return history.startNs(revocation) <= history.endNs(i) && history.revision(revocation) <= revision;
}
