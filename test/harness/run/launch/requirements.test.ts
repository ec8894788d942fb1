/** A target's profile: how it is written for endpoints, and which plans it admits. */
import { deepEqual, doesNotThrow, throws } from "node:assert/strict";
import { test } from "node:test";
import type { LaunchedTarget, Plan } from "../../../../src/harness/model/plan.ts";
import { withOverrides } from "../../../../src/harness/plan/overrides.ts";
import { parsePlan, planText } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { refuseImpossible } from "../../../../src/harness/run/launch/possible.ts";

const KINE = "endpoints=127.0.0.1:2379+no-key-version+kubernetes";
const LAUNCHED: LaunchedTarget = { kind: "ts", traits: { profile: "kubernetes", deviations: [] } };
const parse = (text: string): Plan => parsePlan(text, "p.yaml", () => 1, BUILT_IN);

function planOf(mix: string, more = "", target: LaunchedTarget | string = KINE): Plan {
  const text = `name: p\nphases: [{ name: a, open: { ratePerSecond: 9 }, duration: 9s, mix: { ${mix} } }]\n${more}`;
  return withOverrides(parse(text), { target }, BUILT_IN, "p.yaml");
}

test("endpoints take a profile and deviations, which survive in plan.json and plan.yaml", () => {
  const plan = planOf("update: 1");
  deepEqual(plan.target.traits, { profile: "kubernetes", deviations: ["no-key-version"] });
  for (const stored of [JSON.stringify(plan), planText(plan, BUILT_IN)]) deepEqual(parse(stored), plan);
  throws(() => planOf("update: 1", "", `${KINE}+gaps`), /"\+gaps" is neither a profile \(etcd, kubernetes\) nor a/);
  throws(() => planOf("update: 1", "", `${KINE}+etcd`), /one profile, not both etcd and kubernetes/);
});

test("a plan that needs more than the profile is refused, with the parts that do", () => {
  const refuse = (mix: string, more?: string) => () =>
    refuseImpossible({ plan: planOf(mix, more), registry: BUILT_IN });
  doesNotThrow(refuse("update: 1, remove: 1, range: 1, connect: 1, get-linearizable: 1, put: 0"));
  throws(refuse("put: 1, get-serializable: 1"), /uses get-serializable, put, which the target's profile kubernetes/);
  throws(refuse("update: 1", "api: {}\nclients: { users: 1 }"), /uses api, clients\.users, which/);
  throws(refuse("update: 1", "checks: [hashes]"), /uses the check hashes, which/);
  deepEqual(planOf("update: 1").checks, ["linearizable", "watch", "converged"]);
});

test("faults that need the whole API are refused under the profile kubernetes", () => {
  const refuse = (fault: string) => () =>
    refuseImpossible({ plan: planOf("update: 1", `faults: [{ ${fault}, phase: a }]`, LAUNCHED), registry: BUILT_IN });
  doesNotThrow(refuse("kill: { member: n1 }"));
  for (const fault of ["defragment: {}", "nemesis: { kinds: { compact: 1 } }"])
    throws(refuse(fault), /needs the whole etcd API, and the target has the profile kubernetes/);
});
