/** The small requests beside a job, against a scripted store on a clock that the test moves. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { EventLatencies, keepAlive } from "../../../../src/harness/bench/costs/bystanders.ts";
import { StreamSilence } from "../../../../src/harness/bench/costs/connection.ts";
import { TTL_SECONDS } from "../../../../src/harness/bench/costs/requests.ts";

const NOT_APPLIED = new GrpcError(
  StatusCode.UNAVAILABLE,
  "etcdserver: request timed out, waiting for the applied index took too long",
);

test("each event counts from its own put, also if several arrive in one response", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  let respond: (response: object) => void;
  const latencies = new EventLatencies({ next: () => new Promise((resolve) => (respond = resolve)) });
  const at = async (ms: number, act: () => void) => {
    nowMs = ms;
    act();
    await settle();
  };
  for (const ms of [0, 10, 20]) await at(ms, () => latencies.expectOne());
  await at(100, () => respond({ events: [{}, {}] }));
  await at(130, () => respond({ events: [{}] }));
  assert.equal(await latencies.meanNs(), ((100 + 90 + 110) / 3) * 1e6);
});

/** Sends one keepalive to a store that gives these results, a second apart. Resolves with its streams' fates. */
async function keepAliveWith(t, results) {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  let cancelled = 0;
  const next = async () => {
    nowMs += 1000;
    const result = results.length > 1 ? results.shift() : results[0];
    if (result instanceof Error) throw result;
    return result;
  };
  const connection = { deadlineMs: 3000, stream: () => ({ send() {}, next, cancel: () => cancelled++ }) };
  const error = await keepAlive(connection, 1n).catch((one) => one);
  return [cancelled, error];
}

test("a keepalive that the store gives up is sent again, but only until the deadline", async (t) => {
  assert.deepEqual(await keepAliveWith(t, [NOT_APPLIED, NOT_APPLIED, { ttl: TTL_SECONDS }]), [3, undefined]);
  assert.deepEqual(await keepAliveWith(t, [NOT_APPLIED]), [4, NOT_APPLIED]);
});

test("a keepalive is not sent again after silence or any other error", async (t) => {
  const silence = new StreamSilence(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded");
  const election = new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: leader changed");
  for (const error of [silence, election]) assert.deepEqual(await keepAliveWith(t, [error]), [1, error]);
});
