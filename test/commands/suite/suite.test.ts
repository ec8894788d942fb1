/** Loading and validating suite files. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { CommandError } from "../../../src/commands/shared/exit.ts";
import { PlanError } from "../../../src/harness/plan/error.ts";
import { shippedSuites } from "../../../src/harness/plan/shipped.ts";
import { BUILT_IN as registry } from "../../../src/harness/registry.ts";
import { suiteJsonSchema } from "../../../src/harness/suite/file/schema.ts";
import { type LoadSuiteOptions, loadSuite } from "../../../src/harness/suite/load.ts";
import type { Suite } from "../../../src/harness/suite/suite.ts";
import { slowTest } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";

const folder = temporaryFolder();

async function errorOf(text: string, options: Partial<LoadSuiteOptions> = {}): Promise<string> {
  const file = join(folder, "own.yaml");
  writeFileSync(file, text);
  try {
    await loadSuite(file, { registry, ...options });
  } catch (error) {
    assert.ok(error instanceof CommandError || error instanceof PlanError, String(error));
    return error.message.replaceAll(`${file}:`, "");
  }
  return assert.fail("the suite was accepted");
}

slowTest("every shipped suite loads", async () => {
  const suites = await Promise.all(
    shippedSuites().map(({ name }) => loadSuite(name, name === "release" ? { registry, against: "ts" } : { registry })),
  );
  assert.deepEqual(suites.map(({ name }) => name).sort(), ["nightly", "pull-request", "release"]);
});

test("a suite that cannot run, or would check nothing, is rejected with the position of the error", async () => {
  const head = "name: own\nbudget: 5m\n";
  assert.equal(await errorOf(head), "1:1 suite: nothing to run: list plans under `plans` or `search`");
  assert.equal(await errorOf(`${head}plan: [steady]\n`), "3:1 plan: unknown setting; did you mean plans?");
  assert.equal(await errorOf("name: own\nbudget: [5m]\n"), '2:1 budget: expected a duration such as 5s, got ["5m"]');
  assert.match(await errorOf(`${head}plans: [stedy]\n`), /^3:9 plans\.0: stedy: no such plan; did you mean steady/);
  assert.match(await errorOf(`${head}plans: [steady, steady]\n`), /^3:17 plans\.1: steady is listed twice/);
  assert.match(
    await errorOf(`${head}plans: [{ plan: steady, targets: [etc] }]\n`),
    /^3:\d+ plans\.0\.targets\.0: .*target/,
  );
  assert.match(
    await errorOf(`${head}plans: [steady]\nthresholds: [put.stedy.p99 < 5ms]\n`),
    /^4:14 thresholds\.0: unknown metric "put\.stedy\.p99"; did you mean put\.steady\.p99/,
  );
  assert.match(
    await errorOf(`${head}plans: [steady]\nmetrics: [put.stedy.p99]\n`),
    /^4:11 metrics\.0: .* did you mean put\.steady\.p99/,
  );
  assert.match(
    await errorOf(`${head}plans: [steady]\nknown: [{ target: ts, plan: steady, check: lease }]\n`),
    /^4:\d+ known\.0\.check: "lease" is not a check of that plan/,
  );
  assert.match(await errorOf(`${head}upgrades: [upgrade]\n`), /^3:1 upgrades: requires the previous build/);
  assert.match(await errorOf(`${head}plans: [steady]\n`, { against: "ts" }), /--against would have no effect/);
  assert.match(
    await errorOf(`${head}upgrades: [steady]\n`, { against: "ts" }),
    /requires a plan with an upgrade fault/,
  );
  assert.match(await errorOf(`${head}reference: ts\nplans: [steady]\n`), /^3:1 reference: expected a build that never/);
});

test("known failures, accepted regressions and baseline thresholds that can match nothing are rejected", async () => {
  const head = "name: own\nbudget: 5m\nplans: [steady]\n";
  const known = (fields: string): string => `known: [{ target: ts, plan: steady, ${fields} }]`;
  for (const [line, message] of [
    [known("issue: 1"), /known\.0: specify either the `check` that fails or a `crash` signature/],
    [known("check: watch, crash: panic"), /specify either/],
    [known("crash: ' '"), /known\.0\.crash/],
    [known("check: watch, rule: reliable"), /"reliable" is not a rule of the check watch; did you mean Reliable/],
    [known("check: linearizable, rule: Reliable"), /is not a rule of the check linearizable/],
    ["accepted: [{ since: 18.12.2026 }]", /accepted\.0\.since: "18\.12\.2026" is not a time/],
    ["accepted: [{ since: 2026-12-18T02:00:00 }]", /is not a time/],
    ["accepted: [{ since: 2026-12-18, plan: stedy }]", /did you mean steady/],
    ["accepted: [{ since: 2026-12-18, metric: put.stedy.p99 }]", /did you mean put\.steady\.p99/],
    ["thresholds: [put.steady.p99 < baseline + 10]", /expected, for example, put\.steady\.p99 < baseline \+ 10%/],
    ["thresholds: [put.steady.p99 > baseline - 100%]", /is not a threshold/],
    ["thresholds: [put.stedy.p99 < baseline + 10%]", /did you mean put\.steady\.p99/],
    ["search: [{ plan: short, thresholds: [put.steady.p99 < baseline] }]", /a search has no baseline/],
  ] as const)
    assert.match(await errorOf(`${head}${line}\n`), message);
});

test("the time of an accepted regression may be written as YAML and `date` write it", async () => {
  const times = ["2026-12-18T02:00:00Z", "2026-12-18 02:00:00Z", "2026-12-18 07:30:00 +0530"];
  const file = join(folder, "times.yaml");
  const accepted = times.map((since) => `  - since: ${since}\n`).join("");
  writeFileSync(file, `name: own\nbudget: 5m\nplans: [steady]\naccepted:\n${accepted}`);
  const read = (await loadSuite(file, { registry })).accepted.map(({ since }) => Date.parse(since));
  assert.deepEqual(read, new Array(3).fill(Date.UTC(2026, 11, 18, 2)));
});

test("at most 30 metrics are tracked over all plans", async () => {
  const plans = ["steady", "reads", "short", "quickstart"].map((plan) => `  - ${plan}\n`).join("");
  const metrics = ["put", "get-linearizable", "get-serializable"].flatMap((one) =>
    ["p50", "p99", "throughput"].map((measure) => `${one}.steady.${measure}`),
  );
  const text = `name: own\nbudget: 5m\nplans:\n${plans}metrics: [${metrics.join(", ")}]\n`;
  assert.match(await errorOf(text), /metrics: 36 metrics over all plans, but at most 30 can be tracked/);
});

test("older spellings of keys mean the same as the standard ones, but cannot be mixed with them", async () => {
  const head = "name: own\nbudget: 5m\n";
  const load = (metrics: string, keep: string): Promise<Suite> => {
    const file = join(folder, "spelling.yaml");
    const plans = `plans: [{ plan: steady, ${metrics}: [put.steady.p99] }]`;
    writeFileSync(file, `${head}${plans}\n${metrics}: [put.steady.p50]\nkeep: { ${keep} }\n`);
    return loadSuite(file, { registry });
  };
  const standard = await load("metrics", "suiteRuns: 7, failuresPerKind: 2");
  assert.deepEqual(await load("figures", "nights: 7, failedOfAKind: 2"), standard);
  assert.deepEqual(standard.keep, { suiteRuns: 7, failuresPerKind: 2, totalBytes: 1e10 });
  assert.deepEqual(standard.entries.at(-1)?.metrics, ["put.steady.p99", "put.steady.p50"]);
  for (const [lines, message] of [
    ["plans: [steady]\nmetrics: []\nfigures: []", /^5:1 figures: an older spelling of metrics/],
    ["plans: [{ plan: steady, metrics: [], figures: [] }]", /plans\.0\.figures: an older spelling of metrics/],
    ["plans: [steady]\nkeep: { suiteRuns: 1, nights: 1 }", /keep\.nights: an older spelling of suiteRuns/],
    ["plans: [steady]\nkeep: { failuresPerKind: 1, failedOfAKind: 1 }", /older spelling of failuresPerKind/],
    ["plans: [steady]\nfigures: [put.stedy.p99]", /^4:11 figures\.0: .* did you mean put\.steady\.p99/],
    ["plans: [steady]\nfigurs: []", /figurs: unknown setting; the settings here are name, /],
  ] as const)
    assert.match(await errorOf(`${head}${lines}\n`), message);
  assert.doesNotMatch(JSON.stringify(suiteJsonSchema()), /"(figures|nights|failedOfAKind|promises)"/);
});
