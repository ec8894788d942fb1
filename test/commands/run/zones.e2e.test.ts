/** Runs a plan whose round trips and delays have fractions of a millisecond, on both proxies. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readPlan, readSamples } from "../../../src/harness/stored/run-files.ts";
import { Workspace } from "../../support/faultline.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { findReal } from "../../toxiproxy/servers.ts";

const PLAN = `
name: zones
seed: 1
topology: { sites: [a, b, c], rtt: 0.4ms }
keys: { count: 4 }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 3s, mix: { put: 1, get-linearizable: 1 } }
faults:
  - { latency: { between: members, delay: 0.3ms } }
`;

test("a run with packet loss keeps the fractions, and shows the measured round trip beside the requested one", async (t) => {
  const place = new Workspace(`${PLAN}  - { packet-loss: { between: members, percent: 5 } }`);
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--set", "topology.rtt=1.2ms").ended;
  assert.equal(code, 0, stderr + stdout);
  const [run] = place.runs();
  assert.equal(readPlan(run).topology?.rttMs, 1.2);
  const [{ requestedMs, measuredMs }, ...others] = readSamples(run).environment.roundTrips;
  assert.deepEqual([requestedMs, typeof measuredMs, others], [1.2, "number", []]);
  for (const output of [stderr + stdout, readFileSync(join(run, "report.html"), "utf8")]) {
    assert.ok(output.includes(`1.2 ms (measured ${measuredMs} ms)`));
    assert.ok(output.includes("0.3 ms delay"));
  }
});

test("with Shopify's proxy, a run passes but warns of each delay that was rounded", async (t) => {
  const real = await findReal();
  if (typeof real === "string") return t.skip(real);
  process.env["TOXIPROXY_SERVER"] = real.command[0];
  const place = new Workspace(`${PLAN}  - { latency: { between: clients, delay: 1ms, jitter: 0.4ms } }`);
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--proxy", "toxiproxy", "--json").ended;
  assert.equal(code, 0, stderr + stdout);
  const notes = JSON.stringify(JSON.parse(stdout).verdict.outcome.notes);
  assert.match(notes, /took 0 ms instead of 0\.4 ms; Shopify/);
  assert.match(notes, /the delay was 1 ms instead of 0\.3 ms/);
  assert.match(notes, /the delay was 1 ms instead of 1 ms \(± 0\.4 ms\)/);
});

test("a store that skips ReadIndex passes a load without writes, with a warning that a correct one does not get", async (t) => {
  const place = new Workspace(`
name: far
seed: 1
topology: { sites: [a, b, c], rtt: 100ms }
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 2s, mix: { get-linearizable: 1 } }]`);
  t.after(() => place.remove());
  for (const target of ["mutant:read-locally", ...nightlyCases("ts")]) {
    const { code, stdout, stderr } = await place.run("--target", target).ended;
    assert.equal(code, 0, stderr + stdout);
    assert.equal(/too fast to have asked a quorum/.test(stdout.replace(/\s+/g, " ")), target !== "ts", stdout);
  }
});
