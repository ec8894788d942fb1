/** The profiled pair runs unless the command is interrupted, and cannot fail a comparison. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { diagnoseAfter } from "../../../../src/harness/bench/compare/diagnose.ts";
import { RunError } from "../../../../src/harness/run/error.ts";
import { Series, type SeriesContext } from "../../../../src/harness/run/series/series.ts";

async function notesOf(interruption: { by: string | null }, pair = (): void => {}): Promise<string> {
  const context = { interruption, progress: { status: () => {} }, nowMs: () => 0, spareCores: () => 0 };
  const series = new Series(context as unknown as SeriesContext, { budgetMs: 0 });
  const { notes } = await diagnoseAfter(series, async () => {
    pair();
    return { server: null, notes: ["ran"] };
  });
  return notes.join();
}

test("the pair starts although the budget is spent, but not after an interrupt", async () => {
  assert.equal(await notesOf({ by: null }), "ran");
  assert.match(await notesOf({ by: "SIGINT" }), /was interrupted$/);
});

test("an error or an interrupt in the pair becomes a note", async () => {
  for (const [signal, reason] of [
    [null, "no free port"],
    ["SIGINT", "the command was interrupted"],
  ] as const) {
    const interruption: { by: string | null } = { by: null };
    const notes = await notesOf(interruption, () => {
      interruption.by = signal;
      throw new RunError("no free port", "environment");
    });
    assert.equal(notes, `No pair was profiled: ${reason}`);
  }
});
