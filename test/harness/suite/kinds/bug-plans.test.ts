/** Which plans of old bugs a suite's search runs, in which order, and what it forgives them. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { suiteListing } from "../../../../src/commands/suite/list.ts";
import { ABOUT_RUN, about } from "../../../../src/harness/model/outcome.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { withOnly } from "../../../../src/harness/suite/file/partial.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { mergeShards } from "../../../../src/harness/suite/result/merge.ts";
import { suiteWarnings } from "../../../../src/harness/suite/start/warnings.ts";
import { fakeSuiteRunner, type ScriptedResult, withOutages } from "../fake-runner.ts";

function suiteWith(bugs: readonly (number | string)[], keys: object = {}) {
  const suite = { name: "own", budget: "10m", mustFail: null, plans: ["steady"], bugs: bugs.map((id) => `etcd-${id}`) };
  return loadSuite("-", { registry: BUILT_IN }, JSON.stringify({ ...suite, ...keys }));
}

/** Runs the plan of a bug that was fixed long ago, which ends like this. */
async function endingIn(t: TestContext, result: ScriptedResult, keys: object = {}) {
  const suite = await suiteWith([11456], keys);
  return await fakeSuiteRunner(t).run(suite, (run) => (run.startsWith("bugs/") ? result : {}));
}

test("bug plans take turns with the search in the order of the seed, also on shards and after a resume", async (t) => {
  const bugs = [11456, 13144, 13172, 13435, 15220, 15271, 15619, 18089, 18667, 20051];
  const suite = await suiteWith(bugs, { plans: [], search: ["short"], budget: "6m" });
  const order = async (options: object, stopAt = 0) => {
    const fake = fakeSuiteRunner(t);
    fake.spendsBudget = true;
    const script = (_run, count, stop) => {
      if (count === stopAt) stop("SIGINT");
      return { tookMs: 25_000 };
    };
    await fake.run(suite, script, options);
    if (stopAt > 0) await fake.run(suite, script, options);
    return fake.ran.slice(0, 12).map((run) => run.split(" ")[0]);
  };
  const first = await order({ seed: 1 });
  assert.deepEqual([first[0], first[9], new Set(first).size], ["short", "short", bugs.length + 1]);
  assert.deepEqual(await order({ seed: 1 }, 4), first);
  assert.notDeepEqual(await order({ seed: 2 }), first);
  const second = await order({ seed: 1, shard: { index: 2, of: 2 } });
  assert.equal(new Set([...first.slice(1, 6), ...second.slice(1, 6)]).size, bugs.length);
});

test("the previous build's bugs are left out, by the version in its name or in its runs", async (t) => {
  const ranOn = async (target: string, against: string) => {
    const plans = [{ plan: "steady", comparePrevious: true }];
    const suite = await suiteWith([11456, 18667, 22376], { targets: [target], against, plans });
    const { runs } = await fakeSuiteRunner(t).run(suite, (run) => ({
      ...withOutages({ election: 9 }),
      ...(run.endsWith("=old") && { build: { version: "3.6.4", commit: null, dirty: false } }),
    }));
    return runs.flatMap(({ plan }) => /\d+$/.exec(plan) ?? []).sort();
  };
  assert.deepEqual(await ranOn("ts", "ts=old"), ["11456", "18667", "22376"]);
  assert.deepEqual(await ranOn("etcd=new", "etcd@3.7.3"), ["11456", "18667"]);
  assert.deepEqual(await ranOn("etcd=new", "etcd=old"), ["11456"]);
});

test("a plan gets the target's spelling of its flags, and none of the suite's thresholds", async (t) => {
  const commandOf = async (bug: number, target: string) => {
    const suite = await suiteWith([bug], { targets: [target], thresholds: ["request.run.p50 < 1s"] });
    const { runs } = await fakeSuiteRunner(t).run(withOnly(suite, ["bugs"]), () => ({}));
    return runs[0].command.replace(/.*--target \S+ (.*?) ?--seed.*/, "$1");
  };
  assert.equal(
    await commandOf(17780, "etcd@3.7.5"),
    "--set flags.experimental-compaction-batch-limit=null --set flags.compaction-batch-limit=1",
  );
  assert.equal(await commandOf(17780, "etcd@3.5.21"), "");
  assert.equal(await commandOf(20271, "etcd@3.4.38"), "--set flags.snapshot-catchup-entries=null");
});

