/** Samples fake members in logical time, while they are paused, killed, added and replaced. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterMember } from "../../../../src/harness/cluster/cluster.ts";
import { parseScrape, type Scrape } from "../../../../src/harness/cluster/scrape.ts";
import { cpuIn, memberPeaksIn, memoryIn } from "../../../../src/harness/metrics/cpu.ts";
import { serverUsageIn } from "../../../../src/harness/metrics/server.ts";
import type { SampleSpan } from "../../../../src/harness/model/server.ts";
import { ServerMeter } from "../../../../src/harness/run/observe/server-meter.ts";
import { SAMPLES_MAX, ServerTrack } from "../../../../src/harness/run/observe/server-track.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

/** A member that uses half a core, and makes 100 syncs of 3 ms per second. */
class FakeMember {
  state: "up" | "paused" | "down" = "up";
  startedMs = 0;
  ranMs = 0;
  residentBytes = 1e8;
  scrapes = 0;
  waiting: (() => void)[] = [];

  get text(): string {
    const syncs = this.ranMs / 10;
    return `process_start_time_seconds ${this.startedMs / 1000}
process_cpu_seconds_total ${this.ranMs / 2000}
process_resident_memory_bytes ${this.residentBytes}
etcd_server_has_leader 1
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 0
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"} ${syncs}
etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} ${syncs}
etcd_disk_wal_fsync_duration_seconds_sum ${syncs * 0.003}
etcd_disk_wal_fsync_duration_seconds_count ${syncs}
`;
  }
}

class World {
  readonly clock = new ManualClock();
  readonly fakes = new Map([["n1", new FakeMember()]]);
  readonly n1 = this.fakes.get("n1") as FakeMember;
  readonly meter: ServerMeter;
  #started: (member: string, pid: number) => void = () => undefined;

  /** An external cluster has no OS readings, and does not report starts. */
  constructor(isExternal: boolean) {
    const { clock, fakes } = this;
    const fake = (name: string): FakeMember => fakes.get(name) as FakeMember;
    this.meter = new ServerMeter({
      clock,
      nowNs: () => clock.nowMs * 1e6,
      cluster: {
        get members() {
          return [...fakes.keys()].map((name) => ({ name }) as ClusterMember);
        },
        onStart: (listener) => {
          if (!isExternal) this.#started = listener;
        },
        processUsage(name) {
          const { state, startedMs, ranMs, residentBytes } = fake(name);
          return isExternal || state === "down"
            ? null
            : { process: `${startedMs}`, cpuSeconds: ranMs / 2000, residentBytes };
        },
        scrape: (name, timeoutMs) =>
          new Promise<Scrape | null>((resolve) => {
            const member = fake(name);
            member.scrapes++;
            if (member.state !== "paused") return resolve(member.state === "up" ? parseScrape(member.text) : null);
            clock.after(timeoutMs, () => resolve(null));
            member.waiting.push(() => resolve(parseScrape(member.text)));
          }),
      },
    });
  }

  start(name: string): void {
    this.fakes.set(name, Object.assign(this.fakes.get(name) ?? new FakeMember(), { state: "up", ranMs: 0 }));
    (this.fakes.get(name) as FakeMember).startedMs = this.clock.nowMs;
    this.#started(name, 1);
  }

  boundary(kind: "phase-started" | "phase-ended"): void {
    this.meter.happened({ kind, atNs: this.clock.nowMs * 1e6, phase: "steady" });
  }

  async runTo(seconds: number): Promise<void> {
    for (;;) {
      this.clock.advance(0);
      for (const member of this.fakes.values())
        if (member.state === "up") for (const respond of member.waiting.splice(0)) respond();
      for (let i = 0; i < 10; i++) await null;
      if (this.clock.nowMs >= seconds * 1000) return;
      for (const member of this.fakes.values()) if (member.state === "up") member.ranMs += 100;
      this.clock.advance(100);
    }
  }
}

/** The stretches without a gap, in seconds. */
function covered(samples: readonly SampleSpan[] | undefined): number[][] {
  const spans: number[][] = [];
  for (const { startNs, endNs } of samples ?? []) {
    const last = spans.at(-1);
    if (last?.[1] === startNs / 1e9) last[1] = endNs / 1e9;
    else spans.push([startNs / 1e9, endNs / 1e9]);
  }
  return spans;
}

async function pausedAndKilled(isExternal: boolean): Promise<World> {
  const world = new World(isExternal);
  world.boundary("phase-started");
  await world.runTo(4.5);
  world.n1.state = "paused";
  await world.runTo(11);
  world.n1.state = "up";
  await world.runTo(14.5);
  world.n1.state = "down";
  await world.runTo(17.5);
  world.start("n1");
  await world.runTo(24);
  return world;
}

