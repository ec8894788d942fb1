/** Tests that released spellings of plan keys and values stay valid, and that written plans use the standard ones. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { z } from "zod";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { alternativesOf, type JsonSchema, schemaAt } from "../../../src/harness/plan/json-schema.ts";
import { parsePlan, planJsonSchema, planText } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { targetJsonSchema } from "../../../src/harness/targets/file/schema.ts";

const RELEASED = readFileSync("test/harness/plan/released-spellings.yaml", "utf8");
/** The plan.json that release 2d1094b wrote for released-spellings.yaml. */
const STORED = readFileSync("test/harness/plan/released-spellings.json", "utf8");

const STANDARD = `name: released
members: 5
clients: { rewatchEvery: 1s }
leases: { count: 1, ttl: 3s, keepAliveEvery: 1s, via: every }
phases:
  - { name: p, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 }, via: leader }
  - { name: q, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 }, via: { put: follower } }
thresholds: [ put.q.longest < 1s, put.q.unanswered < 1% ]
faults:
  - { partition: { isolate: leader, as: drop, direction: in }, phase: p }
  - { bridge: { as: reject }, phase: p }
  - { ring: { as: truncate }, phase: p }
  - { cut-clients: { member: leader }, phase: p }
  - { cut-clients: { member: leader, as: reject }, phase: p }
  - { latency: { between: members, member: follower, direction: out, delay: 5ms }, phase: p }
  - { disk: { is: lossy, member: all }, phase: p }
  - { defragment: { concurrency: 2 }, phase: p }
  - { upgrade: { to: ts, rollback: true }, phase: p }
  - { nemesis: { faultDuration: 2s, quietPeriod: 3s }, phase: p }
seed: 1
`;

const read = (text: string): Plan => parsePlan(text, "p", () => 7, BUILT_IN);

test("both spellings give the plan that the release stored, including generated fault names", () => {
  const laterWorkloads = { campaigns: null, recipes: null, api: null, v2: null };
  for (const text of [RELEASED, STANDARD, STORED])
    assert.deepEqual(read(text), { ...JSON.parse(STORED), ...laterWorkloads });
});

test("a written plan uses the standard spellings", () => {
  assert.equal(planText(read(RELEASED), BUILT_IN, { comment: "c", seeded: true }), `# c\n\n${STANDARD}`);
});

test("a key in both spellings is an error", () => {
  assert.throws(() => read(RELEASED.replace("way: in", "way: in, direction: in")), {
    message: "p:11:50 faults.0.partition.way: an alias of direction, which is also set; remove one of them",
  });
});

test("an error points at the key as it was written, and offers only standard spellings", () => {
  assert.throws(() => read(RELEASED.replace("way: in", "way: up")), {
    message: 'p:11:50 faults.0.partition.way: "up" is not one of in, out',
  });
  assert.throws(
    () => read(RELEASED.replace("as: break", "as: tear")),
    /one of drop, reject, reset, truncate, blackhole$/,
  );
});

test("an alias works in a single fault that stands for a list of one", () => {
  const text = RELEASED.replace(/^faults:[\s\S]*/m, "faults: { partition: { isolate: leader, way: in }, phase: p }");
  assert.deepEqual(read(text).faults[0]?.fault, { kind: "partition", isolate: "leader", way: "in" });
});

test("the schema for editors accepts both spellings, and has only standard keywords", () => {
  const schema = planJsonSchema(BUILT_IN);
  const editor = z.fromJSONSchema(schema as z.core.JSONSchema.JSONSchema);
  for (const text of [RELEASED, STANDARD]) assert.equal(editor.safeParse(parse(text)).error, undefined);
  for (const wrong of ["ways: in", "way: up"])
    assert.equal(editor.safeParse(parse(RELEASED.replace("way: in", wrong))).success, false);
  assert.doesNotMatch(JSON.stringify(schema), /"x-/);
});

test("editors require either phases or costs", () => {
  const { required, anyOf } = planJsonSchema(BUILT_IN);
  assert.ok(!required.includes("phases"));
  assert.deepEqual(anyOf, [{ required: ["phases"] }, { required: ["costs"] }]);
});

test("editors accept a number as a key, a value or an item wherever faultline reads it as text", () => {
  const plan = planJsonSchema(BUILT_IN);
  const takesNumber = (schema: JsonSchema): boolean => z.fromJSONSchema(schema).safeParse(100).success;
  const sizes = alternativesOf(schemaAt(plan, ["keys", "valueBytes"])).find(({ type }) => type === "object");
  assert.ok(takesNumber(sizes.propertyNames));
  assert.ok(takesNumber(schemaAt(plan, ["apps", 0, "env", "PORT"])));
  assert.ok(takesNumber(schemaAt(plan, ["apps", 0, "command", 1])));
  assert.ok(takesNumber(schemaAt(targetJsonSchema(), ["roles", 0, "environment", "PORT"])));
  assert.ok(!takesNumber(schemaAt(plan, ["phases", 0, "mix"]).propertyNames));
  assert.ok(!takesNumber(schemaAt(plan, ["topology", "links", "east/west"])));
});

test("every key in the schema has a description", () => {
  const undescribed = (schema: JsonSchema | undefined, path: string): readonly string[] =>
    alternativesOf(schema).flatMap(({ properties = {}, items }) => [
      ...undescribed(items, path),
      ...Object.entries(properties).flatMap(([key, each]) => [
        ...(each.description ? [] : [`${path}.${key}`]),
        ...undescribed(each, `${path}.${key}`),
      ]),
    ]);
  assert.deepEqual(undescribed(planJsonSchema(BUILT_IN), "plan"), []);
});

test("a renamed shipped plan still runs under its released name and path", async () => {
  const { plan } = await loadPlanFile("safety", { seed: 1 });
  assert.equal(plan.name, "safety");
  for (const argument of ["promises", "workloads/promises.yaml"])
    assert.deepEqual((await loadPlanFile(argument, { seed: 1 })).plan, { ...plan, name: "promises" });
});
