/** A test's timed faults are healed once, by the timer, `heal` or `stop`, and no failure of that is lost. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestFaults } from "../../src/library/test-faults.ts";

/** Faults whose healing lasts from `began` until the test calls `end`. */
function setUp(durationMs: number) {
  const [began, ended] = [Promise.withResolvers<void>(), Promise.withResolvers()];
  const heal = () => {
    began.resolve();
    return ended.promise;
  };
  const planned = { name: "f", fault: { kind: "pause" }, durationMs };
  const faults = new TestFaults({ inject: async () => ({ heal }) }, async () => planned);
  const end = (healed: boolean, unverified: object | null = null) => ended.resolve({ healed, unverified });
  return { faults, began: began.promise, end, stop: () => faults.endWith(async () => undefined) };
}

const TIMED = { duration: "any" };
const timers = () => process.getActiveResourcesInfo().filter((name) => name === "Timeout").length;

test("heal gives the result while the timer's healing is under way, and after it", async () => {
  const { faults, began, end } = setUp(1);
  const fault = await faults.inject("inject", TIMED);
  await began;
  const during = fault.heal();
  end(true, { cause: "no-effect", reason: "why" });
  assert.deepEqual([await during, await fault.heal()], [{ unverified: "why" }, { unverified: "why" }]);
  assert.deepEqual([...faults.withoutEffect], ["f"]);
});

test("a failed heal is left for stop, unless the test has got it from heal", async () => {
  for (const durationMs of [1, 3_600_000]) {
    const { faults, began, end, stop } = setUp(durationMs);
    const fault = await faults.inject("inject", TIMED);
    if (durationMs === 1) await began;
    end(false);
    await stop();
    assert.match(faults.unreported.join(), /^RunError: fault f could not be healed$/);
    await assert.rejects(fault.heal(), /could not be healed/);
    assert.deepEqual(faults.unreported, []);
  }
});

test("only a duration starts a timer, and neither heal nor stop leaves one", async () => {
  const before = timers();
  for (const request of [{}, { duration: undefined }]) await setUp(3_600_000).faults.inject("inject", request);
  assert.equal(timers(), before);
  for (const by of ["heal", "stop"]) {
    const { faults, end, stop } = setUp(3_600_000);
    const fault = await faults.inject("inject", TIMED);
    assert.equal(timers(), before + 1);
    end(true);
    await (by === "heal" ? fault.heal() : stop());
    assert.equal(timers(), before);
  }
  const { faults, end, stop } = setUp(3_600_000);
  end(true);
  await Promise.all([faults.inject("inject", TIMED), stop()]);
  assert.equal(timers(), before);
});
