/** The rules for ids and terms in response headers, and the exceptions that restarts need. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { identityAnomalies } from "../../../src/harness/checks/identity.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { IdentityRecord } from "../../../src/harness/model/history.ts";
import { HistoryBuilder } from "./builder.ts";
import { checkOne } from "./check-one.ts";

/** A response of n1 in term 2 that takes one second. */
function header(second: number, more: Partial<IdentityRecord> = {}): IdentityRecord {
  const times = { startNs: second * 1e9, endNs: (second + 1) * 1e9 };
  return { type: "identity", member: "n1", clusterId: "c", memberId: "a1", term: 2, ...times, ...more };
}
const started = (member: string, second: number): RunEvent => ({
  atNs: second * 1e9,
  kind: "member-started",
  member,
  pid: 1,
});
const classes = (records: readonly IdentityRecord[], ...events: readonly RunEvent[]): (string | undefined)[] =>
  identityAnomalies(records, [started("n1", 0), ...events]).map((finding) => finding.class);

test("a term must not fall between requests that do not overlap, unless the member restarted", () => {
  const fallen = [header(1, { term: 3 }), header(5)];
  const [finding] = identityAnomalies(fallen, []);
  assert.equal(finding?.text, "term regression: n1 reported term 2 at 6.000 s, after n1 reported term 3 at 2.000 s");
  assert.deepEqual([finding.counterexample?.conflict.wrong, finding.counterexample?.conflict.against], [1, 0]);
  assert.deepEqual(classes(fallen, started("n1", 3)), []);
  assert.deepEqual(classes(fallen, started("n2", 3)), ["term regression"]);
  assert.deepEqual(classes([header(1, { term: 3 }), header(1.5)]), []);
  assert.deepEqual(classes([header(1, { term: 3 }), header(5, { member: "n2", memberId: "b2" })]), []);
});

test("a term is compared with the highest of the same process, not only with the previous one", () => {
  assert.deepEqual(classes([header(1, { term: 4 }), header(1.5, { term: 2 }), header(5, { term: 3 })]), [
    "term regression",
  ]);
  const restarted = [header(1, { term: 9 }), header(5, { term: 3 }), header(7, { term: 2 })];
  assert.deepEqual(classes(restarted, started("n1", 3)), ["term regression"]);
});

test("a member's id changes only when it may have been replaced", () => {
  const changed = [header(1), header(5, { memberId: "f0" })];
  assert.deepEqual(classes(changed), ["changed member id"]);
  assert.deepEqual(classes(changed, started("n1", 3)), []);
  assert.deepEqual(identityAnomalies(changed, []), []);
});

test("the cluster id never changes, and members that report ids have different ones", () => {
  assert.deepEqual(classes([header(1), header(5, { clusterId: "d" })], started("n1", 3)), ["changed cluster id"]);
  assert.deepEqual(classes([header(1), header(5, { member: "n2" })]), ["duplicate member id"]);
  assert.deepEqual(classes([header(1, { memberId: "0" }), header(5, { member: "n2", memberId: "0" })]), []);
});

test("a replacement that the member list confirms is inconclusive, and explains no other change of an id", () => {
  const replaced = { atNs: 7e9, kind: "member-replaced", member: "n1", formerId: "a1", memberId: "f0" } as const;
  const changed = [header(1), header(5, { memberId: "f0" })];
  const history = new HistoryBuilder().put("a", "1", 2, { at: [0, 1] });
  const { cause, summary } = checkOne("linearizable", { ...history, identities: changed, events: [replaced] });
  assert.equal(cause, "member-replaced");
  assert.match(summary, /n1 had been replaced by 7\.000 s, .* f0 in place of a1/);
  assert.deepEqual(classes([...changed, header(9)], replaced), ["changed member id"]);
  assert.deepEqual(classes([header(1), header(5, { memberId: "f1" })], replaced), ["changed member id"]);
  assert.deepEqual(classes(changed, { ...replaced, member: "n2" }), ["changed member id"]);
  assert.deepEqual(classes([header(1), header(5, { memberId: "f0", clusterId: "d" })], replaced), [
    "changed cluster id",
  ]);
});
