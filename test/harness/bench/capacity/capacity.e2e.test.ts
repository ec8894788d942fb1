/** Tests of `faultline bench capacity` on real members: its folder after an interrupt, and after a violation. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { CapacityResult, RateStep } from "../../../../src/harness/model/capacity.ts";
import { Faultline, Workspace } from "../../../support/faultline.ts";

const PLAN = `
name: small
members: 1
keys: { count: 8 }
clients: { deadline: 30s }
phases:
  - { name: steady, open: { ratePerSecond: 125 }, duration: 1s, mix: { get-linearizable: 1, update: 1 } }
thresholds: [request.steady.p50 < 20s]
`;

function start(t: TestContext, ...args: readonly string[]): { command: Faultline; place: Workspace } {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const outputs = ["--out", place.reports, "--junit", join(place.folder, "junit.xml"), "--json"];
  return { command: new Faultline(["bench", "capacity", place.plan, "--step", "1s", ...outputs, ...args]), place };
}

test("an interrupt keeps the completed step with its resources, and leaves no data behind", async (t) => {
  const { command, place } = start(t);
  await command.waitForStderr(/ts at 125\/s: (held|missed)/);
  command.process.kill("SIGINT");
  const { code, stdout, stderr } = await command.ended;
  assert.equal(code, 130, stderr);
  const [folder = ""] = place.runs();
  const { searches }: CapacityResult = JSON.parse(stdout);
  assert.deepEqual(JSON.parse(readFileSync(join(folder, "capacity.json"), "utf8")).searches, searches);
  const steps = searches[0]?.steps ?? [];
  const [{ rate, checks, resources }] = steps as [RateStep];
  const run = steps.find((step) => step.run !== null)?.run;
  assert.deepEqual([rate, checks, Object.keys(resources.memberCores)], [125, "PASS", ["n1"]]);
  assert.ok(resources.walFsync !== null && Number(resources.generatorCores) > 0 && resources.hostCores !== null);
  assert.equal(resources.proxyCores, null, "a step without faults has no proxy");
  assert.ok(readFileSync(join(folder, "capacity.html"), "utf8").includes(`href="${run}/report.html"`));
  assert.ok(existsSync(join(folder, `${run}/report.html`)));
  assert.deepEqual(
    readdirSync(folder).filter((name) => existsSync(join(folder, name, "data"))),
    [],
  );
});

test("a violation gives exit code 2, and its run is kept", async (t) => {
  const { command, place } = start(t, "--target", "mutant:ignore-compares");
  const { code, stdout, stderr } = await command.ended;
  assert.equal(code, 2, stderr);
  const { outcome, searches }: CapacityResult = JSON.parse(stdout);
  const [{ kind, summary }] = outcome.reasons;
  assert.equal(kind, "violation");
  assert.match(summary, /^mutant:ignore-compares .*\d\/s/);
  assert.ok(existsSync(join(`${place.runs()[0]}`, `${searches[0]?.steps.at(-1)?.run}`, "report.html")));
  assert.match(readFileSync(join(place.folder, "junit.xml"), "utf8"), /<failure.*mutant:ignore-compares/);
});