test("a plan that a target cannot run is left out, and a wrong name is rejected", async () => {
  const { entries } = await suiteWith([12292], { targets: ["etcd@3.7.5", "etcd@3.7.5+instrumented"] });
  assert.deepEqual(
    entries.filter(({ kind }) => kind === "bugs").map(({ target }) => target),
    ["etcd@3.7.5+instrumented"],
  );
  await assert.rejects(suiteWith([18676]), /bugs\.0: "etcd-18676" is not a plan of a catalogued bug; did you mean/);
  await assert.rejects(suiteWith([18667], { plans: ["bugs/etcd-18667"] }), /etcd-18667 is listed twice/);
});

test("a plan that is left out is named at the start, in the list, in the result and after a merge", async (t) => {
  const suite = await suiteWith([12292, 11456], { targets: ["etcd@3.7.5"] });
  const warning = "these plans of old bugs are left out on etcd@3.7.5: bugs/etcd-12292";
  assert.deepEqual(suiteWarnings(suite), [warning]);
  const [{ name, target, reason }] = suiteListing(suite, []).json.bugsLeftOut;
  assert.deepEqual([name, target], ["bugs/etcd-12292", "etcd@3.7.5"]);
  assert.throws(() => withOnly(suite, [name]), { message: `--only: ${name} cannot run on ${target}: ${reason}` });
  assert.deepEqual(suiteWarnings(withOnly(suite, ["steady"])), []);

  const suiteRun = await fakeSuiteRunner(t).run(suite, () => ({}));
  const context = { name: "merged", now: new Date(suiteRun.endedAt), maxAgeMs: 1000, history: [] };
  for (const { outcome } of [suiteRun, mergeShards([{ folder: "a", suiteRun, unfinished: null }], context)]) {
    assert.equal(outcome.status, "PASS");
    assert.deepEqual(outcome.notes.find(({ summary }) => summary === warning).details, [`${name}: ${reason}`]);
  }
  const withBug = await suiteWith([11456], { targets: ["etcd@3.4.23"] });
  assert.match(suiteWarnings(withBug).join(), /left out on etcd@3.4.23: bugs\/etcd-11456$/);
});

test("waiver bug-plan stops at a failure, a failed launch and a store that did not serve", async (t) => {
  const doubt = (cause: string) => ({
    exitCode: 3,
    evidence: [{ ...ABOUT_RUN, kind: "inconclusive", cause, summary: cause }],
  });
  for (const [result, status, outcome] of [
    [doubt("fault-unverified"), "PASS", "inconclusive"],
    [{ exitCode: 64 }, "PASS", "skipped"],
    [doubt("unresponsive"), "INCONCLUSIVE", "inconclusive"],
    [{ exitCode: 69 }, "INCONCLUSIVE", "inconclusive"],
    [{ exitCode: 2, broken: ["lock"] }, "FAIL", "failed"],
  ]) {
    const suiteRun = await endingIn(t, result);
    assert.deepEqual([suiteRun.outcome.status, suiteRun.runs[1].outcome], [status, outcome]);
  }
});

test("a failure is waived only if all of it was traced to a bug that both builds have", async (t) => {
  const listed = { kind: "violation", check: "converged", class: "wrong member list" };
  const unlisted = { ...listed, class: "diverged lease list" };
  const statusOf = async (against: string, failures: object[], symptoms = failures) => {
    const evidence = [{ ...about("check", "converged"), kind: "violation", summary: "wrong", failures }];
    const result = { exitCode: 2, evidence, knownBugs: [{ bug: "refused-url", symptoms }] };
    return (await endingIn(t, result, { targets: ["etcd@3.7.5"], against })).outcome.status;
  };
  assert.equal(await statusOf("etcd@3.7.3", [listed]), "PASS");
  assert.equal(await statusOf("etcd@3.6.17", [listed]), "FAIL");
  assert.equal(await statusOf("etcd@3.7.3", [listed], []), "FAIL");
  assert.equal(await statusOf("etcd@3.7.3", [listed, unlisted]), "FAIL");
});

test("a known crash is waived, but not beside one without a signature", async (t) => {
  const site = "failed to find local ID";
  const failures = [{ kind: "crash", site }];
  const evidence = [{ ...ABOUT_RUN, kind: "crash", summary: "n1 crashed", failures }];
  const statusOf = async (...crashes: (string | null)[]) => {
    const result = { exitCode: 1, evidence, crashes, knownBugs: [{ bug: "21966", symptoms: failures }] };
    return (await endingIn(t, result, { targets: ["etcd@3.7.5"] })).outcome.status;
  };
  assert.deepEqual([await statusOf(site), await statusOf(site, null)], ["PASS", "FAIL"]);
});

test("the history keeps what marks a bug plan, which a merge needs", async (t) => {
  const fake = fakeSuiteRunner(t);
  await fake.run(await suiteWith([11456]), () => ({}));
  assert.equal(readSuiteHistory(fake.reports).suiteRuns[0].runs[1].isBugPlan, true);
});
