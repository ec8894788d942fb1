/** The check `v2` on small histories, and how the workload interprets responses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkV2 } from "../../../src/harness/checks/v2.ts";
import { outcomeOf } from "../../../src/harness/load/kinds/v2.ts";
import type { CustomRecord } from "../../../src/harness/model/history.ts";
import { V2_OPERATION, type V2Outcome, type V2Request } from "../../../src/harness/model/v2-register.ts";

type Step = readonly [V2Request, V2Outcome];

const WRITTEN: V2Outcome = { kind: "written" };
const UNKNOWN: V2Outcome = { kind: "unknown", reason: "deadline exceeded" };
const found = (value: string | null): V2Outcome => ({ kind: "found", value });
const write = (value: string, outcome: V2Outcome = WRITTEN): Step => [{ kind: "write", value }, outcome];
const cas = (expected: string, value: string, outcome: V2Outcome = WRITTEN): Step => [
  { kind: "cas", expected, value },
  outcome,
];
const quorum = (value: string | null): Step => [{ kind: "read", mode: "quorum" }, found(value)];
const plain = (value: string | null): Step => [{ kind: "read", mode: "plain" }, found(value)];

/** Checks operations that ran one after another, each for half a second. */
function check(steps: readonly Step[], budgetSteps = 1e6, isTruncated = false) {
  const records = steps.map(([request, outcome], i): CustomRecord => {
    const data = { client: i, member: "n1", key: "k0", request, outcome };
    return { type: "custom", name: V2_OPERATION, startNs: i * 1e9, endNs: (i + 0.5) * 1e9, data };
  });
  return checkV2(records, { steps: budgetSteps, expired: () => false }, isTruncated);
}

test("a stale plain read fails its own rule, and the summary says that the quorum reads are linearizable", () => {
  const result = check([write("1"), write("2"), quorum("2"), plain("1")]);
  assert.equal(result.summary, "2 writes and 1 quorum read: linearizable. With 1 plain read: not linearizable.");
  assert.deepEqual(
    [result.verdict, result.rules, result.findings[0]?.class],
    ["invalid", ["Plain reads"], "stale read"],
  );
  assert.equal(
    result.findings[0]?.text,
    'plain read of k0 through n1 at 3.000 s returned "k0 = 1", although write k0 = 2 was acknowledged by n1 at 1.500 s',
  );
});

test("a truncated history may lack the write of a value, which still takes effect only once", () => {
  const steps = [write("1"), quorum("2")];
  assert.equal(check(steps).verdict, "invalid");
  assert.equal(check(steps, 1e6, true).verdict, "valid");
  assert.equal(check([...steps, write("3"), quorum("2")], 1e6, true).verdict, "invalid");
});

test("wrong quorum reads and comparisons are violations", () => {
  const histories: readonly (readonly Step[])[] = [
    [write("1"), write("2"), quorum("1")],
    [write("1"), quorum(null)],
    [write("1"), quorum("9")],
    [write("1"), write("2"), cas("1", "3"), quorum("3")],
    [write("1"), write("2"), cas("2", "3", found("1")), quorum("2")],
    [write("1"), cas("1", "2", found("1")), quorum("1")],
    [write("1"), write("2", UNKNOWN), quorum("2"), quorum("1")],
  ];
  for (const steps of histories)
    assert.deepEqual(check(steps).rules, ["Writes and quorum reads"], JSON.stringify(steps));
});

test("a write of unknown outcome may take effect late, or never", () => {
  const histories: readonly (readonly Step[])[] = [
    [quorum(null), write("1", UNKNOWN), write("2"), quorum("2"), plain("1")],
    [write("1"), write("2", UNKNOWN), quorum("1")],
    [write("1"), write("2", UNKNOWN), cas("2", "3", UNKNOWN), cas("1", "4", found("3")), quorum("3")],
  ];
  for (const steps of histories) assert.equal(check(steps).verdict, "valid", JSON.stringify(steps));
});

test("without an acknowledged write, a completed read or enough budget, the check is inconclusive", () => {
  assert.equal(check([]).verdict, "unknown");
  assert.equal(check([write("1", UNKNOWN), quorum(null)]).verdict, "unknown");
  assert.equal(check([write("1"), [{ kind: "read", mode: "quorum" }, UNKNOWN]]).verdict, "unknown");
  assert.equal(check([write("1"), quorum("1")], 0).verdict, "unknown");
});

test("only a response that reveals or changes the value is definite", () => {
  const [swap] = cas("1", "2");
  assert.deepEqual(outcomeOf(swap, 200, '{"node":{"value":"2"}}'), WRITTEN);
  assert.deepEqual(outcomeOf(swap, 412, '{"errorCode":101,"cause":"[1 != 7]"}'), found("7"));
  assert.deepEqual(outcomeOf(swap, 404, '{"errorCode":100,"cause":"/k0"}'), found(null));
  const unknown = [outcomeOf(swap, 500, '{"errorCode":300}'), outcomeOf(swap, 404, "404 page not found\n")];
  assert.deepEqual(
    [...unknown, outcomeOf(swap, 200, "")].map(({ kind }) => kind),
    ["unknown", "unknown", "unknown"],
  );
});
