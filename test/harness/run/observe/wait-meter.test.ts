/** Which waits are the host's, on a simulated host of two cores whose counters grow at given rates for two seconds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SpanSet } from "../../../../src/harness/metrics/span-set.ts";
import { starvationText } from "../../../../src/harness/model/starvation.ts";
import { WaitMeter } from "../../../../src/harness/run/observe/wait-meter.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const QUIET = {
  members: 0.5,
  others: 0,
  waiting: 0,
  stolen: 0,
  throttled: 0,
  written: 0,
  syncNs: 1e6,
  isWaitingForDisk: false,
  stoppedPids: [],
  usableCores: 2,
  hasCpuLimit: false,
  isReadable: true,
  delays: [],
  faults: [],
};
const HARNESS_CORES = 0.2;
const ALL = { startNs: 0, endNs: 2e9 };

function measure(changes: Partial<typeof QUIET>) {
  const host = { ...QUIET, ...changes };
  const clock = new ManualClock();
  const originMs = clock.monotonicMs();
  const grown = (perSecond: number): number => (perSecond * (clock.monotonicMs() - originMs)) / 1000;
  const read = () => ({
    busySeconds: grown(host.members + HARNESS_CORES + host.others),
    runSeconds: grown(host.members + HARNESS_CORES),
    memberSeconds: grown(host.members),
    stolenSeconds: grown(host.stolen),
    throttledSeconds: grown(host.throttled),
    memberWrittenBytes: grown(host.written),
    stoppedPids: host.stoppedPids,
  });
  const counters = {
    cpusetCores: 2,
    usableCores: host.usableCores,
    read: () => (host.isReadable ? read() : null),
    runQueueSeconds: () => new Map([[7, 100 + grown(host.waiting)]]),
    isWaitingForDisk: () => host.isWaitingForDisk,
  };
  const { hasCpuLimit } = host;
  const meter = new WaitMeter({ clock, counters, hasCpuLimit, nowNs: () => grown(1e9), syncNs: () => host.syncNs });
  clock.advance(2000);
  meter.stop();
  assert.equal(clock.hasTimers, false);
  return {
    stalls: starvationText(meter.starvation(host.delays, new SpanSet(host.faults))),
    saturated: meter.saturated,
  };
}

const stallsOf = (changes: Partial<typeof QUIET>): string => measure(changes).stalls;

test("neighbours count only if they make a member wait, and waits only beside neighbours", () => {
  assert.equal(stallsOf({ others: 0.6, waiting: 0.6 }), "CPU taken by other programs for 1.5 s");
  assert.equal(stallsOf({ others: 1.3, waiting: 0.4 }), "");
  assert.equal(stallsOf({ others: 0.4, waiting: 3 }), "");
  assert.equal(stallsOf({ others: 1.3, waiting: 3, hasCpuLimit: true }), "");
});

test("steal and throttling count, unless the members have used up the quota themselves", () => {
  assert.equal(stallsOf({ stolen: 0.6 }), "CPU taken by the hypervisor for 2.0 s");
  assert.equal(stallsOf({ throttled: 0.6, usableCores: 1 }), "throttled by the host's CPU quota for 2.0 s");
  assert.equal(stallsOf({ throttled: 0.6, usableCores: 1, members: 0.8 }), "");
  assert.equal(stallsOf({ stolen: 0.4, throttled: 0.4 }), "");
});

test("a stop counts only outside faults", () => {
  assert.equal(stallsOf({ stoppedPids: [7] }), "processes stopped from outside for 2.0 s");
  assert.equal(stallsOf({ stoppedPids: [7], faults: [ALL] }), "");
});

test("a slow disk counts if a member waits for it, and has not clogged it", () => {
  const slow = { syncNs: 30e6, isWaitingForDisk: true };
  assert.equal(stallsOf(slow), "slow syncs for 2.0 s");
  for (const change of [{ syncNs: 15e6 }, { isWaitingForDisk: false }, { written: 60e6 }, { members: 1.7 }])
    assert.equal(stallsOf({ ...slow, ...change }), "");
});

test("faultline's own delays count, unless the store's work is measured to explain them", () => {
  const delays = ["cpu", "disk"].map((resource) => ({ ...ALL, resource }));
  const both = { stalls: "short of CPU for 2.0 s, disk stalled for 2.0 s", saturated: [] };
  const greedy = { delays, members: 1.7, written: 60e6 };
  assert.deepEqual(measure({ delays }), both);
  assert.deepEqual(measure(greedy), { stalls: "", saturated: [ALL] });
  assert.deepEqual(measure({ ...greedy, isReadable: false }), both);
});

test("a freeze is not also a stall of the disk", () => {
  const delays = [
    { ...ALL, resource: "cpu", cause: "freeze" },
    { ...ALL, resource: "disk" },
  ];
  assert.equal(stallsOf({ delays }), "frozen for 2.0 s");
});
