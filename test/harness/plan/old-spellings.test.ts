/** A plan file in the old spellings opens as the same plan, but nothing else accepts or offers them. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { z } from "zod";
import { inStandardSpelling, SUITE_POSITION, standardSetting } from "../../../src/harness/model/old-spellings.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { alternativesOf, type JsonSchema, schemaAt } from "../../../src/harness/plan/json-schema.ts";
import { parsePlan, planJsonSchema, planText } from "../../../src/harness/plan/plan.ts";
import { withPlugin } from "../../../src/harness/plugins/plugin.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { targetJsonSchema } from "../../../src/harness/targets/file/schema.ts";
import { temporaryDirectory } from "../cluster/support.ts";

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
thresholds: [ put.q.max < 1s, put.q.errors < 1% ]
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

test("both spellings give one plan, with the names of faults that the release stored", () => {
  for (const text of [RELEASED, STORED]) assert.deepEqual(read(text), read(STANDARD));
  const namesIn = ({ faults }: Plan): readonly string[] => faults.map(({ name }) => name);
  assert.deepEqual(namesIn(read(STANDARD)), namesIn(JSON.parse(STORED)));
  assert.deepEqual(read(RELEASED).faults[0]?.fault, {
    kind: "partition",
    isolate: "leader",
    as: "drop",
    direction: "in",
  });
});

test("a written plan uses the standard spellings", () => {
  assert.equal(planText(read(RELEASED), BUILT_IN, { comment: "c", seeded: true }), `# c\n\n${STANDARD}`);
});

test("a key in both spellings is an error", () => {
  assert.throws(() => read(RELEASED.replace("way: in", "way: in, direction: in")), {
    message: "p:11:50 faults.0.partition.way: an older spelling of direction, which is also set; remove one of them",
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

test("an old key works in a single fault that stands for a list of one", () => {
  const text = RELEASED.replace(/^faults:[\s\S]*/m, "faults: { partition: { isolate: leader, way: in }, phase: p }");
  assert.deepEqual(read(text).faults[0]?.fault, { kind: "partition", isolate: "leader", direction: "in" });
});

