/** Tests which chains of upgrades, and which replacements, a plan may have. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePlan, planText } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { spareCount } from "../../../../src/harness/run/launch/extra-targets.ts";
import { whyImpossible } from "../../../../src/harness/run/launch/possible.ts";

const read = (text: string) => parsePlan(text, "p", () => 1, BUILT_IN);
const to = (version: string, settings = "", schedule = "phase: a"): string =>
  `{ upgrade: { to: etcd@${version}, ${settings} }, ${schedule} }`;
const at = (seconds: number): string => `phase: a, at: ${seconds}s, duration: 1s`;
const REPLACED = "by: replacement";

function planWith(faults: readonly string[], rest = "") {
  const phase = (name: string): string =>
    `{ name: ${name}, open: { ratePerSecond: 1 }, duration: 9s, mix: { put: 1 } }`;
  return read(
    `name: p\ntarget: etcd@3.5.8\nphases: [${phase("a")}, ${phase("b")}]\nfaults: [${faults.join()}]\n${rest}`,
  );
}

const whyNot = (faults: readonly string[], settings = {}) =>
  whyImpossible({ plan: { ...planWith(faults), ...settings }, registry: BUILT_IN });

test("each upgrade must follow the build before it", () => {
  assert.equal(whyNot([to("3.6.9"), to("3.7.5")]), null);
  assert.equal(whyNot([to("3.6.9"), to("3.7.5", "rollback: true"), to("3.5.30")]), null);
  assert.match(whyNot([to("3.6.9"), to("3.7.5"), to("3.5.30")]), /3-5-30: cannot go from 3\.7\.5 to 3\.5\.30/);
  assert.match(whyNot([to("3.6.9", "rollback: true"), to("3.7.5")]), /cannot go from 3\.5\.8 to 3\.7\.5/);
});

test("a replacement cannot lead to an older minor version", () => {
  const refusal = /cannot downgrade from 3\.6\.9 to 3\.5\.8 by replacement/;
  assert.match(whyNot([to("3.6.9", `${REPLACED}, rollback: true`)]), refusal);
  assert.match(whyNot([to("3.6.9"), to("3.5.8", REPLACED)]), refusal);
  assert.equal(whyNot([to("3.5.30", `${REPLACED}, rollback: true`), to("3.6.9", REPLACED), to("3.5.8")]), null);
});

test("a replacement needs learners, which 3.3 lacks", () => {
  const from33 = (settings: string) =>
    whyImpossible({
      plan: {
        ...planWith([to("3.4.37", settings)]),
        target: { kind: "etcd", source: { kind: "version", version: "3.3.27" } },
      },
      registry: BUILT_IN,
    });
  assert.equal(from33(""), null);
  assert.match(from33(REPLACED), /etcd has learners only from 3\.4 on/);
});

test("upgrades follow each other by phase and by time, however they are listed", () => {
  assert.equal(whyNot([to("3.7.5", "", "phase: b"), to("3.6.9")]), null);
  assert.equal(whyNot([to("3.7.5", "", at(5)), to("3.6.9", "", at(1))]), null);
  assert.equal(whyNot([to("3.7.5", "", `${at(0)}, after: first`), to("3.6.9", "", `${at(4)}, name: first`)]), null);
  assert.match(whyNot([to("3.6.9", "", at(5)), to("3.7.5", "", at(1))]), /cannot go from 3\.5\.8 to 3\.7\.5/);
  // The time of an election is unknown, so the list decides.
  assert.equal(whyNot([to("3.6.9", "", at(5)), to("3.7.5", "", `${at(0)}, after: election`)]), null);
});

test("a program may prepare upgrades in any order, but none that no build can precede", () => {
  const onDemand = { isOfTest: true };
  assert.equal(whyNot([to("3.7.5"), to("3.6.9"), to("3.7.5"), to("3.5.30")], onDemand), null);
  assert.match(whyNot([to("3.7.5"), to("3.7.5")], onDemand), /cannot go from 3\.5\.8 to 3\.7\.5/);
});

test("a replacement has a spare for each member that the cluster has at that point", () => {
  const spares = (faults: readonly string[], rest = ""): number => spareCount(planWith(faults, rest), BUILT_IN);
  assert.equal(spares([to("3.6.9"), to("3.7.5", "by: restart")]), 0);
  assert.equal(spares([to("3.6.9", REPLACED), to("3.7.5", REPLACED)], "members: 5"), 10);
  assert.equal(spares([to("3.6.9", `${REPLACED}, rollback: true`)]), 6);
  assert.equal(spares([to("3.6.9", REPLACED, "phase: b"), "{ reconfigure: { steps: [add] }, phase: a }"]), 1 + 4);
});

test("a replacement that cannot be done is refused with its reason", () => {
  const step = to("3.6.9", REPLACED);
  for (const [faults, rest, error] of [
    [[step], "members: 1", /needs at least 2 members/],
    [[step], "members: 7", /upgrade\.by: adds a member before it removes one, and a cluster has at most 7/],
    [["{ reconfigure: { steps: [add] }, phase: a }", step], "members: 6", /faults\.1\.upgrade\.by: adds a member/],
    [[step], "apps: [{ name: worker }]", /upgrade\.by: cannot be combined with `apps`/],
    [[to("3.6.9", REPLACED, `${at(0)}, every: 2s`)], "", /upgrade\.by: cannot repeat with `every`/],
    [Array(5).fill(step), "members: 5", /faults\.4\.upgrade\.by: a plan can add at most 21 members, and this makes 25/],
  ] as const)
    assert.throws(() => planWith(faults, rest), error);
  for (const members of [2, 6]) assert.equal(planWith([step], `members: ${members}`).members, members);
});

test("a replacement keeps the number of members in each site", () => {
  const steps = [to("3.6.9", REPLACED), to("3.7.5", REPLACED)];
  const sites = (names: string, members = ""): string =>
    `topology: { sites: [${names}], rtt: 2ms, members: { ${members} } }`;
  assert.equal(planWith(steps, sites("a, b, c")).faults.length, 2);
  assert.throws(() => planWith(steps, sites("a, b")), /faults\.0\.upgrade\.by: .* add \{ n4: a, n5: b, n6: a \} to/);
  assert.equal(planWith(steps, sites("a, b", "n4: a, n5: b, n6: a")).faults.length, 2);
  assert.throws(
    () => planWith(steps, sites("a, b, c", "n2: a, n5: a")),
    /faults\.1\.upgrade\.by: .* add \{ n8: a \} to/,
  );
});

test("only a replacement fires the triggers of membership changes", () => {
  const kill = "{ kill: { member: trigger }, phase: a, after: member-added }";
  assert.equal(planWith([to("3.6.9", REPLACED), kill]).faults.length, 2);
  assert.throws(() => planWith([to("3.6.9"), kill]), /fires `member-added`/);
});

test("a stored plan keeps `by`, and a released upgrade does not gain it", () => {
  const plan = planWith([to("3.6.9"), to("3.7.5", REPLACED)]);
  assert.deepEqual(read(planText(plan, BUILT_IN)), plan);
  assert.deepEqual(plan.faults[0].fault, { kind: "upgrade", to: "etcd@3.6.9", rollback: false });
});
