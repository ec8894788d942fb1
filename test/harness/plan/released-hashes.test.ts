/** Bisections and suites store a hash of the parsed plan. A new default must not change what 8f0eb037 stored. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { questionHashes } from "../../../src/harness/reproduce/bisect/bisect.ts";
import { digestOf } from "../../../src/harness/suite/run/digest.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const WRITTEN = {
  name: "p",
  leases: { count: 2, ttl: "9s", keepAliveEvery: "1s" },
  phases: [{ name: "p", open: { ratePerSecond: 10 }, duration: "5s", mix: { put: 1 } }],
  apps: [
    { name: "default", command: ["app"], leads: { from: "leading" } },
    { name: "fixed", command: ["app"], leads: { from: "leading", within: "30s" } },
  ],
};
const TARGET_FILE = {
  name: "own",
  roles: [{ name: "store", command: ["etcd", "--listen-client-urls={client}", "--election-timeout=500"] }],
};

function planOf(written) {
  return parsePlan(JSON.stringify(written), "p", () => 1, BUILT_IN);
}

test("a bisection asks the question that its record holds", () => {
  const options = { question: { failure: null }, plan: planOf(WRITTEN), good: { kind: "ts" }, registry: BUILT_IN };
  assert.equal(
    questionHashes("a", "b", options)[0],
    "ac9127cfbc24cbe79ad3a9a0cc99af349596a6311d07544285f060a3678e54ac",
  );
});

test("a suite keeps its digest", (t) => {
  const target = join(temporaryDirectory(t), "target.yaml");
  writeFileSync(target, JSON.stringify(TARGET_FILE));
  const entries = [{ target: "own", registry: BUILT_IN, plan: planOf({ ...WRITTEN, target }) }];
  const known = [{ target: "own", plan: "p", check: "lease" }];
  assert.equal(digestOf({ entries, known }), "0a883feb0880decf");
});
