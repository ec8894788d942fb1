/**
 * The ways in which a store can fail to serve one shape of request. Each shape is recognized here without the harness's
 * own classification, which these stores test.
 */
import { Election, KV, Lease, Lock, Watch } from "../../../src/proto/gen/rpc.ts";

export interface Breakage {
  readonly shape: string;
  /** "no-space" fails requests with "database space exceeded", without raising the alarm. */
  readonly how: "errors" | "silence" | "no-space";
  readonly from: "start" | "leader-change";
}

/** The key whose value, a `Breakage` as JSON or null, replaces a running server's. */
export const CONTROL_KEY = "breakage";

const kinds = (branch) => branch.map(({ request }) => request.kind);
const writes = (txn) => kinds(txn.success).filter((kind) => kind !== "requestRange");
const isRange = (request) => request.rangeEnd.length > 0;
const isCurrent = ({ revision, serializable }) => revision === 0 && !serializable;
const watchRequest = (kind: string) => (request) => request.requestUnion?.kind === kind;
const creation = (isPast: boolean) => (request) =>
  watchRequest("createRequest")(request) && request.requestUnion.value.startRevision > 0 === isPast;
const any = () => true;

/** Each shape's method, the test for its requests, and a plan of `suite release` that has a fault and sends it. */
export const SHAPES: Record<string, readonly [{ path: string }, (request) => boolean, string]> = {
  "get-linearizable": [KV.Range, (r) => isCurrent(r) && !isRange(r), "quickstart"],
  "get-serializable": [KV.Range, (r) => r.serializable, "quickstart"],
  put: [KV.Put, (r) => r.lease === 0n, "quickstart"],
  delete: [KV.DeleteRange, (r) => !isRange(r), "quickstart"],
  update: [KV.Txn, (r) => r.compare.length > 0 && `${kinds(r.success)}` === "requestPut", "kubernetes"],
  remove: [KV.Txn, (r) => `${kinds(r.success)}` === "requestDeleteRange", "kubernetes"],
  range: [KV.Range, (r) => isCurrent(r) && isRange(r) && r.limit === 0 && !r.countOnly, "api"],
  "range-serializable": [KV.Range, (r) => r.serializable && isRange(r), "quickstart"],
  // The server applies this one only to the first request of a connection.
  connect: [KV.Range, (r) => isCurrent(r) && !isRange(r), "locks"],
  "look-back": [KV.Txn, (r) => writes(r).length > 0 && r.success.some((op) => op.request.value.revision > 0), "locks"],
  rewrite: [KV.Txn, (r) => `${kinds(r.success)}` === "requestDeleteRange,requestPut", "api"],
  "put-with-lease": [KV.Put, (r) => r.lease !== 0n, "api"],
  "range-delete": [KV.DeleteRange, isRange, "api"],
  count: [KV.Range, (r) => r.countOnly, "kubernetes"],
  "first-page": [KV.Range, (r) => r.limit > 0 && r.revision === 0, "kubernetes"],
  "later-page": [KV.Range, (r) => r.limit > 0 && r.revision > 0, "kubernetes"],
  "historical-read": [KV.Range, (r) => r.limit === 0 && r.revision > 0, "api"],
  "range-stream": [KV.RangeStream, any, "kubernetes"],
  "read-only-txn": [KV.Txn, (r) => writes(r).length === 0, "api"],
  "multi-write-txn": [KV.Txn, (r) => writes(r).length > 1, "api"],
  "nested-txn": [KV.Txn, (r) => kinds(r.success).includes("requestTxn"), "api"],
  "lease-grant": [Lease.LeaseGrant, any, "api"],
  "lease-keepalive": [Lease.LeaseKeepAlive, any, "faults"],
  "lease-time-to-live": [Lease.LeaseTimeToLive, any, "faults"],
  "lease-revoke": [Lease.LeaseRevoke, any, "api"],
  "watch-from-now": [Watch.Watch, creation(false), "api"],
  "watch-from-revision": [Watch.Watch, creation(true), "quickstart"],
  "watch-cancel": [Watch.Watch, watchRequest("cancelRequest"), "api"],
  "watch-progress": [Watch.Watch, watchRequest("progressRequest"), "kubernetes"],
  // The server withholds the events of every second watch of a stream.
  "watch-event": [Watch.Watch, () => false, "api"],
  lock: [Lock.Lock, any, "locks"],
  unlock: [Lock.Unlock, any, "locks"],
  campaign: [Election.Campaign, any, "api"],
  proclaim: [Election.Proclaim, any, "api"],
  leader: [Election.Leader, any, "api"],
  observe: [Election.Observe, any, "api"],
  resign: [Election.Resign, any, "api"],
  compaction: [KV.Compact, any, "kubernetes"],
};

/** The `--set` with which its plan sends a shape that no mix of the suite has. */
export const ADDED_LOAD: Readonly<Record<string, string>> = {
  "range-serializable": "phases.steady.mix.range-serializable=5",
};

/** Every breakage. An event is not a request, so it can only be withheld. */
export const BREAKAGES: readonly Breakage[] = Object.keys(SHAPES).flatMap((shape) =>
  (shape === "watch-event" ? (["silence"] as const) : (["errors", "silence"] as const)).flatMap((how) =>
    (["start", "leader-change"] as const).map((from) => ({ shape, how, from })),
  ),
);
