/** Collects profiles from a fake member in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterMember } from "../../../../src/harness/cluster/cluster.ts";
import type { HttpResponse } from "../../../../src/harness/host/member-http.ts";
import type { Phase } from "../../../../src/harness/model/plan.ts";
import { Profiler, requireProfiledPhase } from "../../../../src/harness/run/observe/profiler.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { v8Profile } from "../../stored/profiles/v8-sample.ts";

const PHASES = [
  { name: "warm-up", durationMs: 2000, measured: false },
  { name: "Busy hour", durationMs: 14_000, measured: true },
] as Phase[];

/** One member whose profiles have a sample per second, named after its state. */
class World {
  readonly clock = new ManualClock();
  readonly notes: string[] = [];
  /** The function that the member runs, or null while it is down, or an error response. */
  state: string | null | HttpResponse = "first";
  hangs = false;

  open(launched: object | null = {}): Promise<Profiler> {
    const httpGet = (_: string, path: string, _ms: number, signal?: AbortSignal): Promise<HttpResponse | null> =>
      new Promise((resolve) => {
        const { state } = this;
        const seconds = Number(/^\/debug\/pprof\/cpuprofile\?seconds=(\d+)$/.exec(path)?.[1] ?? 0);
        if (typeof state !== "string") return resolve(state);
        if (seconds === 0) return resolve({ status: 404, body: Buffer.alloc(0) });
        signal?.addEventListener("abort", () => resolve(null));
        const body = Buffer.from(v8Profile(new Array(seconds).fill(state)));
        if (!this.hangs)
          this.clock.after(seconds * 1000, () => resolve(this.state === state ? { status: 200, body } : null));
      });
    const cluster = { members: [{ name: "n1" } as ClusterMember], launched, httpGet };
    return Profiler.open({ cluster, phases: PHASES, clock: this.clock, note: (text) => this.notes.push(text) });
  }

  async runTo(seconds: number): Promise<void> {
    for (;;) {
      for (let i = 0; i < 5; i++) await null;
      if (this.clock.nowMs >= seconds * 1000) return;
      this.clock.advance(100);
    }
  }

  /** Opens the profiler and runs the warm-up. The measured phase starts at 3 s. */
  async start(): Promise<Profiler> {
    const [profiler] = await Promise.all([this.open(), this.runTo(1)]);
    profiler.happened({ kind: "phase-started", phase: "warm-up", atNs: 0 });
    await this.runTo(3);
    profiler.happened({ kind: "phase-started", phase: "Busy hour", atNs: 0 });
    return profiler;
  }

  async stop(profiler: Profiler): Promise<readonly string[]> {
    const [profiles] = await Promise.all([profiler.stop(), this.runTo(this.clock.nowMs / 1000 + 2)]);
    assert.equal(this.clock.hasTimers, false);
    return profiles.flatMap(({ phase, member, profile }) =>
      profile.stacks().map(({ frames, samples }) => `${phase} ${member} ${frames[0]?.name} ${samples}`),
    );
  }
}

test("only measured phases are kept, and a kill loses only the segment under way", async () => {
  const world = new World();
  const profiler = await world.start();
  await world.runTo(8);
  world.state = null;
  await world.runTo(11.9);
  world.state = "restarted";
  await world.runTo(17);
  assert.deepEqual(await world.stop(profiler), ["2-busy-hour n1 first 3", "2-busy-hour n1 restarted 5"]);
  assert.deepEqual(world.notes, []);
});

test("an error is noted once, and a member that never responds does not hold up the run", async () => {
  const world = new World();
  const profiler = await world.start();
  await world.runTo(5.9);
  world.clock.advance(100);
  world.state = { status: 500, body: Buffer.from("cpu profiling already in use\nmore") };
  await world.runTo(9);
  Object.assign(world, { state: "paused", hangs: true });
  await world.runTo(17);
  assert.deepEqual(await world.stop(profiler), ["2-busy-hour n1 first 3"]);
  assert.deepEqual(world.notes, ["part of n1's CPU profile is missing: HTTP 500, cpu profiling already in use"]);
});

test("profiling is refused with the reason", async () => {
  const refusal = (state: World["state"], launched: object | null): Promise<string> =>
    Object.assign(new World(), { state })
      .open(launched)
      .then(String, ({ message }: Error) => message);
  const notFound = { status: 404, body: Buffer.alloc(0) };
  assert.equal(await refusal(notFound, null), "--profile: n1 serves no CPU profiles: start it with --enable-pprof");
  assert.equal(await refusal(notFound, {}), "--profile: n1 serves no CPU profiles: this build ignores --enable-pprof");
  assert.match(await refusal({ status: 403, body: Buffer.from("no") }, {}), /n1 cannot be profiled: HTTP 403, no$/);
  assert.match(await refusal(null, null), /n1 does not respond to HTTP requests/);
  const short = [PHASES[0], { ...PHASES[1], durationMs: 999 }] as Phase[];
  assert.throws(() => requireProfiledPhase(short), /no measured phase of at least 1 s/);
});
