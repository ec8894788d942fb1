/** Tests the per-client rate limit, in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SILENT } from "../../../../src/env/trace.ts";
import { CLIENTS_MAX, rateLimit } from "../../../../src/etcd/api/interceptors/rate-limit.ts";
import type { InterceptedCall } from "../../../../src/grpc/interceptors.ts";
import { GrpcError } from "../../../../src/grpc/status.ts";
import { outcomeOf } from "../../../../src/harness/load/outcomes.ts";
import { Health, KV, Lease, Maintenance, Watch } from "../../../../src/proto/gen/rpc.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { callOf, hooksOf } from "./calls.ts";

function setUp(perSecond: number, burst: number) {
  const clock = new ManualClock();
  const warnings: unknown[] = [];
  const limit = rateLimit({ perSecond, burst }, clock, { ...SILENT, warn: (_, fields) => warnings.push(fields) });
  const { admit = assert.fail } = hooksOf(limit, KV.Put);
  /** Sends `count` requests at once, and returns how many pass. */
  const passed = (count: number, client: Partial<InterceptedCall> = {}): number =>
    Array.from({ length: count }, () => admit(callOf(client), null)).filter((refusal) => refusal === null).length;
  return { clock, limit, warnings, passed };
}

test("a client gets its burst, then its rate, and refused requests cost it nothing", () => {
  const { clock, passed } = setUp(4, 10);
  assert.equal(passed(100), 10);
  clock.advance(125);
  assert.equal(passed(100), 0);
  clock.advance(125);
  assert.equal(passed(100), 1);
  clock.advance(1_000);
  assert.equal(passed(100), 4);
  clock.advance(3_600_000);
  assert.equal(passed(100), 10);
});

test("a client is a user from any address, or an address with any port", () => {
  const { passed } = setUp(1, 1);
  const of = (remote: string, user = ""): number => passed(1, { remote, user });
  assert.deepEqual([of("127.0.0.1:1"), of("127.0.0.1:2"), of("127.0.0.2:1")], [1, 0, 1]);
  assert.deepEqual([of("::1:1"), of("::1:2"), of("::2:1"), of("@"), of("@")], [1, 0, 1, 1, 0]);
  assert.deepEqual([of("127.0.0.1:1", "a"), of("127.0.0.3:1", "a"), of("127.0.0.1:1", "127.0.0.1")], [1, 0, 1]);
});

test("a refusal is a definite failure, and at most one is logged in ten seconds", () => {
  const { clock, limit, passed, warnings } = setUp(1, 1);
  passed(5, { user: "a" });
  const refusal = hooksOf(limit, Watch.Watch).admit?.(callOf({ user: "a" }), null);
  assert.ok(refusal instanceof GrpcError);
  assert.deepEqual([refusal.code, refusal.message, outcomeOf(refusal)], [8, "etcdserver: too many requests", "failed"]);
  clock.advance(10_000);
  passed(2);
  const remote = "127.0.0.1:1";
  assert.deepEqual(warnings, [
    { remote, user: "a" },
    { remote, user: "", "left out before": 4 },
  ]);
});

test("probes and keepalives are exempt", () => {
  const { limit } = setUp(1, 1);
  for (const method of [Health.Check, Health.Watch, Maintenance.Status, Lease.LeaseKeepAlive])
    assert.equal(limit(method as never), null, method.path);
});

test("while the table is full, new clients share one bucket, until idle clients are dropped", () => {
  const { clock, passed } = setUp(1, 2);
  for (let n = 0; n < CLIENTS_MAX; n++) passed(1, { user: String(n) });
  const newClients = (): number[] => ["x", "y"].map((user) => passed(5, { user }));
  assert.deepEqual(newClients(), [2, 0]);
  assert.equal(passed(5, { user: "0" }), 1, "a known client keeps its bucket");
  clock.advance(1_000);
  assert.deepEqual(newClients(), [2, 2]);
  assert.equal(passed(5, { user: "0" }), 1, "a bucket that is not full is not dropped");
});
