/** Tests faults that name their members, and that random settings never do. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { randomSettings } from "../../../src/harness/faults/random-settings.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { withOverrides } from "../../../src/harness/plan/overrides.ts";
import { parsePlan, planText } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";

const parse = (text: string): Plan => parsePlan(text, "p", () => 7, BUILT_IN);
const planWith = (fault: string): Plan =>
  parse(`name: p
members: 4
phases: [{ name: p, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]
faults: [{ ${fault}, phase: p }]`);

const NAMING = [
  ...["kill", "stop", "pause", "power-loss", "cut-clients", "fall-behind", "replace-member"].map(
    (kind) => `${kind}: { member: NAME }`,
  ),
  "disk: { is: slow, member: NAME }",
  "corrupt: { member: NAME, file: wal, damage: truncate }",
  "latency: { between: members, member: NAME, delay: 1ms }",
  "partition: { isolate: NAME }",
  "partition: { isolate: [n1, NAME] }",
];

test("a fault can name any member of the plan's cluster, also after --members", () => {
  for (const fault of NAMING) {
    const plan = planWith(fault.replace("NAME", "n4"));
    assert.deepEqual(parse(planText(plan, BUILT_IN)), plan);
    assert.throws(
      () => planWith(fault.replace("NAME", "n5")),
      /^PlanError: p:4:\d+ faults\.0\.[\w-]+\.(member|isolate|isolate\.1): no member is named n5; the members are n1, n2, n3, n4$/,
    );
    assert.throws(() => planWith(fault.replace("NAME", "node")), /"node" is not one of .*n1, n2, /);
    assert.throws(
      () => withOverrides(plan, { scale: { members: 3 } }, BUILT_IN, "p"),
      /no member is named n4; the members are n1, n2, n3$/,
    );
  }
  assert.equal(planWith("kill: { member: n2 }").faults[0]?.name, "kill-n2");
});

test("a partition's group is not empty, has no duplicates, and is not the whole cluster", () => {
  for (const [group, error] of [
    ["", /must have at least 1 item$/],
    ["n1, n1", /must not list a member twice$/],
    ["n1, n2, n3, n4", /must leave at least one member on the other side$/],
  ] as const)
    assert.throws(() => planWith(`partition: { isolate: [${group}] }`), error);
});

test("random settings choose members only by role", () => {
  const prng = new Prng(1);
  for (const kind of BUILT_IN.faults)
    for (let i = 0; i < 20; i++) assert.doesNotMatch(JSON.stringify(randomSettings(prng, kind)), /"n\d"/);
});

test("a fault that follows an upgrade by replacement cannot name a member", () => {
  const replacing = (later: string, when = "at: 10s", by = "replacement"): Plan =>
    parse(`name: p
phases:
  - { name: p, open: { ratePerSecond: 1 }, duration: 60s, mix: { put: 1 } }
  - { name: q, open: { ratePerSecond: 1 }, duration: 60s, mix: { put: 1 } }
faults:
  - { name: up, upgrade: { to: ts, by: ${by} }, phase: p, ${when}, duration: 20s }
  - { ${later}, duration: 1s }`);
  const gone = /the fault up has replaced n\d by then; select a new member by its role/;
  for (const fault of [...NAMING, "cut-link: { between: NAME/leader }"])
    assert.throws(() => replacing(`${fault.replace("NAME", "n2")}, phase: p, at: 30s`), gone);
  const kill = "kill: { member: n3 }";
  for (const when of ["phase: q", "phase: p, after: up", "phase: p, every: 10s"])
    assert.throws(() => replacing(`${kill}, ${when}`), gone);
  assert.throws(() => replacing(`${kill}, phase: p, after: up`, "after: leader-change"), gone);
  for (const when of ["at: 5s", "at: 29s", "after: member-added"]) replacing(`${kill}, phase: p, ${when}`);
  replacing("kill: { member: follower }, phase: q");
  replacing(`${kill}, phase: q`, "at: 10s", "restart");
});
