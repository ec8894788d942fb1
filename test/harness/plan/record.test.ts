/** Tests that a plan survives the round trip through plan.json and plan.yaml. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { z } from "zod";
import { FAULT_KINDS } from "../../../src/harness/faults/catalogue.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan, planText } from "../../../src/harness/plan/plan.ts";
import { shippedPlans } from "../../../src/harness/plan/shipped.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { randomPlan } from "../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import { readPlan } from "../../../src/harness/stored/run-files.ts";
import { slowTest } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { searchSpaceFor } from "../reproduce/hunt/generate/search-spaces.ts";

const readBack = (text: string): Plan => parsePlan(text, "p", () => assert.fail("the seed is kept"), BUILT_IN);

const RECORDED = ["reports/example", "test/harness/report/released-run"];

test("a run's plan.json reads back, including that of release f09421d", () => {
  for (const folder of RECORDED) {
    const plan = readBack(readFileSync(join(folder, "plan.json"), "utf8"));
    const recorded = readPlan(folder);
    assert.deepEqual(plan, { ...plan, ...recorded, clients: { ...plan.clients, ...recorded.clients } });
    assert.deepEqual(readBack(JSON.stringify(plan)), plan);
    assert.deepEqual(readBack(planText(plan, BUILT_IN)), plan);
  }
});

slowTest("every shipped plan survives the round trip", () => {
  const files = shippedPlans().map(({ name }) => `${name}.yaml`);
  assert.ok(files.length > 5);
  for (const file of files) {
    const text = readFileSync(join("workloads", file), "utf8");
    // Skip suites.
    if (/^plans:/m.test(text)) continue;
    const plan = parsePlan(text, file, () => 7, BUILT_IN);
    assert.deepEqual(readBack(JSON.stringify(plan)), plan, file);
    assert.deepEqual(readBack(planText(plan, BUILT_IN)), plan, file);
  }
});

test("a plan is written concisely", () => {
  const plan = parsePlan(readFileSync("workloads/bugs/etcd-15247.yaml", "utf8"), "b", () => 7, BUILT_IN);
  const { faults, ...rest } = plan;
  const text = planText({ ...rest, faults: faults.slice(0, 1) }, BUILT_IN);
  assert.equal(
    text.replace(/^#.*\n\n/, ""),
    `name: etcd-15247
description: The leader is paused for longer than the lease TTL; leases that are kept alive through the other members must survive.
target: etcd
logLevel: debug
keys: { prefix: etcd-15247/ }
clients: { deadline: 1s, watchersPerMember: 0 }
leases: { count: 64, ttl: 3s, keepAliveEvery: 400ms, via: every, abandon: false }
phases:
  - { name: leases held, open: { ratePerSecond: 20 }, duration: 43s, mix: { put: 1, get-linearizable: 1 } }
faults:
  - { pause: { member: leader }, phase: leases held, at: 1s, duration: 5s }
checks: [ lease ]
seed: 7
`,
  );
});

test("a written plan omits all defaults", () => {
  const text =
    "name: least\nphases:\n  - { name: p, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }\nchecks: [ watch ]\n";
  const plan = parsePlan(text, "least", () => 7, BUILT_IN);
  assert.deepEqual([plan.keys.prefix, plan.clients.deadlineMs], ["faultline/", 2000]);
  assert.equal(planText(plan, BUILT_IN, { comment: "least", seeded: false }), `# least\n\n${text}`);
});

test("a plan without `checks` gets every check that applies to it", () => {
  const text = (mix: string, more = ""): string =>
    `name: p\nphases:\n  - { name: p, closed: { concurrency: 1 }, duration: 1s, mix: { ${mix} } }\n${more}`;
  const checksOf = (written: string): readonly string[] => parsePlan(written, "p", () => 7, BUILT_IN).checks;
  assert.deepEqual(checksOf(text("put: 1")), ["linearizable", "watch", "converged", "hashes"]);
  assert.deepEqual(checksOf(text("get-serializable: 1")), ["serializable"]);
  const leases = text("put: 1, get-serializable: 1", "leases: { count: 1, ttl: 3s, keepAliveEvery: 1s }\n");
  assert.deepEqual(checksOf(leases), ["linearizable", "serializable", "watch", "converged", "hashes", "lease"]);
  const named = text("put: 1", "checks: [ linearizable, watch, converged, hashes ]\n");
  const plan = parsePlan(named, "p", () => 7, BUILT_IN);
  assert.equal(planText(plan, BUILT_IN, { comment: "few words", seeded: false }), `# few words\n\n${text("put: 1")}`);
});

interface Setting {
  readonly enum?: readonly string[];
  readonly type?: string;
  readonly minimum?: number;
  readonly examples?: readonly unknown[];
  readonly anyOf?: readonly Setting[];
}

/** A valid value for a setting. A string without `enum` or `examples` is taken for a duration. */
function someValue({ enum: words, type, minimum, anyOf, examples }: Setting): unknown {
  if (examples !== undefined) return examples[0];
  if (anyOf !== undefined) return someValue(anyOf[0] as Setting);
  if (words !== undefined) return words[0];
  return type === "string" ? "100ms" : type === "boolean" ? true : (minimum ?? 1);
}

