/** The probe and the rate of `faultline bench read-modes`, through the whole command and on any host. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { describe, type TestContext, test } from "node:test";
import { EXIT } from "../../../../src/harness/model/exit.ts";
import { Faultline, Workspace } from "../../../support/faultline.ts";

/** The least budget that release 0.7.0 accepts for one member, which gives the shortest probe. */
const ONE_MEMBER = ["--members", "1", "--budget", "10s", "--json"];
const ABSURD_PLAN = `
name: absurd
phases:
  - { name: steady, open: { ratePerSecond: 200000 }, duration: 1s, mix: { get-linearizable: 1, put: 1 } }
`;

function start(t: TestContext, argsOf: (plan: string) => readonly string[]) {
  const place = new Workspace(ABSURD_PLAN);
  const command = new Faultline(["bench", "read-modes", ...argsOf(place.plan), ...ONE_MEMBER, "--out", place.reports]);
  t.after(async () => {
    command.process.kill("SIGINT");
    await command.ended;
    place.remove();
  });
  return { place, command };
}

/** Interrupts the benchmark when its first measurement begins. */
async function afterProbe(command: Faultline) {
  await command.waitForStderr(/1 of 1: /);
  command.process.kill("SIGINT");
  const ended = await command.ended;
  return { ...ended, json: JSON.parse(ended.stdout) };
}

// The commands mostly wait for their phases to end, and no assertion needs an idle host.
describe("the rate of bench read-modes", { concurrency: true }, () => {
  test("the probe chooses a rate, which the repeat line pins, and its violation fails the benchmark", async (t) => {
    const { code, stderr, json } = await afterProbe(start(t, () => ["--target", "mutant:stale-cache"]).command);
    const { ratePerSecond } = json.load;
    assert.ok(ratePerSecond >= 75 && ratePerSecond <= 1200);
    assert.ok(stderr.includes(` ${ratePerSecond.toLocaleString("en-US")} requests/s`), stderr);
    assert.ok(json.command.includes(` --rate ${ratePerSecond} `), json.command);
    assert.deepEqual([code, json.runs[0].exitCode], [EXIT.safety, EXIT.safety]);
    assert.match(json.runs[0].subject, /, probe$/);
  });

  test("a plan's rate that no host carries stays, after a warning that names a lower one", async (t) => {
    const { stderr, json } = await afterProbe(start(t, (plan) => [plan]).command);
    assert.match(stderr, /warning: .*200,000.*`--rate \d{2,5}`.*1 of 1: /s);
    assert.equal(json.load.ratePerSecond, 200_000);
    assert.doesNotMatch(json.command, /--rate/);
    assert.doesNotMatch(JSON.stringify(json), /probe/);
  });

  test("--rate replaces the plan's rate without a probe, and a p99 that lacks samples is left out", async (t) => {
    const { place, command } = start(t, (plan) => [plan, "--rate", "40"]);
    const json = JSON.parse((await command.ended).stdout);
    assert.deepEqual([json.load.ratePerSecond, json.figures.map(({ p99Ns }) => p99Ns)], [40, [null, null]]);
    assert.match(json.command, / --rate 40 /);
    assert.doesNotMatch(readdirSync(place.runs()[0]).join(), /probe/);
  });
});
