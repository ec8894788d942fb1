import assert from "node:assert/strict";
import { test } from "node:test";
import { AUTH } from "../../../src/harness/checks/auth.ts";
import type { RunTables } from "../../../src/harness/checks/kind.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import type { CheckResult } from "../../../src/harness/model/verdict.ts";
import { HistoryBuilder } from "./builder.ts";

const OPTIONS = {
  budget: { steps: 0, expired: () => false },
  leases: 0,
  othersCompact: false,
  isAllInOrder: () => false,
};

/** Of one acknowledged put and one that was refused so, with what members said to a stranger. */
async function judged(reason: string, serves: Readonly<Record<string, boolean | null>>): Promise<string> {
  const unused = async (): Promise<never> => assert.fail();
  const observed = await AUTH.observe?.({
    revisions: unused,
    hashes: unused,
    servesUnauthenticated: async () => serves,
  });
  assert.ok(observed !== undefined);
  const events = [{ atNs: 5, kind: "observed", check: "auth", ...observed }];
  const { operations } = new HistoryBuilder().put("k", "0", 2, { at: [0, 1] });
  const [put] = operations;
  assert.ok(put !== undefined);
  const refused = { ...put, id: 1, outcome: { kind: "failed", reason } } as const;
  const tables = { operations: Operations.of([put, refused]), events } as unknown as RunTables;
  const { verdict, findings } = AUTH.check(tables, OPTIONS) as CheckResult;
  return [verdict, ...findings.map(({ text }) => text)].join(": ");
}

const LATE = "unavailable: the connection was closed";
const DENIED = "permission denied: etcdserver: permission denied";

test("who may is never refused, and a stranger always is", async () => {
  assert.equal(await judged(LATE, { n1: false, n2: false }), "valid");
  assert.equal(await judged(DENIED, { n1: false }), `invalid: n1 refused a user who may: ${DENIED}`);
  assert.equal(await judged(LATE, { n1: false, n2: true }), "invalid: n2 served somebody who had not logged in");
});

test("a member that does not say whom it serves decides nothing", async () => {
  assert.equal(await judged(LATE, { n1: false, n2: null }), "unknown");
});
