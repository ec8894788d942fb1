/** The mutant `slower` adds a tenth to the CPU time of a simulated process. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slower } from "../../src/mutants/slower.ts";

for (const [situation, otherThreadsMicros, pauseMicros] of [
  ["alone on the host", 0, 0],
  ["while its other threads work", 500, 0],
  ["while it is preempted", 500, 4000],
] as const)
  test(`slower burns 10 % ${situation}`, () => {
    const micros = { clock: 0, useful: 0, wasted: 0 };
    const read = (): typeof micros => {
      micros.clock++;
      micros.wasted++;
      if (micros.wasted % 1000 === 0) {
        micros.useful += otherThreadsMicros;
        micros.clock += pauseMicros;
      }
      return micros;
    };
    const serve = (): void => {
      micros.clock += 1000;
      micros.useful += 1000;
    };
    const hooks = slower(
      () => read().useful + micros.wasted,
      () => read().clock,
    );
    const requests = hooks.requests({ range: serve, put: serve, deleteRange: serve, txn: serve, compact: serve });
    for (let i = 0; i < 1000; i++) requests.range();
    const share = micros.wasted / micros.useful;
    assert.ok(Math.abs(share - 0.1) < 0.003, String(share));
  });