test("every kind of fault survives the round trip with all its settings", () => {
  const quickstart = readFileSync("workloads/quickstart.yaml", "utf8");
  const text = `${quickstart}\napps: [{ name: worker }]`;
  const { faults: _, ...rest } = JSON.parse(JSON.stringify(parsePlan(text, "q", () => 7, BUILT_IN)));
  rest.phases.push({ ...rest.phases.at(-1), name: "restored" });
  for (const { name, settings, needsApp, addsMembers } of FAULT_KINDS) {
    const { properties = {} } = z.toJSONSchema(settings, { io: "input" });
    const entries = Object.entries(properties)
      .filter(([key]) => key !== "app" || needsApp)
      .map(([key, setting]) => [key, someValue(setting as Setting)]);
    const read = settings.safeParse(Object.fromEntries(entries));
    assert.ok(read.success, `${name}: ${JSON.stringify(entries)} is not valid`);
    const fault = {
      name: "it",
      fault: { kind: name, ...(read.data as object) },
      phase: "steady",
      atMs: 0,
      durationMs: 1,
    };
    const whole = {
      ...(addsMembers === undefined ? rest : parsePlan(quickstart, "q", () => 7, BUILT_IN)),
      members: 5,
      faults: [fault],
    } as Plan;
    assert.deepEqual(readBack(JSON.stringify(whole)).faults, [fault]);
    assert.deepEqual(readBack(planText(whole, BUILT_IN)).faults, [fault]);
  }
});

const target = fc.constantFrom<Plan["target"]>(
  { kind: "ts" },
  { kind: "ts", directory: "../a build: #2" },
  { kind: "mutant", name: "skip-sync" },
  { kind: "etcd", source: { kind: "binary", binary: "etcd" } },
  { kind: "etcd", source: { kind: "binary", binary: "/opt/my etcd: #1" } },
  { kind: "etcd", source: { kind: "version", version: "3.7.0-rc.1" } },
  { kind: "endpoints", endpoints: ["https://a:1", "https://[::1]:2"] },
);
const words = fc.string({ unit: "grapheme", minLength: 1, maxLength: 20 });

test("random plans with arbitrary names survive the round trip", async () => {
  const space = searchSpaceFor("ts");
  await fc.assert(
    fc.property(fc.nat(), words, words, target, fc.boolean(), (seed, description, name, target, named) => {
      const plan = { ...randomPlan(seed, "random", space), description };
      const nameOf = (old: string): string => {
        const index = plan.faults.findIndex((fault) => fault.name === old);
        return named && index >= 0 ? `mine-${index}` : old;
      };
      const renamed: Plan = {
        ...plan,
        target,
        // An external cluster is started already, and is spared requests that can damage it.
        ...(target.kind === "endpoints" && { flags: {}, peerTls: false }),
        ...(target.kind === "endpoints" && plan.api?.edgeValues && { api: { ...plan.api, edgeValues: false } }),
        keys: { ...plan.keys, prefix: name },
        phases: plan.phases.map((phase) => ({ ...phase, name: name + phase.name })),
        faults: plan.faults.map((fault) => ({
          ...fault,
          phase: name + fault.phase,
          name: nameOf(fault.name),
          ...(fault.after !== undefined && { after: nameOf(fault.after) }),
        })),
      };
      assert.deepEqual(readBack(JSON.stringify(renamed)), renamed);
      assert.deepEqual(readBack(planText(renamed, BUILT_IN)), renamed);
    }),
  );
});
