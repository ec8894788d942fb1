/** Compares the response to every request with the reference model's at the same revision. */

import { addToDigest, type Call } from "../../model/calls.ts";
import { FINAL_PHASE, type ResponseDetails } from "../../model/history.ts";
import { declares, traitsOf } from "../../model/store-traits.ts";
import { BY_RECORDS, type Proven } from "../gaps/proven.ts";
import { executedCalls, isSerializable, simpleCalls } from "../index/calls.ts";
import type { IndexedHistory } from "../index/history.ts";
import { type Difference, isSameState, wrongField } from "../model/difference.ts";
import { type Key, type KeyChange, live } from "../model/store.ts";
import { stateText } from "../steps.ts";
import type { Explanation, ModelCheck } from "./anomaly.ts";
import { type Replay, SHARED } from "./replay.ts";
import { explainWrongKey } from "./wrong-key.ts";

/** The check that a request belongs to. */
export function checkOf(history: IndexedHistory, i: number): ModelCheck {
  const entry = history.entry(i);
  if (entry === undefined) {
    if (i >= history.length) return "watch";
    return history.operations.isSerializable(i) ? "serializable" : "linearizable";
  }
  const { record, call } = entry;
  if (call === null)
    return record.type === "watcher" ? "watch" : record.type === "compaction" ? "lists" : "linearizable";
  if (isSerializable(call)) return "serializable";
  return call.kind === "range" && (call.rangeEnd || call.revision) ? "lists" : "linearizable";
}

export function checkResponses(replay: Replay): void {
  const { history } = replay;
  const { operations } = history;
  const duplicates = new Set(history.duplicates);
  const final = operations.texts.phases.code(FINAL_PHASE);
  const counts = { linearizable: 0, serializable: 0, final: 0, conditional: 0 };
  for (let row = 0; row < operations.length; row++) {
    if (!operations.isOk(row)) continue;
    const check = operations.isSerializable(row) ? "serializable" : "linearizable";
    const isFinalRead = operations.phase.get(row) === final && operations.isGet(row);
    if (history.isNew(row)) counts[isFinalRead && check === "linearizable" ? "final" : check]++;
    if (operations.isConditional(row)) counts.conditional++;
    if (duplicates.size > 0 && duplicates.has(row)) continue;
    const key = history.keyOf(operations.key.get(row));
    if (!isAboutReleased(replay, check, row)) {
      if (!isPlainlyRight(replay, check, row, key)) checkCall(replay, check, row);
      const details = operations.details(row);
      if (details !== undefined) checkDetails(replay, check, row, details);
    }
    if (isFinalRead) checkFinalRead(replay, row, key);
  }
  replay.exercise("linearizable", "responses", counts.linearizable);
  replay.exercise("linearizable", "final reads", counts.final);
  replay.exercise("linearizable", "comparisons", counts.conditional);
  replay.exercise("serializable", "responses", counts.serializable);
  for (let i = operations.length; i < history.length; i++) {
    if (history.entry(i)?.result == null) continue;
    const check = checkOf(history, i);
    if (history.isNew(i)) for (const feature of featuresOf(history, i)) replay.exercise(check, feature);
    if (!duplicates.has(i) && !isAboutReleased(replay, check, i)) checkCall(replay, check, i);
  }
}

/** Whether the response to request `i` needs a released revision. If so, its check can no longer pass. */
function isAboutReleased(replay: Replay, check: ModelCheck, i: number): boolean {
  const { history, oracle } = replay;
  if (history.past === null || !history.isReleased(oracle.oldestRead(i))) return false;
  replay.cannotCompare(check, history.member(i), oracle.oldestRead(i));
  return true;
}

/** A shortcut for the operations in columns, which spares almost all of them the general comparison. */
function isPlainlyRight(replay: Replay, check: ModelCheck, row: number, key: Key): boolean {
  const { operations } = replay.history;
  const isWrite = operations.changesStore(row);
  const revision = operations.revision.get(row) - (isWrite ? 1 : 0);
  if (isWrite && !operations.isDelete(row) && !operations.isConditional(row)) return true;
  const last = key.lastChange(revision);
  const state = live(last);
  const condition = operations.condition(row);
  if (condition !== undefined) {
    const field = (condition.target === "version" ? state?.version : state?.modRevision) ?? 0;
    if ((field === condition.equals) === operations.isGet(row)) return false;
  }
  if (operations.isDelete(row)) return operations.deleted.get(row) === (state === null ? 0 : 1);
  if (isWrite) return true;
  if (!isSameState(state, replay.history.stateRead(row))) return false;
  if (last !== null) replay.matched(check, row, last, revision);
  return true;
}

