/** Limits on an outage or a recovery that the faults and the load make hard to decide, through the whole command. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { faultline, Workspace } from "../../support/faultline.ts";

/** The fields of samples.json that releases up to 0.9.0 did not write. */
const LATER_FIELDS = ["idleGapsNs", "outagesUntilHeal", "unendedOutages", "recoveryFrom"];

async function run(t: TestContext, plan: object) {
  const workspace = new Workspace(JSON.stringify({ name: "outages", seed: 7, ...plan }));
  t.after(() => workspace.remove());
  const [validated, ran] = await Promise.all([faultline("validate", workspace.plan), workspace.run().ended]);
  const text = ran.stdout.replace(/\s+/g, " ");
  return { ...ran, text, warnings: validated.stdout.replace(/\s+/g, " "), folder: workspace.runs()[0] };
}

/** Checks the run again as if an earlier release had stored it, with these values. */
async function checkAsEarlier(folder: string, values: Readonly<Record<string, unknown>>): Promise<string> {
  const path = join(folder, "samples.json");
  const earlier = (key: string, value: unknown) => (LATER_FIELDS.includes(key) ? undefined : (values[key] ?? value));
  writeFileSync(path, JSON.stringify(JSON.parse(readFileSync(path, "utf8"), earlier)));
  return (await faultline("check", folder)).stdout.replace(/\s+/g, " ");
}

describe("outages and recoveries", { concurrency: true }, () => {
  test("a store that fails over only after the heal does not meet a limit on its outage", async (t) => {
    const { code, text, warnings, folder } = await run(t, {
      target: "mutant:slow-failover",
      phases: [{ name: "writing", open: { ratePerSecond: 50 }, duration: "6s", mix: { put: 1 } }],
      faults: [{ partition: { isolate: "leader" }, name: "cut", at: "500ms", duration: "3s" }],
      thresholds: ["put.cut.outage < 60s"],
    });
    const undecided =
      /Threshold inconclusive: put\.cut\.outage < 60s, .* but the outage (lasted until the heal|had not)/;
    assert.equal(code, 3, text);
    assert.match(text, undecided);
    assert.match(warnings, /INCONCLUSIVE if the failover is slow, because the heal of cut ends the outage/);
    assert.match(await checkAsEarlier(folder, {}), undecided);
  });

  test("the recovery from a partition counts although a delay heals later", async (t) => {
    // The delay alone takes longer than the limit: a put through the isolated member needs two round trips.
    const { code, text, folder } = await run(t, {
      phases: [{ name: "far", open: { ratePerSecond: 48 }, duration: "9s", mix: { put: 1 } }],
      faults: [
        { latency: { between: "members", delay: "120ms" }, phase: "far" },
        { partition: { isolate: "follower" }, name: "cut", phase: "far", at: "1s", duration: "2500ms" },
      ],
      thresholds: ["request.run.recovery < 200ms"],
    });
    assert.equal(code, 1, text);
    assert.match(text, /after the heal of cut, at worst .* Threshold missed: request\.run\.recovery < 200ms/);
    assert.match(await checkAsEarlier(folder, { recoveryNs: 1 }), /Threshold missed: request\.run\.recovery/);
  });

  test("the gaps between rare puts are no outage", async (t) => {
    const { code, text, warnings, folder } = await run(t, {
      members: 1,
      phases: [{ name: "rare", open: { ratePerSecond: 0.25, arrivals: "even" }, duration: "9s", mix: { put: 1 } }],
      thresholds: ["put.run.outage < 2500ms"],
    });
    const undecided = /Threshold inconclusive: put\.run\.outage < 2500ms, .* but an idle gap of [\d.]+ s between put/;
    assert.equal(code, 3, text);
    assert.match(text, undecided);
    assert.match(warnings, /is likely to be INCONCLUSIVE, because such requests come only every 4\.0 s/);
    assert.match(await checkAsEarlier(folder, { outagesNs: { put: 4e9 } }), undecided);
  });
});
