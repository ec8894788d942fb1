/** etcd-ts's controlled clock, in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CLOCK, type ClockSetting, clockSlot, encodeClock, skewAt } from "../../src/base/control-file.ts";
import { controlledClock } from "../../src/mutants/controlled-clock.ts";
import { ManualClock } from "../support/manual-clock.ts";

function setup() {
  const real = new ManualClock();
  const file = new Uint8Array(CLOCK.bytes);
  const view = new DataView(file.buffer);
  const hostNs = (): number => 5e12 + real.nowMs * 1e6;
  const seen: number[] = [];
  let setting: ClockSetting = { sinceNs: 0, skewNs: 0, drift: 0, jumpNs: 0 };
  /** `lagMs` is how long before its write the harness took the time. */
  const set = (rate: number, jumpMs = 0, lagMs = 0): void => {
    const [version, sinceNs] = [view.getUint32(CLOCK.version, true) + 1, hostNs() - lagMs * 1e6];
    setting = { sinceNs, skewNs: skewAt(setting, sinceNs), drift: rate - 1, jumpNs: jumpMs * 1e6 };
    file.set(encodeClock(setting), clockSlot(version));
    view.setUint32(CLOCK.version, version, true);
  };
  const start = () => controlledClock(real, { read: () => view, acknowledge: (version) => seen.push(version), hostNs });
  return { real, set, start, seen };
}

test("a pending timer follows each change of rate, and a cancelled one never fires", () => {
  const { real, set, start, seen } = setup();
  const clock = start();
  const fired: number[] = [];
  clock.after(10_000, () => fired.push(real.nowMs));
  clock.after(5000, () => fired.push(-1)).cancel();
  real.advance(1000);
  set(8);
  real.advance(1000);
  set(0.5);
  real.advance(10_000);
  assert.deepEqual(fired, [4000]);
  assert.deepEqual(seen, [1, 2]);
  assert.equal(real.hasTimers, false, "an idle clock does not keep the process alive");
});

test("a jump moves only the wall clock, and a rate only the monotonic one", () => {
  const { real, set, start } = setup();
  const clock = start();
  set(4, -3_600_000);
  real.advance(100);
  assert.deepEqual([clock.monotonicMs(), clock.wallMs() - real.wallMs()], [400, -3_600_000]);
});

test("monotonic time never decreases, and does not jump in a process that starts during a fault", () => {
  const { real, set, start } = setup();
  const clock = start();
  set(10);
  real.advance(100);
  assert.equal(clock.monotonicMs(), 1000);
  set(1, 0, 5);
  assert.equal(clock.monotonicMs(), 1000);
  assert.equal(start().monotonicMs(), real.nowMs);
});
