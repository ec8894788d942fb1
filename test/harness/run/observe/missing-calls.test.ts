/** Why a run leaves out the check `hashes`. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { MaintenanceClient } from "../../../../src/client/maintenance.ts";
import { nodeStreams } from "../../../../src/env/node/streams.ts";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { recordMissingCalls } from "../../../../src/harness/run/observe/missing-calls.ts";

/** The denials of the check on a store whose HashKV fails with `code`. */
async function denialsOf(t: TestContext, code: StatusCode, httpGet: () => Promise<{ body: Buffer } | null>) {
  t.mock.method(nodeStreams, "connect", () => assert.fail("the test needs no connection"));
  t.mock.method(MaintenanceClient.prototype, "hashKv", () => Promise.reject(new GrpcError(code, "refused")));
  const loaded = { plan: { checks: ["hashes"], target: { kind: "ts" } }, hasDefaultChecks: true };
  const cluster = { members: [{ name: "n1", directClientEndpoint: "http://127.0.0.1:1" }], httpGet };
  const events = [];
  await recordMissingCalls(loaded, cluster, { record: (event) => events.push(event) });
  return events.map(({ reason, isDefault }) => [reason, isDefault]);
}

test("the check is left out only if the store does not implement HashKV", async (t) => {
  assert.deepEqual(await denialsOf(t, StatusCode.OUT_OF_RANGE, async () => null), []);
  assert.deepEqual(await denialsOf(t, StatusCode.UNIMPLEMENTED, async () => null), [
    ["the store does not implement HashKV", true],
  ]);
});

test("a store that is an etcd, or may be one, is not forgiven", async (t) => {
  const body = Buffer.from("etcd_ts_client_queue_bytes 0\n");
  assert.deepEqual(await denialsOf(t, StatusCode.UNIMPLEMENTED, async () => ({ body })), [
    ["the store does not implement HashKV, although it reports to be an etcd that has this call", false],
  ]);
  t.mock.method(AbortSignal, "timeout", () => AbortSignal.abort());
  const objection = "it may be an etcd that has this call: the request for n1's /metrics timed out";
  assert.deepEqual(await denialsOf(t, StatusCode.UNIMPLEMENTED, async () => null), [
    [`the store does not implement HashKV, although ${objection}`, false],
  ]);
});
