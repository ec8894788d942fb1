/** A known delay on the clients' links shows in the metrics of lists, leases and locks, in a run in epochs. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { faultline, Workspace } from "../support/faultline.ts";

const ROUND_TRIP_NS = 40e6;
/** The keys fill four pages. A handover takes the unlock's way in, and the way out of the next holder's response. */
const ROUND_TRIPS = { list: 4, "list-unpaged": 1, grant: 1, keepalive: 1, revoke: 1, handover: 1 };
const PLAN = `
name: delayed
members: 1
keys: { count: 40, preload: true }
epochs: { every: 1s }
kubernetes: { apiServers: 3, pageKeys: 10, listEvery: 50ms, compactEvery: 1m, keysPerLease: 100 }
leases: { count: 10, ttl: 30s, keepAliveEvery: 200ms, replaceEvery: 1s, abandon: false }
locks: { clients: 4, ttl: 30s, hold: 50ms }
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 5s, mix: { put: 1, get-linearizable: 1 } }]
faults: [{ name: far, latency: { between: clients, delay: 20ms }, phase: steady, at: 1s, duration: 4s }]
thresholds: [list.far.max > 150ms, handover.run.errors < 1%, grant.run.errors < 1%]
`;

test("each subject takes at least its round trips, and has its thresholds and its row", async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  const { code, stdout, stderr } = await workspace.run("--json").ended;
  assert.equal(code, 0, stderr);
  const { figures } = JSON.parse(stdout);
  const [folder] = workspace.runs();
  const page = readFileSync(join(folder, "report.html"), "utf8");
  for (const [subject, roundTrips] of Object.entries(ROUND_TRIPS)) {
    // A maximum needs only one sample, however slow the host is. The proxy's timers may fire a millisecond early.
    const { value } = figures.find(({ name }) => name === `${subject}.far.max`);
    assert.ok(value >= 0.95 * roundTrips * ROUND_TRIP_NS, `${subject} took ${value} ns`);
    assert.ok(page.includes(`>${subject}<`), subject);
  }
  assert.equal((await faultline("check", folder)).code, 0, "the stored samples decide the thresholds again");
});