test("the schema for editors has only standard spellings and standard keywords", () => {
  const schema = planJsonSchema(BUILT_IN);
  const editor = z.fromJSONSchema(schema as z.core.JSONSchema.JSONSchema);
  assert.equal(editor.safeParse(parse(STANDARD)).error, undefined);
  for (const [standard, old] of [
    ["direction: in", "way: in"],
    ["as: drop", "as: silence"],
  ])
    assert.equal(editor.safeParse(parse(STANDARD.replace(standard, old))).success, false);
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

test("the command line refuses old spellings, also for a file that has them", async () => {
  for (const [options, message] of [
    [{ set: ["clients.watchAgainEvery=2s"] }, /watchAgainEvery=2s: unknown setting/],
    [{ set: ["faults.0.partition.as=silence"] }, /"silence" is not one of drop, /],
    [{ set: ["thresholds.+=put.q.longest < 1s"] }, /unknown metric "put.q.longest"; put.q has .*max/],
    [{ thresholds: ["put.q.p999 < 1s"] }, /unknown metric "put.q.p999"/],
  ])
    await assert.rejects(loadPlanFile("test/harness/plan/released-spellings.yaml", options), { message });
  await assert.rejects(loadPlanFile("promises"), /promises: no such plan/);
});

test("a name that the user chose is never renamed", () => {
  const phase = (name: string) => ({ name, open: { ratePerSecond: 1 }, duration: "1s", mix: { put: 1 } });
  const thresholds = ["put.rate.p99 < 1s", "put.silence.max < 1s"];
  const faults = [{ name: "silence", phase: "ask", pause: { member: "leader" } }];
  const plan = read(JSON.stringify({ name: "promises", phases: [phase("rate"), phase("ask")], faults, thresholds }));
  assert.deepEqual([plan.name, plan.faults[0].name, plan.faults[0].phase], ["promises", "silence", "ask"]);
  assert.deepEqual(plan.thresholds, thresholds);
});

test("a plugin's fault keeps its keys, values and default name", () => {
  const settings = z.strictObject({ as: z.enum(["silence", "drop"]), way: z.string().optional() });
  const faults = [{ name: "own", description: "d", settings, inject: async () => ({}) }];
  const registry = withPlugin(BUILT_IN, { faults }, "plugin.js");
  const list = "[{ own: { as: drop } }, { own: { as: silence, way: in } }]";
  const text = `name: p
phases: [{ name: p, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }]
faults: ${list}`;
  assert.deepEqual(
    parsePlan(text, "p", () => 7, registry).faults.map(({ name, fault }) => [name, fault]),
    [
      ["own-drop", { kind: "own", as: "drop" }],
      ["own-silence-in", { kind: "own", as: "silence", way: "in" }],
    ],
  );
});

test("the paths and values of a suite's settings are renamed by position", () => {
  for (const [path, value, expected] of [
    ["phases.ask.ask", "leader", ["phases.ask.via", "leader"]],
    ["phases.v1.2.ask.put", "leader", ["phases.v1.2.via.put", "leader"]],
    ["phases.ask.duration", "1s", ["phases.ask.duration", "1s"]],
    ["faults.way.partition.way", "in", ["faults.way.partition.direction", "in"]],
    ["faults.0.ring.as", "break", ["faults.0.ring.as", "truncate"]],
    ["faults.1.own.as", "break", ["faults.1.own.as", "break"]],
    ["faults.+", { disk: { is: "forgetful" } }, ["faults.+", { disk: { is: "lossy" } }]],
    ["thresholds.+", "put.rate.rate>1/s", ["thresholds.+", "put.rate.throughput>1/s"]],
    ["leases", { through: "every" }, ["leases", { via: "every" }]],
    ["flags.a.rate", "put.p.rate", ["flags.a.rate", "put.p.rate"]],
  ]) {
    const { set } = inStandardSpelling({ plans: [{ set: { [path]: value } }] }, SUITE_POSITION).plans[0];
    assert.deepEqual([standardSetting(path).path, set[path]], expected);
  }
  const entry = { optionalSettings: ["faults.1.defragment.together"], limits: ["put.p.p999+10%"] };
  assert.deepEqual(inStandardSpelling({ plans: [entry] }, SUITE_POSITION).plans[0], {
    optionalSettings: ["faults.1.defragment.concurrency"],
    limits: ["put.p.p99.9+10%"],
  });
});

test("a suite may set both spellings of a path, which are applied in their order", async (t) => {
  const folder = temporaryDirectory(t);
  const phase = (name: string) => ({
    name,
    open: { ratePerSecond: 9 },
    duration: "1s",
    mix: { put: 1 },
    ask: "leader",
  });
  writeFileSync(join(folder, "p.yaml"), JSON.stringify({ name: "p", phases: ["a", "b", "c"].map(phase) }));
  for (const [set, expected] of [
    ["phases.0.ask: null, phases.0.via: follower", ["follower", "leader", "leader"]],
    ["phases.0.via: follower, phases.0.ask: null", ["any", "leader", "leader"]],
    ["<<: { phases.0.ask: any }, phases.0.via: follower", ["follower", "leader", "leader"]],
    // Between the two, the path comes to mean another phase.
    ["phases.1.ask: follower, phases.0: null, phases.1.via: any", ["follower", "any"]],
  ]) {
    const file = join(folder, "suite.yaml");
    writeFileSync(file, `{ name: s, budget: 30m, mustFail: null, plans: [{ plan: p.yaml, set: { ${set} } }] }`);
    const [{ plan }] = (await loadSuite(file, { registry: BUILT_IN, target: ["ts"] })).entries;
    assert.deepEqual(
      plan.phases.map(({ via = "any" }) => via),
      expected,
      set,
    );
  }
});
