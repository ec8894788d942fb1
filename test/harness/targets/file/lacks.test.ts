/** The key `lacks` of a target file: how it is read, and which plans it admits. */
import { deepEqual, equal, match, throws } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROWS } from "../../../../src/harness/conformance/catalogue.ts";
import { API_ROWS, namesOfRows } from "../../../../src/harness/model/api-rows.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { withOverrides } from "../../../../src/harness/plan/overrides.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { whyImpossible } from "../../../../src/harness/run/launch/possible.ts";
import { temporaryFolder } from "../../../support/resources.ts";

const FOLDER = temporaryFolder();

function planOf(lacks: string, more = "", mix = "put: 1"): Plan {
  const target = join(FOLDER, "store.yaml");
  writeFileSync(
    target,
    `name: store\nlacks: [${lacks}]\nroles: [{ name: s, ready: leader, command: [s, "{client}"] }]`,
  );
  const text = `name: p\nphases: [{ name: a, open: { ratePerSecond: 9 }, duration: 9s, mix: { ${mix} } }]\n${more}`;
  return withOverrides(
    parsePlan(text, "p.yaml", () => 1, BUILT_IN),
    { target },
    BUILT_IN,
    "p.yaml",
  );
}

function refusal(lacks: string, more?: string, mix?: string): string | null {
  return whyImpossible({ plan: planOf(lacks, more, mix), registry: BUILT_IN });
}

test("the names that a store can lack are those of the conformance rows", () => {
  deepEqual(API_ROWS.toSorted(), ROWS.map(({ id }) => id).toSorted());
});

test("a group stands for its rows, and an unknown name is an error", () => {
  const { lacks = [] } = planOf("lock, txn.nested, lock.unlock").target.traits ?? {};
  deepEqual(lacks, ["txn.nested", "lock.unlock", "lock.exclusion", "lock.lost-lease"]);
  deepEqual(namesOfRows(lacks), ["txn.nested", "lock"]);
  deepEqual(planOf("").target.traits, { profile: "etcd", deviations: [] });
  throws(() => planOf("locks"), /store\.yaml:2:\d+.*no row or group "locks".*did you mean "?lock/);
});

test("a plan is refused if, and only if, it sends what the store lacks", () => {
  const cases: readonly (readonly [lacks: string, more: string, reason: RegExp])[] = [
    ["put", "", /uses what the target lacks: put \(put\.create\)$/],
    ["lock", "locks: { clients: 2 }", /lacks: locks \(lock\.unlock\)$/],
    ["txn.nested", "api: {}", /lacks: api \(txn\.nested\)$/],
    ["watch.progress-request", "clients: { progressEvery: 1s }", /lacks: clients\.progressEvery/],
    ["maintenance.hash-kv", "checks: [hashes]", /lacks: the check hashes$/],
    ["maintenance.defragment", "faults: [{ defragment: {} }]", /needs maintenance\.defragment, which the target lacks/],
    ["auth", "faults: [{ admin: {} }]", /needs auth\.roles, which/],
    ["compact", "faults: [{ nemesis: { kinds: { compact: 1 } } }]", /needs compact\.keeps, which/],
  ];
  for (const [lacks, more, reason] of cases) {
    match(refusal(lacks, more) ?? "accepted", reason);
    equal(refusal("election", more), null);
  }
  equal(refusal("txn.nested", "api: { mix: { put: 1, txn: 1 } }"), null);
  equal(refusal("auth", "faults: [{ admin: { requests: [status] } }]"), null);
  equal(refusal("put", "", "update: 1"), null);
});

test("the check hashes is no default for a store that lacks HashKV, and a guarantee cannot switch its check off", () => {
  const { checks } = planOf("");
  deepEqual(
    planOf("maintenance.hash-kv").checks,
    checks.filter((name) => name !== "hashes"),
  );
  deepEqual(planOf("consistency, delivery, durability").checks, checks);
});
