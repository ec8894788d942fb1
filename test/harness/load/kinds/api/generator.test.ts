/** The `api` workload's requests: they are valid, stay inside its prefix, and use exactly the features of the mix. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../../src/base/prng.ts";
import { Generator } from "../../../../../src/harness/load/kinds/api/generator.ts";
import { type ApiMix, DEFAULT_MIX, STEP_KINDS } from "../../../../../src/harness/load/kinds/api/plan.ts";
import { append, LIST_MAX, OPENING_BALANCE, transfer } from "../../../../../src/harness/load/kinds/api/programs.ts";
import { ApiSpace } from "../../../../../src/harness/load/kinds/api/space.ts";
import type { Call, CallResult } from "../../../../../src/harness/model/calls.ts";
import { parsePlan } from "../../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import { covers, EMPTY_STORE, execute, kvsOf } from "../../../checks/proof/store.ts";

function generate(mix: ApiMix, steps: number, keys = 12): { space: ApiSpace; calls: Call[] } {
  const space = new ApiSpace("~api/p", keys, () => {});
  Object.assign(space, { firstRevision: 1, newestRevision: 500 });
  space.liveLeases.push("00000000000000a1");
  space.retire("00000000000000d1");
  for (const key of space.keys.slice(1)) space.see({ key, value: "x", createRevision: 5, modRevision: 9, version: 2 });
  const generator = new Generator(mix, space, new Prng(1));
  const calls = Array.from({ length: steps }, () => generator.step()).flatMap((step) =>
    step === "append" || step === "transfer" || step === "watch" || step === "watch-past" || step === "watch-progress"
      ? []
      : [generator.call(step)],
  );
  return { space, calls };
}

const partsOf = (call: Call): Call[] =>
  call.kind === "txn" ? [call, ...[...call.success, ...call.failure].flatMap(partsOf)] : [call];

/** The kinds of request and their optional fields, such as "put.prevKv". */
function featuresOf(calls: readonly Call[]): string[] {
  const names = calls.flatMap(partsOf).flatMap((part) => Object.keys(part).map((field) => `${part.kind}.${field}`));
  return [...new Set(names)].filter((name) => !/\.(kind|key|value|success|failure)$/.test(name)).sort();
}

test("requests stay inside the prefix, write unique values, and never put a key that their branch also writes", () => {
  for (const keys of [1, 12]) {
    const { space, calls } = generate(DEFAULT_MIX, 1000, keys);
    const parts = calls.flatMap(partsOf);
    for (const range of parts.flatMap((part): readonly { key: string; rangeEnd?: string }[] =>
      part.kind === "txn" ? part.compare : [part],
    )) {
      const { key, rangeEnd = `${key}\0` } = range;
      assert.ok(key >= "~api/p/" && key < rangeEnd && rangeEnd <= "~api/p0", JSON.stringify(range));
    }
    const values = parts.flatMap((part) => (part.kind === "put" && !part.ignoreValue ? [part.value] : []));
    assert.equal(new Set(values).size, values.length);
    for (const branch of calls.flatMap((call) => (call.kind === "txn" ? [call.success, call.failure] : [[call]]))) {
      const writes = branch.flatMap(partsOf).filter((part) => part.kind === "put" || part.kind === "delete");
      for (const put of writes.filter((write) => write.kind === "put")) {
        assert.equal(writes.filter((write) => covers(write, put.key)).length, 1, JSON.stringify(branch));
        assert.ok(!(put.ignoreValue && put.value !== "") && !(put.ignoreLease && put.lease !== undefined));
      }
      assert.ok(![...space.lists, ...space.accounts].some((key) => writes.some((write) => covers(write, key))));
    }
    for (const call of calls.filter((one) => partsOf(one).some((part) => "revision" in part)))
      assert.ok(
        partsOf(call).every((part) => part === call || part.kind === "range"),
        "only reads look at the past",
      );
  }
});

