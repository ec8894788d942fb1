/** The check `recipes` on explicit histories: a correct one, and one for each class of anomaly. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkRecipes } from "../../../src/harness/checks/recipes/recipes.ts";
import type { CustomRecord } from "../../../src/harness/model/history.ts";
import { type FinalEntry, RECIPES_ENTRY, type RecipeEntry } from "../../../src/harness/model/recipes.ts";

function at(startMs: number, endMs: number, data: RecipeEntry): CustomRecord {
  return { type: "custom", name: RECIPES_ENTRY, startNs: startMs * 1e6, endNs: endMs * 1e6, data };
}

const hold = (client: number, fence: number, name = "locks/0"): RecipeEntry => ({
  kind: "hold",
  client,
  name,
  fence,
  isLost: false,
});
const write = (fence: number, replaced: number | null): RecipeEntry => ({
  kind: "fenced-write",
  client: 0,
  name: "locks/0",
  fence,
  replaced,
});
const leader = (fence: number): RecipeEntry => ({ kind: "leader", client: 1, name: "elections/0", fence });
const increment = (client: number, total: number, own: number, outcome: "ok" | "unknown" = "ok"): RecipeEntry => ({
  kind: "increment",
  client,
  outcome,
  total,
  own,
});
const final = (fields: Partial<FinalEntry> = {}): CustomRecord =>
  at(900, 901, { kind: "final", client: 0, total: 4, counters: [3, 1], orphans: [], diverged: [], ...fields });

/** Client 0 has two unknown outcomes, of which one was applied. */
const CORRECT: Readonly<Record<string, CustomRecord>> = {
  firstHold: at(0, 10, hold(0, 5)),
  secondHold: at(10, 20, hold(1, 6)),
  leadership: at(5, 15, hold(0, 4, "elections/0")),
  write: at(12, 13, write(6, 5)),
  staleWrite: at(14, 15, write(5, null)),
  leader: at(6, 6, leader(4)),
  proclaimed: at(7, 7, leader(4)),
  registration: at(0, 30, { kind: "registration", client: 0, address: "a" }),
  removal: at(31, 31, { kind: "removal", client: 1, address: "a" }),
  first: at(0, 10, increment(0, 1, 0)),
  concurrent: at(5, 12, increment(1, 0, 0)),
  unknown: at(20, 30, increment(0, 2, 1, "unknown")),
  unknownAgain: at(30, 40, increment(0, 2, 1, "unknown")),
  last: at(40, 50, increment(0, 3, 2)),
  otherFinal: final({ client: 1 }),
  final: final(),
};

test("a correct history passes, and is inconclusive without any one recipe or the final read", () => {
  const result = checkRecipes([...Object.values(CORRECT), { ...final(), name: "a plugin's", data: null }]);
  assert.deepEqual([result.verdict, result.judged], ["valid", 7]);
  assert.equal(
    result.summary,
    "2 locks, 1 leadership, 1 registration, 3 transactions (0 holds lost, 1 write fenced off, 2 unknown outcomes): 0 anomalies.",
  );
  for (const [left, what] of [
    ["final", "final read of client 0"],
    ["leadership", "leadership"],
    ["registration", "registration"],
  ]) {
    const partial = checkRecipes(Object.entries(CORRECT).flatMap(([name, record]) => (name === left ? [] : record)));
    assert.deepEqual([partial.verdict, partial.summary.endsWith(`: no ${what} completed.`)], ["unknown", true]);
  }
  assert.equal(checkRecipes([]).verdict, "unknown");
});

test("a client that cannot fail over may miss its final read, and is then named", () => {
  const { final: first, otherFinal: _other, ...load } = CORRECT;
  const { verdict, unchecked } = checkRecipes([...Object.values(load), first]);
  assert.equal(verdict, "valid");
  assert.deepEqual(unchecked, ["The final views of client 1, which did not reach the store in time."]);
  assert.equal(checkRecipes(Object.values(CORRECT)).unchecked, undefined);
  assert.match(checkRecipes(Object.values(load)).summary, /: no final read completed/);
});

const ANOMALIES: readonly (readonly [rule: string, anomaly: string, text: RegExp, changes: typeof CORRECT])[] = [
  [
    "MutualExclusion",
    "two holders",
    /Client 1 acquired locks\/0 1.0 ms before client 0/,
    { secondHold: at(9, 20, hold(1, 6)) },
  ],
  ["Fencing", "fencing token not increasing", /fence 5, after fence 5/, { secondHold: at(10, 20, hold(1, 5)) }],
  ["Fencing", "write by a former holder", /fence 5, after one with fence 6/, { staleWrite: at(14, 15, write(5, 6)) }],
  ["Views", "leaders out of order", /fence 3 after 4/, { proclaimed: at(7, 7, leader(3)) }],
  [
    "Views",
    "lost registration",
    /saw a removed 1.0 ms before/,
    { removal: at(29, 29, { kind: "removal", client: 1, address: "a" }) },
  ],
  ["Views", "diverged view", /differed from the store in s\/a/, { final: final({ diverged: ["s/a"] }) }],
  ["Cleanup", "orphaned key", /still found l\/1/, { final: final({ orphans: ["l/1"] }) }],
  ["Transactions", "lost update", /both incremented the total from 1/, { concurrent: at(5, 12, increment(1, 1, 0)) }],
  ["Transactions", "lost update", /total is 3, but .* add up to 4/, { final: final({ total: 3 }) }],
  ["Transactions", "stale read", /from 0 after it had passed 1/, { concurrent: at(11, 12, increment(1, 0, 0)) }],
  [
    "Transactions",
    "lost write",
    /counter is 0, but .* account for 1\./,
    { final: final({ total: 3, counters: [3, 0] }) },
  ],
  [
    "Transactions",
    "duplicate write",
    /counter is 4, but .* 1 to 3/,
    { last: at(40, 50, increment(0, 5, 4)), final: final({ total: 6, counters: [5, 1] }) },
  ],
  ["Transactions", "duplicate write", /Client 2's counter is 1/, { final: final({ total: 5, counters: [3, 1, 1] }) }],
];

test("each anomaly is reported with its rule, class and counterexample", () => {
  for (const [rule, anomaly, text, changes] of ANOMALIES) {
    const { verdict, rules, findings } = checkRecipes(Object.values({ ...CORRECT, ...changes }));
    assert.deepEqual(
      [verdict, rules, findings.map((each) => each.class)],
      ["invalid", [rule], [anomaly]],
      String(text),
    );
    assert.match(findings[0]?.text ?? "", text);
    const { steps = [], conflict } = findings[0]?.counterexample ?? {};
    assert.equal(steps[conflict?.wrong ?? -1]?.endNs, findings[0]?.atNs);
    assert.equal(steps.length, conflict?.against === null ? 1 : 2);
  }
});

test("a long hold is compared with every later one, and anomalies of a class are counted", () => {
  const { findings, findingsTotal } = checkRecipes([at(1, 2, hold(1, 2)), at(3, 4, hold(2, 3)), at(0, 10, hold(0, 1))]);
  assert.deepEqual([findings.map(({ count }) => count), findingsTotal], [[2], 2]);
});
