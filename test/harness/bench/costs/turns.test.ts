/** Two builds take turns, and neither waits for one that has ended. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { WrongResponse } from "../../../../src/harness/bench/costs/requests.ts";
import { takingTurns, turnLength } from "../../../../src/harness/bench/costs/turns.ts";

/** Each build marks the start and the end of its turns. Build A fails at the start of its turn `failing`. */
async function transcript(first, failing = Infinity) {
  let marks = "";
  const ended = takingTurns(first, async (side, turns) => {
    if (side === "a" && failing < 0) throw new WrongResponse("before its first turn");
    await turns.first;
    for (let turn = 0; turn < 3; turn++) {
      if (turn > 0) await turns.pass();
      if (side === "a" && turn === failing) throw new WrongResponse("in a turn");
      marks += side;
      await settle();
      marks += side.toUpperCase();
    }
  });
  const failed = await ended.then(
    () => [],
    ({ errors }) => Object.keys(errors),
  );
  return [marks, ...failed];
}

test("the turns alternate without overlapping", async () => {
  assert.deepEqual(await transcript("a"), ["aAbBaAbBaAbB"]);
  assert.deepEqual(await transcript("b"), ["bBaAbBaAbBaA"]);
});

test("a build that fails leaves all turns to the other", async () => {
  assert.deepEqual(await transcript("a", 1), ["aAbBbBbB", "a"]);
  for (const first of ["a", "b"]) assert.deepEqual(await transcript(first, -1), ["bBbBbB", "a"]);
});

test("a burst has up to eight turns, each with at least five requests of every client", () => {
  assert.deepEqual([turnLength(9, 1), turnLength(10, 1), turnLength(800, 1)], [9, 5, 100]);
  assert.deepEqual([turnLength(600, 64), turnLength(1000, 64), turnLength(4000, 64)], [600, 334, 500]);
});
