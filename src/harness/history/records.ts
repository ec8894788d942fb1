/**
 * Validates the parsed JSON lines of a history. Hand-written rather than schema-driven, because it runs on millions of
 * records.
 */
import { API_ROWS } from "../model/api-rows.ts";
import {
  type CompactionRecord,
  type Condition,
  type DeliveriesRecord,
  type HistoryHeader,
  type HistoryRecord,
  type IdentityRecord,
  type LeaseRecord,
  type ListRecord,
  LOCK_ACTIONS,
  type LockRecord,
  type OperationOutcome,
  type OperationRecord,
  type OperationRequest,
  type OperationResponse,
  type QueueHead,
  type ResponseDetails,
  type UnexpectedField,
  WATCHER_EVENTS,
  type WatcherRecord,
  type WatchSelection,
} from "../model/history.ts";
import { GET_FORMS, PUT_FORMS } from "../model/operations.ts";
import {
  DEFAULT_TRAITS,
  DEVIATIONS,
  IMPLEMENTATIONS,
  PROFILES,
  type Profile,
  type StoreTraits,
  traitsField,
} from "../model/store-traits.ts";
import { readCallRecord } from "./call-records.ts";
import { readDeliveries, readEvent } from "./delivery-records.ts";
import {
  boolean,
  type Fields,
  integer,
  invalidField,
  listOf,
  nonNegative,
  object,
  oneOf,
  optional,
  RecordError,
  readKeyedValue,
  readKeyValue,
  readTimes,
  readUnsuccessful,
  show,
  text,
} from "./fields.ts";
import { readCustomData } from "./restore-entries.ts";

const SHORTEST_HEADER = '{"type":"history","initialRevision":1}';

/**
 * Validates the header line. Only `type` and `initialRevision` are required, so that histories are easy to write by
 * hand.
 */
export function readHeader(input: unknown): HistoryHeader {
  const fields = object(input, "the first line");
  if (fields["type"] !== "history")
    throw new RecordError(`the first line must be a history header, such as ${SHORTEST_HEADER}`);
  const { version = 1, members = [], exclusive = true } = fields;
  if (version !== 1 && version !== 2 && version !== 3)
    throw new RecordError(`unsupported history format version ${show(version)}`);
  if (!Array.isArray(members) || !members.every((member) => typeof member === "string"))
    throw new RecordError("members: expected a list of names");
  if (fields["initialRevision"] === undefined)
    throw new RecordError(
      "initialRevision: required (the store's revision before the first operation; 1 for an empty store)",
    );
  const initialRevision = nonNegative(fields, "initialRevision");
  const watchEventsLost = nonNegative(fields, "watchEventsLost", 0);
  const watchers = nonNegative(fields, "watchers", 0);
  const run = text(fields, "run", "");
  if (typeof exclusive !== "boolean") throw invalidField(fields, "exclusive", "true or false");
  const header = { type: "history", version, run, members, initialRevision, watchers, watchEventsLost } as const;
  return {
    ...header,
    ...(version === 3 && boolean(fields, "isEpoch", false) ? { isEpoch: true } : {}),
    ...(exclusive ? {} : { exclusive }),
    ...optional(fields, "implementation", () => oneOf(fields, "implementation", IMPLEMENTATIONS)),
    ...traitsField(readTraits(fields["traits"] ?? {})),
  };
}

/** An unknown name is an error: ignoring it would turn a declared deviation into a violation. */
function readTraits(input: unknown): StoreTraits {
  const { profile = DEFAULT_TRAITS.profile, deviations = [], lacks } = object(input, "traits");
  if (!PROFILES.includes(profile as Profile))
    throw new RecordError(`traits.profile: expected ${PROFILES.join(" or ")}, not ${show(profile)}`);
  if (!Array.isArray(deviations) || !deviations.every((name) => DEVIATIONS.includes(name)))
    throw new RecordError(`traits.deviations: expected a list of these names: ${DEVIATIONS.join(", ")}`);
  if (lacks === undefined) return { profile: profile as Profile, deviations };
  if (!Array.isArray(lacks) || !lacks.every((name) => API_ROWS.includes(name)))
    throw new RecordError("traits.lacks: expected a list of rows that `faultline conformance --list` shows");
  return { profile: profile as Profile, deviations, lacks };
}

/** Like `readRecord`, for a line of a history of version 3, which may stand for many records. */
export function readLine(input: unknown, line: number): HistoryRecord | DeliveriesRecord {
  const fields = object(input, "a record");
  return fields["type"] === "deliveries" ? readDeliveries(fields) : readRecord(fields, line);
}

/** Validates one record. The line number `line` is the default id of an operation. */
export function readRecord(input: unknown, line = 0): HistoryRecord {
  const fields = object(input, "a record");
  switch (fields["type"]) {
    case "operation":
      return readOperation(fields, line);
    case "call":
      return readCallRecord(fields);
    case "identity":
      return readIdentity(fields);
    case "event":
      return readEvent(fields);
    case "watcher":
      return readWatcher(fields);
    case "lease":
      return readLease(fields);
    case "list":
      return readList(fields);
    case "compaction":
      return readCompaction(fields);
    case "lock":
      return readLock(fields);
    case "custom":
      return { type: "custom", name: text(fields, "name"), ...readTimes(fields), data: readCustomData(fields) };
    default:
      throw invalidField(
        fields,
        "type",
        '"operation", "call", "identity", "event", "watcher", "lease", "list", "compaction", "lock" or "custom"',
      );
  }
}

