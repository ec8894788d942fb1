/** The recovery probe's concurrency and pace in logical time, and its choice among the load's keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { op } from "../../../src/client/txn.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { Keys } from "../../../src/harness/load/keys.ts";
import { probeRecovery } from "../../../src/harness/load/recovery/probe.ts";
import { failedReadsOfMix } from "../../../src/harness/run/observe/failed-reads.ts";
import { lastWrites } from "../../../src/harness/run/observe/written-keys.ts";
import { RangeRequest, TxnRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { slowTest } from "../../support/effort.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const DEADLINE_MS = 2000;
const TIMEOUT = new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded");
const SHAPES = ["get-linearizable", "get-serializable", "put", "delete", "update", "remove", "range", "count"];

/** Probes three members that share one queue, in which each request takes `serviceMs`, even after its deadline. */
async function probe(serviceMs: number, options = {}, errorOf = (_key: string, _request): GrpcError | null => null) {
  const clock = new ManualClock();
  const seen = { requests: 0, timeouts: 0, mostInFlight: 0 };
  let inFlight = 0;
  let idleAtMs = 0;
  const unary = (_method, request, _options, done) => {
    seen.requests++;
    seen.mostInFlight = Math.max(seen.mostInFlight, ++inFlight);
    idleAtMs = Math.max(idleAtMs, clock.nowMs) + serviceMs;
    const error =
      idleAtMs - clock.nowMs > DEADLINE_MS ? TIMEOUT : errorOf(Buffer.from(request.key ?? "").toString(), request);
    if (error === TIMEOUT) seen.timeouts++;
    clock.after(error === TIMEOUT ? DEADLINE_MS : idleAtMs - clock.nowMs, () => {
      inFlight--;
      done(error, { header: { revision: 7 }, kvs: [] });
    });
  };
  const probing = probeRecovery({
    members: ["n1", "n2", "n3"].map((name) => ({ name, link: { connection: { unary } } })),
    shapes: SHAPES,
    reads: [],
    writes: [],
    otherProbes: {},
    isThorough: true,
    isPaced: false,
    servedPerSecond: 1000 / serviceMs,
    profile: "etcd",
    prefix: "recovery/",
    deadlineMs: DEADLINE_MS,
    timeoutMs: 20_000,
    tolerates: () => false,
    clock,
    nowNs: () => clock.nowMs * 1e6,
    signal: new AbortController().signal,
    ...options,
  });
  do await setImmediate();
  while (clock.runNext(Number.POSITIVE_INFINITY));
  return { ...(await probing), ...seen, seconds: clock.nowMs / 1000 };
}

slowTest("a slow cluster gets no timeouts from the probe, even if that outlasts the recovery time", async () => {
  for (const serviceMs of [30, 100, 200]) {
    const { failures, timeouts, seconds } = await probe(serviceMs);
    assert.deepEqual([failures, timeouts], [[], 0], `${serviceMs} ms for each request`);
    assert.ok(seconds > 20);
  }
});

test("the probe backs off from a cluster that has become slower than it was", async () => {
  const { failures, timeouts, mostInFlight } = await probe(100, { servedPerSecond: 5000, isBrief: true });
  assert.deepEqual(failures, []);
  assert.ok(timeouts > 0 && timeouts < 2 * mostInFlight, `${timeouts} timeouts, ${mostInFlight} in flight`);
});

test("a light load does not slow the probe of a fast cluster, whose concurrency is still bounded", async () => {
  const { mostInFlight, seconds } = await probe(0.1, { servedPerSecond: 1 });
  assert.ok(seconds < 0.3 && mostInFlight > 48 && mostInFlight <= 96, `${seconds} s, ${mostInFlight} in flight`);
});

test("a paced probe sends no faster than the load was served", async () => {
  const { requests, seconds } = await probe(0.1, { servedPerSecond: 100, isPaced: true, isThorough: false });
  assert.ok(seconds >= (requests - 1) / 100);
});