function checkCall(replay: Replay, check: ModelCheck, i: number): void {
  const { call, result } = replay.history.call(i);
  if (call === null || result === null) return;
  const revision = replay.oracle.executedAt(i);
  const difference = replay.oracle.difference(i, call, result, (change) => replay.matched(check, i, change, revision));
  if (difference === null) return;
  if (replay.oracle.isExcused(difference, call, i)) {
    replay.skip(check, i, SHARED);
    return;
  }
  const isProven = replay.prover.proves(difference, call, revision);
  const proof = { isProven, mayBeOutside: !isProven && replay.prover.mayBeOutside(difference, call, revision) };
  if (difference.kind === "state") {
    replay.wrongState(check, i, difference.key, difference.revision, difference.got, proof);
    return;
  }
  const [range] =
    difference.kind === "branch" ? difference.txn.compare : executedCalls(call, result).map(([step]) => step);
  const isSingle = range !== undefined && !("rangeEnd" in range && range.rangeEnd);
  const key =
    isSingle && (difference.kind === "branch" || !difference.isMalformed)
      ? replay.history.store.key(range.key)
      : undefined;
  const rule = difference.kind === "branch" ? "Comparison" : `Field ${difference.item ?? difference.field}`;
  const explain = (): Explanation => {
    const explanation = explainField(difference, key?.lastChange(revision) ?? null, key, call);
    // The log follows the response's branch, which may not be the one that the store took.
    const keys = simpleCalls(call).flatMap((step) => (step.kind === "range" ? [] : replay.history.store.keysIn(step)));
    return difference.kind === "branch" && keys.length > 0
      ? { ...explanation, cause: { revision, scope: "key", keys } }
      : explanation;
  };
  const deviation = difference.kind === "field" ? difference.deviation : undefined;
  replay.anomalies.add({ check, rule, source: i, key, revision, ...proof, deviation, explain });
}

function explainField(
  difference: Exclude<Difference, { kind: "state" }>,
  last: KeyChange | null,
  key?: Key,
  call?: Call,
): Explanation {
  const state = key === undefined ? "" : `, since the store had ${stateText(key.name, last)}`;
  if (difference.kind === "branch") {
    const reason = `${difference.txn === call ? "its" : "a nested"} comparison should have ${difference.succeeded ? "failed" : "succeeded"}${state}`;
    return { class: "wrong comparison", reason, against: last?.writer };
  }
  const { field, got, expected, isMalformed } = difference;
  const reason = `${field} is ${got} and should be ${expected}${state}`;
  return { class: isMalformed ? "malformed response" : "wrong result", reason, against: last?.writer };
}

