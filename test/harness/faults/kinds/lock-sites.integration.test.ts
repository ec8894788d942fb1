/** Tests the faults at sites, with the test in the member's place. `.ci/nightly` runs them on Go etcd. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { CERTAIN, CONTROL, CONTROL_VARIABLE, RULE, SITE, siteHash } from "../../../../src/base/control-file.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { MemberInstruments } from "../../../../src/harness/cluster/instruments.ts";
import { DELAY_LOCKS } from "../../../../src/harness/faults/kinds/delay-locks.ts";
import { KILL_AT_LOCK, randomSelection } from "../../../../src/harness/faults/kinds/stop-at-lock.ts";
import { lockSite } from "../../../../src/harness/faults/members/instrumented.ts";
import { PLAN_MAX_BYTES } from "../../../../src/harness/plan/text.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { begin, fakeCluster, killable } from "../support.ts";

const SITES = ["mvcc.(*store).Read:42", "lease.(*lessor).Grant:7"] as const;

async function setup(t: TestContext) {
  const instruments = new MemberInstruments(temporaryDirectory(t));
  const cluster = Object.assign(killable(await fakeCluster(t)), { instruments });
  const path = instruments.of("n1").environment[CONTROL_VARIABLE] as string;
  const word = (offset: number): number => readFileSync(path).readUInt32LE(offset);
  /** Registers the sites as the entries 0 and 1, and sets a field of the first rule. */
  const act = (field: number, value: number): void => {
    const file = readFileSync(path);
    for (const [i, name] of SITES.entries()) file.write(name, CONTROL.sites + i * SITE.bytes + SITE.name);
    file.writeUInt32LE(value, CONTROL.rules + field);
    writeFileSync(path, file);
  };
  return { cluster, file: instruments.of("n1"), word, act };
}

test("a site's hash is FNV-1a, as in the Go hooks", () => {
  assert.equal(siteHash("foobar"), (0xbf9cf968 | 1) >>> 0);
});

test("delay-locks arms its listed sites, and reports those that slept", async (t) => {
  const { cluster, word, act } = await setup(t);
  const fault = begin({ kind: "delay-locks", member: "all", sleep: 5, percent: 10, sites: SITES }, cluster);
  const ended = new AbortController();
  const sustained = (await fault.effect).sustain?.(ended.signal);
  const fields = [RULE.chance, RULE.sleepUs, RULE.listedCount, RULE.listed].map((at) => word(CONTROL.rules + at));
  assert.deepEqual([word(CONTROL.armed), ...fields], [1, CERTAIN, 5000, 2, siteHash(SITES[0])]);
  act(RULE.hits + 4, 3);
  ended.abort();
  await sustained;
  assert.deepEqual([fault.sites, fault.metrics.get("sleeps")], [[SITES[1]], 3]);
  await fault.heal();
  assert.equal(word(CONTROL.armed), 0);
});

test("delay-locks without a sleep records its sites, and explains no error", async (t) => {
  const { cluster, act } = await setup(t);
  const fault = begin({ kind: "delay-locks", member: "n1", sleep: 0, percent: 100 }, cluster);
  const effect = await fault.effect;
  act(RULE.hits, 1);
  await effect.sustain?.(AbortSignal.abort());
  assert.deepEqual([effect.consequence, fault.sites, [...fault.metrics]], [{}, [SITES[0]], []]);
  await fault.heal();
});

test("kill-at-lock explains one exit, names its site, and restarts the member", async (t) => {
  const { cluster, file, act } = await setup(t);
  const fault = begin({ kind: "kill-at-lock", member: "n1", visit: 2 }, cluster);
  const sustained = (await fault.effect).sustain?.(new AbortController().signal);
  assert.equal(file.acceptKill(), false);
  act(RULE.stoppedAt, 1);
  await cluster.kill("n1");
  assert.deepEqual([file.acceptKill(), file.acceptKill()], [true, false]);
  await sustained;
  assert.deepEqual(fault.sites, [SITES[0]]);
  await fault.heal();
  assert.notEqual(cluster.members[0]?.pid, null);
});

