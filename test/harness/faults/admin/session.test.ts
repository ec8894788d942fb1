/** Faults that send requests tell the store's errors from faultline's own exceptions. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { AdminSession } from "../../../../src/harness/faults/admin/session.ts";

test("an exception of our own is recorded once, and a store's error or a member that has left is not", async () => {
  const bugs: unknown[] = [];
  const session = new AdminSession({
    interrupted: new AbortController().signal,
    cluster: { members: [] },
    undo() {},
    recordBug: (error) => bugs.push(error),
  });
  await session.run(() => Promise.reject(new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: no leader")), "n1");
  await session.run(async ({ operator }, member) => operator.at(member), "n1");
  assert.deepEqual(bugs, []);
  const bug = new TypeError("undefined is not a function");
  for (const member of ["n1", "n2"]) await session.run(() => Promise.reject(bug), member);
  assert.deepEqual(bugs, [bug]);
});
