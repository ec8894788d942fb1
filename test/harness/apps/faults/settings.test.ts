/** Faults on applications in plans: what is refused, and what hunts draw. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan, planText } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { slowTest } from "../../../support/effort.ts";
import { plansFor } from "../../reproduce/hunt/generate/search-spaces.ts";

function planWith(...faults: readonly object[]): Plan {
  const apps = [{ name: "worker", command: ["work"], count: 2 }, { name: "client" }];
  const scheduled = faults.map((fault) => ({ ...fault, phase: "p" }));
  const written = { name: "p", members: 1, apps, phases: [{ name: "p", duration: "9s" }], faults: scheduled };
  return parsePlan(JSON.stringify(written), "p.yaml", () => 1, BUILT_IN);
}

slowTest("an instance can be cut off and delayed even if the cluster has one member", () => {
  const plan = planWith({ partition: { app: "client", isolate: "n1" } }, { latency: { app: "worker", delay: "5ms" } });
  assert.deepEqual(
    plan.faults.map(({ fault }) => fault["app"]),
    ["client", "worker"],
  );
  for (const text of [JSON.stringify(plan), planText(plan, BUILT_IN)])
    assert.deepEqual(
      parsePlan(text, "stored", () => 2, BUILT_IN),
      plan,
    );
});

test("a fault must name an instance that exists, and that has what the fault acts on", () => {
  const refused: readonly (readonly [object, RegExp])[] = [
    [{ kill: { app: "wroker", member: "n1" } }, /kill\.app: .* did you mean worker/],
    [{ kill: { app: "client", member: "n1" } }, /client has no `command`/],
    [{ pause: { app: "worker", member: "leader" } }, /pause\.member: must select an instance of worker/],
    [{ partition: { app: "worker", isolate: ["n1", "n3"] } }, /partition\.isolate: must select an instance/],
    [{ "revoke-lease": { app: "worker", member: "n3" } }, /member: must select an instance/],
    [{ latency: { between: "clients", member: "holder", delay: "5ms" } }, /latency\.member: requires `app`/],
    [{ kill: { member: "n1" }, until: "lease-expired" }, /until: .* to name an application/],
    [{ partition: { app: "client", isolate: "n1" }, until: "lease-expired" }, /until: .* with a `command`/],
    [{ "lose-response": { app: "worker" }, until: "lease-expired" }, /until: .* a fault that ends a lease: partition/],
    [{ stop: { member: "random" } }, /stop\.member: requires `app`/],
  ];
  for (const [fault, message] of refused) assert.throws(() => planWith(fault), message);
});

slowTest("hunts draw every application fault, and never enable authentication, for a plan with applications", () => {
  const plans = plansFor("ts", 80, { base: planWith() });
  const onApps = plans.flatMap(({ faults }) => faults.filter(({ fault }) => fault["app"] !== undefined));
  const kinds = "compact-watch kill latency lose-response partition pause reset-connections revoke-lease stop";
  assert.equal([...new Set(onApps.map(({ fault }) => fault.kind))].sort().join(" "), kinds);
  assert.deepEqual([...new Set(plans.map(({ clients }) => clients.users))], [0]);
});
