/** The lists check: snapshots and compaction errors, against a simple reference store and faulty results. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { CompactionRecord, ListRecord, ObservedKeyValue } from "../../../src/harness/model/history.ts";
import fc from "../../support/fast-check.ts";
import { HistoryBuilder } from "./builder.ts";
import { checkOne } from "./check-one.ts";

const MS = 1e6;
const COMPACTED = "out of range: etcdserver: mvcc: required revision has been compacted";
const FUTURE = "out of range: etcdserver: mvcc: required revision is a future revision";

type Ok = Extract<ListRecord["outcome"], { kind: "ok" }>;
type Kv = ObservedKeyValue & { readonly key: string };

function list(atMs: number, request: Partial<ListRecord["request"]>, outcome: ListRecord["outcome"]): ListRecord {
  const all = { from: "k", to: "l", limit: 0, revision: 0, countOnly: false, stream: false };
  return {
    type: "list",
    member: "n1",
    request: { ...all, ...request },
    startNs: atMs * MS,
    endNs: (atMs + 0.5) * MS,
    outcome,
  };
}

function compaction(atMs: number, revision: number, outcome: CompactionRecord["outcome"]): CompactionRecord {
  return { type: "compaction", member: "n1", revision, startNs: atMs * MS, endNs: (atMs + 0.5) * MS, outcome };
}

/** A sequential history, with write n at millisecond 2n, and the store's contents at each revision. */
interface Scenario {
  readonly builder: HistoryBuilder;
  readonly states: readonly (readonly Kv[])[];
}

type Step = { readonly key: number; readonly deletion: boolean };

/** Applies the steps. `states[r]` is the store at revision r; revision 1 is the empty store. */
function replay(steps: readonly Step[]): Scenario {
  const builder = new HistoryBuilder();
  const held = new Map<string, Kv>();
  const states: (readonly Kv[])[] = [[], []];
  for (const [i, { key: number, deletion }] of steps.entries()) {
    const key = `k${number}`;
    const at = [2 * i, 2 * i + 1] as const;
    const before = held.get(key);
    const revision = states.length;
    if (deletion && before === undefined) continue;
    if (deletion) {
      held.delete(key);
      builder.delete(key, 1, revision, { at });
    } else {
      const value = `v${i}`;
      const createRevision = before?.createRevision ?? revision;
      held.set(key, { key, value, createRevision, modRevision: revision, version: (before?.version ?? 0) + 1 });
      builder.put(key, value, revision, { at });
    }
    states.push([...held.values()].sort((a, b) => (a.key < b.key ? -1 : 1)));
  }
  return { builder, states };
}

function resultOf(kvs: readonly Kv[], revision: number, limit = 0): Ok {
  const cut = limit === 0 ? kvs : kvs.slice(0, limit);
  return { kind: "ok", revision, count: kvs.length, more: cut.length < kvs.length, kvs: cut };
}

function verdictOf(scenario: Scenario, lists: readonly ListRecord[], compactions: readonly CompactionRecord[] = []) {
  return checkOne("lists", { ...scenario.builder, lists, compactions });
}

const steps = fc.array(fc.record({ key: fc.nat(6), deletion: fc.boolean() }), { minLength: 4, maxLength: 40 });
const AFTER = 1000;

test("every list of a correct store is accepted: at any revision, in pages, as a count", async () => {
  await fc.assert(
    fc.property(steps, fc.nat(), fc.integer({ min: 1, max: 4 }), (written, pick, limit) => {
      const scenario = replay(written);
      const newest = scenario.states.length - 1;
      const revision = 1 + (pick % newest);
      const kvs = scenario.states[revision] as readonly Kv[];
      const page = resultOf(kvs, newest, limit);
      const rest = kvs.slice(limit);
      const lists = [
        list(AFTER, { revision }, resultOf(kvs, newest)),
        list(AFTER, { revision, limit }, page),
        list(AFTER, { revision, countOnly: true }, { ...resultOf(kvs, newest), kvs: [], more: false }),
        list(AFTER, {}, resultOf(scenario.states[newest] as readonly Kv[], newest)),
        ...(rest.length > 0
          ? [list(AFTER, { revision, from: `${page.kvs.at(-1)?.key}\0` }, resultOf(rest, newest))]
          : []),
      ];
      const { verdict, findings } = verdictOf(scenario, lists);
      assert.equal(verdict, "valid", findings[0]?.text);
    }),
  );
});

