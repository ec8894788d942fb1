/** Tests which preloads a plan may ask for, and how one handles errors, on a manual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { RECENT_OPERATIONS } from "../../../src/harness/history/recorder.ts";
import { finalReadsMaxMs } from "../../../src/harness/load/final-reads.ts";
import { Keys } from "../../../src/harness/load/keys.ts";
import { preloadKeys, preloadPace } from "../../../src/harness/load/preload.ts";
import { batchOf } from "../../../src/harness/load/preload-batch.ts";
import { Values } from "../../../src/harness/load/values.ts";
import { ETCD_MESSAGES } from "../../../src/harness/model/etcd-errors.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { missWarnings } from "../../../src/harness/run/evaluate/misses.ts";
import { fingerprintOf } from "../../../src/harness/suite/file/fingerprint.ts";
import { RangeResponse, ResponseHeader } from "../../../src/proto/gen/etcdserverpb.ts";
import { slowTest } from "../../support/effort.ts";
import { Bench } from "./manual.ts";

/** It serves as the response to both a transaction and a read. */
const SUCCESS = {
  ...RangeResponse.create({ header: ResponseHeader.create({ revision: 2 }) }),
  succeeded: true,
  responses: [],
};

async function preload(errorOf: (request: number) => GrpcError | "silence" | null, latencyMs = 50) {
  const bench = new Bench(5);
  let requests = 0;
  bench.serve = (done) => {
    const error = errorOf(requests++);
    if (error !== "silence") bench.clock.after(latencyMs, () => done(error, error === null ? SUCCESS : null));
  };
  let failure: string | null | undefined;
  const clients = [{ member: "n1", link: { connection: {} } }];
  void preloadKeys({
    ...bench.options,
    recorder: bench.recorder,
    clients,
    count: 10,
    lanes: 4,
    batchKeys: 1,
  } as never).then((result) => {
    failure = result;
  });
  while (failure === undefined) {
    bench.clock.advance(100);
    await setImmediate();
  }
  assert.equal(bench.calls.deadlineNs, 5e6);
  const created = bench.operations().filter(({ request, outcome }) => request.kind === "put" && outcome.kind === "ok");
  return {
    failure,
    requests,
    keys: created
      .map(({ request }) => request.key)
      .sort()
      .join(""),
  };
}

function planOf(keys: string, mix = "put: 1", phase = "p") {
  const text = `name: p\nkeys: { ${keys} }\nphases: [{ name: ${phase}, closed: { concurrency: 1 }, duration: 1s, mix: { ${mix} } }]`;
  return parsePlan(text, "p", () => 1, BUILT_IN);
}

