/** Which targets the nightly suite compares with `--against`, and what is foreseen about a comparison's limits. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { sum } from "../../../../src/base/sum.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { withOnly } from "../../../../src/harness/suite/file/partial.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { expectedMs } from "../../../../src/harness/suite/schedule.ts";
import { suiteWarnings } from "../../../../src/harness/suite/start/warnings.ts";
import { slowTest } from "../../../support/effort.ts";
import { suiteOf } from "../fake-runner.ts";

const SHIPPED = parse(readFileSync("workloads/nightly.yaml", "utf8"));
/** The shipped targets and comparison. Its other plans would take seconds to load. */
const COMPARING = JSON.stringify({ ...SHIPPED, plans: ["steady"], search: [], known: [] });
const nightly = (against: string | null = null, targets: string[] | null = null) =>
  suiteOf(COMPARING, { targets, against });
const HEAD = "name: own\nbudget: 1h\nmustFail: null\n";

test("the nightly suite compares the targets of the previous build's store, and none without one", async () => {
  const compared = async (against?: string) =>
    (await nightly(against)).entries.filter(({ part }) => part === "compare").map(({ target }) => target);
  assert.deepEqual(await compared(), []);
  assert.deepEqual(await compared("ts=last"), ["ts", "ts"]);
  assert.deepEqual(await compared("mutant:slower"), ["ts", "ts"]);
  assert.deepEqual(await compared("etcd@3.7.0"), ["etcd", "etcd@3.7.3", "etcd", "etcd@3.7.3"]);
  await assert.rejects(nightly("etcd", ["ts"]), /no target is a build of the same store as etcd/);
  await assert.rejects(async () => withOnly(await nightly(), ["compare paired"]), /needs --against/);
});

slowTest("with one target, the paired nightly suite fits its budget", async () => {
  const suite = await loadSuite("nightly", { registry: BUILT_IN, against: "ts=last", target: ["ts"] });
  const required = suite.entries.filter(({ isOptional }) => !isOptional);
  assert.ok(sum(required.map((entry) => expectedMs(entry, []))) < suite.budgetMs - 180_000);
  assert.deepEqual(suiteWarnings(suite), []);
});

test("an entry that is left out is still validated, and cannot be a target's only one", async () => {
  const entry = (limit: string) => `compare: [{ plan: paired, skipWithoutAgainst: true, limits: [${limit}] }]\n`;
  await assert.rejects(suiteOf(`${HEAD}plans: [steady]\n${entry("lits.steady.p50 2x")}`), /did you mean list/);
  await assert.rejects(suiteOf(HEAD + entry("")), /leaves no entry for ts/);
  await suiteOf(`${HEAD}plans: [steady]\n${entry("")}known: [{ target: ts, plan: compare paired, crash: panic }]`);
  await assert.rejects(suiteOf(`${HEAD}plans: [steady]\ncompare: [paired]`), /requires the previous build/);
});

test("a limit that the budget's pairs or a run's samples can never fail gets a warning", async () => {
  const warnings = async (budget: string, limits: readonly string[]) =>
    suiteWarnings(
      await suiteOf(`${HEAD}against: ts\ncompare: [{ plan: paired, budget: ${budget}, limits: [${limits}] }]`),
    ).join("\n");
  const limits = ["list", "list-unpaged", "grant", "keepalive"].map((name) => `${name}.steady.p50 +50%`);
  assert.match(await warnings("8m", limits), /10 pairs can never fail request\.steady\.cpu \+5%, list.* budget of 15m/);
  assert.equal(await warnings("8m", limits.slice(1)), "");
  assert.equal(await warnings("15m", limits), "");
  assert.equal(
    await warnings("15m", ["put.steady.p99 +10%", "list.steady.p95 2x"]),
    `compare paired: each run measures the phase "steady" for 60 s, and not for the plan's 20 s`,
  );
  assert.match(await warnings("15m", ["list.steady.p99 2x"]), /list\.steady\.p99 2x can neither fail nor pass/);
});

test("a suite needs more than its comparison's budget", async () => {
  const suite = await suiteOf(`${HEAD}against: ts\ncompare: [paired]`);
  assert.match(suiteWarnings({ ...suite, budgetMs: 15 * 60_000 }).join(), /cannot pass.* at least --budget 16m$/);
  assert.deepEqual(suiteWarnings({ ...suite, budgetMs: 16 * 60_000 }), []);
});

test("an acceptance that names a comparison's plan is told the entry's name", async () => {
  const text = `${HEAD}against: ts\ncompare: [paired]\naccepted: [{ plan: paired, since: 2026-01-01 }]`;
  await assert.rejects(suiteOf(text), /did you mean compare paired\?/);
});
