/**
 * The results of every release keep their verdicts and typed fields. read-results.jsonl has what release 0.9.0 read
 * from each fixture, with the sentences that it displayed. Never regenerate it.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { RELEASED_RESULTS } from "./released-results.ts";

const lines = readFileSync("test/harness/stored/19cfc540/read-results.jsonl", "utf8").trimEnd().split("\n");

for (const { folder, facts } of lines.map((line) => JSON.parse(line)))
  test(`${folder} says what it said in 0.9.0`, async () => {
    assert.deepEqual(JSON.parse(JSON.stringify(await RELEASED_RESULTS[folder]())), facts);
  });