function readOperation(fields: Fields, line: number): OperationRecord {
  const request = readRequest(object(fields["request"], "request"));
  const { startNs, endNs } = readTimes(fields);
  const outcome = readOutcome(object(fields["outcome"], "outcome"));
  if (outcome.kind === "ok" && outcome.response.kind !== request.kind)
    throw new RecordError("outcome: the response kind does not match the request kind");
  return {
    type: "operation",
    id: nonNegative(fields, "id", line),
    client: nonNegative(fields, "client"),
    member: text(fields, "member"),
    phase: text(fields, "phase", ""),
    request,
    intendedNs: nonNegative(fields, "intendedNs", startNs),
    startNs,
    endNs,
    outcome,
  };
}

function readRequest(fields: Fields): OperationRequest {
  const key = text(fields, "key");
  const condition = fields["condition"];
  const compared = condition === undefined ? {} : { condition: readCondition(object(condition, "condition")) };
  switch (fields["kind"]) {
    case "get":
      return {
        kind: "get",
        key,
        serializable: boolean(fields, "serializable", false),
        ...compared,
        ...readForm(fields, GET_FORMS),
      };
    case "put": {
      const at = fields["at"] === undefined ? {} : { at: nonNegative(fields, "at") };
      const put = { kind: "put", key, value: text(fields, "value") } as const;
      return { ...put, ...optional(fields, "lease", text), ...compared, ...readForm(fields, PUT_FORMS), ...at };
    }
    case "delete":
      return { kind: "delete", key, ...compared };
    default:
      throw invalidField(fields, "kind", '"get", "put" or "delete"');
  }
}

function readForm<Form extends string>(fields: Fields, forms: readonly Form[]): { readonly form?: Form } {
  const { form } = fields as { readonly form?: unknown };
  if (form === undefined) return {};
  const known = forms.find((one) => one === form);
  if (known === undefined) throw invalidField(fields, "form", forms.map((one) => `"${one}"`).join(" or "));
  return { form: known };
}

function readCondition(fields: Fields): Condition {
  const { target, wanted } = fields as { readonly target?: unknown; readonly wanted?: unknown };
  if (target !== "mod-revision" && target !== "version")
    throw invalidField(fields, "target", '"mod-revision" or "version"');
  if (wanted !== "put" && wanted !== "delete") throw invalidField(fields, "wanted", '"put" or "delete"');
  return { target, equals: nonNegative(fields, "equals"), wanted };
}

function readOutcome(fields: Fields): OperationOutcome {
  if (fields["kind"] !== "ok") return readUnsuccessful(fields);
  const input = object(fields["response"], "response");
  const response = readResponse(input);
  const isPlain = input["unexpected"] === undefined && input["range"] === undefined && input["replaced"] === undefined;
  return { kind: "ok", response: isPlain ? response : { ...response, ...readDetails(input) } };
}

function readResponse(fields: Fields): OperationResponse {
  const revision = integer(fields, "revision");
  switch (fields["kind"]) {
    case "get":
      return { kind: "get", revision, kv: fields["kv"] === null ? null : readKeyValue(object(fields["kv"], "kv")) };
    case "put":
      return { kind: "put", revision };
    case "delete":
      return { kind: "delete", revision, deleted: integer(fields, "deleted") };
    default:
      throw invalidField(fields, "kind", '"get", "put" or "delete"');
  }
}

function readDetails(fields: Fields): ResponseDetails {
  return {
    ...optional(fields, "unexpected", (_, name) => listOf(fields, name, readUnexpected)),
    ...optional(fields, "range", (_, name) => readRangeSummary(object(fields[name], name))),
    ...optional(fields, "replaced", integer),
  };
}

function readUnexpected(fields: Fields): UnexpectedField {
  return {
    field: text(fields, "field"),
    got: text(fields, "got"),
    expected: text(fields, "expected"),
    ...optional(fields, "isLaterRead", boolean),
  };
}

function readRangeSummary(fields: Fields): NonNullable<ResponseDetails["range"]> {
  const [from, to] = [text(fields, "from"), text(fields, "to")];
  const summary = { from, to, count: integer(fields, "count"), digest: integer(fields, "digest") };
  const { sums } = fields;
  if (sums === undefined) return summary;
  if (!Array.isArray(sums) || sums.length !== 4 || !sums.every(Number.isSafeInteger))
    throw invalidField(fields, "sums", "a list of four integers");
  return { ...summary, sums: sums as [number, number, number, number] };
}

