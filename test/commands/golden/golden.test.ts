/** Compares each command's outputs with its golden file. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { GOLDEN_NAMES, goldenFile, transcriptOf } from "./transcripts.ts";

for (const name of GOLDEN_NAMES)
  test(`the outputs match ${goldenFile(name)} (npm run program -- commands/golden/transcripts renews it)`, async () => {
    assert.deepEqual((await transcriptOf(name)).split("\n"), readFileSync(goldenFile(name), "utf8").split("\n"));
  });
