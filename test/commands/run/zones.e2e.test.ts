/** Runs a plan whose round trips and delays have fractions of a millisecond, on both proxies. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { roundTripWarning } from "../../../src/harness/model/round-trip-warning.ts";
import { readEvents, readPlan, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { Workspace } from "../../support/faultline.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { assertShows, warningsAbout } from "../../support/shown.ts";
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
    assert.match(output, new RegExp(`1\\.2 ms [^\\d<]*${RegExp.escape(`${measuredMs} ms`)}`));
    assertShows(output, "0.3 ms");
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
  const { samples, verdict } = JSON.parse(stdout);
  const { roundTrips, path } = samples.environment;
  assert.deepEqual(
    roundTrips.map(({ requestedMs, measuredMs }) => [requestedMs, measuredMs]),
    [[0.4, 0]],
  );
  const notes = verdict.outcome.notes.map(({ summary }) => summary).join("\n");
  assertShows(notes, roundTripWarning(roundTrips, path));
  const rounded = readEvents(place.runs()[0])
    .flatMap(({ figures = [] }) => figures)
    .filter(({ warning }) => warning);
  assert.deepEqual(
    rounded.map(({ value }) => value),
    [1e6, 1e6],
  );
  for (const requested of ["0.3 ms", "1 ms (± 0.4 ms)"])
    assertShows(notes, rounded.find(({ warning }) => warning.includes(requested))?.warning);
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
    const warnings = warningsAbout("read quorum", readVerdict(place.runs().at(-1)).outcome);
    assert.equal(warnings.length, target === "ts" ? 0 : 1, stdout);
    for (const { summary } of warnings) assertShows(stdout, summary);
  }
});
