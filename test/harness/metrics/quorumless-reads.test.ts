/** Which linearizable reads count as too fast for a quorum, and the clusters in which a fast one proves nothing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { samplesOf } from "../../../src/harness/metrics/samples.ts";
import { samplesSettingsOf } from "../../../src/harness/run/evaluate/samples.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";

const S = 1e9;
const SITES = "topology: { sites: [a, b, c], rtt: 10ms }";
const PHASES = "phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: 10s, mix: { get-linearizable: 1 } }]";

/** 100 reads a second through n1, for 10 s. */
async function measured(more: string, latencyMs: (id: number) => number, events = [], serializable = false) {
  const { plan } = await loadPlanText(`name: mine\n${PHASES}\n${more}`, "plan", ".", {});
  const reads = Array.from({ length: 1000 }, (_, id) => ({
    type: "operation",
    id,
    client: 0,
    member: "n1",
    phase: "steady",
    intendedNs: id * 1e7,
    startNs: id * 1e7,
    endNs: id * 1e7 + latencyMs(id) * 1e6,
    request: { kind: "get", key: "k", serializable },
    outcome: { kind: "ok", response: { kind: "get", revision: 1, kv: null } },
  }));
  const all = [{ atNs: 0, kind: "phase-started", phase: "steady" }, ...events];
  all.push({ atNs: 11 * S, kind: "phase-ended", phase: "steady" });
  const input = { ...samplesSettingsOf(plan), cpu: [], durationNs: 12 * S, events: all, environment: {} };
  return samplesOf(input, Operations.of(reads), new WatchEvents()).quorumlessReads;
}

async function counted(more: string, latencyMs: number, events = []): Promise<number | undefined> {
  return (await measured(more, () => latencyMs, events))?.count;
}

const ALL_LINKS = { n1: ["n2", "n3"], n2: ["n1", "n3"], n3: ["n1", "n2"] };

/** A fault that is in place from `from` to `to`, in seconds. Its injection and its heal take half a second each. */
function fault(name: string, from: number, to: number, links: object) {
  return [
    {
      kind: "fault-injected",
      fault: name,
      members: [],
      atNs: (from - 0.5) * S,
      placedNs: from * S,
      consequence: { links },
    },
    { kind: "fault-healed", fault: name, sinceNs: to * S, atNs: (to + 0.5) * S },
  ];
}

function delay(minDelayMs: number, receivers: object = ALL_LINKS) {
  return fault("delay", 2, 6, { effect: "delay", receivers, delayMs: 9, minDelayMs });
}

function stepped(second: number, member: string, standing: string) {
  return { kind: "fault-stepped", fault: "reconfigure", atNs: second * S, member, standing };
}

test("linearizable reads that beat the round trip between sites are counted", async () => {
  assert.deepEqual(await measured(SITES, (id) => (id % 4 === 0 ? 1 : 11)), {
    count: 250,
    reads: 1000,
    fastest: { member: "n1", latencyNs: 1e6, roundTripNs: 10e6 },
  });
  assert.equal(await measured(SITES, () => 1, [], true), undefined);
});

test("an early timer or a few flushed chunks say nothing", async () => {
  assert.equal(await counted(SITES, 9.5), undefined);
  assert.equal(await measured(SITES, (id) => (id < 4 ? 5 : 11)), undefined);
});

test("a quorum may be near unless every link between members is delayed", async () => {
  assert.equal(await counted("", 0.1), undefined);
  assert.equal(await counted(`${SITES}\nmembers: 1`, 0.1), undefined);
  assert.equal(await counted("topology: { sites: [a, b], rtt: 10ms }", 0.1), undefined);
  assert.equal(await counted("topology: { sites: [a, b, c], rtt: 10ms, links: { b/c: 0ms } }", 0.1), undefined);
  assert.equal(await counted("topology: { sites: [a, b, c], rtt: 10ms, links: { a/c: 2ms } }", 2), undefined);
  assert.equal(await counted("topology: { sites: [a, b, c], rtt: 1.4ms }\nproxy: toxiproxy", 1), undefined);
  assert.equal(await counted("", 0.1, delay(5, { n1: ["n2"], n2: ["n1"] })), undefined);
});

test("the round trip of a distant client hides no read", async () => {
  const far = "topology: { sites: [a, b, c, d], rtt: 10ms, clients: d }";
  assert.deepEqual([await counted(far, 11), await counted(far, 20)], [1000, undefined]);
});

test("a fault's delay counts without its jitter, and only while no toxic changes", async () => {
  assert.deepEqual([await counted("", 1, delay(2)), await counted("", 4, delay(2))], [400, undefined]);
  const [injected, healed] = delay(2);
  const during = (effect: string) => [injected, ...fault("other", 3, 5, { effect, receivers: {} }), healed];
  assert.deepEqual([await counted("", 1, during("cut")), await counted("", 1, during("unreliable"))], [300, 100]);
});

test("the count stops when one voter may be left, or a new member is in another's site", async () => {
  assert.equal(await counted(SITES, 1, [stepped(2, "n2", "changing"), stepped(3, "n3", "changing")]), 300);
  assert.equal(await counted(SITES, 1, [stepped(2, "n2", "changing"), stepped(3, "n2", "voting")]), 1000);
  assert.equal(await counted(SITES, 1, [stepped(2, "n4", "changing")]), 200);
  assert.equal(await counted(SITES, 1, [{ kind: "cluster-lost", sinceNs: 4 * S, atNs: 5 * S }]), 400);
});

test("a fault's delay is not added to the topology's", async () => {
  assert.deepEqual([await counted(SITES, 10, delay(5)), await counted(SITES, 1, delay(5))], [undefined, 1000]);
});
