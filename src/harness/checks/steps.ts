/** Describes the records of a history as the steps of a counterexample or a timeline. */

import type { Call, CallResult, KeyRange } from "../model/calls.ts";
import { ETCD_MESSAGES } from "../model/etcd-errors.ts";
import { formatCount, plural } from "../model/format.ts";
import {
  type CustomRecord,
  DEADLINE_REASON,
  type HistoryRecord,
  type LeaseRecord,
  type LockRecord,
  type WatchEventRecord,
  type WatcherRecord,
} from "../model/history.ts";
import type { CounterexampleStep } from "../model/verdict.ts";
import { callOfRecord, executedCalls, simpleCalls } from "./index/calls.ts";
import { inRange, type KeyState, stateOf, UNKNOWN } from "./model/store.ts";

type StepRecord = Exclude<HistoryRecord, CustomRecord>;

const TEXT_MAX_CHARACTERS = 240;
const VALUE_MAX_CHARACTERS = 80;
const ENTRIES_MAX = 8;

/** Of a response with many keys, the step shows only `key`. */
export function stepOf(record: StepRecord, key?: string): CounterexampleStep {
  if (record.type === "event" || record.type === "watcher") return watchStep(record);
  const step = { member: record.member, startNs: record.startNs, endNs: record.endNs, revision: null, entries: [] };
  if (record.type === "identity") {
    const response = `cluster ${record.clusterId}, member ${record.memberId}, term ${record.term}`;
    return { ...step, actor: `client of ${record.member}`, outcome: "ok", request: "a request", response };
  }
  const outcome = record.outcome.kind;
  const error = record.outcome.kind === "ok" ? null : short(reasonText(record.outcome.reason));
  if (record.type === "compaction")
    return {
      ...step,
      actor: "the compactor",
      outcome,
      request: `compaction to revision ${record.revision}`,
      response: error ?? "OK",
    };
  if (record.type === "lease" || record.type === "lock") {
    const subject =
      record.type === "lease" ? record.lease : `${record.name}${record.value ? ` = ${record.value}` : ""}`;
    const request = `${record.action === "line" ? "read the wait queue of" : record.action} ${subject}`;
    const actor = record.lease === "" ? "observer" : `lease ${record.lease}`;
    if (record.outcome.kind !== "ok") return { ...step, actor, outcome, request, response: error as string };
    const revision = record.outcome.revision || null;
    return { ...step, actor, outcome, request, response: responseOf(record.action, record.outcome), revision };
  }
  const { call, result } = callOfRecord(record);
  return {
    ...step,
    actor: record.type === "list" ? "the lister" : `client ${record.client}`,
    outcome,
    request: short(callText(record.type === "call" ? record.request : call)),
    response: result === null ? (error as string) : short(resultText(call, result, key)),
    revision: result?.revision ?? null,
    entries: entriesOf(call, result, key),
    ...(record.type === "operation" ? { operation: record.id } : {}),
  };
}

/** A recorded error in the reader's terms. */
export function reasonText(reason: string): string {
  return reason === DEADLINE_REASON ? "client timeout" : reason;
}

/** For example: "k12 = 9 (mod revision 812, version 3)" or "no k12". */
export function stateText(key: string, state: KeyState | null): string {
  if (state === null || (state.version === 0 && state.createRevision === 0)) return `no ${key}`;
  const fields = Object.entries({ "mod revision": state.modRevision, version: state.version });
  const known = fields.filter(([, value]) => value !== UNKNOWN).map((field) => field.join(" "));
  const value = state.value === UNKNOWN ? "" : ` = ${short(String(state.value), VALUE_MAX_CHARACTERS)}`;
  if (known.length === 0 && value !== "") return `${key}${value}`;
  return `${key}${value} (${known.join(", ") || "from before the history"})`;
}

/** Names the first field in which two states of a key differ: "version should be 2, not 3". */
export function mismatchText(expected: KeyState, got: KeyState): string {
  const names = { value: "value", modRevision: "mod revision", version: "version", createRevision: "create revision" };
  const fields = Object.keys(names) as (keyof typeof names)[];
  const field = fields.find((one) => expected[one] !== got[one] && expected[one] !== UNKNOWN && got[one] !== UNKNOWN);
  if (field === undefined) return `lease should be ${expected.lease || "none"}, not ${got.lease || "none"}`;
  return `${names[field]} should be ${short(String(expected[field])) || "empty"}, not ${short(String(got[field]))}`;
}

function watchStep(record: WatchEventRecord | WatcherRecord): CounterexampleStep {
  const { watcher, member, atNs, revision } = record;
  const step = {
    actor: `watcher ${watcher}`,
    member,
    startNs: atNs,
    endNs: atNs,
    outcome: "ok",
    request: "watch",
    revision,
  } as const;
  if (record.type === "event") {
    const { kind, key, value, previous } = record;
    const change =
      kind === "put"
        ? stateText(key, stateOf({ createRevision: UNKNOWN, ...record, modRevision: revision }))
        : `the delete of ${key} (revision ${revision})`;
    const response = previous == null ? change : `${change} with prev_kv ${stateText(key, stateOf(previous))}`;
    return { ...step, response, entries: [{ key, value: kind === "put" ? short(value) : null }] };
  }
  const { compactRevision: compacted } = record;
  const end = record.reason.endsWith(ETCD_MESSAGES.compacted) ? '"compacted"' : `nothing after revision ${revision}`;
  const response = {
    opened: `the confirmation of its start at revision ${revision}`,
    "progress-requested": `nothing after revision ${revision}`,
    progress: `a progress notification for revision ${revision}`,
    refused: compacted === undefined ? short(record.reason) : `"compacted" at revision ${compacted}`,
    "cancel-requested": `nothing after revision ${revision}`,
    unexpected: short(record.reason),
    closed: compacted === undefined ? end : `"compacted" at revision ${compacted}`,
  }[record.what];
  return { ...step, response, entries: [] };
}