test("a preload repeats errors and timeouts until each key is created once, but not for ever", async () => {
  const errors = [null, new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: leader changed"), "silence"] as const;
  const { failure, keys } = await preload((request) => errors[request] ?? null);
  assert.deepEqual([failure, keys], [null, "k0k1k2k3k4k5k6k7k8k9"]);
  const crawling = await preload((request) => errors[request % errors.length] ?? null);
  assert.equal(crawling.failure, "n1: no answer by the deadline");
});

test("a preload gives up at once on a full store, and in time on a silent one", async () => {
  const full = await preload(() => new GrpcError(StatusCode.RESOURCE_EXHAUSTED, ETCD_MESSAGES.noSpace));
  assert.deepEqual([full.failure, full.requests], [`n1: resource exhausted: ${ETCD_MESSAGES.noSpace}`, 4]);
  assert.equal((await preload(() => "silence")).failure, "n1: no answer by the deadline");
});

slowTest("a preload of single keys outlasts the epochs whose operations the recorder frees", async () => {
  const count = 2 * RECENT_OPERATIONS;
  const bench = new Bench(5, count);
  const { recorder, clock } = bench;
  bench.serve = (done) => clock.after(1, () => done(null, SUCCESS));
  const clients = [{ member: "n1", link: { connection: {} } }];
  let failure: string | null | undefined;
  void preloadKeys({ ...bench.options, recorder, clients, count, lanes: 20, batchKeys: 1 } as never).then((result) => {
    failure = result;
  });
  while (failure === undefined) {
    clock.advance(100);
    recorder.operations.release(recorder.operations.length - RECENT_OPERATIONS);
    await setImmediate();
  }
  assert.deepEqual([failure, recorder.operations.length], [null, count + clients.length]);
  assert.ok(recorder.operations.firstRow > 0);
});

test("`auto` preloads a data set only within the limits", () => {
  assert.equal(planOf("preload: auto, count: 1000000").keys.preload, true);
  assert.equal(planOf("preload: auto, count: 1000001").keys.preload, false);
  assert.equal(planOf("preload: auto, count: 1000000, valueBytes: 3000").keys.preload, false);
});

test("`preload` takes the spellings of any other boolean, and an error names all its values", () => {
  assert.equal(planOf("preload: yes").keys.preload, true);
  assert.equal(planOf("preload: off").keys.preload, false);
  assert.throws(() => planOf("preload: x"), /"x" is not one of true, false, auto$/);
});

test("the limits of a preload leave other plans alone", () => {
  assert.throws(() => planOf("preload: true, count: 1000001"), /at most 1,000,000/);
  assert.throws(() => planOf("preload: true, count: 1000000, valueBytes: 3000"), /exceed the quota/);
  assert.throws(() => planOf("preload: true", "put: 1", "preload"), /reserved/);
  assert.doesNotThrow(() => planOf("count: 1000001, valueBytes: 3000", "put: 1", "preload"));
  const idOf = (keys: string): string => fingerprintOf(planOf(keys), BUILT_IN).id;
  assert.equal(idOf("preload: false"), idOf(""));
  assert.notEqual(idOf("preload: true"), idOf(""));
});

test("the time for the final reads grows with the number and the size of the preloaded keys", () => {
  const seconds = (keys: string): number => finalReadsMaxMs(planOf(keys).keys, 3) / 1000;
  assert.equal(seconds("count: 1000000"), 120);
  assert.equal(seconds("count: 1000000, preload: true"), 420);
  assert.equal(seconds("count: 2000, valueBytes: 1000000, preload: true"), 720);
});

test("most reads missing is a warning, unless the mix intends it", () => {
  const warnings = (hits: number, keys: string, mix: string): number =>
    missWarnings(planOf(keys, mix), { stretches: [{ name: "p", reads: { count: 100, hits } }] } as never, []).length;
  assert.equal(warnings(49, "", "put: 3, delete: 1"), 1);
  assert.equal(warnings(50, "", "put: 3, delete: 1"), 0);
  assert.equal(warnings(49, "", "put: 2, delete: 1"), 0);
  assert.equal(warnings(49, "preload: true", "put: 2, delete: 1"), 1);
});

test("only a large data set is batched, if the profile allows it, and as far as a request has room", () => {
  const large = planOf("preload: true, count: 10001");
  assert.equal(preloadPace(large, "etcd", false).batchKeys, 128);
  assert.equal(preloadPace(large, "kubernetes", false).batchKeys, 1);
  assert.equal(preloadPace(planOf("preload: true, count: 10000"), "etcd", false).batchKeys, 1);
  const batchWith = (valueBytes: number): readonly number[] =>
    batchOf({ keys: new Keys(large.keys), values: new Values(valueBytes) }, 5, 8);
  assert.deepEqual([16, 100_000, 1_000_000].map(batchWith), [[5, 6, 7], [5, 6], [5]]);
});

test("a preload that gives up names the last error, also if its deadline passes between two rounds", async () => {
  const tooLarge = new GrpcError(StatusCode.INVALID_ARGUMENT, "etcdserver: request is too large");
  for (const latencyMs of [50, 550])
    assert.equal(
      (await preload(() => tooLarge, latencyMs)).failure,
      "n1: invalid argument: etcdserver: request is too large",
    );
});
