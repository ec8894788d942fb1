/**
 * Tests the truncated history of a killed run: the recorded part is checked, and the missing part causes no false
 * positive.
 */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { HistoryCursor } from "../../../src/harness/history/cursor.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import type { OperationRecord } from "../../../src/harness/model/history.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../src/harness/run/layouts.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { type Simulated, simulate } from "../checks/simulated.ts";

const folder = temporaryFolder();

const SHAPE = { operations: 200, keys: 4, clients: 6, members: 3, watchers: 3, unknown: 5, serializable: 40 };

/** Returns the history lines that a run would have written for the simulated records. */
function linesOf({ header, operations: records, watchEvents, watchers }: Simulated): string[] {
  const operations = Operations.of(records);
  const events = WatchEvents.of(
    [...watchEvents].sort((a, b) => a.atNs - b.atNs),
    operations.texts,
  );
  const watcherRecords = [...watchers].sort((a, b) => a.atNs - b.atNs);
  const cursor = new HistoryCursor({
    operations,
    watchEvents: events,
    watchers: watcherRecords,
    leases: [],
    otherRecords: [],
    reserved: [],
  });
  return [header, ...cursor.take()].map((record) => `${JSON.stringify(record)}\n`);
}

async function checkTruncatedAt(lines: readonly string[], line: number): Promise<readonly [number, string]> {
  const next = lines[line] as string;
  writeFileSync(join(folder, "history.jsonl"), lines.slice(0, line).join("") + next.slice(0, next.length / 2));
  const { exitCode, headline } = await checkRunFolder(folder, BUILT_IN);
  return [exitCode, headline];
}

test("a correct history truncated anywhere is inconclusive and reported as truncated", async () => {
  for (let seed = 0; seed < 60; seed++) {
    const prng = new Prng(seed);
    const lines = linesOf(simulate(prng, { ...SHAPE, writes: 50 }));
    const some = lines.length >> 2;
    const [exitCode, headline] = await checkTruncatedAt(lines, some + prng.below(lines.length - some));
    assert.equal(exitCode, 3, `seed ${seed}: ${headline}`);
    assert.match(headline, /truncated after line \d+/);
  }
});

test("a violation before the truncation is detected", async () => {
  const correct = simulate(new Prng(1), { ...SHAPE, writes: 50 });
  const seen = correct.operations.findIndex(
    ({ outcome }) => outcome.kind === "ok" && outcome.response.kind === "get" && outcome.response.kv !== null,
  );
  const { outcome, ...read } = correct.operations[seen] as OperationRecord;
  assert.ok(outcome.kind === "ok" && outcome.response.kind === "get" && outcome.response.kv !== null);
  const kv = { ...outcome.response.kv, value: "phantom" };
  const wrong = { ...read, outcome: { kind: "ok", response: { ...outcome.response, kv } } } as const;
  const lines = linesOf({ ...correct, operations: correct.operations.with(seen, wrong) });
  const [exitCode, headline] = await checkTruncatedAt(lines, lines.length - 20);
  assert.equal(exitCode, 2, headline);
});
