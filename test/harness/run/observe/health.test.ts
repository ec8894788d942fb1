/** When a member's health endpoint and its reads disagree, and what the liveness check makes of it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkHealth, excusedHealth } from "../../../../src/harness/checks/liveness/health.ts";
import { Stalls } from "../../../../src/harness/checks/liveness/stalls.ts";
import type { HealthMismatch } from "../../../../src/harness/model/events.ts";
import { type HealthQueries, probeHealth } from "../../../../src/harness/run/observe/health.ts";
import { fault, kindOf as kindOfRun, S } from "../../checks/liveness/scenario.ts";

const HEALTHY = { status: 200, body: Buffer.from('{"health":"true"}') };
const NO_LEADER = { status: 503, body: Buffer.from('{"health":"false","reason":"RAFT NO LEADER"}\n') };
const TIMEOUT = new Error("no response within 1000 ms");

/** Probes a healthy member with some other responses, on a clock that skips every pause. */
async function probe(changes: (nowMs: () => number) => Partial<HealthQueries>) {
  let nowMs = 0;
  const after = (delayMs: number, action: () => void) => {
    nowMs += delayMs;
    setImmediate(action);
    return { cancel() {} };
  };
  const clock = { monotonicMs: () => nowMs, after };
  const queries = {
    member: "n1",
    path: "/ready",
    health: async () => HEALTHY,
    read: async () => null,
    hasAlarm: async () => false,
  };
  const waiting = { clock, timeoutMs: 20_000, signal: new AbortController().signal };
  const mismatch = await probeHealth({ ...queries, ...changes(clock.monotonicMs) }, waiting);
  return { mismatch, waitedMs: nowMs };
}

function evidenceOf(mismatch: HealthMismatch | null, hostStalls: readonly object[] = []) {
  const event = { kind: "health-probed", startNs: 0, atNs: 20e9, members: ["n1"], mismatches: [mismatch] };
  return checkHealth([event], { unhealed: [] }, new Stalls(hostStalls, 10e9))[0];
}

test("agreement either way ends the probe without a wait", async () => {
  for (const changes of [{}, { health: async () => NO_LEADER, read: async () => TIMEOUT }])
    assert.deepEqual(await probe(() => changes), { mismatch: null, waitedMs: 0 });
});

test("a mismatch counts only if it lasts for the whole recovery time", async () => {
  const healthyFrom = (ms: number) => probe((nowMs) => ({ health: async () => (nowMs() < ms ? NO_LEADER : HEALTHY) }));
  assert.equal((await healthyFrom(20_000)).mismatch, null);
  const { kind, summary, outages } = evidenceOf((await healthyFrom(20_001)).mismatch);
  assert.deepEqual([kind, outages[0].what], ["liveness", "health endpoint"]);
  assert.match(
    summary,
    /n1's health endpoint \/ready failed for 20\.0 s .* it served reads: HTTP 503 .*RAFT NO LEADER"}$/,
  );
});

test("a healthy endpoint on a member that serves no reads is a mismatch too", async () => {
  const { mismatch } = await probe(() => ({ read: async () => TIMEOUT }));
  assert.match(evidenceOf(mismatch).summary, /endpoint \/ready succeeded for 20\.0 s .* its reads failed: no response/);
});

test("a stalled host explains timeouts, but no other response", async () => {
  const stall = [{ resource: "cpu", cause: "busy", startNs: 0, endNs: 20e9, worstNs: 1e9 }];
  const kindOf = async (health: HealthQueries["health"]) =>
    evidenceOf((await probe(() => ({ health }))).mismatch, stall).kind;
  assert.equal(await kindOf(() => Promise.reject(TIMEOUT)), "inconclusive");
  assert.equal(await kindOf(async () => NO_LEADER), "liveness");
  assert.equal(await kindOf(async () => ({ status: 404, body: Buffer.from("") })), "liveness");
});

test("alarms that cannot be listed are a doubt, and one that is raised during the probe counts", async () => {
  const health = async () => NO_LEADER;
  const unknown = await probe(() => ({ health, hasAlarm: async () => null }));
  assert.equal(evidenceOf(unknown.mismatch).cause, "missing-data");
  assert.equal((await probe((nowMs) => ({ health, hasAlarm: async () => nowMs() > 0 }))).mismatch.excuse, "alarm");
  for (const answer of [true, null]) {
    const { mismatch } = await probe(() => ({ read: async () => TIMEOUT, hasAlarm: async () => answer }));
    assert.equal(evidenceOf(mismatch).kind, "liveness", "no alarm explains a healthy endpoint");
  }
});

test("a read that is refused for its login says nothing about the endpoint", async () => {
  const refused = (message: string) => probe(() => ({ read: async () => new Error(message) }));
  assert.deepEqual(await refused("etcdserver: invalid auth token"), {
    mismatch: { member: "n1", excuse: "login" },
    waitedMs: 0,
  });
  assert.equal((await refused("etcdserver: no leader")).mismatch?.isHealthy, true);
});

test("a mismatch fails the liveness check, unless a fault was not healed", () => {
  const mismatches = [{ member: "n1", isHealthy: false, reason: "HTTP 503", hasTimedOut: false }];
  const probed = { kind: "health-probed", startNs: 62 * S, atNs: 82 * S, members: ["n1"], mismatches } as const;
  assert.equal(kindOfRun({ events: [...fault(5, 6), probed] }), "liveness");
  assert.equal(kindOfRun({ events: [...fault(5, 6).slice(0, 1), probed] }), "inconclusive");
});

test("waiver explained-health stops at an endpoint that is missing or does not respond", async () => {
  const underAlarm = (health: HealthQueries["health"]) => probe(() => ({ health, hasAlarm: async () => true }));
  assert.deepEqual(await underAlarm(async () => NO_LEADER), {
    mismatch: { member: "n1", excuse: "alarm" },
    waitedMs: 0,
  });
  const refused = Object.assign(new Error("connect ECONNREFUSED"), { code: "ECONNREFUSED" });
  const missing = { status: 404, body: Buffer.from("") };
  for (const health of [() => Promise.reject(refused), () => Promise.reject(TIMEOUT), async () => missing])
    assert.equal(evidenceOf((await underAlarm(health)).mismatch).kind, "liveness");
});

test("during an alarm, one response among timeouts is enough", async () => {
  const { mismatch } = await probe((nowMs) => ({
    health: async () => (nowMs() === 1000 ? NO_LEADER : Promise.reject(TIMEOUT)),
    hasAlarm: async () => true,
  }));
  assert.equal(mismatch.excuse, "alarm");
});

test("the verdict names and counts the excused members", () => {
  const excused = ["alarm", "alarm", "login"].map((excuse, i) => ({ member: `n${i + 1}`, excuse }));
  const [{ kind, summary, details, waived }] = excusedHealth([{ kind: "health-probed", excused }]);
  assert.deepEqual([kind, waived.by, waived.count], ["warning", "explained-health", 3]);
  assert.match(summary, /of n1, n2 failed .* alarm/);
  assert.match(details.join(), /of n3 was not checked.* login/);
  assert.deepEqual(excusedHealth([{ kind: "health-probed" }]), []);
});
