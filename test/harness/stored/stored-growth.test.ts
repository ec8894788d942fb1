/** Measurements that a run of `soak` on Go etcd stored, with their series shortened. Never regenerate them. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { readSamples, readServer } from "../../../src/harness/stored/run-files.ts";

const FOLDER = "test/harness/stored/stored-growth";
const stored = (file: string) => JSON.parse(readFileSync(`${FOLDER}/${file}`, "utf8"));

test("stored slopes, and the readings behind them, open whole", () => {
  const { growth = [] } = readSamples(FOLDER);
  assert.deepEqual(growth, stored("samples.json").growth);
  assert.deepEqual(readServer(FOLDER), stored("server.json"));
});
