/** One short round of `npm run program -- system/maintenance`, with a fixed seed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runRound } from "./round.ts";
import { STEP_KIND_COUNT } from "./steps.ts";

const SEED = 1;

test("no acknowledged write is lost while members are maintained, killed and replaced", async () => {
  const lines: string[] = [];
  const { actions, failure } = await runRound({
    seed: SEED,
    steps: STEP_KIND_COUNT,
    log: (text) => void lines.push(text),
  });
  assert.ok(failure === null, [...lines, failure].join("\n"));
  for (const [action, count] of Object.entries(actions)) assert.ok(count > 0, `${action} never ran`);
});