test("a missing or extra key, or a wrong value, order, count, more flag or revision is reported", async () => {
  const swap = (kvs: readonly Kv[]): readonly Kv[] => [kvs[1] as Kv, kvs[0] as Kv, ...kvs.slice(2)];
  const mutations: Readonly<Record<string, (right: Ok) => Ok>> = {
    "a key is missing": (right) => ({ ...right, kvs: right.kvs.slice(1), count: right.count - 1 }),
    "a key too many": (right) => ({
      ...right,
      kvs: [...right.kvs, { key: "kz", value: "v", createRevision: 2, modRevision: 2, version: 1 }],
      count: right.count + 1,
    }),
    "another value": (right) => ({ ...right, kvs: [{ ...(right.kvs[0] as Kv), value: "x" }, ...right.kvs.slice(1)] }),
    "a wrong order": (right) => ({ ...right, kvs: swap(right.kvs) }),
    "a count too high": (right) => ({ ...right, count: right.count + 1, more: false }),
    "a wrong more flag": (right) => ({ ...right, more: true }),
    "an old revision": (right) => ({ ...right, revision: right.revision - 1 }),
  };
  await fc.assert(
    fc.property(steps, fc.constantFrom(...Object.keys(mutations)), (written, mutation) => {
      const scenario = replay([...written, { key: 7, deletion: false }, { key: 8, deletion: false }]);
      const newest = scenario.states.length - 1;
      const right = resultOf(scenario.states[newest] as readonly Kv[], newest);
      const wrong = (mutations[mutation] as (right: Ok) => Ok)(right);
      assert.equal(verdictOf(scenario, [list(AFTER, {}, wrong)]).verdict, "invalid", mutation);
    }),
  );
});

test("a list must return exactly the state at its revision", () => {
  const scenario = replay([
    { key: 1, deletion: false },
    { key: 1, deletion: false },
    { key: 2, deletion: false },
  ]);
  const [, , first, second] = scenario.states as readonly (readonly Kv[])[];
  assert.equal(verdictOf(scenario, [list(AFTER, { revision: 2 }, resultOf(first as Kv[], 4))]).verdict, "valid");
  assert.equal(verdictOf(scenario, [list(AFTER, { revision: 2 }, resultOf(second as Kv[], 4))]).verdict, "invalid");
  assert.equal(verdictOf(scenario, [list(AFTER, { revision: 3 }, resultOf(first as Kv[], 4))]).verdict, "invalid");
});

test("writes of unknown outcome may or may not appear in a list", () => {
  const scenario = replay([{ key: 1, deletion: false }]);
  scenario.builder.put("k2", "maybe", "unknown", { at: [10, 11] });
  scenario.builder.delete("k1", 1, "unknown", { at: [10, 11] });
  const one = (scenario.states[2] as readonly Kv[])[0] as Kv;
  const two: Kv = { key: "k2", value: "maybe", createRevision: 3, modRevision: 3, version: 1 };
  const verdictAt = (revision: number, kvs: Kv[]) =>
    verdictOf(scenario, [list(AFTER, {}, resultOf(kvs, revision))]).verdict;
  assert.deepEqual(
    [verdictAt(2, [one]), verdictAt(3, [one, two]), verdictAt(3, []), verdictAt(4, [two])],
    Array(4).fill("valid"),
  );
  // Revision 4 needs both writes.
  assert.deepEqual([verdictAt(4, [one]), verdictAt(4, [one, two]), verdictAt(4, [])], Array(3).fill("invalid"));
  const early = list(5, {}, resultOf([one, two], 3));
  assert.equal(
    verdictOf(scenario, [{ ...early, endNs: 6 * MS }]).verdict,
    "invalid",
    "a write cannot appear before it started",
  );
});

