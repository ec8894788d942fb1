/** Rows must find the errors that only show with more than two or three keys, writes or clients. */
import { deepEqual, match } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { selectRows } from "../../../src/harness/conformance/catalogue.ts";
import type { RowObservation } from "../../../src/harness/conformance/result.ts";
import { runRows } from "../../../src/harness/conformance/runner.ts";
import { Scope } from "../../../src/harness/conformance/scope.ts";
import { channelTo, requestOf, Store } from "../../../src/harness/conformance/store.ts";
import { type RangeRequest, SortOrder, SortTarget } from "../../../src/proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { KV, Lease, Lock } from "../../../src/proto/gen/rpc.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { laxStore } from "./lax-store.ts";

/** Makes a store wrong in one call. */
type Bug = (store: Store) => void;

function bugIn<Request, Response>(
  method: Method<Request, Response>,
  serve: (request: Request, send: (request: Request) => Promise<Response>) => Promise<Response>,
): Bug {
  return (store) => {
    const unary = store.unary.bind(store);
    store.unary = ((called, input, options) =>
      called.path === method.path
        ? serve(requestOf(method, input as never), (request) => unary(method, request as never, options))
        : unary(called, input, options)) as Store["unary"];
  };
}

const COUNTS_ONE_MORE = bugIn(KV.Range, async (request, send) => {
  const response = await send(request);
  return request.limit > 0 ? { ...response, count: Math.min(response.count, request.limit + 1) } : response;
});

/** It reads one key beyond the limit, and sorts and filters only those. */
const READS_ONE_MORE = bugIn(KV.Range, async (request, send) => {
  if (request.limit === 0) return await send(request);
  const plain: Partial<RangeRequest> = { sortOrder: SortOrder.NONE, sortTarget: SortTarget.KEY, minCreateRevision: 0 };
  const last = (await send({ ...request, ...plain, limit: request.limit + 1 })).kvs.at(-1) as KeyValue;
  return await send({ ...request, rangeEnd: Buffer.concat([last.key, Buffer.alloc(1)]) });
});

const SORTS_VERSIONS_BY_KEY = bugIn(KV.Range, (request, send) =>
  send(request.sortTarget === SortTarget.VERSION ? { ...request, sortTarget: SortTarget.KEY } : request),
);

const VERSION_STOPS_AT_TWO = bugIn(KV.Range, async (request, send) => {
  const response = await send(request);
  return { ...response, kvs: response.kvs.map((kv) => ({ ...kv, version: Math.min(kv.version, 2) })) };
});

function returnsFirstPair(): Bug {
  const first = new Map<string, KeyValue | null>();
  return bugIn(KV.Put, async (request, send) => {
    const response = await send(request);
    const key = request.key.join();
    if (!first.has(key)) first.set(key, response.prevKv);
    return { ...response, prevKv: first.get(key) ?? null };
  });
}

const USES_LAST_COMPARISON = bugIn(KV.Txn, (request, send) => send({ ...request, compare: request.compare.slice(-1) }));

const COMPARES_LAST_KEY = bugIn(KV.Txn, (request, send) => {
  const compare = request.compare.map((one) =>
    one.rangeEnd.length === 0 ? one : { ...one, key: Buffer.concat([one.key, Buffer.from("c")]) },
  );
  return send({ ...request, compare });
});

const COMPARES_FIRST_BYTE = bugIn(KV.Txn, (request, send) => {
  const compare = request.compare.map((one) =>
    one.targetUnion?.kind === "value"
      ? { ...one, targetUnion: { ...one.targetUnion, value: one.targetUnion.value.subarray(0, 1) } }
      : one,
  );
  return send({ ...request, compare });
});

const CHECKS_TWO_OPERATIONS = bugIn(KV.Txn, (request, send) =>
  send({ ...request, success: request.success.slice(0, 2) }),
);

const RETURNS_ONE_KEY = bugIn(Lease.LeaseTimeToLive, async (request, send) => {
  const response = await send(request);
  return { ...response, keys: response.keys.slice(0, 1) };
});

const LISTS_TWO_LEASES = bugIn(Lease.LeaseLeases, async (request, send) => {
  const response = await send(request);
  return { ...response, leases: response.leases.slice(-2) };
});

