/** Tests the precise clock and its toxics. Their lateness depends on the host, so `bench:toxiproxy` measures it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { PreciseClock } from "../../src/toxiproxy/precise-clock.ts";
import { LATENCY, PRECISE_LATENCY } from "../../src/toxiproxy/toxics/latency.ts";
import { until } from "../support/addresses.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { dial, echo, startServer, startToxiproxy } from "./support.ts";

test("timers are never early, overtake a longer one, can be cancelled, and use none of Node's", async (t) => {
  const clock = new PreciseClock();
  t.after(() => clock.close());
  await clock.start();
  t.mock.method(nodeClock, "after", () => assert.fail("an ordinary timer was set"));
  clock.after(1e16, () => assert.fail("a distant timer fired"));
  const prng = new Prng(1);
  const sleepOften = async (): Promise<void> => {
    for (let i = 0; i < 50; i++) {
      const delayMs = prng.float();
      const dueMs = clock.monotonicMs() + delayMs;
      clock.after(delayMs / 2, () => assert.fail("a cancelled timer fired")).cancel();
      await new Promise<void>((resolve) => clock.after(delayMs, resolve));
      assert.ok(clock.monotonicMs() >= dueMs);
    }
  };
  await Promise.all([sleepOften(), sleepOften(), sleepOften()]);
});

test("an alarm leads its timer, an early one is followed by a sleep, and no port outlasts the clock", async (t) => {
  const ports = (): number => process.getActiveResourcesInfo().filter((name) => name === "MessagePort").length;
  const clock = new PreciseClock();
  t.after(() => clock.close());
  await clock.start();
  const sleep = () => new Promise<void>((resolve) => clock.after(0.5, resolve));
  // Late wake-ups teach the clock its lead.
  for (let i = 0; i < 100; i++) await sleep();
  const notify = t.mock.method(Atomics, "notify");
  const startMs = clock.monotonicMs();
  // Until the second alarm is set, the time stands just short of the timer's.
  const timesMs = [startMs, startMs + 0.5 - 1e-6, startMs + 1];
  t.mock.method(clock, "monotonicMs", () => timesMs[Math.min(2, notify.mock.callCount())]);
  const alarmsNs: bigint[] = [];
  const { store } = Atomics;
  t.mock.method(process.hrtime, "bigint", () => 1_000_000_000n);
  t.mock.method(Atomics, "store", (alarm, index, atNs) => {
    alarmsNs.push(atNs - 1_000_000_000n);
    return store(alarm, index, atNs);
  });
  await sleep();
  assert.equal(alarmsNs.length, 2);
  assert.ok(alarmsNs[0] < 500_000n, "the first alarm leads the timer");
  assert.ok(alarmsNs[1] > 0n, "the second is not overdue");
  await clock.close();
  // A count from before this test could include the port of the previous one, which closes a little later.
  await until(() => ports() === 0);
});

test("both toxics hold a chunk for exactly their delay", () => {
  for (const [kind, attributes, expectedMs] of [
    [PRECISE_LATENCY, { latency_us: 250 }, 0.25],
    [LATENCY, { latency: 5 }, 5],
  ]) {
    const clock = new ManualClock();
    const arrivalsMs: number[] = [];
    const port = {
      clock: { monotonicMs: () => clock.monotonicMs(), after: () => assert.fail("an ordinary timer was set") },
      preciseClock: clock,
      reportDelay: () => undefined,
      forward: () => arrivalsMs.push(clock.nowMs),
    };
    clock.advance(0.125);
    kind.start(port, attributes).receive({ bytes: new Uint8Array(1), readAtMs: 0 });
    clock.advance(10);
    assert.deepEqual(arrivalsMs, [expectedMs]);
  }
});

test("bytes keep their order under jitter, and while the toxic is removed", async (t) => {
  const client = await startToxiproxy(t);
  const { address } = await startServer(t, echo);
  const [proxy] = await client.populate([{ name: "p", listen: "127.0.0.1:0", upstream: address }]);
  const attributes = { latency_us: 900, jitter_us: 600 };
  for (const stream of ["upstream", "downstream"] as const)
    await client.addToxic("p", { type: "precise_latency", name: stream, stream, toxicity: 1, attributes });
  const peer = await dial(t, proxy.listen);
  const sent = Buffer.from(Uint32Array.from({ length: 1_000_000 }, (_, i) => i).buffer);
  peer.socket.write(sent);
  await peer.until(({ length }) => length > 0);
  await client.removeToxic("p", "downstream");
  await peer.until(({ length }) => length === sent.length);
  assert.ok(peer.received.equals(sent));
  assert.ok((await client.delays())?.p?.upstream >= 0.3);
});

test("only a delay needs the clock's thread, and is not added if that cannot start", async (t) => {
  t.mock.method(PreciseClock.prototype, "start", () => Promise.reject(new Error("no thread")));
  const client = await startToxiproxy(t);
  await client.populate([{ name: "p", listen: "127.0.0.1:0", upstream: "127.0.0.1:1" }]);
  const add = (type) => client.addToxic("p", { type, name: type, stream: "upstream", toxicity: 1, attributes: {} });
  for (const type of ["latency", "precise_latency", "tcp_loss"]) await assert.rejects(add(type), /no thread/);
  await add("timeout");
  assert.deepEqual(await client.toxics("p"), ["timeout"]);
});
