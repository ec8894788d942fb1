/** Suites on target files that refuse their plans as written, in logical time. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { suiteListing } from "../../../../src/commands/suite/list.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { FILES_UPGRADE_AS_PROCESSES } from "../../../../src/harness/run/launch/possible.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { argumentsOf } from "../../../../src/harness/suite/run/run-arguments.ts";
import { jobsOf } from "../../../../src/harness/suite/schedule.ts";
import { suiteWarnings } from "../../../../src/harness/suite/start/warnings.ts";
import { slowTest } from "../../../support/effort.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { patternOf } from "../../../support/shown.ts";
import { fakeSuiteRunner } from "../fake-runner.ts";

const FOLDER = temporaryFolder();

function suiteOf(keys: string, options: object = {}) {
  const text = `{ name: own, budget: 1h, mustFail: null, targets: [kine], ${keys} }`;
  return loadSuite("-", { registry: BUILT_IN, ...options }, text);
}

slowTest("the release suite loads for kine, and its list shows what is fitted and skipped", async () => {
  const suite = await loadSuite("release", { registry: BUILT_IN, target: ["kine"], against: "kine" });
  const warnings = suiteWarnings(suite);
  const { text } = suiteListing(suite, warnings);
  assert.match(text, /^upgrade +upgrade, fitted +\d+ s +kine$/m);
  assert.match(text, /^warning: upgrade: fitted to kine: .*concurrency 128 with 8.*phases\.aging\.untilRequests/m);
  assert.match(text, /^locks +plan.* skipped +kine$/m);
  assert.match(text, /^five-members +plan.* skipped +kine$/m);
  assert.match(text, /^warning: soak: fitted to kine: .*the flag snapshot-count/m);
  assert.doesNotMatch(warnings.join("\n"), /cannot run on|always INCONCLUSIVE/);
});

slowTest("in containers, the release suite leaves out the upgrade of a target file, and others refuse it", async () => {
  const file = join(FOLDER, "image.yaml");
  const roles = [{ name: "store", image: "example/store:1", command: ["store", "{client}", "{peer}", "{peers}"] }];
  writeFileSync(file, JSON.stringify({ name: "store", roles }));
  const builds = { target: [file], against: file, runtime: "docker" };
  const warnings = suiteWarnings(await loadSuite("release", { registry: BUILT_IN, ...builds }));
  assert.match(warnings.join("\n"), /^upgrade: .* --runtime process/m);
  await assert.rejects(suiteOf("upgrades: [upgrade-aged]", builds), patternOf(FILES_UPGRADE_AS_PROCESSES));
});

test("each target runs its own fit, which its result reports and its command repeats", async (t) => {
  const suite = await suiteOf("plans: [faults, locks], metrics: [put.run.p50], regressions: warn", {
    target: ["kine", "ts"],
  });
  const fake = fakeSuiteRunner(t);
  const { runs, outcome } = await fake.run(suite, () => ({}));
  assert.deepEqual(
    runs.map(({ plan, target, outcome }) => `${plan} on ${target} ${outcome}`),
    ["faults on kine passed", "faults on ts passed", "locks on kine skipped", "locks on ts passed"],
  );
  assert.equal(fake.ran.length, 3);
  assert.match(runs[0].command, /--target kine .*--set leases=null/);
  assert.deepEqual(runs[0].changes.at(-1), { kind: "metric", name: "put.run.p50", becomes: "update.run.p50" });
  assert.match(outcome.notes.map(({ summary }) => summary).join("\n"), /faults on kine: Fitted the plan: replaced put/);
  assert.deepEqual(
    outcome.reasons.map(({ subject }) => subject),
    ["locks on kine"],
  );
  assert.deepEqual(readSuiteHistory(fake.reports).suiteRuns[0].runs, runs);

  const alone = await fake.run(
    await suiteOf("plans: [faults], metrics: [put.run.p50], regressions: warn", { target: ["ts"] }),
    () => ({}),
  );
  assert.deepEqual(runs[1], { ...alone.runs[0], report: runs[1].report });
});

test("waiver unfit-entry stops at more than half of a target's entries", async (t) => {
  const verdict = async (plans: string, options?: object) => {
    const { outcome } = await fakeSuiteRunner(t).run(await suiteOf(plans, options), () => ({}));
    return [outcome.status, ...outcome.reasons.map(({ cause }) => cause)];
  };
  const refused = ["INCONCLUSIVE", "mostly-skipped"];
  const unfit = (name: string) => `{ plan: partial-partition, name: ${name}, skipIfUnsupported: true }`;
  const mostly = `plans: [objects, ${unfit("a")}, ${unfit("b")}]`;
  assert.deepEqual(await verdict(`plans: [objects, ${unfit("a")}]`), ["PASS"]);
  assert.deepEqual(await verdict(mostly), refused);
  assert.deepEqual(await verdict(mostly, { target: ["ts", "kine"] }), refused);
  assert.deepEqual(
    await verdict(`plans: [${unfit("a")}, { plan: objects, duration: 61m, rate: 1, optional: true }]`),
    refused,
  );
  const warnings = suiteWarnings(await suiteOf(mostly));
  assert.match(warnings.at(-1), /^the suite cannot pass, because 2 of the 3 entries for kine/);
});

test("a threshold or a limit may name what is fitted in, and one on what is replaced moves", async () => {
  const suite = await suiteOf(`against: kine,
    plans: [{ plan: reads, thresholds: [put.run.p50 < 1s, update.run.p50 < 1s, put.run.p50 < baseline + 9%] }],
    compare: [{ plan: steady, budget: 9m, limits: [put.steady.p50 +9%, update.steady.p50 +9%] }]`);
  const [reads, comparison] = suite.entries;
  assert.deepEqual(
    [reads.thresholds, comparison.limits],
    [["update.run.p50 < 1s", "update.run.p50 < baseline + 9%"], ["update.steady.p50 +9%"]],
  );
  const warnings = suiteWarnings(suite).join("\n");
  assert.match(warnings, /put.run.p50 < baseline \+ 9% with update.run.p50 < baseline \+ 9%/);
  assert.match(warnings, /put.steady.p50 \+9% with update.steady.p50 \+9%/);

  const thresholds = join(FOLDER, "thresholds.yaml");
  writeFileSync(thresholds, "- cluster.run.elections < 1");
  await assert.rejects(suiteOf("plans: [reads]", { thresholds }), /no plan has this metric once it is fitted/);
});

slowTest("a typo in an entry stays an error", async () => {
  await assert.rejects(suiteOf("plans: [{ plan: faults, thresholds: [putt.run.p50 < 1s] }]"), /putt/);
  await assert.rejects(suiteOf("plans: [{ plan: faults, set: { faults.0.kill.member: n7 } }]"), /n7/);
  await assert.rejects(suiteOf("plans: [faults], known: [{ target: kine, plan: faults, check: wach }]"), /wach/);
});

test("the previous build decides the fit too, wherever both run the plan", async () => {
  const suite = await suiteOf(
    "against: kine, plans: [{ plan: faults, comparePrevious: true }, reads], compare: [{ plan: steady, budget: 9m }]",
    { target: ["ts"] },
  );
  const isFitted = jobsOf(suite, []).map((job) => argumentsOf(job, suite, 1).includes("--set"));
  assert.deepEqual(isFitted, [true, false, true]);
});

test("another store that promises less gets a warning, also if only a plan compares it with the previous build", async () => {
  const suite = await suiteOf("against: ts, plans: [{ plan: objects, comparePrevious: true }]");
  assert.match(suiteWarnings(suite).join("\n"), /^kine promises less than ts: it gives up the profile etcd/m);
});

test("an entry that asks for another size than the target file has is skipped", async () => {
  const { entries } = await suiteOf("plans: [{ plan: objects, members: 5 }]");
  assert.equal(entries[0].whyUnfit, "it asks for 5 members, and the target file has 1");
});

test("each target has its own plan, so the order of the targets decides nothing", async () => {
  const keys = `plans: [{ plan: objects, thresholds: [update@n3.run.p50 < 1s] }]`;
  for (const target of [
    ["ts", "kine"],
    ["kine", "ts"],
  ]) {
    const suite = await suiteOf(keys, { target });
    const [onTs, onKine] = ["ts", "kine"].map((name) => suite.entries.find((entry) => entry.target === name));
    assert.deepEqual([onTs.plan.members, onTs.thresholds], [3, ["update@n3.run.p50 < 1s"]]);
    assert.deepEqual([onKine.plan.members, onKine.thresholds], [1, []]);
    assert.match(suiteWarnings(suite).join("\n"), /^objects: fitted to kine: left out the threshold update@n3/m);
  }
  await assert.rejects(suiteOf(keys), /update@n3/);
});

test("a known failure may name a check that only a later target has", async () => {
  const keys = "plans: [objects], known: [{ target: ts, plan: objects, check: hashes }]";
  assert.equal((await suiteOf(keys, { target: ["kine", "ts"] })).known.length, 1);
  await assert.rejects(suiteOf(keys, { target: ["kine"] }), /"hashes" is not a check of that plan/);
});

test("in containers an entry loses its optional settings, and without any it is skipped", async () => {
  const interrupt = "faults.1.defragment.interrupt";
  const entryOf = async (runtime?: string, ...optionalSettings: string[]) => {
    const plans = JSON.stringify([{ plan: "interruptions", skipIfUnsupported: true, optionalSettings }]);
    return (await suiteOf(`fitSettings: true, plans: ${plans}`, { target: ["ts"], runtime })).entries[0];
  };
  const fitted = await entryOf("docker", interrupt);
  assert.deepEqual([fitted.whyUnfit, fitted.changes], [undefined, [{ kind: "setting", name: interrupt }]]);
  assert.deepEqual([fitted.set, fitted.plan.faults.length], [[`${interrupt}=null`], 4]);
  assert.deepEqual((await entryOf(undefined, interrupt)).set, []);
  assert.match((await entryOf("docker")).whyUnfit, /`interrupt` must see the members' files/);
  assert.match((await entryOf("docker", "faults.0.name")).whyUnfit, /`interrupt` must see the members' files/);

  const { entries } = await loadSuite("pull-request", { registry: BUILT_IN, runtime: "docker" });
  assert.deepEqual(entries.find(({ name }) => name === "interruptions").changes, fitted.changes);
});

test("the reason for leaving out the upgrade of a target file names the runtime that has it", () => {
  assert.equal(FILES_UPGRADE_AS_PROCESSES, "target files are upgraded only with --runtime process");
});
