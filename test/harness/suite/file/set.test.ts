/** `set` in a suite's entries reaches the runs, and changes the identity of their series. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import type { Entry } from "../../../../src/harness/suite/entry.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { digestOf } from "../../../../src/harness/suite/run/digest.ts";
import { argumentsOf } from "../../../../src/harness/suite/run/run-arguments.ts";

async function suiteWith(set: string) {
  const text = `{ name: s, budget: 5m, mustFail: null, plans: [{ plan: short, set: { ${set} } }] }`;
  const suite = await loadSuite("-", { registry: BUILT_IN }, text);
  const entry = suite.entries[0] as Entry;
  const words = argumentsOf({ part: "plans", entry, target: "ts" }, suite, 1);
  return { words: words.join(" "), identity: [entry.fingerprint.id, digestOf(suite)] };
}

test("an entry's settings are passed to its runs, and start a new series", async () => {
  const [plain, changed] = [await suiteWith(""), await suiteWith("flags.election-timeout: 500, keys: { count: 8 }")];
  assert.equal(
    changed.words,
    "run short --target ts --set flags.election-timeout=500 --set keys={ count: 8 } --seed 1",
  );
  for (const [i, id] of plain.identity.entries()) assert.notEqual(changed.identity[i], id);
  assert.deepEqual((await suiteWith("members: 3")).identity, plain.identity);
});

test("a hunt takes settings for its plan", async () => {
  const load = (hunt: string) =>
    loadSuite("-", { registry: BUILT_IN }, `{ name: s, budget: 1h, mustFail: null, hunts: [{ ${hunt} }] }`);
  const suite = await load("plan: short, set: { members: 5 }");
  const words = argumentsOf({ part: "hunts", entry: suite.entries[0] as Entry, target: "ts" }, suite, 1);
  assert.equal(words.join(" "), "hunt --target ts --plan short --budget 15m --set members=5 --seed 1");
  await assert.rejects(load("set: { members: 5 }"), /hunts\.0\.set: requires `plan`$/);
});

test("an entry's settings are validated, and need consent, before the suite starts", async () => {
  await assert.rejects(suiteWith("members: 9"), /plans.0: members=9: must be at most 7$/);
  await assert.rejects(suiteWith("env.LD_PRELOAD: x.so"), /add --trust$/);
  await assert.rejects(suiteWith("target: etcd"), /cannot set target/);
});
