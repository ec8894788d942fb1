/** A short run of the rounds that `npm run test:maintenance` plays for as long as one likes; always the same. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { playRound } from "./round.ts";
import { CHAPTERS } from "./steps.ts";

const SEED = 1;

test("members that are maintained, killed and replaced hold all that was acknowledged", async () => {
  const said: string[] = [];
  const { deeds, failure } = await playRound({ seed: SEED, moments: CHAPTERS, say: (text) => void said.push(text) });
  assert.ok(failure === null, [...said, failure].join("\n"));
  for (const [deed, count] of Object.entries(deeds)) assert.ok(count > 0, `${deed}: never`);
});
