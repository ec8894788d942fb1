/** Tests the enforcement of gRPC's keepalive policy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PingPolicy } from "../../src/grpc/ping-policy.ts";
import { ManualClock } from "../support/manual-clock.ts";

test("the third early PING is rejected, unless the server sent data in between", () => {
  const clock = new ManualClock();
  const ping = (policy: PingPolicy, afterMs: number, hasSent = false, hasCalls = true): boolean => {
    clock.nowMs += afterMs;
    return policy.allow(hasSent, hasCalls);
  };
  const compliant = new PingPolicy(clock, 5000);
  for (let i = 0; i < 10; i++) assert.ok(ping(compliant, 5000), "PINGs at the minimum interval are always allowed");
  assert.deepEqual([ping(compliant, 1), ping(compliant, 1), ping(compliant, 1)], [true, true, false]);
  const busy = new PingPolicy(clock, 5000);
  for (let i = 0; i < 10; i++) assert.ok(ping(busy, 1, true), "sending data resets the strikes");
  const idle = new PingPolicy(clock, 5000);
  assert.deepEqual(
    Array.from({ length: 4 }, () => ping(idle, 10_000, false, false)),
    [true, true, true, false],
    "a connection without calls has a much longer minimum interval",
  );
});
