/** How an accounted channel ends each request, on a scripted connection and a manual clock. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { op } from "../../../src/client/txn.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { Account, shapeTotals } from "../../../src/harness/history/account.ts";
import { Accountant } from "../../../src/harness/load/account/accountant.ts";
import { AccountedChannel } from "../../../src/harness/load/account/channel.ts";
import { CancelledInFlight } from "../../../src/harness/load/outcomes.ts";
import { PutRequest, RangeRequest, TxnRequest, WatchResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { Election, KV, Lease, Lock, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";
import { slowTest } from "../../support/effort.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const ADDRESS = { host: "127.0.0.1", port: 1 };
const COMPACTED = new GrpcError(StatusCode.OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted");
const CANCELLED = new GrpcError(StatusCode.CANCELLED, "cancelled");
const key = Uint8Array.of(1);

function setUp(mayProvokeErrors = false, readDeadlineMs?: number) {
  const account = new Account();
  const own = { nowMs: 0, done: null, handler: null };
  const members = [{ name: "n1", address: ADDRESS }];
  const clock = new ManualClock();
  const nowNs = () => (own.nowMs + clock.nowMs) * 1e6;
  const accountant = new Accountant({
    account,
    workload: "w",
    members,
    clock,
    nowNs,
    deadlineMs: 1000,
    readDeadlineMs,
    mayProvokeErrors,
  });
  const connection = {
    close: () => own.handler.closed(CANCELLED),
    unary(_method, _request, _options, done) {
      own.done = done;
      return { cancel: () => done(CANCELLED, null) };
    },
    stream(_method, _options, handler) {
      own.handler = handler;
      return { send: () => true, end() {}, cancel: () => handler.closed(CANCELLED) };
    },
  };
  const channel = new AccountedChannel(connection, accountant, ADDRESS);
  const outcomes = () => account.take().flatMap((one) => Array(one.count).fill(`${one.shape} ${one.outcome}`));
  const call = (method, request, error, options = {}) => {
    channel.unary(method, request, options, () => {});
    own.done(error, {});
    return outcomes().join();
  };
  return {
    own,
    account,
    clock,
    accountant,
    channel,
    outcomes,
    call,
    open: (method, options = {}) => channel.stream(method, options, { message() {}, closed() {} }),
  };
}

const create = { requestUnion: { kind: "createRequest", value: { startRevision: 0 } } };
const cancel = (watchId: bigint) => ({ requestUnion: { kind: "cancelRequest", value: { watchId } } });
const progress = { requestUnion: { kind: "progressRequest", value: {} } };

test("an error is expected only for a request that can cause it", () => {
  const { call } = setUp();
  assert.equal(call(KV.Range, RangeRequest.create({ key, revision: 3, limit: 1 }), COMPACTED), "later-page expected");
  assert.equal(call(KV.Range, RangeRequest.create({ key }), COMPACTED), "get-linearizable failed");
  const nested = TxnRequest.create({ failure: [op.txn({ success: [op.range({ key, revision: 3 })] })] });
  assert.equal(call(KV.Txn, nested, COMPACTED), "nested-txn expected");
  const noLease = new GrpcError(StatusCode.NOT_FOUND, "etcdserver: requested lease not found");
  assert.equal(call(KV.Put, PutRequest.create({ key, lease: 5n }), noLease), "put-with-lease expected");
  assert.equal(call(KV.Put, PutRequest.create({ key }), noLease), "put failed");
  assert.equal(call(Lock.Lock, {}, COMPACTED), "lock expected");
  assert.equal(call(Lock.Unlock, {}, COMPACTED), "unlock failed");
  const notLeader = new GrpcError(StatusCode.UNKNOWN, "election: not leader");
  assert.equal(call(Election.Campaign, {}, notLeader), "campaign expected");
  assert.equal(call(Election.Resign, {}, notLeader), "resign failed");
  assert.equal(call(Maintenance.Status, {}, null), "Maintenance/Status ok");
});

test("the account tells whether a transaction that was refused for lack of space has a put, however deep", () => {
  const { account, channel, own } = setUp();
  const full = new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded");
  const [remove, put] = [op.deleteRange({ key }), op.put({ key })];
  const nested = (last) => op.txn({ success: [remove], failure: [op.txn({ failure: [last] })] });
  for (const last of [remove, put, nested(remove), nested(put)]) {
    channel.unary(KV.Txn, TxnRequest.create({ success: [remove, last] }), {}, () => {});
    own.done(full, {});
  }
  assert.deepEqual(
    account.take().map(({ shape, hasNoPut = false }) => `${shape} ${hasNoPut}`),
    ["multi-write-txn true", "multi-write-txn false", "nested-txn true", "nested-txn false"],
  );
});

test("a plugin may provoke rejections and set short timeouts, but its other errors count", () => {
  const { call } = setUp(true);
  const put = PutRequest.create({ key });
  const late = new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded");
  assert.equal(call(KV.Put, put, new GrpcError(StatusCode.INVALID_ARGUMENT, "too large")), "put expected");
  assert.equal(call(KV.Put, put, late, { timeoutMs: 10 }), "put expected");
  assert.equal(call(KV.Put, put, late, { timeoutMs: 1000 }), "put unknown");
  assert.equal(call(KV.Put, put, new GrpcError(StatusCode.INTERNAL, "boom")), "put unknown");
});

test("a Lock may wait for ever, but an Unlock that its client gave up on after the timeout has timed out", () => {
  const { own, channel, outcomes } = setUp();
  const calls = [Lock.Lock, Lock.Unlock].map((method) => channel.unary(method, {}, {}, () => {}));
  own.nowMs = 5000;
  for (const call of calls) call.cancel();
  assert.deepEqual(outcomes(), ["lock expected", "unlock unknown"]);
});

test("each request on a watch stream ends once, by its response or with the stream", () => {
  const { own, outcomes, open } = setUp();
  const stream = open(Watch.Watch);
  const respond = (response) => own.handler.message(WatchResponse.create(response));
  for (const request of [create, create, create, progress]) stream.send(request);
  for (const watchId of [0n, 1n]) respond({ created: true, watchId });
  respond({ watchId: -1n });
  assert.deepEqual(outcomes(), ["watch-from-now ok", "watch-from-now ok", "watch-progress ok"]);
  // The member has ended watch 1 itself, so only the cancellation of watch 0 needs a response.
  respond({ canceled: true, watchId: 1n, compactRevision: 7 });
  for (const request of [cancel(0n), cancel(1n), progress]) stream.send(request);
  own.nowMs = 1000;
  stream.send(create);
  stream.cancel();
  assert.deepEqual(outcomes(), [
    "watch-from-now unknown",
    "watch-cancel unknown",
    "watch-progress expected",
    "watch-from-now expected",
  ]);
});

test("a keepalive that was overdue when a fault broke its stream ends at its timeout, before the fault", () => {
  const account = setUp();
  const stream = account.open(Lease.LeaseKeepAlive);
  for (const id of [1n, 2n]) stream.send({ id });
  account.own.handler.message({ id: 2n });
  account.own.nowMs = 9000;
  stream.send({ id: 2n });
  account.own.handler.closed(new GrpcError(StatusCode.UNAVAILABLE, "reset", false));
  assert.deepEqual(account.outcomes(), ["lease-keepalive ok", "lease-keepalive unknown", "lease-keepalive failed"]);
});

slowTest("the account loses no request when it widens its slots and runs out of reasons", () => {
  const account = new Account(100);
  const entry = { workload: "w", shape: "put", member: "n1", outcome: "failed", count: 1 } as const;
  for (let i = 0; i < 100_000; i++)
    account.add({ ...entry, reason: `error ${Math.min(i, 1500)}`, startNs: i * 100e6, endNs: i * 100e6 });
  assert.ok(account.entries.length < 1200, `${account.entries.length} entries`);
  assert.equal(shapeTotals(account.entries)[0].outcomes.failed, 100_000);
});

test("the last read of each shape that the store failed is kept, and no write", () => {
  const { accountant, call } = setUp();
  const broken = new GrpcError(StatusCode.INTERNAL, "boom");
  const page = (limit: number) => RangeRequest.create({ key, revision: 3, limit });
  const errors = [broken, broken, null, COMPACTED, new CancelledInFlight(true)];
  for (const [i, error] of errors.entries()) call(KV.Range, page(i + 1), error);
  const txn = TxnRequest.create({ success: [op.range({ key })] });
  call(KV.Txn, txn, broken);
  call(KV.Txn, TxnRequest.create({ failure: [op.put({ key })] }), broken);
  assert.deepEqual(
    accountant.failedReads.map(({ request }) => request),
    [page(2), txn],
  );
});

const RESET = new GrpcError(StatusCode.UNAVAILABLE, "stream reset");

/** A stream with the confirmed watch 0, whose creation has been taken from the account. */
function watching(options = {}, rig = setUp()) {
  const stream = rig.open(Watch.Watch, options);
  const respond = (response) => rig.own.handler.message(WatchResponse.create(response));
  stream.send(create);
  respond({ created: true });
  rig.account.take();
  return { ...rig, stream, respond, close: (error) => rig.own.handler.closed(error) };
}

