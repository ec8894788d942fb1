import assert from "node:assert/strict";
import { test } from "node:test";
import { askWhetherFixed, type FixedAnswer } from "../../../../src/harness/series/trials/fixed.ts";
import type { Trial } from "../../../../src/harness/series/trials/trial.ts";
import type { Rate } from "../../../../src/harness/stats/binomial.ts";

/** Runs that break what each word says, over and over; "" breaks nothing, "?" shows nothing. */
function runs(...words: readonly string[]): () => Promise<Trial> {
  let made = 0;
  return async () => {
    const word = words[made++ % words.length] as string;
    return { broken: word === "" || word === "?" ? [] : [word], passed: word === "" };
  };
}

function ask(old: () => Promise<Trial>, next: () => Promise<Trial>, was: Rate | null = null): Promise<FixedAnswer> {
  return askWhetherFixed({ old, new: next, failure: null, was, say: () => {} });
}

test("a fix takes as many clean runs as the old build's rate asks for", async () => {
  const answer = await ask(runs("lease", ""), runs("", "?"));
  assert.deepEqual([answer.kind, answer.old, answer.new], ["fixed", { failed: 8, runs: 15 }, { failed: 0, runs: 9 }]);
  assert.match(answer.text, /0 of 9 runs .* below 29 %/);
});

test("known from elsewhere, it has to fail here only once", async () => {
  const answer = await ask(runs("", "", "lease"), runs(""), { failed: 3, runs: 20 });
  assert.deepEqual([answer.kind, answer.old, answer.new], ["fixed", { failed: 1, runs: 3 }, { failed: 0, runs: 70 }]);
});

test("one failure of the new build ends it, whichever promise it breaks", async () => {
  const still = await ask(runs("lease"), runs("", "lease"));
  assert.deepEqual([still.kind, still.new], ["broken", { failed: 1, runs: 2 }]);
  assert.match(still.text, /still fails \(lease\), in run 2/);
  assert.match((await ask(runs("lease"), runs("watch (Ordered)"))).text, /in another way \(watch \(Ordered\)\)/);
});

test("nothing is said where the old build does not fail, or runs decide nothing", async () => {
  assert.equal((await ask(runs(""), runs(""))).kind, "unknown");
  assert.equal((await ask(runs("?"), runs(""))).kind, "unknown");
  assert.equal((await ask(runs("lease"), runs("?"))).kind, "unknown");
});
