/** `faultline compare --plan costs` where the result does not depend on a measurement. The tier `gate` has the rest. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { caseSubject } from "../../../src/harness/bench/costs/problems.ts";
import { unavailable } from "../../../src/harness/model/failure.ts";
import { assertShows } from "../../support/shown.ts";
import { flawedBuild, start } from "./tiny-costs.ts";

test("a call that only the new build refuses fails, and the later cases are still measured", async () => {
  const build = flawedBuild(
    "refusing",
    `deleteRange: (request, caller) =>
    request.rangeEnd.length > 0 ? Promise.reject(new GrpcError(3, "too wide")) : real.deleteRange(request, caller)`,
  );
  const cases = "delete-range, keepalive, hash, concurrent-put";
  const { code, comparison } = await start("refusing", build, cases).ended;
  assert.equal(code, 1);
  assert.deepEqual(comparison.outcome.reasons[0].failures, [unavailable("delete-range")]);
  assertShows(comparison.headline, "refusing", "too wide");
  const [{ b }] = comparison.pairs;
  for (const metric of ["keepalive.cpu", "concurrent-put.commits", "hash.keepalive-latency", "hash.watch-latency"])
    assert.ok(b[`cost.${metric}`] > 0, metric);
  // Concurrent puts are logged once each, and share their syncs.
  const walBytes = b["cost.concurrent-put.wal-bytes"];
  assert.ok(walBytes > 1000 && walBytes < 1300 && b["cost.concurrent-put.syncs"] < 1, JSON.stringify(b));
});

test("a build that saves work with a wrong response has a violation", async () => {
  const build = flawedBuild("lazy", "range: (request, caller) => real.range({ ...request, sortOrder: 0 }, caller)");
  const { code, comparison } = await start("lazy", build, "page-descending").ended;
  assert.equal(code, 2);
  const [{ kind, subject }] = comparison.outcome.reasons;
  assert.deepEqual([kind, subject], ["violation", caseSubject({ name: "page-descending" })]);
  assertShows(comparison.headline, "lazy", "order");
});

test("a crash fails the comparison, and its logs stay", async () => {
  const build = flawedBuild("crashing", "compact: () => process.exit(2)");
  const { code, comparison } = await start("crashing", build, "compaction").ended;
  const [{ kind, details }] = comparison.outcome.reasons;
  assert.deepEqual([code, kind, comparison.pairs.length], [1, "crash", 1]);
  assert.deepEqual(readdirSync(details[0].replace("logs: ", "")), ["n1.log"]);
});
