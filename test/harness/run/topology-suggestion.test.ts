/** The topology that is suggested for a delay of a whole phase: that it is valid and equivalent, and where it stops. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { rttMsBetween } from "../../../src/harness/model/topology.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { planWarnings } from "../../../src/harness/run/plan-warnings.ts";

const PHASE = "{ name: steady, open: { ratePerSecond: 100 }, duration: 30s, mix: { get-linearizable: 9, put: 1 } }";
const PARTITION = "{ partition: { isolate: leader }, at: 5s, duration: 5s }";

function load(faults: readonly string[], more = "") {
  return loadPlanText(`name: mine\n${more}\nphases: [${PHASE}]\nfaults: [${faults.join()}]`, "plan", ".", {});
}

async function said(faults: readonly string[], more = ""): Promise<string> {
  const { plan, registry } = await load(faults, more);
  return planWarnings(plan, registry).join("\n");
}

/** Follows the suggestion, and returns the topology with its round trips on `links`. */
async function followed(latencies: readonly string[], links: string, { more = "", own = "", other = PARTITION } = {}) {
  const warning = await said([...latencies.map((one) => `{ latency: { ${one} } }`), other], `${more}\n${own}`);
  const [, text] = /`(topology: .*?)`/.exec(warning) ?? assert.fail(`no suggestion in "${warning}"`);
  const { plan, registry } = await load([other], `${more}\n${text}`);
  assert.deepEqual(planWarnings(plan, registry), []);
  const rttsMs = links.split(" ").map((link) => rttMsBetween(plan.topology, ...link.split("/")));
  return { ...plan.topology, rttsMs };
}

const MEMBERS = "between: members, delay: 5ms";
const LINKS = "n1/n2 n1/n3 n2/n3 clients/n1 clients/n2 clients/n3";

test("a delay of the whole phase beside a partition gets the topology with twice that delay", async () => {
  assert.equal(
    await said([`{ latency: { ${MEMBERS} } }`, PARTITION]),
    "fault latency-members lasts for all of the phase steady, so no time in it counts as healthy, and availability " +
      "after its other faults is not checked: for the same round trips, replace latency-members with " +
      "`topology: { sites: [a, b, c], rtt: 10ms }`",
  );
  assert.match(await said([`{ latency: { ${MEMBERS}, jitter: 1ms } }`, PARTITION]), /, without jitter, .*rtt: 10ms/);
});

test("the suggested topology is valid, and has the same round trips on every link", async () => {
  const cases: readonly [readonly string[], readonly number[]][] = [
    [["between: members, delay: 350us"], [0.7, 0.7, 0.7, 0, 0, 0]],
    [["between: clients, delay: 2ms"], [0, 0, 0, 4, 4, 4]],
    [["between: clients, member: n2, delay: 2ms"], [0, 0, 0, 0, 4, 0]],
    [
      [MEMBERS, "between: clients, delay: 1ms"],
      [10, 10, 10, 2, 2, 2],
    ],
    [[`${MEMBERS}, member: n2`], [10, 0, 10, 0, 0, 0]],
    [[`${MEMBERS}, member: n3, direction: in`], [0, 5, 5, 0, 0, 0]],
    [["between: n1/n3, delay: 5ms"], [0, 10, 0, 0, 0, 0]],
  ];
  for (const [latencies, rttsMs] of cases)
    assert.deepEqual((await followed(latencies, LINKS)).rttsMs, rttsMs, latencies.join());
});

test("every member gets a site of its own, also one that a fault adds", async () => {
  assert.deepEqual((await followed([MEMBERS], "n1/n4 n2/n5", { more: "members: 5" })).rttsMs, [10, 10]);
  const other = "{ reconfigure: { steps: [add] }, at: 5s, duration: 5s }";
  assert.deepEqual((await followed([MEMBERS], "n1/n4", { other })).rttsMs, [10]);
});

test("a delay of a role places the leader", async () => {
  const leader = await followed([`${MEMBERS}, member: leader`], LINKS);
  assert.deepEqual([leader.leader, leader.rttsMs], ["a", [10, 10, 0, 0, 0, 0]]);
  const follower = await followed([`${MEMBERS}, member: follower`], LINKS);
  assert.deepEqual([follower.leader, follower.rttsMs], ["a", [10, 0, 10, 0, 0, 0]]);
});

test("the plan's own topology keeps its sites, and gains the delay", async () => {
  const own = "topology: { sites: [east, west, north], rtt: 4ms, links: { east/west: 6ms } }";
  const other = "{ partition: { isolate: { site: east } }, at: 5s, duration: 5s }";
  assert.deepEqual((await followed([MEMBERS], LINKS, { own, other })).rttsMs, [16, 14, 14, 0, 0, 0]);
});

test("nothing is suggested for a delay that is alone, brief, harmful or more than a delay", async () => {
  assert.equal(await said([`{ latency: { ${MEMBERS} } }`]), "");
  assert.equal(await said([`{ latency: { ${MEMBERS} }, at: 1s }`, PARTITION]), "");
  assert.notEqual(await said(["{ latency: { between: members, delay: 50ms } }", PARTITION]), "");
  for (const more of ["delay: 51ms", "delay: 49ms, jitter: 2ms", "delay: 5ms, every: 1s", "kilobytesPerSecond: 900"])
    assert.equal(await said([`{ latency: { between: members, ${more} } }`, PARTITION]), "", more);
  assert.equal(await said([`{ latency: { ${MEMBERS} } }`, PARTITION], "clients: { deadline: 90ms }"), "");
});
