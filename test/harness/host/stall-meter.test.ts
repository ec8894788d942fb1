/** Tests the stall meter with a manual clock whose timers fire late by a controlled amount. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { StallMeter, unionOf } from "../../../src/harness/host/stall-meter.ts";
import { ManualClock } from "../../support/manual-clock.ts";

test("overdue timers are a stall once they take up most of the time; jitter is not", async () => {
  const clock = new ManualClock();
  const originMs = clock.monotonicMs();
  let lostMs = 0;
  let cpuNs = 0;
  const meter = new StallMeter(
    clock,
    () => (clock.monotonicMs() - originMs + lostMs) * 1e6,
    () => cpuNs,
  );
  const tick = (times: number, lateMs: number): void => {
    for (let i = 0; i < times; i++) {
      lostMs += lateMs;
      clock.advance(10);
    }
  };
  tick(120, 2.5);
  tick(40, 40);
  tick(100, 0);
  tick(1, 2990);
  // A process that blocks its own event loop is not frozen.
  cpuNs += 2e9;
  tick(1, 2990);
  assert.deepEqual(await meter.stop(), [
    { startNs: 1.5e9, endNs: 3.5e9, resource: "cpu" },
    { startNs: 4.5e9, endNs: 7.5e9, resource: "cpu", cause: "freeze" },
    { startNs: 7.5e9, endNs: 10.5e9, resource: "cpu" },
  ]);
  assert.equal(clock.hasTimers, false);
});

test("time in which several threads were stalled counts once", () => {
  const cpu = (startNs: number, endNs: number) => ({ startNs, endNs, resource: "cpu" }) as const;
  const disk = { startNs: 2, endNs: 3, resource: "disk" } as const;
  assert.deepEqual(unionOf([cpu(4, 6), cpu(8, 9), disk, cpu(1, 5), cpu(2, 3)]), [cpu(1, 6), disk, cpu(8, 9)]);
});
