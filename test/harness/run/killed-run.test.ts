/** Of a run that was killed its history is left, up to a moment: what it shows until then is judged, and nobody is accused of the rest. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { HistoryCursor } from "../../../src/harness/history/cursor.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import type { OperationRecord } from "../../../src/harness/model/history.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../src/harness/run/evaluate.ts";
import { type Simulated, simulate } from "../checks/simulated.ts";

const folder = mkdtempSync(join(tmpdir(), "faultline-killed-"));
after(() => rmSync(folder, { recursive: true, force: true }));

const SHAPE = { operations: 200, keys: 4, clients: 6, members: 3, watchers: 3, unknown: 5, serializable: 40 };

/** The lines that a run would have written of this. */
function linesOf({ header, operations: records, watchEvents, watchers }: Simulated): string[] {
  const operations = Operations.of(records);
  const events = WatchEvents.of(
    [...watchEvents].sort((a, b) => a.atNs - b.atNs),
    operations.texts,
  );
  const told = [...watchers].sort((a, b) => a.atNs - b.atNs);
  const cursor = new HistoryCursor({ operations, watchEvents: events, watchers: told, leases: [], otherRecords: [] });
  return [header, ...cursor.take()].map((record) => `${JSON.stringify(record)}\n`);
}

async function judgedUpTo(lines: readonly string[], line: number): Promise<readonly [number, string]> {
  const next = lines[line] as string;
  writeFileSync(join(folder, "history.jsonl"), lines.slice(0, line).join("") + next.slice(0, next.length / 2));
  const { exitCode, headline } = await checkRunFolder(folder, BUILT_IN);
  return [exitCode, headline];
}

test("wherever a right history is cut, nothing in it is wrong, and it says that it is cut", async () => {
  for (let seed = 0; seed < 60; seed++) {
    const prng = new Prng(seed);
    const lines = linesOf(simulate(prng, { ...SHAPE, writes: 50 }));
    const some = lines.length >> 2;
    const [exitCode, headline] = await judgedUpTo(lines, some + prng.below(lines.length - some));
    assert.equal(exitCode, 3, `seed ${seed}: ${headline}`);
    assert.match(headline, /truncated after line \d+/);
  }
});

test("what was wrong before the cut is found", async () => {
  const right = simulate(new Prng(1), { ...SHAPE, writes: 50 });
  const seen = right.operations.findIndex(
    ({ outcome }) => outcome.kind === "ok" && outcome.response.kind === "get" && outcome.response.kv !== null,
  );
  const { outcome, ...read } = right.operations[seen] as OperationRecord;
  assert.ok(outcome.kind === "ok" && outcome.response.kind === "get" && outcome.response.kv !== null);
  const kv = { ...outcome.response.kv, value: "phantom" };
  const wrong = { ...read, outcome: { kind: "ok", response: { ...outcome.response, kv } } } as const;
  const lines = linesOf({ ...right, operations: right.operations.with(seen, wrong) });
  const [exitCode, headline] = await judgedUpTo(lines, lines.length - 20);
  assert.equal(exitCode, 2, headline);
});
