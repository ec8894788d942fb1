/** Tests the search for stopped mutations against suites whose catches are known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Drawn } from "./draw.ts";
import type { Entry } from "./entries.ts";
import { search, stopOf, type Trials } from "./search.ts";

const RESULTS = {
  PASS: { status: "PASS" },
  INCONCLUSIVE: { status: "INCONCLUSIVE" },
  TIMEOUT: { status: "TIMEOUT" },
  FAIL: { status: "FAIL", failures: ["violation"] },
  OUTAGE: { status: "FAIL", failures: ["liveness"] },
  WORSE: { status: "FAIL", failures: ["regression"] },
} as const;

type Oracle = (entry: Entry, ids: readonly number[], attempt: number) => keyof typeof RESULTS;

function entryOf(name: string, comparesPrevious = false): Entry {
  return { suite: "any", name, key: name, comparesPrevious, expectedMs: 1 };
}

function drawn(count: number): readonly Drawn[] {
  const common = { file: "a.ts", before: "", after: "", label: "observable", reason: "" } as const;
  return Array.from({ length: count }, (_, id) => ({ ...common, id, line: id + 1 }));
}

async function searched(suites: Entry[][], mutations: readonly Drawn[], oracle: Oracle, others: Partial<Trials> = {}) {
  const runs: string[] = [];
  const findings = await search(suites, mutations, {
    reaches: () => true,
    passesUnmutated: async () => true,
    async run(entry, group, attempt) {
      const ids = group.map(({ id }) => id);
      runs.push(`${entry.name} ${ids.join("")}`);
      return { ...RESULTS[oracle(entry, ids, attempt)], headline: "", tookMs: 1 };
    },
    ...others,
  });
  const stopped = suites.map((suite) => mutations.filter((one) => stopOf(findings, suite, one)).map(({ id }) => id));
  return { runs, stopped };
}

const [A, B] = [entryOf("a"), entryOf("b")];

test("every subset of a group is found, and each of its mutations is confirmed alone", async () => {
  for (let subset = 0; subset < 128; subset++) {
    const bad = [0, 1, 2, 3, 4, 5, 6].filter((id) => subset & (1 << id));
    const oracle: Oracle = (entry, ids) => (entry === B && ids.some((id) => bad.includes(id)) ? "FAIL" : "PASS");
    const { runs, stopped } = await searched([[A, B]], drawn(7), oracle);
    assert.deepEqual(stopped, [bad]);
    for (const id of bad) assert.ok(runs.includes(`b ${id}`));
  }
});

test("survivors share a run, without the stopped and the unreached mutations", async () => {
  const oracle: Oracle = (_, ids) => (ids.includes(0) ? "FAIL" : "PASS");
  const { runs } = await searched([[A, B]], drawn(4), oracle, { reaches: (_, { id }) => id !== 3 });
  assert.deepEqual(runs, ["a 0", "a 1", "a 2", "b 12"]);
});

test("mutations that block only together are not stopped", async () => {
  const { stopped } = await searched([[A, B]], drawn(4), (_, ids) => (ids.length > 1 ? "FAIL" : "PASS"));
  assert.deepEqual(stopped, [[]]);
});

test("mutations of one line never share a run", async () => {
  const mutations = drawn(2).map((mutation) => ({ ...mutation, line: 1 }));
  assert.deepEqual((await searched([[A, B]], mutations, () => "PASS")).runs, ["a 0", "a 1", "b 0", "b 1"]);
});

test("an entry that blocks without a mutation stops none", async () => {
  const result = await searched([[A]], drawn(2), () => "FAIL", { passesUnmutated: async () => false });
  assert.deepEqual(result, { runs: [], stopped: [[]] });
});

test("an inconclusive run or a liveness failure stops a mutation only if it repeats", async () => {
  for (const block of ["INCONCLUSIVE", "OUTAGE"] as const) {
    const oracle: Oracle = (_, [id], attempt) => (id === 1 || attempt === 1 ? block : "PASS");
    assert.deepEqual((await searched([[A]], drawn(2), oracle)).stopped, [[1]]);
  }
});

test("the benchmark's own timeout stops nothing, and the next entry runs", async () => {
  const oracle: Oracle = (entry, [id]) => (entry === B && id === 1 ? "FAIL" : "TIMEOUT");
  assert.deepEqual((await searched([[A, B]], drawn(2), oracle)).stopped, [[1]]);
});

test("the run for comparePrevious gives an entry's checks no second chance", async () => {
  const oracle: Oracle = (entry) => (entry.comparesPrevious ? "FAIL" : "PASS");
  assert.deepEqual((await searched([[A], [entryOf("a", true)]], drawn(1), oracle)).stopped, [[], []]);
});

test("suites share the results of an entry, and of no other", async () => {
  const oracle: Oracle = (entry, ids) => (ids.includes(entry === A ? 0 : 1) ? "FAIL" : "PASS");
  const result = await searched([[A, B], [entryOf("a")]], drawn(2), oracle);
  assert.deepEqual(result, { runs: ["a 0", "a 1", "b 1"], stopped: [[0, 1], [0]] });
});

test("what only comparePrevious stops does not count for the entry without it", async () => {
  const oracle: Oracle = (entry, [id]) => (id === 0 ? "FAIL" : entry.comparesPrevious ? "WORSE" : "PASS");
  const result = await searched([[A], [entryOf("a", true)]], drawn(2), oracle);
  assert.deepEqual(result, { runs: ["a 0", "a 1", "a 1"], stopped: [[0], [0, 1]] });
});