test("a cluster that answers nothing costs one recovery time, not one for each shape", async () => {
  const { shapes, failures, seconds } = await probe(1, {}, () => TIMEOUT);
  assert.deepEqual(shapes, SHAPES.slice(0, 4));
  assert.deepEqual(new Set(failures.map(({ successes }) => successes)), new Set([0]));
  assert.ok(seconds > 20 && seconds < 30, `${seconds} s`);
});

test("a store that accepts new keys but refuses one of the load's has not recovered", async () => {
  const writes = ["a", "b"].map((key) => ({ key, shape: "put", member: "n2" }));
  const locked = new GrpcError(StatusCode.INTERNAL, "locked");
  const { failures } = await probe(1, { shapes: ["put"], writes }, (key) => (key === "b" ? locked : null));
  assert.deepEqual(failures, [
    {
      shape: "put",
      member: "n2",
      reason: "internal: locked",
      frequentReason: "internal: locked",
      successes: 0,
      key: "b",
    },
  ]);
});

test("a watch that its member cancels fails with the member's reason, not as a missing event", async () => {
  const connection = {
    unary: (_method, _request, _options, done) => done(null, { header: { revision: 7 } }),
    stream: (_method, _options, { message }) => ({
      send() {
        message({ watchId: 0n, created: true, events: [] });
        message({ watchId: 0n, canceled: true, cancelReason: "too many watches", events: [] });
      },
      cancel() {},
    }),
  };
  const members = [{ name: "n1", link: { connection } }];
  const { failures } = await probe(1, { members, shapes: ["put", "watch-from-revision"], timeoutMs: 0 });
  assert.deepEqual(failures, [
    {
      shape: "watch-from-revision",
      member: "n1",
      reason: "canceled: too many watches",
      frequentReason: "canceled: too many watches",
      successes: 0,
    },
  ]);
});

test("keys whose last write failed come first, and a key that was only read is never written", () => {
  const history = [
    "put old ok",
    "put healed failed",
    "delete early failed",
    "put late unknown",
    "put healed ok",
    "get read failed",
    "get old failed",
    "put reserved failed",
  ];
  const operations = Operations.of(
    history.map((line, id) => {
      const [kind, key, result] = line.split(" ");
      const outcome = { kind: result, reason: "error", response: { kind, revision: id + 2 } };
      const times = { intendedNs: id, startNs: id, endNs: id };
      return { id, client: 0, member: "n1", phase: "p", request: { kind, key, value: "v" }, ...times, outcome };
    }),
  );
  const chosen = (count: number) =>
    lastWrites(operations, count, (key) => key !== "reserved").map(({ shape, key }) => `${shape} ${key}`);
  assert.deepEqual(chosen(9), ["put late", "delete early", "put old", "put healed"]);
  assert.deepEqual(chosen(1), ["put late"]);
});

