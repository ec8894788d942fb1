/** Tests the stalls of the `tcp_loss` toxic in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { TCP_LOSS } from "../../src/toxiproxy/toxics/tcp-loss.ts";
import { ManualClock } from "../support/manual-clock.ts";

/** A link with a round trip of 40 ms. `losses` says for each transmission in turn whether it is lost. */
function lossyLink(losses: readonly boolean[] | Prng, ppm = 500_000) {
  const clock = new ManualClock();
  const script = losses instanceof Prng ? [] : [...losses];
  const prng = losses instanceof Prng ? losses : ({ float: () => (script.shift() === true ? 0 : 0.99) } as Prng);
  const seen = { arrivals: [] as [byte: number, atMs: number][], lost: 0, endedMs: null as number | null };
  const stage = TCP_LOSS.start(
    {
      clock,
      prng,
      memory: { passedBytes: 0 },
      countLoss: () => seen.lost++,
      forward: ({ bytes }) => seen.arrivals.push([bytes[0] as number, clock.nowMs]),
      end: () => {
        seen.endedMs = clock.nowMs;
      },
    },
    { ppm, rtt: 40 },
  );
  const send = (byte: number, atMs: number, length = 10): void => {
    clock.advanceTo(atMs);
    stage.receive({ bytes: new Uint8Array(length).fill(byte), readAtMs: atMs });
  };
  return { clock, stage, seen, send };
}

test("a lost segment that nothing follows waits for the retransmission timeout, and so does the end", () => {
  const { clock, stage, seen, send } = lossyLink([false, true]);
  send(1, 0);
  send(2, 10);
  stage.end();
  clock.advance(1000);
  assert.deepEqual(seen, {
    arrivals: [
      [1, 0],
      [2, 250],
    ],
    lost: 1,
    endedMs: 250,
  });
});

test("a later segment reveals a loss within a round trip and a quarter, and waits behind it", () => {
  const { clock, seen, send } = lossyLink([true]);
  send(1, 0);
  send(2, 10);
  send(3, 100);
  clock.advance(1000);
  assert.deepEqual(seen.arrivals, [
    [1, 60],
    [2, 60],
    [3, 100],
  ]);
});

test("a large chunk is several segments, whose later ones reveal the loss of the first", () => {
  const { clock, seen, send } = lossyLink([true]);
  send(1, 0, 3000);
  clock.advance(1000);
  assert.deepEqual(seen.arrivals, [[1, 50]]);
});

test("the timeout doubles when retransmissions are lost", () => {
  const { clock, seen, send } = lossyLink([true, true, true]);
  send(1, 0);
  clock.advance(10_000);
  assert.deepEqual(seen.arrivals, [[1, 240 + 480 + 960]]);
});

test("the share of lost segments is the given one, and every chunk arrives in order", () => {
  const { clock, stage, seen, send } = lossyLink(new Prng(1), 20_000);
  const sent = Array.from({ length: 50_000 }, (_, i) => i % 256);
  for (const [i, byte] of sent.entries()) send(byte, i);
  const { interrupted, waiting } = stage.stop();
  const held = [...(interrupted === null ? [] : [interrupted]), ...waiting].map(({ bytes }) => bytes[0]);
  assert.deepEqual([...seen.arrivals.map(([byte]) => byte), ...held], sent);
  assert.ok(seen.lost > 900 && seen.lost < 1150, `${seen.lost} of 50,000`);
  assert.equal(clock.hasTimers, false);
});
