/** The plan key `costs`: what it accepts, and that only a comparison takes a plan with it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { measureOf } from "../../../src/harness/metrics/measures.ts";
import { DEFAULT_COSTS } from "../../../src/harness/model/costs.ts";
import { metricPhrase } from "../../../src/harness/report/text/metric-change.ts";
import { whyImpossible } from "../../../src/harness/run/launch/possible.ts";
import { loadPlanFile, loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { loadPlan } from "../../../src/library/run.ts";
import { faultlineInProcess } from "../../support/in-process.ts";

const load = (...set: string[]) => loadPlanFile("costs", { set, acceptsCosts: true });

test("the shipped plan has the default sizes, and neither phases nor checks", async () => {
  const loaded = await load();
  assert.deepEqual([loaded.plan.costs, loaded.plan.phases, loaded.plan.checks], [DEFAULT_COSTS, [], []]);
  assert.equal(whyImpossible(loaded), null);
  assert.deepEqual((await load("costs={}")).plan.costs, DEFAULT_COSTS);
  assert.deepEqual((await load("costs.cases=[get,put]")).plan.costs.cases, ["get", "put"]);
  assert.deepEqual((await load("costs.cases=get")).plan.costs.cases, ["get"]);
});

test("a wrong size or case gets one short line", async () => {
  for (const [setting, error] of [
    ["costs.keys=99", "must be at least 100"],
    ["costs.valueBytes=100000", "must be at most 8192"],
    ["costs={ keys: 200000, versions: 20 }", "keys × versions × valueBytes must be at most 500 MB"],
    ["costs.cases=[]", "must have at least 1 item"],
    ["costs.cases=[get,keepalve]", 'costs.cases.1: unknown case "keepalve"; did you mean keepalive?'],
    ["costs.cases=[user]", 'costs.cases.0: unknown case "user"; `faultline validate costs` lists the cases'],
  ])
    await assert.rejects(load(setting), { message: `${setting}: ${error}` });
});

test("settings that the cases would ignore are refused together", async () => {
  const text = "name: p\ncosts: {}\nfaults: [{ kill: {} }]\nleases: {}\nkeys: { count: 5 }\nclients: { users: 1 }";
  await assert.rejects(loadPlanText(text, "p.yaml", ".", { acceptsCosts: true }), {
    message: /^p.yaml:3:\d+ faults: .* runs only its cases; remove faults, leases, keys.count, clients.users$/,
  });
  for (const key of ["phases", "apps", "thresholds", "checks", "epochs", "stopEarly"])
    await assert.rejects(load(`${key}=[x]`), { message: new RegExp(`^.*; remove ${key}$`) });
});

test("whatever would run the plan on one build names compare instead", async () => {
  const refusal = /^.*plan costs has `costs`.*`faultline compare A B --plan`.*\n?$/;
  await assert.rejects(loadPlan("costs"), { message: refusal });
  for (const line of [
    "run costs",
    "hunt --plan costs",
    "shrink costs",
    "fixed costs --old ts --new mutant:slower",
    "up --plan costs",
    "bench capacity costs",
    "bench read-modes costs",
    "compare ts ts --safety-plan costs",
  ])
    assert.match((await faultlineInProcess(...line.split(" "))).stderr, refusal, line);
});

test("a cost has its own unit and words", () => {
  assert.equal(measureOf("cost.put.wal-bytes").unit, "bytes");
  assert.equal(metricPhrase("cost.user-keepalive.cpu"), "CPU of a user's keepalive");
  assert.equal(metricPhrase("cost.compaction.put-latency"), "put latency beside a compaction");
});
