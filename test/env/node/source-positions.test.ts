/** Tests the table that translates positions in a bundle to positions in the source. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { encodePositions, positionsFile, sourcePosition } from "../../../src/env/node/source-positions.ts";
import { temporaryFolder } from "../../support/resources.ts";

test("a position takes the last mapping before it on its line, whatever the size of the numbers", (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, "a.bundle.js");
  const sources = Array.from({ length: 200 }, (_, index) => `${index}.ts`);
  const mappings = [
    { line: 1, column: 2, source: 0, sourceLine: 127, sourceColumn: 0 },
    { line: 1, column: 128, source: 199, sourceLine: 16_384, sourceColumn: 70_000 },
    { line: 3, column: 0, source: 128, sourceLine: 0, sourceColumn: 4 },
  ];
  writeFileSync(positionsFile(file), encodePositions(sources, mappings));
  const at = (line, column) => sourcePosition({ file, line, column });
  assert.deepEqual(at(1, 127), { file: join(folder, "0.ts"), line: 127, column: 125 });
  assert.deepEqual(at(1, 128), { file: join(folder, "199.ts"), line: 16_384, column: 70_000 });
  assert.deepEqual(at(3, 1), { file: join(folder, "128.ts"), line: 0, column: 5 });
  for (const line of [0, 1, 2, 4]) assert.deepEqual(at(line, 1), { file, line, column: 1 });
});