function responseOf(action: string, ok: Extract<(LeaseRecord | LockRecord)["outcome"], { kind: "ok" }>): string {
  if ("ttlSeconds" in ok) {
    if (action === "revoke") return "revoked";
    if (ok.keys !== undefined) return `TTL ${ok.ttlSeconds} s and ${plural(ok.keys.length, "key")}`;
    return ok.ttlSeconds < (action === "time-to-live" ? 0 : 1) ? "lease not found" : `TTL ${ok.ttlSeconds} s`;
  }
  if (ok.line !== undefined) return `[${ok.line.join(", ")}] at revision ${ok.revision}`;
  if (ok.leader !== undefined) return `lease ${ok.leader.lease}${ok.leader.value && ` = ${ok.leader.value}`}`;
  return action === "leader" ? "none" : `revision ${ok.revision}`;
}

export function rangeText({ key, rangeEnd }: KeyRange): string {
  if (!rangeEnd || rangeEnd === `${key}\0`) return key;
  if (rangeEnd === "\0") return `from ${key} on`;
  return rangeEnd.endsWith("\0") ? `${key} through ${rangeEnd.slice(0, -1)}` : `${key} to ${rangeEnd}`;
}

export function callText(call: Call): string {
  if (call.kind === "txn") {
    const conditions = call.compare.map(
      (one) => `${one.target}(${rangeText(one)}) ${one.result} ${one.operand === "" ? '""' : one.operand}`,
    );
    const [then, otherwise] = [call.success, call.failure].map((branch) => branch.map(callText).join("; "));
    if (conditions.length === 0) return `txn {${then}}`;
    return `txn {if ${conditions.join(" and ")} then ${then || "nothing"}${otherwise ? ` else ${otherwise}` : ""}}`;
  }
  const { kind, key: _key, rangeEnd: _end, value, ...rest } = call as typeof call & KeyRange & { value?: string };
  const options = Object.entries(rest).flatMap(([name, option]) =>
    option ? `${name}${option === true ? "" : ` ${option}`}` : [],
  );
  const text = `${kind === "range" ? "get" : kind} ${rangeText(call)}${value ? ` = ${short(value, VALUE_MAX_CHARACTERS)}` : ""}`;
  return options.length === 0 ? text : `${text} [${options.join(", ")}]`;
}

/** Describes a response. Of a range of keys, it shows only `key`. */
function resultText(call: Call, result: CallResult, key: string | undefined): string {
  const parts = executedCalls(call, result).flatMap(([step, own]): string[] => {
    const kvs =
      own?.kind === "range"
        ? own.kvs
        : own?.kind === "delete"
          ? own.prevKvs
          : own?.kind === "put" && own.prevKv
            ? [own.prevKv]
            : [];
    const name = step.kind !== "put" && step.rangeEnd ? key : step.key;
    const kv =
      kvs?.find((each) => each.key === name) ?? (name === undefined || !inRange(name, step) ? undefined : null);
    const state = kv === undefined || name === undefined ? [] : [stateText(name, kv && stateOf(kv))];
    if (own?.kind === "range")
      return step.kind === "range" && step.rangeEnd
        ? [...state, `${formatCount(own.kvs.length)} of ${plural(own.count, "key")}`]
        : state;
    const previous = step.kind !== "range" && step.prevKv ? state.map((text) => `prev_kv ${text}`) : [];
    return own?.kind === "delete" ? [`${own.deleted} deleted`, ...previous] : previous;
  });
  if (result.kind === "txn" && call.kind === "txn" && call.compare.length > 0)
    parts.unshift(`succeeded = ${result.succeeded}`);
  return `${parts.length === 0 ? "" : `${parts.join(", ")} at `}revision ${result.revision}`;
}

function entriesOf(call: Call, result: CallResult | null, key: string | undefined): CounterexampleStep["entries"] {
  const executed =
    result === null ? simpleCalls(call).map((step) => [step, undefined] as const) : executedCalls(call, result);
  const entries = executed.flatMap(([step, own]): CounterexampleStep["entries"] => {
    if (step.kind === "put") return [{ key: step.key, value: short(step.value) }];
    const name = step.rangeEnd ? key : step.key;
    if (name === undefined || !inRange(name, step) || (step.kind === "range" && own === undefined)) return [];
    const value = own?.kind === "range" ? own.kvs.find((kv) => kv.key === name)?.value : undefined;
    return [{ key: name, value: value === undefined ? null : short(value) }];
  });
  return entries.slice(0, ENTRIES_MAX);
}

/** Limits a text's length, and makes control characters visible. */
function short(text: string, max: number = TEXT_MAX_CHARACTERS): string {
  const shown = text
    .slice(0, max + 1)
    .replace(/\p{Cc}/gu, (one) => `\\x${one.charCodeAt(0).toString(16).padStart(2, "0")}`);
  return shown.length > max ? `${shown.slice(0, max)}...` : shown;
}
