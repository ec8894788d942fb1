/** When the load generator takes and gives up real-time priority, on a fake host in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GeneratorPriority, type Scheduler } from "../../../src/harness/host/priority.ts";
import { ManualClock } from "../../support/manual-clock.ts";

class Host implements Scheduler {
  readonly clock = new ManualClock();
  readonly priority: GeneratorPriority;
  isRealTime = false;
  isPermitted = true;
  attempts = 0;
  #seconds = 0;

  constructor() {
    this.priority = new GeneratorPriority(this.clock, this);
  }

  otherSeconds(): number {
    return this.#seconds;
  }

  async setRealTime(isRealTime: boolean): Promise<boolean> {
    this.attempts++;
    if (this.isPermitted) this.isRealTime = isRealTime;
    return this.isPermitted;
  }

  /** Lets other programs use `cores` for half a second, and returns whether the generator then has the priority. */
  async after(cores: number): Promise<boolean> {
    this.#seconds += cores / 2;
    this.clock.advance(500);
    await new Promise(setImmediate);
    return this.isRealTime;
  }
}

test("the priority is raised only while it is wanted and other programs leave the host idle", async () => {
  const host = new Host();
  assert.equal(await host.after(0), false);
  await host.priority.want(true);
  const seen = [host.isRealTime];
  for (const cores of [0.4, 1, 0.4, 0.1]) seen.push(await host.after(cores));
  assert.deepEqual(seen, [true, true, false, false, true]);
  await host.after(0);
  await host.priority.stop();
  assert.deepEqual([host.isRealTime, host.priority.realTimeNs, host.clock.hasTimers], [false, 1.5e9, false]);
});

test("a refused priority is not requested again, and an unknown CPU use counts as busy", async () => {
  for (const cores of [0, Number.NaN]) {
    const host = new Host();
    host.isPermitted = false;
    await host.priority.want(true);
    for (let i = 0; i < 3; i++) await host.after(cores);
    await host.priority.stop();
    assert.deepEqual([host.attempts, host.priority.realTimeNs], [cores === 0 ? 1 : 0, 0]);
  }
});

test("a second load in the same process ends the priority of the first", async () => {
  const host = new Host();
  await host.priority.want(true);
  assert.equal(await host.after(0), true);
  const second = new GeneratorPriority(host.clock, null);
  assert.equal(await host.after(0), false);
  await second.stop();
  await host.priority.stop();
});