test("a list must be rejected below an acknowledged compaction, and only there", () => {
  const scenario = replay([
    { key: 1, deletion: false },
    { key: 1, deletion: false },
    { key: 1, deletion: false },
  ]);
  const right = resultOf(scenario.states[2] as readonly Kv[], 4);
  const refused = { kind: "failed", reason: COMPACTED } as const;
  const done = compaction(100, 3, { kind: "ok" });
  scenario.builder.put("k2", "late", 5, { at: [AFTER, AFTER + 1] });
  const cases: readonly (readonly [ListRecord, CompactionRecord, "valid" | "invalid"])[] = [
    [list(AFTER, { revision: 2 }, refused), done, "valid"],
    [list(AFTER, { revision: 2 }, right), done, "invalid"],
    [list(100.2, { revision: 2 }, right), done, "valid"],
    [list(100.2, { revision: 2 }, refused), done, "valid"],
    [list(50, { revision: 2 }, refused), done, "invalid"],
    [list(AFTER, { revision: 3 }, refused), done, "invalid"],
    [list(AFTER, {}, refused), done, "invalid"],
    // A stream at the current revision may fail if that revision is compacted meanwhile, but not for an older
    // compaction.
    [list(AFTER, { stream: true }, refused), compaction(AFTER, 5, { kind: "ok" }), "valid"],
    [list(AFTER, { stream: true }, refused), compaction(AFTER, 4, { kind: "ok" }), "invalid"],
    [list(AFTER, { revision: 2 }, refused), compaction(100, 3, { kind: "unknown", reason: "" }), "valid"],
    [list(AFTER, { revision: 2 }, refused), compaction(100, 3, { kind: "failed", reason: COMPACTED }), "invalid"],
  ];
  for (const [i, [request, compacted, verdict]] of cases.entries())
    assert.equal(verdictOf(scenario, [request], [compacted]).verdict, verdict, `case ${i}`);
});

test("only an unacknowledged revision may be rejected as a future revision, and it must be", () => {
  const scenario = replay([{ key: 1, deletion: false }]);
  const refused = { kind: "failed", reason: FUTURE } as const;
  assert.equal(verdictOf(scenario, [list(AFTER, { revision: 2 }, refused)]).verdict, "invalid");
  assert.equal(verdictOf(scenario, [list(AFTER, { revision: 3 }, refused)]).verdict, "valid");
  const right = resultOf(scenario.states[2] as readonly Kv[], 2);
  assert.equal(verdictOf(scenario, [list(AFTER, { revision: 3 }, right)]).verdict, "invalid");
});

test("a repeated compaction must be rejected, and a first one must not", () => {
  const scenario = replay([{ key: 1, deletion: false }]);
  const request = list(AFTER, {}, resultOf(scenario.states[2] as readonly Kv[], 2));
  const first = compaction(10, 2, { kind: "ok" });
  const refused = compaction(20, 2, { kind: "failed", reason: COMPACTED });
  assert.equal(verdictOf(scenario, [request], [first, refused]).verdict, "valid");
  assert.equal(verdictOf(scenario, [request], [first, compaction(20, 2, { kind: "ok" })]).verdict, "invalid");
  assert.equal(verdictOf(scenario, [request], [refused]).verdict, "invalid");
});

test("the check is inconclusive without any list", () => {
  assert.equal(verdictOf(replay([]), []).verdict, "unknown");
});

test("with unrecorded compactions, a compacted error is not a violation", () => {
  const { builder } = replay([{ key: 1, deletion: false }]);
  const lists = [list(AFTER, { revision: 1 }, { kind: "failed", reason: COMPACTED })];
  const verdict = (hasUnrecordedCompactions: boolean): string =>
    checkOne("lists", { ...builder, lists }, { hasUnrecordedCompactions }).verdict;
  assert.deepEqual([verdict(false), verdict(true)], ["invalid", "valid"]);
});

test("an error about a revision must also be true if the store adds to its words", () => {
  const scenario = replay([1, 2, 3].map((key) => ({ key, deletion: false })));
  const served = list(AFTER, {}, resultOf(scenario.states[4] as Kv[], 4));
  const verdictAt = (revision: number, error: string): string => {
    const refused = list(AFTER, { revision }, { kind: "failed", reason: `${error} (revision ${revision})` });
    return verdictOf(scenario, [served, refused], [compaction(100, 3, { kind: "ok" })]).verdict;
  };
  assert.deepEqual([verdictAt(2, COMPACTED), verdictAt(3, COMPACTED)], ["valid", "invalid"]);
  assert.deepEqual([verdictAt(5, FUTURE), verdictAt(4, FUTURE)], ["valid", "invalid"]);
});
