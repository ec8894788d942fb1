/** Limits on an outage or a recovery that the faults and the load make hard to decide, through the whole command. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import type { DoubtCause } from "../../../src/harness/model/doubts.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { healText } from "../../../src/harness/report/text/episodes.ts";
import { readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { assertShows, reasonsOf } from "../../support/shown.ts";

/** The fields of samples.json that releases up to 0.9.0 did not write. */
const LATER_FIELDS = ["idleGapsNs", "outagesUntilHeal", "unendedOutages", "recoveryFrom"];

async function run(t: TestContext, plan: object) {
  const workspace = new Workspace(JSON.stringify({ name: "outages", seed: 7, ...plan }));
  t.after(() => workspace.remove());
  const [validated, ran] = await Promise.all([faultline("validate", workspace.plan, "--json"), workspace.run().ended]);
  const [folder] = workspace.runs();
  const verdict = readVerdict(folder);
  assertShows(ran.stdout, verdict.headline);
  return { ...ran, verdict, warnings: JSON.parse(validated.stdout).plans[0].warnings ?? [], folder };
}

/** Checks the run again as if an earlier release had stored it, with these values. */
async function checkAsEarlier(folder: string, values: Readonly<Record<string, unknown>>): Promise<Verdict> {
  const path = join(folder, "samples.json");
  const earlier = (key: string, value: unknown) => (LATER_FIELDS.includes(key) ? undefined : (values[key] ?? value));
  writeFileSync(path, JSON.stringify(JSON.parse(readFileSync(path, "utf8"), earlier)));
  return JSON.parse((await faultline("check", folder, "--json")).stdout);
}

/** The outage was measured, so the cause tells whether the heal cut it short or an idle gap may hide it. */
function assertUndecided({ outcome, thresholds }: Verdict, threshold: string, cause: DoubtCause): void {
  assert.equal(typeof thresholds[0].value, "number");
  const [reason] = outcome.reasons;
  assert.deepEqual(
    [reason.kind, reason.source, reason.cause],
    ["inconclusive", { type: "threshold", name: threshold }, cause],
  );
}

describe("outages and recoveries", { concurrency: true }, () => {
  test("a store that fails over only after the heal does not meet a limit on its outage", async (t) => {
    const { code, stdout, verdict, warnings, folder } = await run(t, {
      target: "mutant:slow-failover",
      phases: [{ name: "writing", open: { ratePerSecond: 50 }, duration: "6s", mix: { put: 1 } }],
      faults: [{ partition: { isolate: "leader" }, name: "cut", at: "500ms", duration: "3s" }],
      thresholds: ["put.cut.outage < 60s"],
    });
    assert.equal(code, 3, stdout);
    assertUndecided(verdict, "put.cut.outage < 60s", "lower-bound");
    assert.match(warnings.join("\n"), /put\.cut\.outage < 60s.*INCONCLUSIVE.*\bcut\b/);
    assertUndecided(await checkAsEarlier(folder, {}), "put.cut.outage < 60s", "lower-bound");
  });

  test("the recovery from a partition counts although a delay heals later", async (t) => {
    // The delay alone takes longer than the limit: a put through the isolated member needs two round trips.
    const { code, stdout, verdict, folder } = await run(t, {
      phases: [{ name: "far", open: { ratePerSecond: 48 }, duration: "9s", mix: { put: 1 } }],
      faults: [
        { latency: { between: "members", delay: "120ms" }, phase: "far" },
        { partition: { isolate: "follower" }, name: "cut", phase: "far", at: "1s", duration: "2500ms" },
      ],
      thresholds: ["request.run.recovery < 200ms"],
    });
    assert.equal(code, 1, stdout);
    const samples = readSamples(folder);
    assert.equal(samples.recoveryFrom, "cut");
    assertShows(stdout, healText(samples));
    for (const { thresholds, outcome } of [verdict, await checkAsEarlier(folder, { recoveryNs: 1 })])
      assert.deepEqual([thresholds[0].verdict, reasonsOf(outcome)[0]], ["missed", "threshold"]);
  });

  test("the outage and the members' resources before a kill are decided without it", async (t) => {
    const { verdict, stdout } = await run(t, {
      members: 1,
      phases: [{ name: "steady", open: { ratePerSecond: 50, arrivals: "even" }, duration: "6s", mix: { put: 1 } }],
      faults: [{ name: "down", kill: { member: "n1" }, at: "2s", duration: "3s" }],
      thresholds: [
        "put.steady.outage < 2900ms",
        "put.down.outage > 2900ms",
        "request.steady.cpu < 1s",
        "member.steady.memory < 10GiB",
        "member.steady.db-size < 10GiB",
      ],
    });
    const unmet = verdict.thresholds.filter((result) => result.verdict !== "met");
    assert.deepEqual(unmet, [], stdout);
  });

  test("the gaps between rare puts are no outage", async (t) => {
    const { code, stdout, verdict, warnings, folder } = await run(t, {
      members: 1,
      phases: [{ name: "rare", open: { ratePerSecond: 0.25, arrivals: "even" }, duration: "9s", mix: { put: 1 } }],
      thresholds: ["put.run.outage < 2500ms"],
    });
    assert.equal(code, 3, stdout);
    assertUndecided(verdict, "put.run.outage < 2500ms", "too-few-samples");
    assert.match(warnings.join("\n"), /put\.run\.outage < 2500ms.*INCONCLUSIVE.*\b4\.0 s/);
    assertUndecided(
      await checkAsEarlier(folder, { outagesNs: { put: 4e9 } }),
      "put.run.outage < 2500ms",
      "too-few-samples",
    );
  });
});
