/** What a failed request means, depending on which builds fail it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { StreamSilence } from "../../../../src/harness/bench/costs/connection.ts";
import { interpret, syncProblems } from "../../../../src/harness/bench/costs/problems.ts";
import { WrongResponse } from "../../../../src/harness/bench/costs/requests.ts";

const DENIED = new GrpcError(StatusCode.PERMISSION_DENIED, "etcdserver: permission denied");
const UNKNOWN_CALL = new GrpcError(StatusCode.UNIMPLEMENTED, "unknown method");
const SILENCE = new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded");
const IGNORED = new StreamSilence(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded");
const ELECTION = new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: leader changed");
const WRONG = new WrongResponse("count was 1 instead of 2");

const ROWS = [
  ["a call that only B refuses fails", { b: DENIED }, {}, "b liveness"],
  ["so does one that B no longer has", { b: UNKNOWN_CALL }, {}, "b liveness"],
  ["another store may lack a call", { b: UNKNOWN_CALL }, { isSameStore: false }, "skipped"],
  ["but not one that fills it", { b: UNKNOWN_CALL }, { isSameStore: false, isSetUp: true }, "b liveness"],
  ["a call that only A refuses is skipped", { a: DENIED }, {}, "skipped"],
  ["so is one that both lack", { a: UNKNOWN_CALL, b: UNKNOWN_CALL }, {}, "skipped"],
  ["any other refusal of both is no pass", { a: DENIED, b: DENIED }, {}, "a no-result"],
  ["a wrong response counts even if the other build lacks the call", { a: UNKNOWN_CALL, b: WRONG }, {}, "b violation"],
  ["a stall excuses no wrong response", { a: WRONG }, { hasHostStalled: true }, "a violation"],
  ["silence fails", { b: SILENCE }, {}, "b liveness"],
  ["unless the host has stalled", { b: SILENCE }, { hasHostStalled: true }, "b host-stall"],
  ["a request that both builds ignore is skipped", { a: IGNORED, b: IGNORED }, {}, "skipped"],
  ["but only on a stream", { a: SILENCE, b: SILENCE }, {}, "a liveness,b liveness"],
  ["and not in the set-up", { a: IGNORED, b: IGNORED }, { isSetUp: true }, "a liveness,b liveness"],
  ["an election only disrupts the pair", { b: ELECTION }, {}, "b missing-data"],
] as const;

for (const [title, errors, changes, expected] of ROWS)
  test(title, () => {
    const usual = { step: { name: "get", label: "a get" }, isSetUp: false, isSameStore: true, hasHostStalled: false };
    const { problems, skip } = interpret(errors, { ...usual, ...changes });
    const found = problems.map(({ side, evidence }) => `${side} ${evidence.cause ?? evidence.kind}`);
    assert.deepEqual([...found, ...(skip ? ["skipped"] : [])], expected.split(","));
  });

test("a build that skips syncs fails, unless the baseline is known to skip them too", () => {
  const found = (a, b) =>
    syncProblems({ a: { flushed: a }, b: { flushed: b } }).map(({ side, evidence }) => `${side} ${evidence.kind}`);
  assert.deepEqual(found(1, 1), []);
  assert.deepEqual(found(1, 0), ["b violation"]);
  assert.deepEqual(found(null, 0), ["b violation"]);
  assert.deepEqual(found(0, 0), ["a warning", "b warning"]);
});

test("only a stream that is silent on both builds during a stall leaves the pair to go on with a doubt", () => {
  const after = (errors, changes) => {
    const usual = { step: { name: "get", label: "a get" }, isSetUp: false, isSameStore: true, hasHostStalled: true };
    const { problems, isPostponed } = interpret(errors, { ...usual, ...changes });
    assert.ok(problems.length > 0 && problems.every(({ evidence }) => evidence.cause === "host-stall"));
    return isPostponed ? "goes on" : "ends";
  };
  assert.equal(after({ a: IGNORED, b: IGNORED }), "goes on");
  assert.equal(after({ b: IGNORED }), "ends");
  assert.equal(after({ a: SILENCE, b: SILENCE }), "ends");
  assert.equal(after({ a: IGNORED, b: IGNORED }, { isSetUp: true }), "ends");
});
