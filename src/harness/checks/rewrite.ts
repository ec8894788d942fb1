/** Copies of a history in which every record of one kind has been changed. The history itself stays as it is. */
import { Operations } from "../history/operations.ts";
import type { RunHistory } from "../history/run-history.ts";
import { WatchEvents } from "../history/watch-events.ts";
import type { CallResult, RecordedKeyValue } from "../model/calls.ts";
import type { EventContent, ObservedKeyValue, OperationRecord } from "../model/history.ts";
import { rowsFrom } from "./rows.ts";

type PairChange = <Kv extends ObservedKeyValue>(kv: Kv) => Kv;

export function withEvents(history: RunHistory, change: (event: EventContent) => EventContent): RunHistory {
  const watchEvents = new WatchEvents(history.watchEvents.texts);
  watchEvents.copy(history.watchEvents, rowsFrom(0, history.watchEvents.length), change);
  return { ...history, watchEvents };
}

/** Changes the key-value pairs in all responses. */
export function withPairs(history: RunHistory, change: PairChange): RunHistory {
  const operations = new Operations(history.operations.texts);
  for (let row = 0; row < history.operations.length; row++)
    operations.add(operationWithPair(history.operations.record(row), change));
  // Large lists share most of their pairs, and so must their copies.
  const changed = new Map<RecordedKeyValue, RecordedKeyValue>();
  const changeOnce = (kv: RecordedKeyValue): RecordedKeyValue => {
    const copy = changed.get(kv) ?? change(kv);
    changed.set(kv, copy);
    return copy;
  };
  const lists = (history.lists ?? []).map((list) =>
    list.outcome.kind === "ok"
      ? { ...list, outcome: { ...list.outcome, kvs: list.outcome.kvs.map(changeOnce) } }
      : list,
  );
  const calls = (history.calls ?? []).map((call) =>
    call.outcome.kind === "ok"
      ? { ...call, outcome: { ...call.outcome, response: resultWithPairs(call.outcome.response, change) } }
      : call,
  );
  return { ...history, operations, lists, calls };
}

function operationWithPair(record: OperationRecord, change: PairChange): OperationRecord {
  const { outcome } = record;
  if (outcome.kind !== "ok" || outcome.response.kind !== "get" || outcome.response.kv === null) return record;
  return { ...record, outcome: { ...outcome, response: { ...outcome.response, kv: change(outcome.response.kv) } } };
}

function resultWithPairs<Result extends CallResult>(result: Result, change: PairChange): Result {
  switch (result.kind) {
    case "range":
      return { ...result, kvs: result.kvs.map(change) };
    case "put":
      return result.prevKv === undefined ? result : { ...result, prevKv: change(result.prevKv) };
    case "delete":
      return result.prevKvs === undefined ? result : { ...result, prevKvs: result.prevKvs.map(change) };
    case "txn":
      return { ...result, responses: result.responses.map((inner) => resultWithPairs(inner, change)) };
  }
}
