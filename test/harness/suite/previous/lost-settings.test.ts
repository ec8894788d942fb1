/** When a failed launch fails a suite, and when it only leaves it inconclusive. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { fakeSuiteRunner, type Script, suiteOf } from "../fake-runner.ts";

const REFUSED = { exitCode: 69, version: null, headline: "n1 did not start: unknown flag --metrics" };
const refusesSteady: Script = (run) => (run === "steady on ts" ? REFUSED : {});

/** The suite's status, followed by the builds on which the entry `steady` ran. */
async function resultOf(t: TestContext, script: Script, keys: object = {}): Promise<string> {
  const common = { name: "own", budget: "1h", mustFail: null, targets: ["ts"], plans: ["short", "steady"] };
  const suite = await suiteOf(JSON.stringify({ ...common, fitSettings: true, against: "ts=old", ...keys }));
  const fake = fakeSuiteRunner(t);
  const { outcome } = await fake.run(suite, script);
  return [outcome.status, ...fake.ran.flatMap((run) => /^steady on (\S+)/.exec(run)?.[1] ?? [])].join(" ");
}

test("a launch that fails before and after one of the previous build is a failure", async (t) => {
  for (const plans of [
    ["short", "steady"],
    ["steady", "short"],
    ["short", { plan: "steady", comparePrevious: true }],
  ])
    assert.equal(await resultOf(t, refusesSteady, { plans }), "FAIL ts ts=old ts");
});

test("a failed launch that the host or a missing program may explain stays inconclusive", async (t) => {
  const noTool = { subject: "run", kind: "environment", summary: "no tool", missing: "restore-program" };
  const cases: Record<string, readonly [Script, string]> = {
    "both builds": [(run) => (run.startsWith("steady") ? REFUSED : {}), "ts ts=old"],
    "only once": [(_run, count) => (count === 2 ? REFUSED : {}), "ts ts=old ts"],
    "every entry": [(run) => (run.endsWith("on ts") ? REFUSED : {}), "ts"],
    "after the launch": [(run) => (run === "steady on ts" ? { exitCode: 69 } : {}), "ts"],
    "no restore program": [(run) => (run === "steady on ts" ? { ...REFUSED, evidence: [noTool] } : {}), "ts"],
  };
  for (const [name, [script, builds]] of Object.entries(cases))
    assert.equal(await resultOf(t, script), `INCONCLUSIVE ${builds}`, name);
});

test("without fitSettings or a previous build, a failed launch is not repeated", async (t) => {
  for (const keys of [{ fitSettings: false }, { against: undefined }])
    assert.equal(await resultOf(t, refusesSteady, keys), "INCONCLUSIVE ts");
});
