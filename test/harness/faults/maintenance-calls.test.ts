/** The periods that a fault's maintenance calls are recorded as. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaintenanceCalls } from "../../../src/harness/faults/maintenance-calls.ts";
import { Bench } from "../load/manual.ts";

function recorded() {
  const { clock } = new Bench(5);
  const startMs = clock.monotonicMs();
  const log = [];
  const record = ({ kind, atNs, mayContinue }) => log.push(`${kind} ${atNs / 1e6}${mayContinue ? "+" : ""}`);
  const nowNs = () => (clock.monotonicMs() - startMs) * 1e6;
  return { clock, log, calls: new MaintenanceCalls({ fault: "f", clock, nowNs, record }) };
}

test("calls in quick succession form one period, which ends with the last of them", async () => {
  const { clock, log, calls } = recorded();
  for (const pauseMs of [900, 5000]) {
    await calls.during(async () => clock.advance(2000));
    clock.advance(pauseMs);
  }
  await assert.rejects(
    calls.during(() => Promise.reject(new Error("timed out"))),
    /timed out/,
  );
  calls.end();
  assert.deepEqual(log, ["calls-started 0", "calls-ended 4900", "calls-started 9900", "calls-ended 9900+"]);
});

test("the number of periods has a limit", async () => {
  const { clock, log, calls } = recorded();
  for (let call = 0; call < 20_100; call++) {
    await calls.during(async () => undefined);
    clock.advance(2000);
  }
  calls.end();
  assert.equal(log.length, 40_000);
  assert.equal(log.at(-1), `calls-ended ${20_099 * 2000}`);
});
