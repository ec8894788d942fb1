/** Tests the stalls of the `tcp_loss` toxic in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { TCP_LOSS } from "../../src/toxiproxy/toxics/tcp-loss.ts";
import { ManualClock } from "../support/manual-clock.ts";

/** A link with a round trip of 40 ms by default. `losses` says whether each transmission in turn is lost. */
function lossyLink(losses: readonly boolean[] | Prng, ppm = 500_000, rttUs = 40_000) {
  const clock = new ManualClock();
  const script = losses instanceof Prng ? [] : [...losses];
  const prng = losses instanceof Prng ? losses : ({ float: () => (script.shift() === true ? 0 : 0.99) } as Prng);
  const seen = { arrivals: [] as [byte: number, atMs: number][], lost: 0, endedMs: null as number | null };
  const rates: number[] = [];
  const withoutTimers = { monotonicMs: () => clock.monotonicMs(), after: () => assert.fail("the wrong clock") };
  const stage = TCP_LOSS.start(
    {
      clock: withoutTimers,
      preciseClock: clock,
      prng,
      memory: { passedBytes: 0 },
      countLoss: () => seen.lost++,
      reportRate: (bytesPerSecond) => rates.push(bytesPerSecond),
      forward: ({ bytes }) => seen.arrivals.push([bytes[0] as number, clock.nowMs]),
      end: () => {
        seen.endedMs = clock.nowMs;
      },
    },
    { ppm, rtt_us: rttUs },
  );
  const send = (byte: number, atMs: number, length = 10): void => {
    clock.advanceTo(atMs);
    stage.receive({ bytes: new Uint8Array(length).fill(byte), readAtMs: atMs });
  };
  return { clock, stage, seen, send, rates };
}

test("a lost segment that nothing follows waits for the retransmission timeout, and so does the end", () => {
  const { clock, stage, seen, send } = lossyLink([false, true]);
  send(1, 0);
  send(2, 10);
  stage.end();
  clock.advance(1000);
  // The acknowledgement of the first segment restarts the timer at 40 ms.
  assert.deepEqual(seen, {
    arrivals: [
      [1, 0],
      [2, 280],
    ],
    lost: 1,
    endedMs: 280,
  });
});

test("a later segment reveals a loss within a round trip and a quarter, and waits behind it", () => {
  const { clock, seen, send } = lossyLink([true]);
  send(1, 0);
  send(2, 10);
  send(3, 100);
  clock.advance(1000);
  assert.deepEqual(seen.arrivals, [
    [1, 50],
    [2, 50],
    [3, 100],
  ]);
});

test("a large chunk is several segments, whose later ones reveal the loss of the first", () => {
  const { clock, seen, send } = lossyLink([true]);
  send(1, 0, 3000);
  clock.advance(1000);
  assert.deepEqual(seen.arrivals, [[1, 50]]);
});

/** When the first chunk arrives, if chunks of one segment are sent at `timesMs`. An "x" is a lost transmission. */
function firstArrivalMs(fates: string, timesMs: readonly number[]): number | undefined {
  const { clock, seen, send } = lossyLink([...fates].map((fate) => fate === "x"));
  for (const atMs of timesMs) send(1, atMs);
  clock.advance(3_600_000);
  assert.equal(seen.arrivals.length, timesMs.length);
  return seen.arrivals[0]?.[1];
}

test("RACK allows for reordering from the lost segment on, and only until three later ones are acknowledged", () => {
  assert.equal(firstArrivalMs("x", [0, 30]), 30 + 40);
  assert.equal(firstArrivalMs("x", [0, 1, 2]), 40 + 10);
  assert.equal(firstArrivalMs("x", [0, 1, 2, 3]), 3 + 40);
});

test("RACK also finds a lost retransmission, which costs a timeout only if nothing follows it", () => {
  assert.equal(firstArrivalMs("x.x", [0, 10, 55]), 55 + 40);
  assert.equal(firstArrivalMs("x.x", [0, 10]), 50 + 240);
});

test("a lost tail of several segments is probed after two round trips, and only once", () => {
  assert.equal(firstArrivalMs("xx", [0, 0]), 82 + 40);
  assert.equal(firstArrivalMs("xxx", [0, 0]), 82 + 240);
});