test("kill-at-lock waits for an exit that is under way when it ends", async (t) => {
  const { cluster, file, act } = await setup(t);
  const fault = begin({ kind: "kill-at-lock", member: "n1", visit: 1 }, cluster);
  const effect = await fault.effect;
  act(RULE.stoppedAt, 1);
  await Promise.all([effect.sustain?.(AbortSignal.abort()), setImmediate().then(() => file.acceptKill())]);
  assert.deepEqual(fault.sites, [SITES[0]]);
  await fault.heal();
});

test("with restart, a rule selects its sites after the kill and before the start", async (t) => {
  for (const settings of [
    { kind: "delay-locks", sleep: 5, percent: 100 },
    { kind: "kill-at-lock", visit: 1, site: "after rename" },
    { kind: "pause-at-lock", visit: 1, site: "after rename" },
  ]) {
    const { cluster, word } = await setup(t);
    const steps: string[] = [];
    const noting = (step: "kill" | "restart") => ({
      async value(member: string) {
        steps.push(`${step} ${member}: ${word(CONTROL.armed)} ${word(CONTROL.rules + RULE.chance)}`);
        await cluster[step](member);
      },
    });
    const watched = Object.create(cluster, { kill: noting("kill"), restart: noting("restart") });
    const fault = begin({ ...settings, member: "n1", restart: true }, watched);
    const { consequence } = await fault.effect;
    assert.deepEqual(consequence !== "everything" && consequence?.members, ["n1"]);
    await fault.heal();
    assert.deepEqual(steps, ["kill n1: 0 0", `restart n1: 1 ${CERTAIN}`]);
  }
});

test("with powerLoss, the disk is cut while the killed member is down", async (t) => {
  const { cluster, file, act } = await setup(t);
  const cutPower = t.mock.fn(async (_members: readonly string[]) => (cluster.members[0]?.pid === null ? 8192 : null));
  Object.assign(cluster, { disks: { cutPower } });
  const fault = begin({ kind: "kill-at-lock", member: "n1", visit: 1, powerLoss: true }, cluster);
  const effect = await fault.effect;
  assert.match(effect.description, /n1 lost power at/);
  assert.equal(effect.powerLoss, "at-site");
  const sustained = effect.sustain?.(new AbortController().signal);
  assert.equal(cutPower.mock.callCount(), 0);
  act(RULE.stoppedAt, 1);
  await cluster.kill("n1");
  file.acceptKill();
  await sustained;
  assert.deepEqual([cutPower.mock.calls[0]?.arguments, fault.metrics.get("lost")], [[["n1"]], 8192]);
  await fault.heal();
  assert.notEqual(cluster.members[0]?.pid, null);
});

test("spare is the next member to join, and a cluster without one says what it lacks", async (t) => {
  const { cluster } = await setup(t);
  const settings = { kind: "kill-at-lock", member: "spare", visit: 1 };
  await assert.rejects(begin(settings, cluster).effect, /\bspare\b/);
  const fault = begin(settings, Object.assign(cluster, { spares: [{ name: "n3" }, { name: "n4" }] }));
  assert.deepEqual((await fault.effect).members, ["n4"]);
  await fault.heal();
});

test("a plan names a site by any whole words of its name", () => {
  const chain = "wal.(*WAL).cut:812 < wal.(*WAL).Save:1030";
  const valid = [
    ...SITES,
    `after rename ${chain}`,
    chain,
    "before",
    "before fsync",
    "rename wal.(*WAL).cut",
    "wal.Create",
  ];
  for (const name of valid) assert.ok(lockSite.safeParse(name).success, name);
  const invalid = ["", "cut", "after wal.Create", "after move", "wal.Create:", `${chain} <`, "wal.Create < wal.Open:1"];
  for (const name of invalid) assert.ok(!lockSite.safeParse(name).success, name);
});

