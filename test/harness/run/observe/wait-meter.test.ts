/** Which waits are the host's, on a simulated host of two cores whose counters grow at given rates for two seconds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { lengthOf } from "../../../../src/harness/metrics/intervals.ts";
import { SpanSet } from "../../../../src/harness/metrics/span-set.ts";
import { stallsText } from "../../../../src/harness/model/host-stalls.ts";
import { WaitMeter } from "../../../../src/harness/run/observe/wait-meter.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { FALLS_BEHIND, gated } from "../../metrics/simulated-store.ts";

const QUIET = {
  members: 0.5,
  others: 0,
  waiting: 0,
  stolen: 0,
  throttled: 0,
  /** Null on a kernel that does not count it. */
  anyThrottled: null,
  /** The same as a counter, for throttling that varies. */
  anyThrottledAt: undefined,
  seconds: 2,
  harness: 0.2,
  ownWait: 0,
  /** CPU seconds that count for the members instead of faultline in the first second, and the reverse in the next. */
  swing: 0,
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
const ALL = { startNs: 0, endNs: 2e9 };

function meterOf(changes: Partial<typeof QUIET>): WaitMeter {
  const host = { ...QUIET, ...changes };
  const clock = new ManualClock();
  const originMs = clock.monotonicMs();
  const grown = (perSecond: number): number => (perSecond * (clock.monotonicMs() - originMs)) / 1000;
  const read = () => ({
    busySeconds: grown(host.members + host.harness + host.others),
    idleSeconds: grown(2 - host.members - host.harness - host.others - host.stolen),
    runSeconds: grown(host.members + host.harness),
    memberSeconds: grown(host.members) + host.swing * (1 - Math.abs(grown(1) - 1)),
    stolenSeconds: grown(host.stolen),
    throttledSeconds: grown(host.throttled),
    anyThrottledSeconds:
      host.anyThrottledAt?.(grown(1)) ?? (host.anyThrottled === null ? null : grown(host.anyThrottled)),
    ownWaitSeconds: grown(host.ownWait),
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
  clock.advance(1000 * host.seconds);
  meter.stop();
  assert.equal(clock.hasTimers, false);
  return meter;
}

function measure(changes: Partial<typeof QUIET>) {
  const host = { ...QUIET, ...changes };
  const meter = meterOf(changes);
  return {
    stalls: stallsText(meter.stalls(host.delays, new SpanSet(host.faults))),
    saturated: meter.saturated,
    ...(meter.hiddenCpuLimit !== undefined && { hiddenCpuLimit: meter.hiddenCpuLimit }),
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

const THROTTLED = "throttled by the host's CPU quota for 2.0 s";
/** A run that receives a quarter of a core, on a kernel that counts the throttling and on one that does not. */
const COUNTED = { members: 0.15, harness: 0.1, ownWait: 0.8, anyThrottled: 1.6 };
const UNCOUNTED = { ...COUNTED, anyThrottled: null };

test("a hidden quota is throttling, and its size is what the run received", () => {
  for (const host of [COUNTED, UNCOUNTED, { ...COUNTED, others: 1.75 }, { ...COUNTED, usableCores: 1, throttled: 0.1 }])
    assert.deepEqual(measure(host), { stalls: THROTTLED, saturated: [ALL], hiddenCpuLimit: 0.25 });
});

test("waiver stalled-metric stops at members that use 70 % of what a hidden quota gave the run", () => {
  const delays = [{ ...ALL, resource: "cpu" }];
  for (const host of [COUNTED, UNCOUNTED]) {
    assert.equal(stallsOf({ ...host, members: 0.1725, harness: 0.0775 }), THROTTLED);
    const greedy = measure({ ...host, members: 0.1775, harness: 0.0725, delays });
    assert.deepEqual(greedy, { stalls: "", saturated: [ALL], hiddenCpuLimit: 0.25 });
  }
});

test("under a quota, hidden or not, single windows neither excuse a greedy store nor blame a frugal one", () => {
  for (const host of [COUNTED, { ...COUNTED, usableCores: 0.25, throttled: 1.6 }]) {
    // The share is 92 % in the first second, and 60 % in the next.
    assert.equal(stallsOf({ ...host, members: 0.19, harness: 0.06, swing: 0.04 }), "");
    // It is 44 %, and then 76 %.
    assert.equal(stallsOf({ ...host, swing: -0.04 }), THROTTLED);
  }
});

test("without throttling, each window stands alone, so a store's short burst explains the delays in it", () => {
  const delays = [{ ...ALL, resource: "cpu" }];
  assert.equal(stallsOf({ delays, members: 1, swing: -0.6 }), "short of CPU for 1.0 s");
});

test("a run that a hidden quota leaves nothing has not used it up", () => {
  assert.deepEqual(measure({ ...COUNTED, members: 0, harness: 0 }), {
    stalls: THROTTLED,
    saturated: [],
    hiddenCpuLimit: 0,
  });
});

test("a visible quota is not also a hidden one, and the members' use is held against all of it", () => {
  const shared = { members: 0.5, harness: 0.1, usableCores: 1, ownWait: 0.8 };
  for (const isCounted of [true, false]) {
    const under = (throttled: number) => measure({ ...shared, throttled, anyThrottled: isCounted ? throttled : null });
    assert.deepEqual(under(0.6), { stalls: THROTTLED, saturated: [] });
    assert.deepEqual(under(0.1), { stalls: "", saturated: [] });
  }
});

test("the kernel's count decides where there is one, whatever faultline waited for", () => {
  assert.equal(stallsOf({ ...COUNTED, anyThrottled: 0.55, ownWait: 0 }), THROTTLED);
  assert.equal(stallsOf({ ...COUNTED, anyThrottled: 0.45 }), "");
});

test("without that count, only faultline's own long wait beside idle cores shows a hidden quota", () => {
  const limits = [
    [{ ownWait: 0.31 }, { ownWait: 0.29, waiting: 3 }],
    [{ others: 1.2 }, { others: 1.3 }],
    // Bursts that fill both cores for half of the time explain a wait of up to three quarters of that.
    [
      { members: 0.6, harness: 0.4, ownWait: 0.39 },
      { members: 0.6, harness: 0.4, ownWait: 0.36 },
    ],
  ];
  for (const [within, beyond] of limits) {
    assert.equal(stallsOf({ ...UNCOUNTED, ...within }), THROTTLED);
    assert.deepEqual(measure({ ...UNCOUNTED, ...beyond }), { stalls: "", saturated: [] });
  }
  assert.equal(stallsOf({ ...UNCOUNTED, stolen: 1.3 }), "CPU taken by the hypervisor for 2.0 s");
});

test("a host that others crowd withholds CPU as a quota does, unless the members use up what the run gets", () => {
  const withheldSeconds = (changes: Partial<typeof QUIET>): number => lengthOf(meterOf(changes).withheld) / 1e9;
  // The run gets too little to reach its quota. The first window has no earlier reading of the waits.
  const crowded = { members: 0.12, harness: 0.08, others: 1.8, waiting: 3, usableCores: 0.25 };
  assert.equal(withheldSeconds(crowded), 1.5);
  assert.equal(withheldSeconds({ ...crowded, usableCores: 2 }), 1.5);
  assert.equal(withheldSeconds({ ...crowded, throttled: 0.6 }), 2);
  assert.equal(withheldSeconds({ stolen: 1.1, members: 0.3 }), 2);
  assert.equal(withheldSeconds({ ...crowded, waiting: 0.4 }), 0);
  assert.equal(withheldSeconds({ ...crowded, waiting: 0.4, ownWait: 0.9 }), 2);
  assert.equal(withheldSeconds({ ...crowded, others: 0.9 }), 0);
  const greedy = { ...crowded, members: 0.17, harness: 0.01 };
  assert.equal(withheldSeconds(greedy), 0);
});

/** The members take 85 % of the little that the run receives beside busy neighbours. */
const SQUEEZED = { members: 0.17, harness: 0.03, others: 1.8, ownWait: 0.9 };

test("a quota that is reached on a crowded host withholds CPU, whatever the members' share is", () => {
  for (const quota of [{ anyThrottled: 1.6 }, { anyThrottled: 0.05 }, { throttled: 0.05, usableCores: 0.25 }])
    assert.deepEqual(meterOf({ ...SQUEEZED, ...quota }).withheld, [ALL]);
  // The kernel need not count the throttling as a wait for a core.
  assert.deepEqual(meterOf({ ...SQUEEZED, anyThrottled: 1.6, ownWait: 0 }).withheld, [ALL]);
  assert.equal(stallsOf({ ...SQUEEZED, anyThrottled: 1.6 }), THROTTLED);
});

test("waiver stalled-metric stops at a greedy store without both a crowd and a reached quota, or above a known quota", () => {
  for (const change of [
    { anyThrottled: 0 },
    { anyThrottled: 1.6, others: 0.9 },
    { throttled: 0.6, usableCores: 0.25, members: 0.2 },
  ])
    assert.deepEqual(meterOf({ ...SQUEEZED, ...change }).withheld, []);
});

test("a missed throughput is inconclusive if a crowded run reaches its hidden quota in only one window", () => {
  const verdictAfter = (throttledSeconds: number, minimum: number): string => {
    const anyThrottledAt = (seconds: number): number => (seconds > 10 ? throttledSeconds : 0);
    const meter = meterOf({ ...SQUEEZED, anyThrottledAt, seconds: 30 });
    const load = { starvation: meter.stalls([], new SpanSet([])), cpuWithheld: meter.withheld };
    return gated({ ...FALLS_BEHIND, machine: { cores: 2 }, load }, `request.run.throughput > ${minimum}/s`).verdict;
  };
  assert.equal(verdictAfter(0.4, 270), "inconclusive");
  assert.equal(verdictAfter(0, 270), "missed");
  // The plan sends 300 requests a second.
  assert.equal(verdictAfter(0.4, 301), "missed");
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