test("after the probe the timeout doubles, up to two minutes, and the 15th retransmission arrives", () => {
  assert.equal(firstArrivalMs("xxxx", [0]), 240 + 240 + 480 + 960);
  assert.equal(firstArrivalMs("x".repeat(100), [0]), 240 * 2 ** 9 + 5 * 120_000);
});

test("an acknowledgement resets the timeout", () => {
  const { clock, seen, send } = lossyLink([true, true, true, false, true, true]);
  send(1, 0);
  send(2, 2000);
  clock.advance(10_000);
  assert.deepEqual(seen.arrivals[1], [2, 2000 + 240 + 240]);
});

test("the traffic is reported second by second, without retransmissions", () => {
  const { send, rates } = lossyLink([true]);
  for (const atMs of [0, 999, 1000]) send(1, atMs, 100);
  assert.deepEqual(rates, [100, 200, 100]);
});

test("under the heaviest loss every chunk arrives, and the stream ends", () => {
  const { clock, stage, seen, send } = lossyLink(new Prng(1));
  const sent = Array.from({ length: 250 }, (_, i) => i);
  for (const byte of sent) send(byte, byte ** 2, 1 + (byte % 7) * 1000);
  stage.end();
  clock.advance(3_600_000);
  assert.deepEqual(
    seen.arrivals.map(([byte]) => byte),
    sent,
  );
  assert.notEqual(seen.endedMs, null);
});

test("the share of lost segments is the given one, and every chunk arrives in order", () => {
  const { clock, stage, seen, send } = lossyLink(new Prng(1), 20_000);
  const sent = Array.from({ length: 50_000 }, (_, i) => i % 256);
  // Full segments, because smaller writes may share one.
  for (const [i, byte] of sent.entries()) send(byte, 10 * i, 1448);
  const { interrupted, waiting } = stage.stop();
  const held = [...(interrupted === null ? [] : [interrupted]), ...waiting].map(({ bytes }) => bytes[0]);
  assert.deepEqual([...seen.arrivals.map(([byte]) => byte), ...held], sent);
  assert.ok(seen.lost > 900 && seen.lost < 1150, `${seen.lost} of 50,000`);
  assert.equal(clock.hasTimers, false);
});

test("after a loss, small writes wait for a window of 7 segments, and then share one segment", () => {
  const { clock, seen, send } = lossyLink([true]);
  send(0, 0);
  send(0, 10);
  for (let write = 0; write < 30; write++) send(1, 1000);
  clock.advance(1000);
  const timesMs = seen.arrivals.slice(2).map(([, atMs]) => atMs);
  assert.deepEqual(timesMs, [...Array(7).fill(1000), ...Array(23).fill(1040)]);
});

test("after a timeout, the window doubles from one segment with each round trip", () => {
  const { clock, seen, send } = lossyLink([true, true]);
  send(0, 0);
  for (let write = 0; write < 6; write++) send(1, 490, 1448);
  clock.advance(1000);
  assert.deepEqual(
    seen.arrivals.map(([, atMs]) => atMs),
    [480, 520, 520, 560, 560, 560, 560],
  );
});

test("a saturated connection carries what CUBIC does at 2 % loss: about 300 KB/s", () => {
  const { seen, send } = lossyLink(new Prng(1), 20_000);
  for (let atMs = 0; atMs < 60_000; atMs += 20) send(1, atMs, 10_000);
  const bytesPerSecond = (seen.arrivals.length * 10_000) / 60;
  assert.ok(Math.abs(bytesPerSecond / 300_000 - 1) < 0.15, `${bytesPerSecond}`);
});

test("a round trip in microseconds keeps its fraction, also below a millisecond", () => {
  for (const [rttUs, arrivalMs] of [
    [1200, "1.500"],
    [400, "0.500"],
  ]) {
    const { clock, seen, send } = lossyLink([true], 500_000, rttUs);
    send(1, 0);
    send(2, 0);
    clock.advance(1000);
    assert.deepEqual(
      seen.arrivals.map(([, atMs]) => atMs.toFixed(3)),
      [arrivalMs, arrivalMs],
    );
  }
});