const TOO_LONG = new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "too long");
const COMPACTED = new GrpcError(StatusCode.OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted");
const PAGE = RangeRequest.create({ key: Buffer.from("k5\0"), rangeEnd: Buffer.from("l"), limit: 500, revision: 3 });
const FAILED_PAGE = { member: "n2", method: KV.Range, request: PAGE, mayBeRejected: false };

async function failuresOf(read: object, errorOf: (range: RangeRequest) => GrpcError | null): Promise<string[]> {
  const { failures } = await probe(
    1,
    { shapes: ["later-page"], reads: [{ ...FAILED_PAGE, ...read }] },
    (_, request) => {
      const range = request.success?.[0].request.value ?? request;
      return range.limit > 1 ? errorOf(range) : null;
    },
  );
  return failures.map(({ shape, member, key }) => `${shape} ${member} ${key}`);
}

test("a store that serves short pages but not the load's long one has not recovered", async () => {
  assert.deepEqual(await failuresOf({}, () => null), []);
  assert.deepEqual(await failuresOf({}, () => TOO_LONG), ["later-page n2 k5"]);
  assert.deepEqual(await failuresOf({ member: "removed" }, () => TOO_LONG), ["later-page n1 k5"]);
});

test("a read whose revision has been compacted is repeated at the current one", async () => {
  const unlessCompacted =
    (error: GrpcError | null) =>
    ({ revision }) =>
      revision < 7 ? COMPACTED : error;
  const txn = { method: KV.Txn, request: TxnRequest.create({ success: [op.range(PAGE)] }) };
  assert.deepEqual(await failuresOf({}, unlessCompacted(null)), []);
  assert.deepEqual(await failuresOf({}, unlessCompacted(TOO_LONG)), ["later-page n2 k5"]);
  assert.deepEqual(await failuresOf(txn, unlessCompacted(TOO_LONG)), ["read-only-txn n2 k5"]);
});

test("a plugin's read may be rejected, but must be answered", async () => {
  assert.deepEqual(await failuresOf({ mayBeRejected: true }, () => TOO_LONG), []);
  assert.deepEqual(await failuresOf({ mayBeRejected: true }, () => TIMEOUT), ["later-page n2 k5"]);
});

test("the load's reads are repeated one at a time, and may outlast the plan's deadline", async () => {
  const options = { shapes: [], reads: [FAILED_PAGE, FAILED_PAGE] };
  assert.equal((await probe(1, options)).mostInFlight, 1);
  const unary = (_method, _request, { timeoutMs }, done) => done(timeoutMs < 15_000 ? TIMEOUT : null, {});
  const members = [{ name: "n2", link: { connection: { unary } } }];
  assert.deepEqual((await probe(1, { ...options, members })).failures, []);
});

test("a list is repeated with its own deadline, for which an interrupt does not wait", async () => {
  const interrupt = new AbortController();
  const timeouts: number[] = [];
  const unary = (_method, _request, { timeoutMs }) => {
    timeouts.push(timeoutMs);
    interrupt.abort();
  };
  const members = [{ name: "n2", link: { connection: { unary } } }];
  await probe(1, { shapes: [], reads: [{ ...FAILED_PAGE, deadlineMs: 60_000 }], members, signal: interrupt.signal });
  assert.deepEqual(timeouts, [60_000]);
});

test("a failure has the most frequent error as well as the last", async () => {
  let requests = 0;
  const { failures } = await probe(1, { shapes: [], reads: [FAILED_PAGE] }, () =>
    ++requests < 50 ? TOO_LONG : TIMEOUT,
  );
  assert.match(failures[0].reason, /^deadline exceeded/);
  assert.equal(failures[0].frequentReason, "resource exhausted: too long");
});

test("the last range of the mix that the store failed is rebuilt at its full size", () => {
  const history = [
    ["n1", "k10", "p", "internal: boom"],
    ["n1", "k20", "p", "internal: boom"],
    ["n2", "k95", "p", "internal: boom"],
    ["n1", "k30", "p", "not connected"],
    ["n1", "k40", "final", "internal: boom"],
  ];
  const operations = Operations.of(
    history.map(([member, key, phase, reason], id) => {
      const request = { kind: "get", key, form: "range" };
      const times = { intendedNs: id, startNs: id, endNs: id };
      return { id, client: 0, member, phase, request, ...times, outcome: { kind: "failed", reason } };
    }),
  );
  const reads = failedReadsOfMix(operations, new Keys({ prefix: "k", count: 100 }), 50);
  assert.deepEqual(
    reads.map(({ member, request }) => `${member} ${Buffer.from(request.key)} ${Buffer.from(request.rangeEnd)}`),
    ["n2 k50 l", "n1 k20 k70"],
  );
});

test("serializable ranges are probed and repeated as such, and a failure names their class", async () => {
  const errorOf = (_key: string, { serializable, rangeEnd }) => (serializable && rangeEnd.length > 0 ? TIMEOUT : null);
  const request = { kind: "get", key: "k20", serializable: true, form: "range" };
  const outcome = { kind: "failed", reason: "internal: boom" };
  const failed = { id: 0, client: 0, member: "n1", phase: "p", request, intendedNs: 0, startNs: 0, endNs: 0, outcome };
  const reads = failedReadsOfMix(Operations.of([failed]), new Keys({ prefix: "k", count: 100 }), 50);
  for (const options of [{ shapes: ["range", "range-serializable"] }, { shapes: ["range"], reads }]) {
    const { failures } = await probe(1, { ...options, isThorough: false }, errorOf);
    assert.deepEqual(new Set(failures.map(({ shape }) => shape)), new Set(["range-serializable"]));
  }
});