test("the default mix uses every field, and every comparison on keys and on ranges", () => {
  const { calls } = generate(DEFAULT_MIX, 3000);
  assert.equal(
    featuresOf(calls).join(" "),
    "delete.prevKv delete.rangeEnd put.ignoreLease put.ignoreValue put.lease put.prevKv range.countOnly range.keysOnly " +
      "range.limit range.maxCreateRevision range.maxModRevision range.minCreateRevision range.minModRevision " +
      "range.rangeEnd range.revision range.serializable range.sortOrder range.sortTarget txn.compare",
  );
  const comparisons = calls.flatMap(partsOf).flatMap((part) => (part.kind === "txn" ? part.compare : []));
  assert.equal(new Set(comparisons.map((one) => `${one.target} ${one.result} ${"rangeEnd" in one}`)).size, 5 * 4 * 2);
  const depthOf = (call: Call): number =>
    call.kind === "txn" ? 1 + Math.max(0, ...[...call.success, ...call.failure].map(depthOf)) : 0;
  assert.equal(Math.max(...calls.map(depthOf)), 3);
});

test("a feature that the mix lacks appears nowhere, and every kind of step works alone", () => {
  assert.deepEqual(featuresOf(generate({ txn: 1, put: 1, delete: 0 }, 300).calls), ["range.rangeEnd", "txn.compare"]);
  for (const kind of STEP_KINDS)
    assert.ok(
      generate({ [kind]: 1 }, 20).calls.every((call) => call?.kind),
      kind,
    );
});

test("concurrent appends keep lists short and transfers keep the bank's total", async () => {
  const space = new ApiSpace("p/", 1, () => {});
  let store = EMPTY_STORE;
  const outcomes = new Set<boolean>();
  const send = async (call: Call): Promise<CallResult> => {
    const { store: next, result } = execute(store, call);
    assert.ok(typeof result !== "string");
    store = next;
    if (result.kind === "txn") outcomes.add(result.succeeded);
    const kvs = result.kind === "range" ? result.choices.flat() : [];
    return { kind: "range", kvs, count: kvs.length, more: false };
  };
  const client = async (seed: number): Promise<void> => {
    const prng = new Prng(seed);
    for (let i = 0; i < 60; i++) await (i % 2 === 0 ? append : transfer)(send, space, prng);
  };
  await Promise.all([1, 2, 3].map(client));
  const balances = kvsOf(store).flatMap(({ key, value }) => (key.includes("bank") ? [Number.parseInt(value, 10)] : []));
  assert.equal(
    balances.reduce((sum, balance) => sum + balance),
    4 * OPENING_BALANCE,
  );
  assert.ok(balances.some((balance) => balance !== OPENING_BALANCE) && outcomes.size === 2);
  const lists = store.revisions.flatMap(({ kvs }) => kvs.filter(({ key }) => key.includes("list")));
  assert.equal(Math.max(...lists.map(({ value }) => value.split(" ").length)), LIST_MAX);
});

test("the checks that the mix exercises apply, whatever the phases send", () => {
  const parse = (api: string, mix = "get-serializable", watchers = 0) => {
    const phases = `[{ name: p, closed: { concurrency: 1 }, duration: 1s, mix: { ${mix}: 1 } }]`;
    return parsePlan(
      `name: a\nclients: { watchersPerMember: ${watchers} }\nphases: ${phases}\napi: ${api}`,
      "a",
      () => 1,
      BUILT_IN,
    );
  };
  assert.deepEqual(parse("{}").checks.toSorted(), ["lease", "linearizable", "lists", "serializable", "watch"]);
  assert.deepEqual(parse("{ mix: { range: 1 } }", "get-linearizable").checks, ["linearizable", "lists"]);
  assert.deepEqual(parse("{}\nchecks: [lease]").checks, ["lease"]);
  assert.throws(() => parse("{}", "rewrite"), /api: cannot be combined with `rewrite`/);
  assert.throws(() => parse("{ mix: { put: 0 } }"), /api.mix: needs at least one weight above 0/);
  assert.throws(() => parse("{ mix: { apend: 1 } }"), /did you mean append/);
});
