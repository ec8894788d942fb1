/** Runs a delay on stores whose reads do not show it. */
import { deepEqual, match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { readEvents } from "../../../../src/harness/stored/run-files.ts";
import { faultline } from "../../../support/faultline.ts";
import { nightlyTest } from "../../../support/nightly.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

/** Asserts that the delay was verified, and returns the run's notes. */
async function verifiedOn(t: TestContext, target: string, atSeconds: number): Promise<string> {
  const folder = temporaryDirectory(t);
  const file = join(folder, "plan.yaml");
  const phases = [{ name: "a", open: { ratePerSecond: 20 }, duration: `${atSeconds + 2}s`, mix: { put: 1 } }];
  const latency = { between: "members", member: "leader", direction: "out", delay: "200ms" };
  const faults = [{ latency, at: `${atSeconds}s`, duration: "2s" }];
  writeFileSync(file, JSON.stringify({ name: "delay", seed: 1, phases, faults }));
  const { stdout } = await faultline("run", file, "--target", target, "--out", folder, "--json");
  const events = readEvents(join(folder, JSON.parse(stdout).verdict.run));
  const steps = events.map(({ kind }) => kind).filter((kind) => kind === "fault-injected" || kind === "fault-unproven");
  deepEqual(steps, ["fault-injected"]);
  return events.flatMap((event) => (event.kind === "note" ? event.text : [])).join("\n");
}

test("a delay is verified although the store reads without a quorum", async (t) => {
  match(await verifiedOn(t, "mutant:read-locally", 0), /the links are delayed, but n\d responded in/);
});

nightlyTest("a delay is verified although the store has stopped responding", async (t) => {
  await verifiedOn(t, "mutant:hang", 4);
});