function readIdentity(fields: Fields): IdentityRecord {
  return {
    type: "identity",
    member: text(fields, "member"),
    clusterId: text(fields, "clusterId"),
    memberId: text(fields, "memberId"),
    term: nonNegative(fields, "term"),
    ...readTimes(fields),
  };
}

function readWatcher(fields: Fields): WatcherRecord {
  const what = oneOf(fields, "what", WATCHER_EVENTS);
  return {
    type: "watcher",
    watcher: nonNegative(fields, "watcher"),
    member: text(fields, "member"),
    atNs: nonNegative(fields, "atNs"),
    what,
    revision: integer(fields, "revision"),
    reason: text(fields, "reason", ""),
    ...(fields["response"] === undefined ? {} : { response: nonNegative(fields, "response") }),
    ...(fields["selects"] === undefined ? {} : { selects: readSelection(object(fields["selects"], "selects")) }),
    ...optional(fields, "watchId", integer),
    ...optional(fields, "stream", nonNegative),
    ...(boolean(fields, "fromNow", false) ? { fromNow: true } : {}),
    ...optional(fields, "compactRevision", integer),
  };
}

function readSelection(fields: Fields): WatchSelection {
  const kinds = fields["kinds"];
  if (kinds !== "all" && kinds !== "puts" && kinds !== "deletes")
    throw invalidField(fields, "kinds", '"all", "puts" or "deletes"');
  return { from: text(fields, "from"), to: fields["to"] === null ? null : text(fields, "to"), kinds };
}

function readLease(fields: Fields): LeaseRecord {
  const action = oneOf(fields, "action", ["grant", "keepalive", "time-to-live", "revoke"]);
  return {
    type: "lease",
    lease: text(fields, "lease"),
    action,
    member: text(fields, "member"),
    ...readTimes(fields),
    ...(fields["isProbe"] === true && { isProbe: true }),
    outcome: readLeaseOutcome(object(fields["outcome"], "outcome")),
  };
}

function readLeaseOutcome(fields: Fields): LeaseRecord["outcome"] {
  if (fields["kind"] !== "ok") return readUnsuccessful(fields);
  const details = { ...optional(fields, "revision", integer), ...optional(fields, "keys", readKeys) };
  return { kind: "ok", ttlSeconds: integer(fields, "ttlSeconds"), ...details };
}

function readKeys(fields: Fields, name: string): readonly string[] {
  const keys = fields[name];
  if (Array.isArray(keys) && keys.every((key) => typeof key === "string")) return keys;
  throw invalidField(fields, name, "a list of keys");
}

export function readList(fields: Fields): ListRecord {
  const request = object(fields["request"], "request");
  return {
    type: "list",
    member: text(fields, "member"),
    request: {
      from: text(request, "from"),
      to: text(request, "to"),
      limit: nonNegative(request, "limit"),
      revision: nonNegative(request, "revision"),
      countOnly: boolean(request, "countOnly"),
      stream: boolean(request, "stream"),
    },
    ...readTimes(fields),
    outcome: readListOutcome(object(fields["outcome"], "outcome")),
  };
}

function readListOutcome(fields: Fields): ListRecord["outcome"] {
  if (fields["kind"] !== "ok") return readUnsuccessful(fields);
  const kvs = listOf(fields, "kvs", readKeyedValue, true);
  const revision = integer(fields, "revision");
  return { kind: "ok", revision, count: integer(fields, "count"), more: boolean(fields, "more"), kvs };
}

function readCompaction(fields: Fields): CompactionRecord {
  const outcome = object(fields["outcome"], "outcome");
  return {
    type: "compaction",
    member: text(fields, "member"),
    revision: nonNegative(fields, "revision"),
    ...readTimes(fields),
    outcome: outcome["kind"] === "ok" ? { kind: "ok" } : readUnsuccessful(outcome),
  };
}

function readLock(fields: Fields): LockRecord {
  const action = oneOf(fields, "action", LOCK_ACTIONS);
  return {
    type: "lock",
    name: text(fields, "name"),
    lease: text(fields, "lease"),
    action,
    ...optional(fields, "value", text),
    member: text(fields, "member"),
    ...readTimes(fields),
    outcome: readLockOutcome(object(fields["outcome"], "outcome"), action),
  };
}

function readQueueHead(outcome: Fields, name: string): QueueHead {
  const fields = object(outcome[name], name);
  const [createRevision, modRevision] = [integer(fields, "createRevision"), integer(fields, "modRevision")];
  return { lease: text(fields, "lease"), value: text(fields, "value"), createRevision, modRevision };
}

function readLockOutcome(fields: Fields, action: LockRecord["action"]): LockRecord["outcome"] {
  switch (fields["kind"]) {
    case "ok": {
      const revision = integer(fields, "revision");
      if (action !== "line") return { kind: "ok", revision, ...optional(fields, "leader", readQueueHead) };
      const line = fields["line"];
      if (!Array.isArray(line) || !line.every((lease) => typeof lease === "string"))
        throw invalidField(fields, "line", "a list of leases");
      return { kind: "ok", revision, line, ...optional(fields, "nextWaiter", integer) };
    }
    default:
      return readUnsuccessful(fields);
  }
}
