/** Tests what a rate rests on besides the search: the draw, the labels, an entry's result and the interval. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { drawFile, labelledMutations, shuffled } from "./draw.ts";
import { resultOf } from "./entries.ts";
import { mutated } from "./mutation.ts";
import { rateTables, wilsonInterval } from "./rate-report.ts";

test("a seed decides the order, and all orders are equally likely", () => {
  assert.deepEqual(shuffled([..."abcdefgh"], 1), shuffled([..."abcdefgh"], 1));
  const orders = Array.from({ length: 12_000 }, (_, seed) => shuffled([..."abc"], seed).join(""));
  for (const [order, { length }] of Map.groupBy(orders, String)) assert.ok(Math.abs(length - 2000) < 150, order);
});

test("a mutation applies only to the line that was drawn", () => {
  const mutation = { file: "a.ts", line: 2, before: "b", after: "c" };
  assert.equal(mutated("b\nb\n", [mutation]), "b\nc\n");
  assert.throws(() => mutated("b\na\n", [mutation]), /a.ts:2 has changed/);
});

test("each mutation needs a label and a reason, and keeps its label once the suites have run", () => {
  const files = new Map<string, unknown>();
  const work = { read: (name: string) => files.get(name) ?? null, write: files.set.bind(files) };
  const labelled = (label: string | null, reason: string) => {
    files.set(drawFile(1), { mutations: [{ id: 3, label, reason }] });
    return labelledMutations(work, 1);
  };
  assert.throws(() => labelled(null, "why"), /mutation 3 needs a label/);
  assert.throws(() => labelled("unobservable", ""), /and a reason/);
  assert.equal(labelled("observable", "why").length, 1);
  assert.throws(() => labelled("unobservable", "it survived"), /mutation 3 was observable/);
  files.set(drawFile(1), { mutations: [] });
  assert.throws(() => labelledMutations(work, 1), /mutation 3 was removed/);
});

test("a known failure passes, a skipped entry has no result, and a timeout hides no failure", () => {
  const outcomes = ["passed", "known", "skipped", "inconclusive", "failed"] as const;
  const statuses = (isLate: boolean) =>
    outcomes.map((outcome) => resultOf([{ outcome, headline: "" }], isLate)?.status);
  assert.deepEqual(statuses(false), ["PASS", "PASS", undefined, "INCONCLUSIVE", "FAIL"]);
  assert.deepEqual(statuses(true).slice(2), ["TIMEOUT", "TIMEOUT", "FAIL"]);
  const evidence = [{ kind: "warning" }, { kind: "liveness" }];
  assert.deepEqual(resultOf([{ outcome: "failed", headline: "", evidence }], false)?.failures, ["liveness"]);
});

test("at each end of Wilson's interval, the observed rate is 1.96 standard errors away", () => {
  for (const end of wilsonInterval(28, 40))
    assert.equal((Math.abs(0.7 - end) / Math.sqrt((end * (1 - end)) / 40)).toFixed(3), "1.960");
});

test("the rate is given with and without the mutations that were set aside", () => {
  const fate = (label: string, status: string | null, isReached = true) => ({
    mutation: { id: 1, file: "a.ts", line: 1, label },
    stop: status === null ? undefined : { entry: { name: "a" }, result: { status } },
    isReached,
  });
  const text = rateTables([
    fate("observable", "FAIL"),
    fate("observable", null, false),
    fate("cannot-start", "INCONCLUSIVE"),
    fate("unobservable", null),
    { ...fate("unobservable", null), hasTimedOut: true },
  ]);
  assert.deepEqual(text.replace(/ +/g, " ").split("\n").slice(-2), [
    "observable 1 of 2 50 % 9 to 91 % 1 0 0 0 1",
    "all 2 of 5 40 % 12 to 77 % 1 1 1 1 1",
  ]);
});
