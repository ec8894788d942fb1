/** Tests the rate limit on slow-request log lines. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SILENT, type TraceFields } from "../../../src/env/trace.ts";
import { SlowRequests } from "../../../src/etcd/api/slow-requests.ts";
import { ManualClock } from "../../support/manual-clock.ts";

test("after a stall, ten slow requests are logged and the rest are counted", () => {
  const logged: (TraceFields | undefined)[] = [];
  const clock = new ManualClock();
  const slow = new SlowRequests({ ...SILENT, warn: (_, fields) => logged.push(fields) }, clock, 300);
  const call = { path: "/etcdserverpb.KV/Put", remote: "127.0.0.1:1", tookMs: 2500, requestBytes: 9 };
  for (let n = 0; n < 1_000; n++) slow.report(call);
  assert.equal(logged.length, 10);
  assert.equal(logged[9]?.["left out before"], undefined);
  clock.advance(1_000);
  slow.report(call);
  slow.report(call);
  assert.deepEqual([logged[10]?.["left out before"], logged[11]?.["left out before"]], [990, undefined]);
  assert.equal(logged[10]?.["time spent"], "2500.000ms");
});