/** The fourth client gets the lock together with the third. */
function admitsAllWaiters(): Bug {
  const calls: Promise<unknown>[] = [];
  return bugIn(Lock.Lock, async (request, send) => {
    const own = send(request);
    if (calls.push(own) < 4) return await own;
    own.catch(() => undefined);
    return await (calls[2] as typeof own);
  });
}

async function serverPort(t: TestContext): Promise<number> {
  const [clientPort = 0] = await freePorts(t, 1);
  const server = new ServerProcess(t, { clientPort });
  server.start();
  await server.ready();
  return clientPort;
}

let scopes = 0;

async function observe(t: TestContext, port: number, id: string, bug?: Bug): Promise<RowObservation> {
  const channel = channelTo(`http://127.0.0.1:${port}`, {});
  t.after(() => channel.close());
  const scope = new Scope(`/sizes-${scopes++}/`);
  const store = new Store({ channels: [channel], scope, isDisposable: true, timeoutMs: 30_000 });
  bug?.(store);
  const context = { store, loadMs: 0, outage: null, signal: t.signal };
  const [observation] = (await runRows(selectRows({ only: [id] }), context)).values();
  return observation as RowObservation;
}

test("a row finds an error that a few keys would hide, and passes without it", async (t) => {
  const port = await serverPort(t);
  const cases: readonly (readonly [string, Bug, RegExp])[] = [
    ["lease.list", LISTS_TWO_LEASES, /leases is .* expected a list with/],
    ["range.limit", COUNTS_ONE_MORE, /count is 2, expected 8/],
    ["range.pages", COUNTS_ONE_MORE, /count is 3, expected 6/],
    ["range.sort-key", READS_ONE_MORE, /kvs\[0\]\.key is/],
    ["range.sort-target", READS_ONE_MORE, /kvs\[0\]\.key is/],
    ["range.sort-target", SORTS_VERSIONS_BY_KEY, /kvs\[0\]\.key is/],
    ["range.revision-filters", READS_ONE_MORE, /kvs has length 0, expected 1/],
    ["put.prev-kv", returnsFirstPair(), /prev_kv\.value is "a", expected "2"/],
    ["key.version", VERSION_STOPS_AT_TWO, /version is 2, expected 3/],
    ["txn.failure-branch", USES_LAST_COMPARISON, /succeeded is true/],
    ["txn.compare-range", COMPARES_LAST_KEY, /succeeded is true/],
    ["txn.compare-value", COMPARES_FIRST_BYTE, /succeeded is true/],
    ["txn.duplicate-key", CHECKS_TWO_OPERATIONS, /duplicate key/],
    ["lease.time-to-live", RETURNS_ONE_KEY, /expected the keys a, b and c/],
    ["lock.exclusion", admitsAllWaiters(), /header\.revision is/],
  ];
  for (const [id, bug, detail] of cases) {
    const wrong = await observe(t, port, id, bug);
    // kube-apiserver reads no version.
    deepEqual([id, wrong.status, wrong.unread === true], [id, "wrong", id === "key.version"], wrong.detail);
    match(wrong.detail, detail);
    const right = await observe(t, port, id);
    deepEqual([id, right.status], [id, "supported"], right.detail);
  }
});

test("a store that lacks limits keeps the rows for sorts and filters", async (t) => {
  const port = await serverPort(t);
  const refusesLimits = bugIn(KV.Range, (request, send) =>
    request.limit > 0 ? Promise.reject(new GrpcError(StatusCode.UNIMPLEMENTED, "no limits")) : send(request),
  );
  for (const id of ["range.sort-target", "range.revision-filters"])
    deepEqual([id, (await observe(t, port, id, refusesLimits)).status], [id, "supported"]);
});

test("a store that replays only one batch of a backlog is wrong, and one that has compacted it is not", async (t) => {
  const backend = { host: "127.0.0.1", port: await serverPort(t) };
  for (const [bug, isHarmful] of [
    ["one-batch", true],
    ["short-history", false],
  ] as const) {
    const front = await laxStore({ host: "127.0.0.1", port: 0 }, backend, bug);
    t.after(() => front.close());
    const { status, unread, detail } = await observe(t, front.address.port, "delivery.catch-up");
    // This front always differs in what kube-apiserver does not read.
    deepEqual([bug, status, unread], [bug, "wrong", isHarmful ? undefined : true], detail);
  }
});
