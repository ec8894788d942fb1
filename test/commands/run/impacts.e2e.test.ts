/** Runs a plan in which a follower loses only its link to the leader, and reads what the result says about it. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { statementsOf } from "../../../src/harness/report/text/impact/impact.ts";
import { impactsOf } from "../../../src/harness/report/text/impact/impacts.ts";
import { readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { Workspace } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";

const PLAN = `
name: bridge
seed: 1
keys: { count: 4 }
clients: { deadline: 1s }
leases: { count: 3, ttl: 4s, keepAliveEvery: 500ms }
phases:
  - { name: steady, open: { ratePerSecond: 30 }, duration: 14s, mix: { put: 1 } }
faults:
  - { bridge: {}, name: cut, phase: steady, at: 1s, duration: 9s }
thresholds: [cluster.run.leader-overlap < 1m, cluster.run.lease-overrun < 1m]
`;

test("a pass names the member that failed and the lease that it lost, in every output", async (t) => {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const markdown = join(place.folder, "summary.md");
  const { code, stdout, stderr } = await place.run("--markdown", markdown).ended;
  assert.equal(code, 0, stderr + stdout);
  const [run] = place.runs();
  assert.deepEqual(
    readVerdict(run).thresholds.map(({ verdict }) => verdict),
    ["met", "met"],
  );
  const impacts = impactsOf(readSamples(run)).flatMap(statementsOf);
  const [errors, lost] = [/^put@n\d\.cut\.errors$/, /^cluster\.run\.lost-leases$/].map(
    (name) => impacts.find(({ metric }) => name.test(metric)) ?? assert.fail(`${name}: ${JSON.stringify(impacts)}`),
  );
  assertShows(errors.text, /n\d/.exec(errors.metric)[0], "cut");
  for (const output of [stdout, readFileSync(markdown, "utf8"), readFileSync(join(run, "report.html"), "utf8")])
    assertShows(output, errors.text, errors.metric, lost.text, lost.metric);
});
