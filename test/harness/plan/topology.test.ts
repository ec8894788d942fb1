/** Tests a plan's topology: placement, round-trip times, validation and storage. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { memberNames, type Plan } from "../../../src/harness/model/plan.ts";
import { rttMsBetween, siteOf, type Topology, topologyText } from "../../../src/harness/model/topology.ts";
import { withOverrides } from "../../../src/harness/plan/overrides.ts";
import { parsePlan, planText } from "../../../src/harness/plan/plan.ts";
import { whyNotOnRoles } from "../../../src/harness/plan/roles.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";

const PHASES = "phases: [{ name: steady, open: { ratePerSecond: 1 }, duration: 9s, mix: { put: 1 } }]";
const parse = (text: string): Plan => parsePlan(text, "p", () => 1, BUILT_IN);
const planOf = (topology: string, ...faults: readonly string[]): Plan =>
  parse(`name: p
topology: { sites: [east, west, north], rtt: 40ms, ${topology} }
${PHASES}
faults: [${faults.map((fault) => `{ ${fault}, phase: steady }`).join()}]`);

test("members are placed round-robin unless they are named, and each link has its round-trip time", () => {
  const topology = planOf("links: { west/east: 70ms }, members: { n5: east }, clients: north").topology as Topology;
  const sites = memberNames(6).map((name) => siteOf(topology, name));
  assert.deepEqual(sites, ["east", "west", "north", "east", "east", "north"]);
  const from = (one: string): number[] => memberNames(4).map((other) => rttMsBetween(topology, one, other));
  assert.deepEqual(from("n1"), [0, 70, 40, 0]);
  assert.deepEqual(from("n2"), [70, 0, 40, 70]);
  assert.deepEqual(from("clients"), [40, 40, 0, 40]);
  assert.equal(rttMsBetween({ ...topology, clients: undefined }, "clients", "n2"), 0);
  assert.equal(
    topologyText(topology, memberNames(4)),
    "east (n1, n4), west (n2), north (n3, clients); round trips of 40 ms, 70 ms on west/east",
  );
});

test("a plan with sites comes back unchanged from plan.json and plan.yaml, and its faults are named after them", () => {
  const plan = planOf(
    "links: { east/west: 1s }, members: { n4: west }, clients: east, leader: west",
    "partition: { isolate: { site: east } }",
    "kill: { member: { site: west } }",
    "cut-link: { between: east/n2, every: 1s }",
    "latency: { between: east/west, delay: 5ms }",
    "packet-loss: { between: members, member: { site: north }, direction: in, percent: 0.5 }",
  );
  assert.deepEqual(
    plan.faults.map(({ name }) => name),
    ["partition-east", "kill-west", "cut-link-east-n2", "latency-east-west", "packet-loss-members-north-in"],
  );
  assert.deepEqual(parse(JSON.stringify(plan)), plan);
  assert.deepEqual(parse(planText(plan, BUILT_IN)), plan);
});

test("a site or link that does not exist is refused at its setting", () => {
  const refused: readonly (readonly [RegExp, string, ...string[]])[] = [
    [/topology\.clients: no site is named "eats".*did you mean east/, "clients: eats"],
    [/topology\.links\.east\/south: no site/, "links: { east/south: 1ms }"],
    [/topology\.links\.east\/east: must join two sites/, "links: { east/east: 1ms }"],
    [/topology\.links\.west\/east: repeats east\/west/, "links: { east/west: 1ms, west/east: 2ms }"],
    [/topology\.links\.east\/west: must be at most 10s/, "links: { east/west: 11s }"],
    [/topology\.members\.db-n1: the target has no process/, "members: { db-n1: east }"],
    [/topology\.leader: none of the 3 members is in north/, "members: { n3: east }, leader: north"],
    [/kill\.member\.site: no site is named "south"/, "", "kill: { member: { site: south } }"],
    [/kill\.member: "leadr" is not one of.*did you mean leader/, "", "kill: { member: leadr }"],
    [/isolate: must leave at least one/, "members: { n2: east, n3: east }", "partition: { isolate: { site: east } }"],
    [/cut-link\.between: n1 is at both ends/, "", "cut-link: { between: east/n1 }"],
    [/cut-link\.between: no member is named n4/, "", "cut-link: { between: n1/n4 }"],
    [/cut-link\.between: the leader is at both ends/, "", "cut-link: { between: leader/leader }"],
    [/no role or site is named "folower".*did you mean follower/, "", "cut-link: { between: leader/folower }"],
    [/packet-loss\.between: no member is named n4/, "", "packet-loss: { between: leader/n4, percent: 1 }"],
    [/latency\.between: `trigger` requires `after`/, "", "latency: { between: trigger/leader, delay: 1ms }"],
    [/latency\.between: expected members, clients, two sites/, "", "latency: { between: peers, delay: 1ms }"],
    [/latency\.member: cannot be set for one link/, "", "latency: { between: n1/n2, member: n1, delay: 1ms }"],
  ];
  for (const [error, topology, ...faults] of refused) assert.throws(() => planOf(topology, ...faults), error);
  const withoutSites = `name: p\n${PHASES}\nfaults: [{ cut-link: { between: east/west }, phase: steady }]`;
  assert.throws(() => parse(withoutSites), /the plan has no `topology`/);
});

test("every fault that takes a link takes roles as its ends, and two followers need three members", () => {
  const faults = [
    "{ cut-link: { between: follower/follower } }",
    "{ latency: { between: leader/follower, delay: 5ms } }",
    "{ packet-loss: { between: n1/follower, percent: 1 } }",
    "{ cut-link: { between: trigger/follower }, after: leader-change, duration: 1s }",
  ];
  const plan = parse(`name: p\n${PHASES}\nfaults: [${faults}]`);
  assert.deepEqual(
    plan.faults.slice(0, 3).map(({ name }) => name),
    ["cut-link-follower-follower", "latency-leader-follower", "packet-loss-n1-follower"],
  );
  assert.deepEqual(parse(planText(plan, BUILT_IN)), plan);
  assert.throws(
    () => withOverrides(plan, { scale: { members: 2 } }, BUILT_IN, "p"),
    /two followers need at least 3 members/,
  );
});

test("a link cannot be named by roles among peers that have no leader", () => {
  const target = { kind: "file", name: "t", roles: [{ name: "db", hasPeers: true, hasLeader: false, links: [] }] };
  const refusal = (link: string) =>
    whyNotOnRoles({ ...planOf("", `cut-link: { between: ${link} }`), target } as Plan, BUILT_IN.faults);
  assert.match(refusal("n1/follower") ?? "", /db has no leader and no followers; name the link by its members/);
  assert.equal(refusal("n1/west"), null);
});

test("overrides cannot empty a site that a fault names, nor take the sites to an external cluster", () => {
  const plan = planOf("", "kill: { member: { site: north } }");
  assert.throws(
    () => withOverrides(plan, { scale: { members: 2 } }, BUILT_IN, "p"),
    /none of the 2 members is in north/,
  );
  assert.throws(
    () => withOverrides(plan, { target: "endpoints=127.0.0.1:1" }, BUILT_IN, "p"),
    /topology: cannot be set/,
  );
});

test("round trips, delays and jitter keep their microseconds, also in plan.json and plan.yaml", () => {
  const plan = planOf(
    "links: { east/west: 400us, east/north: 0.0012s, west/north: 1.0014ms }",
    "latency: { between: members, delay: 0.3ms, jitter: 0.05ms }",
  );
  assert.deepEqual(Object.values(plan.topology?.links ?? {}), [0.4, 1.2, 1.001]);
  assert.deepEqual([plan.faults[0]?.fault.delayMs, plan.faults[0]?.fault.jitterMs], [0.3, 0.05]);
  assert.deepEqual(parse(JSON.stringify(plan)), plan);
  assert.deepEqual(parse(planText(plan, BUILT_IN)), plan);
  assert.throws(() => planOf("", "latency: { between: members, delay: 0.2ms, jitter: 0.3ms }"), /at most the delay/);
});

test("a jitter that rounds to the same milliseconds as the delay is limited to it", () => {
  const { faults } = planOf("", "latency: { between: members, delay: 1.2ms, jitter: 1.4ms }");
  assert.equal(faults[0].fault.jitterMs, 1.2);
  assert.throws(() => planOf("", "latency: { between: members, delay: 1.2ms, jitter: 1.5ms }"), /at most the delay/);
});
