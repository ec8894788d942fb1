/** The profiled pair keeps to the budget and to interrupts, and cannot fail a comparison. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { diagnoseWithin } from "../../../../src/harness/bench/compare/diagnose.ts";
import { RunError } from "../../../../src/harness/run/error.ts";
import { Series, type SeriesContext } from "../../../../src/harness/run/series/series.ts";

const PAIR_MS = 30_000;

async function notesOf(budgetMs: number, interruption: { by: string | null }, pair = (): void => {}): Promise<string> {
  const context = { interruption, progress: { status: () => {} }, nowMs: () => 0, spareCores: () => 0 };
  const series = new Series(context as unknown as SeriesContext, { budgetMs });
  const { notes } = await diagnoseWithin(series, PAIR_MS, async () => {
    pair();
    return { server: null, notes: ["ran"] };
  });
  return notes.join();
}

test("the pair starts only if it fits into the budget, and not after an interrupt", async () => {
  assert.equal(await notesOf(2 * PAIR_MS, { by: null }), "ran");
  assert.match(await notesOf(PAIR_MS, { by: null }), /too little of the budget was left/);
  assert.match(await notesOf(2 * PAIR_MS, { by: "SIGINT" }), /was interrupted$/);
});

test("an error or an interrupt in the pair becomes a note", async () => {
  for (const [signal, reason] of [
    [null, "no free port"],
    ["SIGINT", "the command was interrupted"],
  ] as const) {
    const interruption: { by: string | null } = { by: null };
    const notes = await notesOf(2 * PAIR_MS, interruption, () => {
      interruption.by = signal;
      throw new RunError("no free port", "environment");
    });
    assert.equal(notes, `No pair was profiled: ${reason}`);
  }
});