test("a pause is a gap in the metrics only, and a restart is a gap in both series", async () => {
  const world = await pausedAndKilled(false);
  const { server } = await world.meter.stop();
  const [n1] = server.members;
  assert.equal(String(covered(n1?.process).join(" ")), "0,14 17.5,24");
  assert.equal(String(covered(n1?.metrics).join(" ")), "0,4 11,14 18,24");
  const usageIn = (start: number, end: number) =>
    serverUsageIn(server, [{ startNs: start * 1e9, endNs: end * 1e9 }])[0];
  assert.equal(usageIn(5, 11)?.cpuCores, 0);
  assert.equal(usageIn(5, 11)?.walFsync, null);
  assert.equal(usageIn(14, 17)?.cpuCores, null);
  const { cpuCores, walFsync, backendCommit, role } = usageIn(18, 24) ?? {};
  assert.deepEqual(
    [cpuCores, walFsync?.count, walFsync?.p99BoundNs, backendCommit, role],
    [0.5, 600, 4e6, null, "follower"],
  );
  assert.ok(Math.abs((walFsync?.meanNs ?? 0) - 3e6) < 1 && Math.abs((walFsync?.busyShare ?? 0) - 0.3) < 1e-9);
  assert.equal(world.n1.scrapes, 11, "scrapes do not pile up in a paused member");
});

test("an external member's CPU and memory come from its /metrics, and share their gaps", async () => {
  const [n1] = (await (await pausedAndKilled(true)).meter.stop()).server.members;
  assert.equal(covered(n1?.process).join(" "), "0,4 11,14 18,24");
});

test("a restart between two scrapes is detected even if the counters have overtaken their old values", async () => {
  const world = new World(true);
  world.boundary("phase-started");
  await world.runTo(2.5);
  world.start("n1");
  world.n1.ranMs = 60_000;
  await world.runTo(6);
  const [n1] = (await world.meter.stop()).server.members;
  assert.equal(covered(n1?.metrics).join(" "), "0,2 4,6");
  assert.equal(covered(n1?.process).join(" "), "0,2 4,6");
});

test("an added member is sampled while it belongs to the cluster", async () => {
  const world = new World(false);
  await world.runTo(3);
  world.start("n2");
  await world.runTo(9.5);
  world.fakes.delete("n2");
  await world.runTo(14);
  const { members } = (await world.meter.stop()).server;
  assert.deepEqual(
    members.map(({ member, process }) => `${member} ${covered(process)}`),
    ["n1 1,14", "n2 3,9"],
  );
  assert.equal(world.clock.hasTimers, false);
});

test("an interval's CPU time is exact, and its peak memory equals that of the samples", async () => {
  const world = new World(false);
  await world.runTo(0.3);
  world.boundary("phase-started");
  await world.runTo(2.5);
  world.n1.residentBytes = 3e8;
  await world.runTo(3.5);
  world.n1.residentBytes = 1e8;
  await world.runTo(5.1);
  world.boundary("phase-ended");
  await world.runTo(5.5);
  world.n1.residentBytes = 9e8;
  await world.runTo(8);
  const { cpu, server } = await world.meter.stop();
  const spans = [{ startNs: 0.3e9, endNs: 5.1e9 }];
  assert.equal(Math.round(cpuIn(spans, cpu)?.serverMicros ?? 0), 2.4e6);
  assert.equal(memoryIn(spans, cpu)?.peakBytes, 3e8);
  assert.deepEqual(memberPeaksIn(spans, cpu)[0], { member: "n1", bytes: 3e8 });
  assert.equal(serverUsageIn(server, spans)[0]?.peakResidentBytes, 3e8);
});

test("a fault that is reported late splits the CPU time where it began", async () => {
  assert.deepEqual((await usedBeforeFault(new World(false), () => {}, 2)).seconds, [2.75, 1.75]);
});

/** The CPU time from 0 to a fault at 5.5 s, whose first step is `hit`. Its event comes `lateSeconds` after that. */
async function usedBeforeFault(world: World, hit: () => void, lateSeconds = 0, meanwhile = () => {}) {
  world.boundary("phase-started");
  await world.runTo(5.5);
  const scrapes = world.n1.scrapes;
  world.meter.faultBegins(5.5e9);
  for (let i = 0; i < 20; i++) await null;
  assert.equal(world.n1.scrapes, scrapes, "no request is sent ahead of the fault's first step");
  hit();
  await world.runTo(5.5 + lateSeconds);
  world.meter.happened({ kind: "fault-injected", atNs: 5.5e9, fault: "f", members: [], description: "" });
  meanwhile();
  await world.runTo(9);
  world.boundary("phase-ended");
  await world.runTo(12);
  const { cpu } = await world.meter.stop();
  const [before, after] = [
    { startNs: 0, endNs: 5.5e9 },
    { startNs: 5.5e9, endNs: 9e9 },
  ];
  const seconds = [before, after].map((span) => cpuIn([span], cpu)?.serverMicros);
  return {
    seconds: seconds.map((micros) => micros && Math.round(micros / 1e4) / 100),
    memory: memoryIn([before], cpu),
  };
}

