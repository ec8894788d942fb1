/** What the pairs of one case tell a bisection, and which questions `bisect` takes for a plan with `costs`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CostSymptom, costObservation } from "../../../../src/harness/reproduce/bisect/cost.ts";
import { costDifferenceOf } from "../../../../src/harness/reproduce/bisect/ratios.ts";
import { faultlineInProcess } from "../../../support/in-process.ts";

const CPU = "cost.keepalive.cpu";

test("the ends differ by the rule of a comparison, and later pairs do not reopen that", () => {
  const differenceIn =
    (figure: string) =>
    (...ratios: number[]) =>
      costDifferenceOf(
        ratios.map((b) => ({ kind: "measured", a: 1, b })),
        { figure, share: 0.7, factor: 1.7 },
      );
  const difference = differenceIn(CPU);
  assert.equal(differenceIn("cost.hash.keepalive-latency")(5, 5, 5), "open");
  assert.equal(difference(), "open");
  assert.equal(difference(1), "absent");
  assert.equal(difference(2, 2, 2, 2), "open");
  assert.equal(difference(2, 2, 2, 2, 2), "accepted");
  assert.equal(difference(5, 5, 5, 1, 1, 1, 1), "accepted");
});

test("a pair with a problem or without the cost is no measurement, and says why", () => {
  const sample = { pair: { a: { [CPU]: 2 }, b: { [CPU]: 9 } }, problems: [], skipped: [] };
  const reasonWith = (changes: object) => costObservation({ ...sample, ...changes }, CPU).reason;
  assert.deepEqual(costObservation(sample, CPU), { kind: "measured", a: 2, b: 9 });
  const evidence = { subject: "n1", kind: "crash", summary: "n1 crashed" };
  assert.equal(reasonWith({ problems: [{ side: "a", evidence }] }), "on the good end: n1 crashed");
  const pair = { a: {}, b: {} };
  assert.match(reasonWith({ pair }), /a build does not report it$/);
  assert.match(reasonWith({ pair, skipped: [{ side: "b", reason: "has no leases" }] }), /this build has no leases$/);
});

test("a build's cost is rounded, and a floor is shown as a bound", () => {
  const figure = "cost.keepalive.peer-bytes";
  const pair = { a: { [figure]: 10 }, b: { [figure]: 226.533 }, floors: { [figure]: 10 } };
  const observation = costObservation({ pair, problems: [], skipped: [] }, figure);
  const symptom = new CostSymptom({ series: {} }, { limit: { figure } }, []);
  assert.equal(symptom.levels([observation]), "≤ 10 bytes to 227 bytes");
});

test("a step that noise makes larger than the whole is called all of it", async () => {
  const textFor = async (ratio: number) => {
    const ratios = { good: 1, step: ratio, end: 5 };
    const symptom = new CostSymptom({ series: { isInterrupted: true }, bad: { id: "end" } }, { limit: {} }, []);
    symptom.pairsOf = ({ id }) => [{ kind: "measured", a: 1, b: ratios[id] }];
    return (await symptom.explain({ good: { id: "good" }, bad: { id: "step" } })).text;
  };
  assert.match(await textFor(6), /accounts for all of the 5(\.0+)? times between/);
  assert.match(await textFor(4), /accounts for 4(\.0+)? times of the/);
});

test("a question that the plan cannot answer is refused in one line, before any build", async () => {
  const ends = ["--good", "ts@git:missing#a", "--bad", "ts@git:missing#b"];
  for (const [options, message] of [
    [[], /needs the --limit that failed in `compare`/],
    [["--limit", "request.steady.cpu +5%"], /has no metric "request.steady.cpu"/],
    [["--limit", `${CPU} 2x`, "--duration", "5s"], /--duration does not apply/],
    [["--limit", `${CPU} 2x`, "--keep-faults"], /--keep-faults does not apply/],
    [["--limit", `${CPU} 2x`, "--check", "watch"], /either --check or --limit/],
  ]) {
    const { stderr } = await faultlineInProcess("bisect", "costs", ...ends, ...options);
    assert.match(stderr, message);
    assert.match(stderr, /^.+\n$/);
  }
});