test("an idle watch stream succeeds once a second, and its break is dated when it happens", () => {
  const { account, clock, close } = watching();
  const taken = () =>
    account.take().map(({ shape, outcome, startNs, endNs }) => `${shape} ${outcome} ${startNs / 1e9} ${endNs / 1e9}`);
  clock.advance(2500);
  assert.deepEqual(taken(), ["watch-stream ok 1 1", "watch-stream ok 2 2"]);
  close(RESET);
  assert.deepEqual(taken(), ["watch-stream failed 2.5 2.5"]);
  assert.equal(clock.runNext(Number.POSITIVE_INFINITY), false, "no timer is left");
});

test("streams that each last less than a second add up", () => {
  const rig = setUp();
  const outcomes = Array.from({ length: 10 }, () => {
    const { stream } = watching({}, rig);
    rig.clock.advance(300);
    stream.cancel();
    return rig.outcomes();
  });
  assert.deepEqual(outcomes.flat(), Array(3).fill("watch-stream ok"));
});

test("a watch has broken unless its client, a compaction or a change of users ended it", () => {
  const breaks = (end: (rig: ReturnType<typeof watching>) => unknown, options = {}): number => {
    const rig = watching(options);
    end(rig);
    return rig.outcomes().filter((outcome) => outcome === "watch-stream failed").length;
  };
  const late = new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded");
  const errors = [RESET, CANCELLED, late, null];
  assert.deepEqual(
    errors.map((error) => breaks(({ close }) => close(error))),
    [1, 1, 1, 1],
  );
  assert.equal(
    breaks(({ respond, close }) => [respond({ canceled: true }), close(RESET)]),
    1,
  );
  assert.equal(
    breaks(({ close }) => close(late), { timeoutMs: 500 }),
    0,
  );
  const excused: Parameters<typeof breaks>[0][] = [
    ({ stream }) => stream.cancel(),
    ({ channel }) => channel.close(),
    ({ stream, close }) => [stream.end(), close(null)],
    ({ stream, respond }) => [stream.send(cancel(0n)), respond({ canceled: true })],
    ({ stream, respond }) => {
      for (const request of [create, cancel(7n)]) stream.send(request);
      respond({ created: true, watchId: 7n });
      respond({ canceled: true, watchId: 7n });
    },
    ({ respond }) => respond({ canceled: true, compactRevision: 7 }),
    ({ respond }) => respond({ canceled: true, cancelReason: COMPACTED.message }),
    ({ respond }) => respond({ canceled: true, cancelReason: "etcdserver: permission denied" }),
    ({ close }) => close(new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: revision of auth store is old")),
  ];
  for (const end of excused) assert.equal(breaks(end), 0, `${end}`);
});

test("an abandoned read has timed out only after the reads' own deadline, which its repetition gets too", () => {
  const { own, channel, outcomes, accountant } = setUp(false, 60_000);
  const abandonAfter = (ms: number, method, request): string => {
    const call = channel.unary(method, request, {}, () => {});
    own.nowMs += ms;
    call.cancel();
    return outcomes().join();
  };
  const list = RangeRequest.create({ key, rangeEnd: key });
  assert.equal(abandonAfter(30_000, KV.Compact, {}), "compaction unknown");
  assert.equal(abandonAfter(30_000, KV.Range, list), "range expected");
  assert.equal(abandonAfter(60_000, KV.Range, list), "range unknown");
  assert.equal(accountant.failedReads[0].deadlineMs, 60_000);
});
