/** Turns an anomaly into a finding: the requests that prove it as data, and the same in one sentence. */
import type { Call, CallResult, KeyRange } from "../../model/calls.ts";
import type { WatcherRecord } from "../../model/history.ts";
import type { CounterexampleStep, Finding } from "../../model/verdict.ts";
import { count, sentenceOf } from "../findings.ts";
import { executedSteps, steps } from "../log/calls.ts";
import type { Evidence } from "../log/evidence.ts";
import { inRange, type Key, type KeyState, stateOf, UNKNOWN } from "../model/store.ts";
import type { Anomaly, Explanation } from "./anomalies.ts";

const TEXT_MAX_CHARACTERS = 240;
const ENTRIES_MAX = 8;

export function findingOf(
  evidence: Evidence,
  { check, rule, source, key }: Anomaly,
  explanation: Explanation,
): Finding {
  const { against = -1, context = [], reason } = explanation;
  const sources = [...new Set([source, against, ...context])].filter((one) => typeof one !== "number" || one >= 0);
  const ordered = sources
    .map((one) => ({ one, step: typeof one === "number" ? stepOf(evidence, one, key) : watcherStep(one) }))
    .sort((a, b) => a.step.startNs - b.step.startNs);
  const steps = ordered.map(({ step }) => step);
  const wrong = ordered.findIndex(({ one }) => one === source);
  const other = against === source ? -1 : ordered.findIndex(({ one }) => one === against);
  const proof = other < 0 ? "" : `: ${sentenceOf(steps[other] as CounterexampleStep)}`;
  // Suites and hunts recognize a watch failure by the rule's name at the start of the text.
  const heading = check === "watch" ? `${rule}: ${explanation.class}` : explanation.class;
  const { startNs } = steps[wrong] as CounterexampleStep;
  return {
    text: `${heading}: ${sentenceOf(steps[wrong] as CounterexampleStep)}, but ${reason}${proof}`,
    operations: sources.flatMap((one) => ordered.find((each) => each.one === one)?.step.operation ?? []),
    atNs: startNs,
    rule,
    class: explanation.class,
    counterexample: { steps, conflict: { wrong, against: other < 0 ? null : other, reason } },
  };
}

