/**
 * Reduces what a row expects to the part that kube-apiserver reads: see pkg/storage/etcd3 in k8s.io/apiserver, and
 * etcd's client/v3/kubernetes. checks/kubernetes-view.ts does the same for the history of a run.
 */
import type { RangeRequest, TxnRequest, WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { EventType } from "../../proto/gen/mvccpb.ts";
import { KV, Lease, Watch } from "../../proto/gen/rpc.ts";
import { EtcdError, type Expectation } from "./exchange.ts";
import { Matcher } from "./pattern.ts";

/** The pattern of a message. */
type Fields = Readonly<Record<string, unknown>>;

/** The expectation without the fields that kube-apiserver does not read of the response `actual`. */
export function readPartOf<Request, Response>(
  expectation: Expectation<Request, Response>,
  actual: Response,
): Expectation<Request, Response> {
  const { method, request, expected } = expectation;
  if (expected instanceof EtcdError) return expectation;
  const reduce = (pattern: Fields): Fields => {
    switch (method.path) {
      case KV.Range.path:
        return ofRange(pattern, request as RangeRequest);
      case KV.RangeStream.path:
        return within(pattern, "rangeResponse", (range) => ofRange(range, request as RangeRequest));
      case KV.Put.path:
        return within(pattern, "prevKv", ofPair);
      case KV.DeleteRange.path:
        return within(without(pattern, "deleted"), "prevKvs", ofPair);
      case KV.Txn.path:
        return ofTxn(pattern, request as TxnRequest);
      case Watch.Watch.path:
        return ofWatch(pattern, actual as WatchResponse);
      case Lease.LeaseGrant.path:
        return without(pattern, "ttl", "error");
      default:
        return pattern;
    }
  };
  return { ...expectation, expected: mapped(expected, reduce) };
}

function ofRange(pattern: Fields, { rangeEnd, countOnly, keysOnly }: RangeRequest): Fields {
  if (countOnly) return without(pattern, "kvs", "more");
  if (keysOnly) return within(without(pattern, "count"), "kvs", ({ key }) => ({ key }));
  const range = within(pattern, "kvs", ofPair);
  if (rangeEnd.length === 0) return without(range, "count");
  const { count, more } = pattern;
  if (typeof count !== "number" || more === true) return range;
  // On the last page of a list, `count` only tells whether more keys follow.
  return { ...range, count: new Matcher(`at most ${count}`, (found: number) => found <= count) };
}

/** An object is a key, a value and a mod revision. */
function ofPair(pattern: Fields): Fields {
  return without(pattern, "createRevision", "version", "lease");
}

function ofTxn(pattern: Fields, { compare, failure }: TxnRequest): Fields {
  if (pattern["succeeded"] === false && failure.length === 0) return without(pattern, "responses");
  // API servers elect their compactor by the version of one key.
  const readsVersion = compare[0]?.targetUnion?.kind === "version";
  const ofResult = (result: Fields): Fields =>
    readsVersion ? result : within(without(result, "deleted"), "kvs", ofPair);
  return within(pattern, "responses", (op) => within(op, "response", (oneof) => within(oneof, "value", ofResult)));
}

function ofWatch(pattern: Fields, { compactRevision }: WatchResponse): Fields {
  const response = within(pattern, "events", ofEvent);
  // Go's client ends a watch at a compact_revision, whatever `canceled` says.
  return compactRevision > 0 && pattern["canceled"] === true ? without(response, "canceled") : response;
}

/** A put is a creation if its create revision is its mod revision. Only other events have their previous value read. */
function ofEvent(pattern: Fields): Fields {
  const { createRevision, modRevision } = (pattern["kv"] ?? {}) as Fields;
  const event = within(within(pattern, "kv", ofPair), "prevKv", ({ value }) => ({ value }));
  if (pattern["type"] !== EventType.PUT || createRevision === undefined) return event;
  if (createRevision === modRevision)
    return within(without(event, "prevKv"), "kv", (kv) => ({ ...kv, createRevision }));
  const other = new Matcher(`not ${modRevision}`, (found: number) => found !== modRevision);
  return within(event, "kv", (kv) => ({ ...kv, createRevision: other }));
}

function without(pattern: Fields, ...names: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(pattern).filter(([name]) => !names.includes(name)));
}

/** Changes the pattern of the field `name`, which is a message or a list of messages. */
function within(pattern: Fields, name: string, change: (inner: Fields) => Fields): Fields {
  return { ...pattern, [name]: mapped(pattern[name], change) };
}

function mapped(pattern: unknown, change: (inner: Fields) => Fields): unknown {
  if (Array.isArray(pattern)) return pattern.map((item) => mapped(item, change));
  return pattern == null || pattern instanceof Matcher ? pattern : change(pattern as Fields);
}