test("pause-at-lock names its site, explains no exit, and releases the goroutine when it heals", async (t) => {
  const { cluster, file, word, act } = await setup(t);
  const fault = begin({ kind: "pause-at-lock", member: "n1", visit: 1 }, cluster);
  const sustained = (await fault.effect).sustain?.(new AbortController().signal);
  act(RULE.stoppedAt, 2);
  await sustained;
  assert.deepEqual(fault.sites, [SITES[1]]);
  assert.equal(file.acceptKill(), false);
  assert.equal(word(CONTROL.armed), 1);
  await fault.heal();
  assert.equal(word(CONTROL.armed), 0);
});

test("a stop waits for its preferred sites first, then for a rare one, and at last for any", () => {
  const settings = { member: "n1", visit: 1, prefer: SITES } as const;
  assert.equal(randomSelection(settings, 0.5, 7), null);
  assert.deepEqual(randomSelection(settings, 0.6, 7), { seed: 7, chance: 1 / 8, visitsMax: 1 });
  assert.deepEqual(randomSelection(settings, 1, 7), { seed: 7, chance: 1 });
  assert.equal(randomSelection({ member: "n1", visit: 1, site: SITES[0] }, 2, 7), null);
});

test("a kill waits for file sites until it ends, and only then takes any site", async (t) => {
  const { cluster, file, word, act } = await setup(t);
  const prefer = ["before", "rename wal.Create"];
  const fault = begin({ kind: "kill-at-lock", member: "n1", visit: 1, prefer }, cluster);
  const effect = await fault.effect;
  const clock = t.mock.method(nodeClock, "monotonicMs", () => Number.MAX_SAFE_INTEGER / 2);
  const ended = new AbortController();
  const sustained = effect.sustain?.(ended.signal);
  await setImmediate();
  assert.equal(word(CONTROL.rules + RULE.listedCount), prefer.length);
  ended.abort();
  await setImmediate();
  assert.equal(word(CONTROL.rules + RULE.listedCount), 0);
  clock.mock.restore();
  act(RULE.stoppedAt, 1);
  file.acceptKill();
  await sustained;
  assert.deepEqual(fault.sites, [SITES[0]]);
  await fault.heal();
});

test("for shrinking, the faults pin the sites of their events", () => {
  const events = [{ atNs: 0, kind: "lock-sites", fault: "f", sites: SITES }] as const;
  const [delays, kill] = [{ member: "all", sleep: 5, percent: 10 } as const, { member: "n1", visit: 2 } as const];
  assert.deepEqual(DELAY_LOCKS.pinned?.(delays, events), { ...delays, sites: SITES });
  assert.deepEqual(KILL_AT_LOCK.pinned?.({ ...kill, prefer: SITES }, events), { ...kill, site: SITES[0] });
  assert.equal(KILL_AT_LOCK.pinned?.({ ...kill, site: "after rename" }, events), null);
  assert.deepEqual([DELAY_LOCKS.pinned?.(delays, []), KILL_AT_LOCK.pinned?.(kill, [])], [null, null]);
});

test("pinned sites lose their outer callers if a plan could not hold them", () => {
  const callers = " < etcdserver.(*EtcdServer).applyEntryNormal:100".repeat(15);
  const sites = Array.from({ length: 300 }, (_, line) => `after fsync wal.cut:${line}${callers}`);
  const events = [{ atNs: 0, kind: "lock-sites", fault: "f", sites }] as const;
  const pinned = DELAY_LOCKS.pinned?.({ member: "all", sleep: 5, percent: 10 }, events)?.sites ?? [];
  assert.ok(JSON.stringify(pinned).length < PLAN_MAX_BYTES / 2);
  assert.ok(sites.every((site, i) => site.startsWith(`${pinned[i]} < `)));
});

test("a fault that reaches no site is unverified, whatever an earlier one reached", async (t) => {
  const { cluster, act } = await setup(t);
  for (const settings of [
    { kind: "delay-locks", sleep: 5, percent: 10 },
    { kind: "kill-at-lock", visit: 1 },
    { kind: "pause-at-lock", visit: 1 },
  ]) {
    act(RULE.hits, 1);
    const fault = begin({ ...settings, member: "n1" }, cluster);
    await assert.rejects(async () => (await fault.effect).sustain?.(AbortSignal.abort()), /reach/);
    await fault.heal();
  }
});