/** For example: "k12 = 9 (mod revision 812, version 3)" or "no k12". */
export function stateText(key: string, state: KeyState | null): string {
  if (state === null || state.version === 0) return `no ${key}`;
  const fields = Object.entries({ "mod revision": state.modRevision, version: state.version });
  const known = fields.filter(([, value]) => value !== UNKNOWN).map((field) => field.join(" "));
  const value = state.value === UNKNOWN ? "" : ` = ${short(String(state.value))}`;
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

function stepOf(evidence: Evidence, i: number, key: Key | undefined): CounterexampleStep {
  const { operations } = evidence;
  const revision = evidence.outcome(i) === "ok" ? evidence.revision(i) || null : null;
  const common = { member: evidence.member(i), startNs: evidence.startNs(i), endNs: evidence.endNs(i), revision };
  if (i >= evidence.length) {
    const row = i - evidence.length;
    const event = evidence.events.record(row);
    const previous = evidence.previousDelivered(row);
    const change =
      event.kind === "put"
        ? stateText(event.key, evidence.stateDelivered(row))
        : `the delete of ${event.key} (revision ${revision})`;
    const response = previous == null ? change : `${change} with prev_kv ${stateText(event.key, previous)}`;
    const entries = [{ key: event.key, value: event.kind === "put" ? short(event.value) : null }];
    return { ...common, actor: `watcher ${event.watcher}`, outcome: "ok", request: "watch", response, entries };
  }
  const record = evidence.entry(i)?.record ?? operations.record(i);
  if (record.type === "watcher") return watcherStep(record);
  const { outcome } = record;
  const { call, result } = evidence.call(i);
  const done =
    result === null || call === null
      ? revision === null
        ? "OK"
        : `revision ${revision}`
      : resultText(call, result, key);
  let request = call === null ? "" : callText(call);
  if (record.type === "lease") request = `${record.action} of lease ${record.lease}`;
  if (record.type === "compaction") request = `compaction to revision ${record.revision}`;
  return {
    ...common,
    actor: "client" in record ? `client ${record.client}` : `the ${record.type} client`,
    outcome: outcome.kind,
    request: short(request),
    response: short(outcome.kind === "ok" ? (record.type === "compaction" ? "OK" : done) : `"${outcome.reason}"`),
    entries: call === null ? [] : entriesOf(call, result, key),
    ...(record.type === "operation" ? { operation: record.id } : {}),
  };
}

function watcherStep({
  watcher,
  member,
  atNs,
  what,
  revision,
  reason,
  compactRevision,
}: WatcherRecord): CounterexampleStep {
  const ending =
    compactRevision === undefined ? `nothing after revision ${revision}` : `"compacted" at revision ${compactRevision}`;
  const response = {
    opened: `the confirmation of its start at revision ${revision}`,
    "progress-requested": "nothing",
    progress: `a progress notification for revision ${revision}`,
    unexpected: short(reason),
    closed: ending,
  }[what];
  const times = { startNs: atNs, endNs: atNs };
  return {
    actor: `watcher ${watcher}`,
    member,
    ...times,
    outcome: "ok",
    request: "watch",
    response,
    revision,
    entries: [],
  };
}

function rangeText({ key, rangeEnd }: KeyRange): string {
  return !rangeEnd || rangeEnd === `${key}\0` ? key : rangeEnd === "\0" ? `from ${key} on` : `${key} to ${rangeEnd}`;
}

function callText(call: Call): string {
  if (call.kind === "txn") {
    const conditions = call.compare.map((one) => `${one.target}(${rangeText(one)}) ${one.result} ${one.operand}`);
    const [then, otherwise] = [call.success, call.failure].map((branch) => branch.map(callText).join("; "));
    if (conditions.length === 0) return `txn {${then}}`;
    return `txn {if ${conditions.join(" and ")} then ${then || "nothing"}${otherwise ? ` else ${otherwise}` : ""}}`;
  }
  const { kind, key: _key, rangeEnd: _end, value, ...rest } = call as typeof call & KeyRange & { value?: string };
  const options = Object.entries(rest).flatMap(([name, option]) =>
    option ? `${name}${option === true ? "" : ` ${option}`}` : [],
  );
  const text = `${kind === "range" ? "get" : kind} ${rangeText(call)}${value ? ` = ${short(value, 48)}` : ""}`;
  return options.length === 0 ? text : `${text} [${options.join(", ")}]`;
}

/** Describes a response. Of a range of keys, it shows only `key`. */
function resultText(call: Call, result: CallResult, key: Key | undefined): string {
  const parts = executedSteps(call, result).flatMap(([step, own]): string[] => {
    const kvs =
      own?.kind === "range"
        ? own.kvs
        : own?.kind === "delete"
          ? own.prevKvs
          : own?.kind === "put" && own.prevKv
            ? [own.prevKv]
            : [];
    const name = step.kind !== "put" && step.rangeEnd ? key?.name : step.key;
    const kv =
      kvs?.find((each) => each.key === name) ?? (name === undefined || !inRange(name, step) ? undefined : null);
    const state = kv === undefined || name === undefined ? [] : [stateText(name, kv && stateOf(kv))];
    if (own?.kind === "range")
      return step.kind === "range" && step.rangeEnd
        ? [...state, `${own.kvs.length} of ${count(own.count, "key")}`]
        : state;
    const previous = step.kind !== "range" && step.prevKv ? state.map((text) => `prev_kv ${text}`) : [];
    return own?.kind === "delete" ? [`${own.deleted} deleted`, ...previous] : previous;
  });
  if (result.kind === "txn" && call.kind === "txn" && call.compare.length > 0)
    parts.unshift(`succeeded = ${result.succeeded}`);
  return `${parts.length === 0 ? "" : `${parts.join(", ")} at `}revision ${result.revision}`;
}

function entriesOf(call: Call, result: CallResult | null, key: Key | undefined): CounterexampleStep["entries"] {
  const executed =
    result === null ? steps(call).map((step) => [step, undefined] as const) : executedSteps(call, result);
  const entries = executed.flatMap(([step, own]): CounterexampleStep["entries"] => {
    if (step.kind === "put") return [{ key: step.key, value: short(step.value) }];
    const name = step.rangeEnd ? key?.name : step.key;
    if (name === undefined || !inRange(name, step) || (step.kind === "range" && own === undefined)) return [];
    const value = own?.kind === "range" ? own.kvs.find((kv) => kv.key === name)?.value : undefined;
    return [{ key: name, value: value === undefined ? null : short(value) }];
  });
  return entries.slice(0, ENTRIES_MAX);
}

function short(text: string, max: number = TEXT_MAX_CHARACTERS): string {
  return text.length > max ? `${text.slice(0, max)}...` : text;
}