test("the CPU time before a fault is known although the fault ends or freezes the member, also without the OS", async () => {
  for (const isExternal of [false, true])
    for (const state of ["down", "paused"] as const) {
      const world = new World(isExternal);
      const { seconds } = await usedBeforeFault(world, () => (world.n1.state = state));
      assert.deepEqual(seconds, [2.75, state === "paused" && !isExternal ? 0 : null], `${state} ${isExternal}`);
    }
});

test("a member's next process, or its response after a short pause, does not count before the fault", async () => {
  for (const isExternal of [false, true]) {
    const world = new World(isExternal);
    const resume = (): void => void Object.assign(world.n1, { state: "up", ranMs: 60_000, residentBytes: 9e8 });
    const { seconds } = await usedBeforeFault(world, () => (world.n1.state = "paused"), 1, resume);
    assert.equal(seconds[0], 2.75);
  }
  const world = new World(false);
  const restart = (): void => {
    world.start("n1");
    world.n1.residentBytes = 9e8;
  };
  const { seconds, memory } = await usedBeforeFault(world, () => (world.n1.state = "down"), 1, restart);
  assert.deepEqual([seconds, memory?.peakBytes], [[2.75, null], 1e8]);
});

test("the end of a phase is read although a fault at the start of the next one overtakes its scrape", async () => {
  for (const isExternal of [false, true]) {
    const world = new World(isExternal);
    world.boundary("phase-started");
    await world.runTo(5);
    world.n1.state = "paused";
    world.boundary("phase-ended");
    world.meter.faultBegins(5e9 + 1);
    await world.runTo(8);
    assert.equal(cpuIn([{ startNs: 0, endNs: 5e9 }], (await world.meter.stop()).cpu)?.serverMicros, 2.5e6);
  }
});

test("a scrape just before a scheduled fault has what the member did since the periodic one", async () => {
  const world = new World(true);
  world.clock.after(5000, () => (world.n1.ranMs += 4000));
  world.clock.after(5500, () => world.meter.faultIsNear(false));
  assert.equal((await usedBeforeFault(world, () => (world.n1.state = "down"))).seconds[0], 4.75);
});

test("ten hours with a restart every minute fit the limit, and keep their totals, peaks and long gaps", () => {
  const track = new ServerTrack("n1");
  let cpuSeconds = 0;
  for (let second = 0; second < 36_000; second++) {
    if (second > 20_000 && second < 20_600) continue;
    const process = String(Math.floor(second / 60));
    track.addUsage(second * 1e9, { process, cpuSeconds: second % 60, residentBytes: second === 777 ? 2 : 1 });
    if (second % 60 > 0 && second !== 20_600) cpuSeconds++;
  }
  const { process } = track.samples;
  assert.ok(process.length <= SAMPLES_MAX && process.length > SAMPLES_MAX / 4);
  assert.equal(
    process.reduce((sum, sample) => sum + sample.cpuSeconds, 0),
    cpuSeconds,
  );
  assert.equal(process.filter(({ residentBytes }) => residentBytes === 2).length, 1);
  assert.ok(!process.some(({ startNs, endNs }) => startNs < 20_600e9 && endNs > 20_000e9));
});

test("the parser takes Go's number format and labels, and leaves out what is missing or not a number", () => {
  const scrape = parseScrape(`etcd_server_has_leader 0
# HELP etcd_server_proposals_pending 7
etcd_server_proposals_pending NaN
etcd_server_is_leader 1
process_resident_memory_bytes{job="a b"} 3.0859264e+07 1700000000000
etcd_disk_backend_commit_duration_seconds_bucket{le="8.192"} 1
etcd_disk_backend_commit_duration_seconds_bucket{le="+Inf"} 3
etcd_disk_backend_commit_duration_seconds_sum 30
etcd_disk_backend_commit_duration_seconds_count 3`);
  assert.deepEqual(JSON.parse(JSON.stringify(scrape)), {
    residentBytes: 30_859_264,
    role: "leaderless",
    backendCommit: { count: 3, sumSeconds: 30, buckets: { "8.192": 1, "+Inf": 2 } },
  });
  assert.deepEqual(JSON.parse(JSON.stringify(parseScrape("<html>404</html>"))), {});
});

test("slices are read from the OS without a scrape, and share one scrape per boundary in an external cluster", async () => {
  for (const isExternal of [false, true]) {
    const world = new World(isExternal);
    const slices = [0, 1, 2].map((i) => ({ startNs: i * 2e8 + 1, endNs: (i + 1) * 2e8 }));
    for (const { startNs, endNs } of slices) {
      world.meter.happened({ kind: "slice-started", atNs: startNs, phase: "reads" });
      await world.runTo(endNs / 1e9);
      world.meter.happened({ kind: "slice-ended", atNs: endNs, phase: "reads" });
    }
    const { cpu } = await world.meter.stop();
    assert.deepEqual(
      slices.map((slice) => Math.round(cpuIn([slice], cpu)?.serverMicros ?? 0)),
      [1e5, 1e5, 1e5],
    );
    assert.equal(world.n1.scrapes, isExternal ? 4 : 0);
  }
});
