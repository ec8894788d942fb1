/** Continues a history that release 4c182dc0 wrote: six good suite runs, then three that confirm a regression. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { evidenceOf } from "../../../src/harness/model/outcome.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import type { Suite } from "../../../src/harness/suite/suite.ts";
import { slowTest } from "../../support/effort.ts";
import type { FakeSuiteRunner } from "./fake-runner.ts";
import { RELEASED, SUITE, withHistory } from "./released-history.ts";

const METRIC = { name: "put.steady.p50", unit: "ns", better: "lower", revision: 2, path: "direct" } as const;
/** The suite lists these too, and cannot pass unless a run measures them. */
const STEADY_METRICS = [
  { name: "request.steady.cpu", unit: "ns", better: "lower", path: "direct", value: 1.5e6 },
  { name: "put.steady.errors", unit: "share", better: "lower", value: 0 },
] as const;

function suiteWith(fake: FakeSuiteRunner, more = ""): Promise<Suite> {
  const file = join(fake.reports, "suite.yaml");
  writeFileSync(file, readFileSync(SUITE, "utf8") + more);
  writeFileSync(join(fake.reports, "calm.yaml"), readFileSync(join(RELEASED, "calm.yaml")));
  return loadSuite(file, { registry: BUILT_IN, target: ["ts"] });
}

async function exitCodes(
  fake: FakeSuiteRunner,
  suite: Suite,
  valuesMs: readonly number[],
  method = {},
): Promise<string> {
  let codes = "";
  for (const ms of valuesMs)
    codes += (
      await fake.run(suite, () => ({ figures: [{ ...METRIC, ...method, value: ms * 1e6 }, ...STEADY_METRICS] }))
    ).exitCode;
  return codes;
}

function dashboardOf({ reports }: FakeSuiteRunner): string {
  return readFileSync(join(reports, "index.html"), "utf8");
}

test("the first suite run under the new method says why each series starts again, and that its regression is open", async (t) => {
  const fake = withHistory(t);
  const figures = [{ ...METRIC, value: 200e6 }, ...STEADY_METRICS];
  const { outcome } = await fake.run(await suiteWith(fake), () => ({ figures }));
  const text = evidenceOf(outcome)
    .map(({ summary }) => summary)
    .join("\n");
  assert.match(
    text,
    /may have regressed: median put latency in steady .* it was open when the method of measurement changed/,
  );
  assert.match(text, /p50 of calm.yaml: the plan now runs without proxies, and latencies no longer include/);
  assert.match(text, /cpu of calm.yaml: the plan now runs without proxies, so it starts a new series/);
  assert.match(dashboardOf(fake), /1 unresolved regression</);
});

test("the dashboard marks the new method, and does not call its lower level an improvement", async (t) => {
  const fake = withHistory(t, 6);
  assert.equal(await exitCodes(fake, await suiteWith(fake), Array(8).fill(0.2)), "00000000");
  assert.match(dashboardOf(fake), /<span[^>]*>the plan now runs without proxies/);
  assert.match(dashboardOf(fake), /No change points/);
});

slowTest("a fix under the new method closes the regression for good, and a relapse is a new one", async (t) => {
  const fake = withHistory(t);
  const suite = await suiteWith(fake);
  assert.equal(await exitCodes(fake, suite, [200, 200, 200, 5, 5, 5]), "333330");
  assert.equal(await exitCodes(fake, suite, [6], { path: undefined }), "0");
  assert.equal(await exitCodes(fake, suite, [200, 200, 200]), "001");
});

slowTest("so does a fix that follows the new method's first value", async (t) => {
  const fake = withHistory(t);
  assert.equal(await exitCodes(fake, await suiteWith(fake), [200, 5, 5, 5, 5]), "33300");
});

slowTest(
  "neither the method's own gain nor a return to the regressed level closes it, but accepting does",
  async (t) => {
    for (const valuesMs of [
      [5, 5, 5, 5, 5, 5],
      [7, 2, 2, 2, 2, 2],
      [9000, 9000, 9000, 200, 200, 200],
    ]) {
      const fake = withHistory(t);
      assert.equal(await exitCodes(fake, await suiteWith(fake), valuesMs), "333333");
      const accepting = await suiteWith(fake, "accepted: [{ metric: put.steady.p50, since: 2020-12-30T13:48:11Z }]");
      assert.equal(await exitCodes(fake, accepting, [5]), "0");
    }
  },
);
