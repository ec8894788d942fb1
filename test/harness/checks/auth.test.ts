/** The auth check. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AUTH } from "../../../src/harness/checks/auth.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import type { RunHistory } from "../../../src/harness/history/run-history.ts";
import { mayFollowAuthorization, sharedError } from "../../../src/harness/load/kinds/api/permissions/send.ts";
import { PERMISSIONS_ENTRY } from "../../../src/harness/model/permissions.ts";
import type { CheckResult } from "../../../src/harness/model/verdict.ts";
import { HistoryBuilder } from "./builder.ts";

const OPTIONS = {
  budget: { steps: 0, expired: () => false },
  leases: 0,
  analysis: (): never => {
    throw new Error("this check does not use the reference model");
  },
};

/**
 * Checks a history of one successful put and one that failed with `reason`. `serves`: whether each member served an
 * unauthenticated read.
 */
async function resultOf(
  reason: string,
  serves: Readonly<Record<string, boolean | null>>,
  custom: object[] = [],
  lacks: string[] = [],
): Promise<CheckResult> {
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
  const header = { traits: { profile: "etcd", deviations: [], lacks } };
  const tables = { header, operations: Operations.of([put, refused]), events, custom } as unknown as RunHistory;
  return AUTH.check(tables, OPTIONS) as CheckResult;
}

async function verdictOf(...given: Parameters<typeof resultOf>): Promise<string> {
  const { verdict, findings } = await resultOf(...given);
  return [verdict, ...findings.map(({ text }) => text)].join(": ");
}

const LATE = "unavailable: the connection was closed";
const DENIED = "permission denied: etcdserver: permission denied";

test("rejecting an authorized user or serving an unauthenticated client is a violation", async () => {
  assert.equal(await verdictOf(LATE, { n1: false, n2: false }), "valid");
  const { summary } = await resultOf(LATE, { n1: false, n2: false });
  assert.equal(summary, "1 authorized request served; 2 members rejected an unauthenticated client.");
  assert.equal(await verdictOf(DENIED, { n1: false }), `invalid: n1 rejected an authorized user: ${DENIED}`);
  assert.equal(await verdictOf(LATE, { n1: false, n2: true }), "invalid: n2 served an unauthenticated client");
});

test("a request of the permission sweep that no member answered makes the check inconclusive", async () => {
  const data = { kind: "unanswered", requests: ["auth-disable"] };
  const entry = { type: "custom", name: PERMISSIONS_ENTRY, startNs: 3, endNs: 3, data };
  assert.equal(await verdictOf(LATE, { n1: false }, [entry]), "unknown");
});

test("the summary names a request that the store refused for another reason than rights", async () => {
  const data = { kind: "refused", requests: ["downgrade"] };
  const entry = { type: "custom", name: PERMISSIONS_ENTRY, startNs: 3, endNs: 3, data };
  const { verdict, summary } = await resultOf(LATE, { n1: false }, [entry]);
  assert.equal(verdict, "valid");
  assert.match(summary, /their rights are untested: downgrade\.$/);
  const unanswered = { ...entry, data: { kind: "unanswered", requests: ["auth-disable"] } };
  assert.match((await resultOf(LATE, { n1: false }, [unanswered, entry])).summary, /auth-disable\..*downgrade\.$/);
});

test("a member that does not respond makes the check inconclusive", async () => {
  assert.equal(await verdictOf(LATE, { n1: false, n2: null }), "unknown");
});

test("a denial in other words is a violation too, but an expired token is none", async () => {
  assert.match(await verdictOf("permission denied: forbidden", { n1: false }), /^invalid/);
  assert.equal(await verdictOf("permission denied: invalid auth token", { n1: false }), "valid");
});

test("root's unrecognized error is a doubt only for a forbidden caller, and a call that the store has", async () => {
  const resultFor = (kind: string, caller: string, lacks: string[] = []): Promise<CheckResult> => {
    const attempt = { kind: "attempt", caller: "restricted", member: "n1" };
    const entries = [
      { kind: "rights", grants: [] },
      { ...attempt, request: { kind: "login" }, denial: null },
      { ...attempt, request: { kind: "member-remove" }, denial: DENIED },
      { kind: "unrecognized", caller, member: "n2", request: { kind }, error: "not found: none" },
    ].map((data, ns) => ({ type: "custom", name: PERMISSIONS_ENTRY, startNs: ns, endNs: ns, data }));
    return resultOf(LATE, { n1: false }, entries, lacks);
  };
  const verdictFor = async (...given: Parameters<typeof resultFor>) => (await resultFor(...given)).verdict;
  assert.equal(await verdictFor("member-remove", "restricted"), "unknown");
  assert.match(
    (await resultFor("member-remove", "restricted")).summary,
    /as root: member-remove \("not found: none"\)\./,
  );
  assert.equal(await verdictFor("member-remove", "restricted", ["member.unknown"]), "valid");
  assert.equal(await verdictFor("member-remove", "restricted", ["member.list"]), "unknown");
  assert.equal(await verdictFor("lease-grant", "restricted"), "valid");
  assert.equal(await verdictFor("lease-grant", "anonymous"), "unknown");
});

test("an unsupported argument is compared with root's error, unlike an unsupported call", () => {
  for (const [kind, message] of [
    ["member-add", "learners are not supported"],
    ["downgrade", "unsupported target version"],
    ["lease-grant", "unsupported TTL"],
  ] as const) {
    assert.equal(mayFollowAuthorization(kind, `invalid argument: ${message}`), true, kind);
    assert.equal(mayFollowAuthorization(kind, `unimplemented: ${message}`), false, kind);
    assert.equal(mayFollowAuthorization(kind, "unknown: this call is not supported"), false, kind);
  }
});

test("long errors are the same even if their numbers differ in length", () => {
  const error = (request: number): string => `not found: request ${request}: ${"no such member; ".repeat(20)}`;
  assert.notEqual(sharedError(error(9), error(10)), null);
  assert.equal(sharedError(error(9), "permission denied: request 10"), null);
});
