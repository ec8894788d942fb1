/** When the quota guard refuses or ends a load, and when it does not. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { pollUntil } from "../../../../src/env/poll.ts";
import { type Space, spaceInMetrics } from "../../../../src/harness/cluster/space.ts";
import { parseQuota } from "../../../../src/harness/model/quota.ts";
import { type Demand, Headroom } from "../../../../src/harness/run/external/headroom.ts";
import { QuotaGuard } from "../../../../src/harness/run/external/quota-guard.ts";

const MB = 1e6;
const SMALL: Demand = { largestBytes: 100, totalBytes: 100 };
const IDLE = { sentBytes: 0, endedBytes: 0, writes: 0 };

type Member = { status?: Space; metrics?: Space };

async function started(t: TestContext, members: readonly Member[], demand = SMALL, statedBytes?: number) {
  const lines: string[] = [];
  const log = (text: string): number => lines.push(text);
  const probes = members.map(
    (member, i) => [`m${i}`, { space: async (source: keyof Member) => member[source] ?? null, close() {} }] as const,
  );
  const guard = new QuotaGuard(new Map(probes), nodeClock, { demand, log, onFull: log });
  t.after(() => guard.stop());
  await guard.start(statedBytes);
  return { guard, lines };
}

const using = (megabytes: number): Member => ({ status: { sizeBytes: megabytes * MB, quotaBytes: 100 * MB } });

test("a burst ends at the room of the fullest member, before any reading shows it", async (t) => {
  const { guard, lines } = await started(t, [using(10), using(68)], { largestBytes: MB });
  while (guard.reason === null && guard.budget.writes < 100) guard.budget.send(MB);
  assert.equal(guard.budget.writes, 10);
  assert.match(
    lines.join(),
    /up to 20.0 MB in flight and still to be stored, .* m1 last reported using 68.0 MB of its quota of 100 MB; .*etcdctl compact/,
  );
});

test("a nearly full store, an alarm and a preload that cannot fit are refused", async (t) => {
  await started(t, [using(94)]);
  await assert.rejects(started(t, [using(95)]), /too little room for these writes/);
  await started(t, [using(99)], { ...SMALL, isSingleWrite: true });
  await assert.rejects(started(t, [using(100)], { ...SMALL, isSingleWrite: true }), /too little room/);
  await assert.rejects(started(t, [{ status: { sizeBytes: MB, hasAlarm: true } }]), /etcdctl alarm disarm/);
  const preload = { ...SMALL, preloadBytes: 50 * MB };
  await assert.rejects(started(t, [using(50)], preload), /room for a preload of 50.0 MB/);
  await started(t, [{ status: { ...using(50).status, inUseBytes: MB } }], preload);
});

test("the quota is the reported or a lower stated one, or else etcd's default unless the store is larger", async (t) => {
  const status = { sizeBytes: 2100 * MB };
  await assert.rejects(started(t, [{ status }]), /the assumed quota .* --quota/);
  assert.deepEqual((await started(t, [{ status, metrics: { quotaBytes: 8000 * MB } }])).lines, []);
  assert.deepEqual((await started(t, [{ status }], SMALL, Infinity)).lines, []);
  await assert.rejects(started(t, [using(96)], SMALL, Infinity), /its quota of 100 MB/);
  await assert.rejects(started(t, [using(50)], SMALL, 50 * MB), /the stated quota of 50.0 MB/);
  await assert.rejects(started(t, [{ metrics: using(96).status as Space }]), /uses 96.0 MB/);
  assert.match((await started(t, [{}, {}])).lines.join("\n"), /^.*2 GiB is assumed.*\n.*database's size.*$/);
  const larger = await started(t, [{ status: { sizeBytes: 3000 * MB } }]);
  larger.guard.budget.send(10_000 * MB);
  assert.match(larger.lines.join("\n"), /^.*nothing keeps the load from filling it.*$/);
});

test("a load that may write over 4 MB needs a quota, which another member or the user may give", async (t) => {
  const large = { ...SMALL, totalBytes: 5 * MB };
  await assert.rejects(started(t, [{}], large), /up to 5.00 MB.*--quota SIZE, or --quota none/);
  await started(t, [{}, using(1)], large);
  await started(t, [{}], large, Infinity);
  await started(t, [{}], { ...SMALL, totalBytes: 4 * MB });
});

test("an alarm that the last writes have raised is named with its remedy, even if a member is down", async (t) => {
  const member = using(1);
  const { guard } = await started(t, [{}, member]);
  member.status = { hasAlarm: true };
  await guard.stop();
  assert.match(guard.reason ?? "", /NOSPACE .*etcdctl alarm disarm/);
});

test("an alarm or growth that other clients cause ends the load at the next reading", async (t) => {
  for (const [status, reason] of [
    [{ hasAlarm: true }, /NOSPACE/],
    [{ sizeBytes: 99 * MB }, /m0 last reported using 99.0 MB/],
  ] as const) {
    const member = using(1);
    const { guard } = await started(t, [member]);
    member.status = status;
    await pollUntil(() => guard.reason !== null, { clock: nodeClock, intervalMs: 10, signal: t.signal });
    assert.match(guard.reason ?? "", reason);
  }
});

test("writes that reuse free pages go on for ever, but those without a response keep their space", () => {
  const limitAfterMinute = (endedShare: number): number => {
    const headroom = new Headroom(100 * MB, SMALL);
    const limits = Array.from({ length: 601 }, (_, i) =>
      headroom.limitAfter(i * 100, 80 * MB, { sentBytes: i * MB, endedBytes: endedShare * i * MB, writes: i }),
    );
    return Math.round(Number(limits.at(-1)) / MB);
  };
  assert.equal(limitAfterMinute(1), 610);
  assert.equal(limitAfterMinute(0), 15);
});

test("other clients' growth ends the load two seconds before the reserve", () => {
  const headroom = new Headroom(100 * MB, SMALL);
  let megabytes = 0;
  while (megabytes < 100 && headroom.limitAfter(megabytes * 100, megabytes * MB, IDLE) !== null) megabytes++;
  assert.equal(megabytes, 75);
});

test("room is kept for deleting the keys that were written", () => {
  const demand = { ...SMALL, keys: { count: 1000, keyBytes: 50 } };
  const limit = (writes: number) => Number(new Headroom(100 * MB, demand).limitAfter(0, MB, { ...IDLE, writes }));
  assert.equal(limit(0) - limit(10), 10 * 180);
  assert.equal(limit(0) - limit(5000), 1000 * 180);
});

test("quotas are read from metrics and from the user's text", () => {
  const inMetrics = (value: string) => spaceInMetrics(`etcd_server_quota_backend_bytes ${value}\n`).quotaBytes;
  assert.deepEqual(["1.6777216e+07", "-1", "0"].map(inMetrics), [2 ** 24, Infinity, undefined]);
  assert.deepEqual(["8GiB", "16Mi", "1.5GB", "4096", "none"].map(parseQuota), [
    2 ** 33,
    2 ** 24,
    1.5e9,
    4096,
    Infinity,
  ]);
  for (const text of ["", "0", "-1", "GiB", "8iB", "lots"]) assert.equal(parseQuota(text), null);
});
