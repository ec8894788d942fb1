/** `suite --proxy` reaches the plan and the command of every kind of run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { digestOf } from "../../../src/harness/suite/run/digest.ts";
import { argumentsOf } from "../../../src/harness/suite/run/run-arguments.ts";
import { jobsOf } from "../../../src/harness/suite/schedule.ts";

const SUITE = `
name: own
budget: 2h
reference: etcd@3.7.5
against: ts
conformance: true
plans: [{ plan: steady, set: { proxy: embedded } }]
compare: [steady]
upgrades: [upgrade]
search: [quickstart]
hunts: [{ budget: 5m }]
`;

const suiteWith = (proxy?: string, text = SUITE) => loadSuite("-", { registry: BUILT_IN, proxy }, text);

test("every run gets the proxy, in place of its own", async () => {
  const suite = await suiteWith("toxiproxy");
  const lines = jobsOf(suite, []).map((job) => argumentsOf(job, suite, 1).join(" "));
  const commands = new Set(lines.map((line) => line.split(" ")[0]));
  assert.deepEqual([...commands].sort(), ["compare", "conformance", "hunt", "run"]);
  for (const line of lines) assert.match(line, /^(?!.*proxy=).* --proxy toxiproxy\b/);
  for (const { name, plan } of suite.entries) assert.equal(plan.proxy, "toxiproxy", name);
  // A suite run is resumed only with the same digest.
  assert.notEqual(digestOf(suite), digestOf(await suiteWith()));
});

test("a fault that the proxy cannot inject is refused before the suite starts", async () => {
  const faults = [{ "packet-loss": { between: "members", percent: 1 }, phase: "steady", at: "1s", duration: "2s" }];
  const text = JSON.stringify({ name: "own", budget: "1h", plans: [{ plan: "steady", set: { faults } }] });
  await suiteWith("embedded", text);
  await assert.rejects(suiteWith("toxiproxy", text), /Shopify's Toxiproxy cannot inject it/);
});