function checkDetails(
  replay: Replay,
  check: ModelCheck,
  row: number,
  { unexpected = [], range, replaced }: ResponseDetails,
): void {
  const revision = replay.history.revision(row);
  const key = replay.history.keyOf(replay.history.operations.key.get(row));
  const { outside } = replay.gaps;
  const mayBeOutside =
    range === undefined
      ? outside.hides(key, revision - 1, [])
      : outside.mayHaveUnnamedKeys({ key: range.from, rangeEnd: range.to }, revision);
  const add = (difference: Difference, isProven: Proven, explainExactly?: () => Explanation | null): void => {
    if (difference.kind !== "field") return;
    const explain = (): Explanation => explainExactly?.() ?? explainField(difference, null);
    replay.anomalies.add({
      check,
      rule: `Field ${difference.field}`,
      source: row,
      revision,
      isProven,
      mayBeOutside,
      isOptional: true,
      deviation: difference.deviation,
      explain,
    });
  };
  const { header } = replay.history.recorded;
  for (const { field, got, expected, isLaterRead } of unexpected) {
    const deviation = isLaterRead ? "later-txn-headers" : undefined;
    if (deviation === undefined || !declares(header, deviation))
      add({ ...wrongField(field, got, expected), deviation }, BY_RECORDS);
  }
  if (replaced !== undefined) {
    const existed = key.at(revision - 1) === null ? 0 : 1;
    // The delete is open-ended, so it also counts the keys of writers that the history does not have.
    const mayCountOthers = replaced > existed && (!replay.history.isExclusive || replay.gaps.olderKeys.mayExist);
    if (mayCountOthers || replay.sharedKeys.has(key)) replay.skip(check, row, SHARED);
    else if (replaced !== existed)
      add(wrongField("deleted", replaced, existed, false), replay.prover.isCertain(key, revision - 1, []));
  }
  if (range === undefined || unexpected.length > 0) return;
  const { store } = replay.history;
  const keyRange = { key: range.from, rangeEnd: range.to };
  const isKubernetes = traitsOf(header).profile === "kubernetes";
  const mayLackVersions = isKubernetes || declares(header, "no-key-version");
  const showsNoVersions = !range.sums?.[3];
  let total = 0;
  let digest = 0;
  let versionless = 0;
  // Under the profile kubernetes, the load leaves out the create revisions too. Up to 0.4.0 it left out nothing.
  let bare = 0;
  for (const kv of store.statesIn(keyRange, revision)) {
    total++;
    const value = typeof kv.value === "number" ? kv.value : -1;
    digest = addToDigest(digest, value, kv.createRevision, kv.modRevision, kv.version);
    versionless =
      mayLackVersions || showsNoVersions
        ? addToDigest(versionless, value, kv.createRevision, kv.modRevision, 0)
        : digest;
    bare = isKubernetes ? addToDigest(bare, value, 0, kv.modRevision, 0) : digest;
  }
  const matches = (expected: number): boolean => total === range.count && (expected | 0) === (range.digest | 0);
  if (matches(digest) || matches(bare) || (mayLackVersions && matches(versionless))) return;
  const deviation = matches(versionless) ? "no-key-version" : undefined;
  const keys = store.keysIn(keyRange);
  if (replay.gaps.olderKeys.mayExist || keys.some((key) => replay.sharedKeys.has(key))) {
    replay.skip(check, row, SHARED);
    return;
  }
  const isProven = replay.prover.isRangeCertain(keyRange, revision, ["value", "version"]);
  const lacksVersions = mayLackVersions && showsNoVersions;
  const omissions = { lacksCreateRevisions: isKubernetes, lacksVersions };
  const exact = (): Explanation | null => (isProven ? explainWrongKey(range, keys, revision, omissions) : null);
  if (total !== range.count) add(wrongField("count", range.count, total, false), isProven, exact);
  else if (isProven)
    add({ ...wrongField("the digest of its keys", range.digest, bare, false), deviation }, isProven, exact);
  // The search treats writes whose values no response shows as interchangeable, so it cannot refute a digest.
  else replay.skip(check, row, "unobserved writes of unknown outcome may matter");
}

/** A read after the load must show every write that had been acknowledged, whatever its own revision. */
function checkFinalRead(replay: Replay, row: number, key: Key): void {
  const { history, gaps, prover } = replay;
  const revision = Math.max(history.revision(row), gaps.clock.revisionBefore(history.startNs(row)));
  const got = history.stateRead(row);
  if (!isSameState(key.at(revision), got))
    replay.wrongState("converged", row, key, revision, got, { isProven: prover.provesState(key, revision, got) });
}

/** The parts of the API that a successful call used. */
function featuresOf(history: IndexedHistory, i: number): string[] {
  const { call, result } = history.call(i);
  const used = call === null || result === null ? [] : executedCalls(call, result).map(([step]) => step);
  const ranges = used.filter((step) => step.kind === "range");
  const features = {
    responses: true,
    comparisons: call?.kind === "txn" && call.compare.length > 0,
    "multi-key transactions": used.length - ranges.length > 1,
    "range deletes": used.some((step) => step.kind === "delete" && step.rangeEnd),
    prev_kv: used.some((step) => step.kind !== "range" && step.prevKv),
    "historical reads": ranges.some(({ revision }) => revision),
    limits: ranges.some(({ limit }) => limit),
    sorting: ranges.some(({ sortOrder }) => sortOrder),
  };
  return Object.entries(features).flatMap(([feature, isUsed]) => (isUsed ? feature : []));
}
