/** Which builds a cluster can be upgraded to. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { whyNoUpgrade } from "../../../../src/harness/faults/members/upgrades.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { otherTargets } from "../../../../src/harness/run/launch/extra-targets.ts";
import { refuseImpossible } from "../../../../src/harness/run/launch/possible.ts";
import { describeTarget } from "../../../../src/harness/targets/resolve.ts";
import type { ServerBuild } from "../../../../src/harness/targets/target.ts";
import { buildOf, ETCD_TS } from "../../cluster/programs.ts";

const etcd = (version: string): ServerBuild => buildOf(`etcd@${version}`);

test("Go etcd upgrades one minor version at a time, and downgrades only from 3.6 on", () => {
  const allowed = (from: string, to: string, rollback: boolean): boolean =>
    whyNoUpgrade(etcd(from), etcd(to), { rollback }) === null;
  assert.equal(allowed("3.4.23", "3.5.9", false), true);
  assert.equal(allowed("3.4.23", "3.5.9", true), false, "3.5 data does not go back to 3.4");
  assert.equal(allowed("3.5.9", "3.4.23", false), false);
  assert.equal(allowed("3.5.9", "3.6.0", true), true);
  assert.equal(allowed("3.7.3", "3.6.17", true), true);
  assert.equal(allowed("3.5.9", "3.5.30", true), true);
  assert.match(whyNoUpgrade(etcd("3.5.9"), etcd("3.7.3"), { rollback: false }) ?? "", /one minor version at a time/);
  assert.match(
    whyNoUpgrade(ETCD_TS, etcd("3.7.3"), { rollback: false }) ?? "",
    /^etcd-ts and Go etcd have different data formats/,
  );
  assert.equal(whyNoUpgrade(ETCD_TS, ETCD_TS, { rollback: true }), null);
});

test("an impossible upgrade is refused before any build is fetched", () => {
  const text = `
name: up
target: etcd@3.5.9
members: 3
keys: { prefix: up/, count: 1, valueBytes: 16 }
clients: { connectionsPerMember: 1, deadline: 1s }
phases: [{ name: steady, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]
faults: [{ upgrade: { to: etcd@3.7.3 }, phase: steady }]
checks: [converged]
`;
  const plan = parsePlan(text, "up.yaml", () => 7, BUILT_IN);
  const others = otherTargets(plan, BUILT_IN);
  const builds = new Map([...others].map(([name, target]) => [name, describeTarget(target, BUILT_IN.targets)]));
  assert.deepEqual(
    [...builds].map(([name, { dataFormat, version }]) => [name, dataFormat, version]),
    [["etcd@3.7.3", "Go etcd", "3.7.3"]],
  );
  const refused = (own: ServerBuild): void =>
    refuseImpossible({ plan, registry: BUILT_IN, found: { initial: own, others: builds } });
  assert.throws(
    () => refused(etcd("3.5.9")),
    /^RunError: fault upgrade-etcd-3-7-3: cannot go from 3\.5\.9 to 3\.7\.3: .*one minor version at a time$/,
  );
  refused(etcd("3.6.17"));
});
