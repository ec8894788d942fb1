/** Tests which errors count as definite failures and which as unknown outcomes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { NoSpaceTracker, newRefusalEra } from "../../../src/harness/load/no-space.ts";
import { outcomeOf, reasonOf } from "../../../src/harness/load/outcomes.ts";

test("a request that never reached the server has failed, whatever its status code", () => {
  for (const code of Object.values(StatusCode)) assert.equal(outcomeOf(new GrpcError(code, "gone", false)), "failed");
});

test("errors raised before the proposal are definite failures", () => {
  const refused: readonly [number, string][] = [
    [StatusCode.INVALID_ARGUMENT, "etcdserver: key is not provided"],
    [StatusCode.OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted"],
    [StatusCode.UNKNOWN, "etcdserver: too many requests"],
    [StatusCode.UNAVAILABLE, "etcdserver: no leader"],
    [StatusCode.NOT_FOUND, "etcdserver: requested lease not found"],
    [StatusCode.FAILED_PRECONDITION, "etcdserver: rpc not supported for learner"],
    [StatusCode.UNKNOWN, "election: not leader"],
  ];
  for (const [code, text] of refused) assert.equal(outcomeOf(new GrpcError(code, text)), "failed", text);
});

test("everything else is unknown: it may have taken effect", () => {
  const open: readonly [number, string][] = [
    [StatusCode.UNAVAILABLE, "etcdserver: leader changed"],
    [StatusCode.UNAVAILABLE, "etcdserver: request timed out"],
    [StatusCode.UNAVAILABLE, "etcdserver: request timed out, possibly due to previous leader failure"],
    [StatusCode.UNAVAILABLE, "etcdserver: server stopped"],
    [StatusCode.UNAVAILABLE, "connection reset"],
    [StatusCode.RESOURCE_EXHAUSTED, "received message larger than max"],
    [StatusCode.RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"],
    [StatusCode.DEADLINE_EXCEEDED, "context deadline exceeded"],
    [StatusCode.CANCELLED, "canceled"],
    [StatusCode.INTERNAL, "no"],
    [StatusCode.NOT_FOUND, "etcdserver: member not found"],
    [StatusCode.FAILED_PRECONDITION, "etcdserver: lease already exists"],
    [StatusCode.DATA_LOSS, "etcdserver: corrupt cluster"],
    [StatusCode.UNKNOWN, "etcdserver: no leader"],
    [99, "etcdserver: too many requests"],
  ];
  for (const [code, text] of open) assert.equal(outcomeOf(new GrpcError(code, text)), "unknown", text);
});

test("a NOSPACE error is a definite failure from the alarm until the next successful write", () => {
  const refusals = new NoSpaceTracker();
  const second = 1e9;
  assert.equal(refusals.refused(0, 0, second), false, "it may be one of those that filled the store");
  assert.equal(refusals.refused(0, 0.9 * second, 1.1 * second), false, "sent before the member had refused anything");
  assert.equal(refusals.refused(1, 1.2 * second, 1.3 * second), false, "another member");
  assert.equal(refusals.refused(0, second, 2 * second), true);
  refusals.accepted();
  assert.equal(refusals.refused(0, 3 * second, 9 * second), false);
  assert.equal(refusals.refused(0, 9 * second, 10 * second), false, "the alarm may not have been committed in time");
  assert.equal(refusals.refused(0, 10 * second, 11 * second), true);
});

test("a failure reason includes the name of the status code", () => {
  assert.equal(reasonOf(new GrpcError(StatusCode.DEADLINE_EXCEEDED, "late")), "deadline exceeded: late");
  assert.equal(reasonOf(new GrpcError(77, "odd")), "code 77: odd");
});

test("after a write has succeeded on another thread, a refusal for lack of space is uncertain again", () => {
  const era = newRefusalEra();
  const [one, other] = [new NoSpaceTracker(era), new NoSpaceTracker(era)];
  assert.deepEqual([one.refused(0, 1, 2), one.refused(0, 3, 4)], [false, true]);
  other.accepted();
  assert.equal(other.refused(1, 5, 6), false);
  assert.deepEqual([one.refused(0, 7, 8), one.refused(0, 9, 10)], [false, true]);
});

test("a message that only repeats its code is said once", () => {
  assert.equal(reasonOf(new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded")), "deadline exceeded");
});
