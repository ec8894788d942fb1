/** Describes the requests, responses and states of the etcd store model for findings. */
import {
  excerpt,
  type KeyRange,
  type OperationResult,
  type StoreAction,
  type StoredKey,
  type StoreRequest,
  type TxnOperation,
} from "../../history/import/imported.ts";
import { inRange, type Store } from "./store-model.ts";

type Span = Pick<KeyRange, "key" | "end">;

const ITEMS_SHOWN = 4;

/** The keys and ranges that a request may access. */
export function spansOf(request: StoreRequest): Span[] {
  if (request.kind === "range") return [request.range];
  if (request.kind !== "txn") return [];
  return [...request.compares, ...request.success, ...request.failure].map((part) =>
    "range" in part ? part.range : { key: part.key, end: "" },
  );
}

export function storeSubject({ request }: StoreAction): string {
  const spans = [...new Set(spansOf(request).map(spanText))];
  if (spans.length === 0) return "lease" in request ? `lease ${request.lease}` : "the store";
  return `key ${some(spans, (text) => text)}`;
}

export function describeAction({ request, response }: StoreAction): string {
  if (response === null) return requestText(request);
  if (response.error !== null) return `${requestText(request)} -> ${response.error}`;
  if (request.kind === "compact") return requestText(request);
  const results = response.results.filter(({ count, kvs, deleted }) => count + kvs.length + deleted > 0);
  const parts = [
    ...(response.succeeded ? [] : ["compare failed"]),
    ...(results.length > 0 ? [some(results, resultText)] : []),
    ...(results.length === 0 && request.kind === "range" && response.results.length > 0 ? ["not found"] : []),
    `revision ${response.revision}`,
  ];
  return `${requestText(request)} -> ${parts.join(", ")}`;
}

export function describeStore({ revision, keys }: Store, { request }: StoreAction): string {
  const spans = spansOf(request);
  const accessed = keys.filter(({ key }) => spans.some((span) => inRange(key, span)));
  if (spans.length === 0) return `revision ${revision}`;
  return `revision ${revision} with ${accessed.length === 0 ? "no such key" : some(accessed, keyText)}`;
}

function requestText(request: StoreRequest): string {
  if (request.kind === "range")
    return `get ${spanText(request.range)}${request.revision === 0 ? "" : ` at revision ${request.revision}`}`;
  if (request.kind === "compact") return `compact ${request.revision}`;
  if (request.kind !== "txn") return `${request.kind} lease ${request.lease}`;
  const { compares, success, failure } = request;
  if (compares.length === 0) return some(success, operationText);
  const condition = some(compares, ({ key, target, equals }) => `${target}(${quoted(key)}) = ${equals}`);
  const otherwise = failure.length === 0 ? "" : ` else ${some(failure, operationText)}`;
  return `if ${condition} then ${some(success, operationText)}${otherwise}`;
}

function operationText(operation: TxnOperation): string {
  if (operation.kind === "range") return `get ${spanText(operation.range)}`;
  if (operation.kind === "delete") return `delete ${quoted(operation.key)}`;
  const lease = operation.lease === null ? "" : ` with lease ${operation.lease}`;
  return `put ${quoted(operation.key)} = ${operation.value}${lease}`;
}

function resultText({ kvs, count, deleted }: OperationResult): string {
  if (deleted > 0) return `deleted ${deleted}`;
  return `${some(kvs, keyText)}${count === kvs.length ? "" : ` (count ${count})`}`;
}

function keyText({ key, value, modRevision, version }: StoredKey): string {
  return `${quoted(key)} = ${value} (mod ${modRevision}${version === 0 ? "" : `, version ${version}`})`;
}

function spanText({ key, end }: Span): string {
  return end === "" ? quoted(key) : `range [${quoted(key)}, ${quoted(end)})`;
}

function quoted(key: string): string {
  return JSON.stringify(excerpt(key));
}

function some<Item>(items: readonly Item[], text: (item: Item) => string): string {
  const more = items.length > ITEMS_SHOWN ? ` and ${items.length - ITEMS_SHOWN} more` : "";
  return `${items.slice(0, ITEMS_SHOWN).map(text).join(", ")}${more}`;
}
