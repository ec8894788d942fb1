/** Compatibility: a stored run with a preload and with metrics by member keeps its values and its verdict. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../src/harness/run/layouts.ts";
import { readEvents, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../../harness/cluster/support.ts";

const STORED = "test/harness/report/preloaded-run";

test("a stored run keeps its preload, hit rate, store size and metrics by member", () => {
  assert.equal(readEvents(STORED).find((event) => event.kind === "preloaded")?.keys, 8);
  const values = new Map(metricsOf(readSamples(STORED), readVerdict(STORED)).map(({ name, value }) => [name, value]));
  assert.equal(values.get("request.steady.hit-rate"), 1);
  assert.equal(values.get("member.steady.db-size"), 32_768);
  assert.equal(values.get("put@n2.steady.errors"), 0);
  assert.equal(values.get("get-serializable@n2.steady.outdated"), 0);
});

test("checking it again covers the 8 preloaded writes and the 19 of the load", async (t) => {
  const folder = temporaryDirectory(t);
  cpSync(STORED, folder, { recursive: true });
  const { exitCode, checks } = await checkRunFolder(folder, BUILT_IN);
  assert.equal(exitCode, 0);
  assert.match(checks.find(({ check }) => check === "converged")?.summary ?? "", /^27 acknowledged writes/);
});
