/** Writes a generated history as etcd's robustness tests would have recorded it. */
import type { Call, CallResult, RangeCall } from "../../../../src/harness/model/calls.ts";
import type { ObservedKeyValue, WatchEventRecord } from "../../../../src/harness/model/history.ts";
import { isRequest, type RequestRecord, type SmallHistory } from "./records.ts";
import { ERRORS } from "./store.ts";

/** The JSON objects of `operations.json` and of `watch.json`. */
export interface Report {
  readonly operations: readonly string[];
  readonly watches: readonly string[];
}

interface Watch {
  readonly Request: { Key: string; Revision: number; WithPrefix: boolean; WithPrevKV: boolean };
  readonly Responses: { Events?: object[]; IsProgressNotify?: true; Revision?: number; Time: number; Error?: string }[];
}

/** The history must have only the requests of the client `robustness`. */
export function reportOf(history: SmallHistory): Report {
  const requests = history.filter(isRequest).sort((a, b) => a.startNs - b.startNs);
  // A lease id is a 64-bit number, which is a string until here.
  const json = (object: object): string => JSON.stringify(object).replace(/"LeaseID":"(\d+)"/g, '"LeaseID":$1');
  return { operations: requests.map(operationOf).map(json), watches: watchesOf(history).map(json) };
}

function operationOf(record: RequestRecord): object {
  const Input = inputOf(record);
  const { outcome, startNs, endNs } = record;
  const common = { ClientId: "client" in record ? record.client : 0, Input, Call: startNs, Return: endNs };
  if (outcome.kind === "ok") return { ...common, Output: outputOf(record) };
  // A report has only these two errors as definite results. With any other, the outcome is unknown.
  const isDefinite = outcome.reason === ERRORS.compacted || outcome.reason === ERRORS.future;
  return { ...common, Output: isDefinite ? { ClientError: messageOf(outcome.reason) } : { Error: outcome.reason } };
}

function inputOf(record: RequestRecord): object {
  if (record.type === "compaction") return { Type: "compact", Compact: { Revision: record.revision } };
  if (record.type === "lease") {
    const lease = { LeaseID: leaseIdOf(record.lease) };
    return record.action === "grant"
      ? { Type: "leaseGrant", LeaseGrant: lease }
      : { Type: "leaseRevoke", LeaseRevoke: lease };
  }
  if (record.type !== "call") throw new Error(`a report has no record of the type ${record.type}`);
  const { request } = record;
  if (request.kind === "range") return { Type: "range", Range: { ...rangeOf(request), Revision: request.revision } };
  const { compare, success, failure } =
    request.kind === "txn" ? request : { compare: [], success: [request], failure: [] };
  const Conditions = compare.map(({ key, target, operand }) => ({
    Key: key,
    [target === "version" ? "ExpectedVersion" : "ExpectedRevision"]: operand,
  }));
  const Txn = { Conditions, OperationsOnSuccess: success.map(stepOf), OperationsOnFailure: failure.map(stepOf) };
  return { Type: "txn", Txn };
}

function stepOf(call: Call): object {
  if (call.kind === "txn") throw new Error("a report has no nested transaction");
  if (call.kind === "range") return { Type: "range-operation", Range: rangeOf(call) };
  if (call.kind === "delete") return { Type: "delete-operation", Delete: { Key: call.key } };
  return {
    Type: "put-operation",
    Put: { Key: call.key, Value: { Value: call.value }, LeaseID: leaseIdOf(call.lease) },
  };
}

function rangeOf({ key, rangeEnd, limit, keysOnly }: RangeCall): object {
  return { Start: key, End: rangeEnd, Limit: limit, KeysOnly: keysOnly };
}

function outputOf(record: RequestRecord): object {
  if (record.type === "lease" && record.outcome.kind === "ok")
    return { [record.action === "grant" ? "LeaseGrant" : "LeaseRevoke"]: {}, Revision: record.outcome.revision };
  if (record.type !== "call" || record.outcome.kind !== "ok") return { Compact: {}, Revision: -1 };
  const { response } = record.outcome;
  if (response.kind === "range") return { Range: resultOf(response), Revision: response.revision };
  const { succeeded, responses } = response.kind === "txn" ? response : { succeeded: true, responses: [response] };
  return { Txn: { Failure: !succeeded, Results: responses.map(resultOf) }, Revision: response.revision };
}

function resultOf(result: CallResult): object {
  if (result.kind === "delete") return { Deleted: result.deleted };
  if (result.kind !== "range") return {};
  return { KVs: result.kvs.map((kv) => ({ Key: kv.key, ...stateOf(kv) })), Count: result.count };
}

function watchesOf(history: SmallHistory): Watch[] {
  const watches: Watch[] = [];
  const latest = new Map<number, Watch>();
  let previous: WatchEventRecord | undefined;
  for (const record of history) {
    if (isRequest(record)) continue;
    if (record.type === "watcher" && record.what === "opened") {
      const { from, to } = record.selects!;
      const Revision = record.fromNow ? 0 : record.revision;
      const Request = { Key: to === null ? "" : from, Revision, WithPrefix: to === null, WithPrevKV: false };
      watches.push({ Request, Responses: [] });
      latest.set(record.watcher, watches.at(-1)!);
    }
    const { Request, Responses } = latest.get(record.watcher)!;
    const { revision: Revision, atNs: Time } = record;
    if (record.type === "event") {
      if (previous?.watcher !== record.watcher || previous.response !== record.response) Responses.push({ Time });
      const response = Responses.at(-1)!;
      response.Events = [...(response.Events ?? []), eventOf(record)];
      response.Revision = Revision;
      Request.WithPrevKV = record.previous !== undefined;
      previous = record;
    } else if (record.what === "progress") Responses.push({ IsProgressNotify: true, Revision, Time });
    else if (record.what === "closed" && record.compactRevision !== undefined)
      Responses.push({ Time, Error: messageOf(ERRORS.compacted) });
  }
  return watches;
}

function eventOf({ kind, key, value, revision, version, previous }: WatchEventRecord): object {
  const PrevValue = previous ? stateOf(previous) : null;
  return {
    Type: `${kind}-operation`,
    Key: key,
    Value: { Value: value },
    Revision: revision,
    IsCreate: version === 1,
    PrevValue,
  };
}

function stateOf({ value, modRevision, version }: ObservedKeyValue): object {
  return { Value: { Value: value }, ModRevision: modRevision, Version: version };
}

function leaseIdOf(lease = "0"): string {
  return BigInt(`0x${lease}`).toString();
}

/** An error's text without its status code, as Go's client returns it. */
function messageOf(reason: string): string {
  return reason.slice(reason.indexOf("etcdserver"));
}
