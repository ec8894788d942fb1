/** The outage of an interval that ends at a fault. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { END, fault, judged, leader, MEMBERS, S, type Script, scripted } from "./scripted-run.ts";

const KILL = [leader("n1", 0), ...fault("kill", 10, 18, { members: ["n1"] }), leader("n2", 13)];

/** Puts that start in one of these periods get its result. */
function during(...periods: readonly (readonly [from: number, to: number, result: number | "error" | "timeout"])[]) {
  return (_: string, at: number) => periods.find(([from, to]) => at >= from && at < to)?.[2];
}

/** The results of a limit of 1 s on each outage, which must be the same in a whole run and in epochs. */
function resultsOf(script: Script, ...scopes: readonly string[]): readonly string[] {
  const [whole, inEpochs] = [script, { ...script, epoch: 0.5 }].map((one) => {
    const samples = scripted(one);
    return scopes.map((scope) => judged(samples, `${scope}.outage`, 1).split(":")[0] as string);
  });
  assert.deepEqual(inEpochs, whole);
  return whole as string[];
}

test("the outage that a fault causes is not that of the interval before it, for any subject", () => {
  const script = { events: KILL, serve: during([9.95, 13, "timeout"]) };
  assert.deepEqual(resultsOf(script, "put.steady", "request.steady", "put@n2.steady", "put.kill", "put.run"), [
    ...["met 0.0", "met 0.0", "met 0.0"],
    ...["missed 3.1", "missed 3.1"],
  ]);
});

test("an outage that began before the fault counts up to it, whether its requests failed or were still waiting", () => {
  for (const result of ["error", "timeout", 5] as const) {
    const script = { events: KILL, serve: during([8.5, 10, result], [10, 13, "error"]) };
    assert.deepEqual(resultsOf(script, "put.steady", "put.kill"), ["missed 1.5", "missed 4.5"], String(result));
  }
});

test("the fault's longer outage hides no earlier one", () => {
  const serve = during([4, 5.2, "error"], [10, 13, "error"]);
  assert.deepEqual(resultsOf({ events: KILL, serve }, "put.steady"), ["missed 1.2"]);
});

test("a long gap in which nothing went wrong before the fault is idle", () => {
  const samples = scripted({ events: KILL, every: 4, via: ["n2"], serve: during([10, 13, "error"]) });
  const [steady] = samples.stretches ?? [];
  assert.deepEqual([steady?.outagesNs.put, steady?.idleGapsNs?.put], [0, 4 * S]);
});

test("an outage that never ends leaves only the fault's own interval undecided", () => {
  const samples = scripted({
    events: fault("kill", 28, END + 1, { members: MEMBERS }),
    serve: during([28, END, "error"]),
  });
  assert.equal(judged(samples, "put.steady.outage", 5), "met 0.0");
  assert.match(judged(samples, "put.kill.outage", 5), /^inconclusive 2\.0: .*had not ended/);
});

test("a fault's interval ends at a further fault, on each side too, but keeps what follows its own heal", () => {
  const slow = fault("slow", 5, 17, { members: ["n3"] }, { onlyDelays: true });
  const script = { events: [...KILL, ...slow], serve: during([10, 13, "error"]) };
  assert.deepEqual(resultsOf(script, "put.slow", "put@others.slow", "put@hit.slow", "put.slow+kill"), [
    ...["met 0.0", "met 0.0", "met 0.0"],
    "missed 3.0",
  ]);
  const events = [...fault("first", 5, 6, { members: ["n1"] }), ...KILL];
  assert.deepEqual(resultsOf({ events, serve: during([5, 13, "error"]) }, "put.first", "put.after-first"), [
    "missed 8.0",
    "missed 5.0",
  ]);
});

test("a further fault does not shorten the outage that an earlier one has caused", () => {
  const slow = fault("slow", 10.5, 25, { members: ["n3"] }, { onlyDelays: true });
  const script = { events: [...KILL, ...slow], serve: during([10, 17, "timeout"]) };
  assert.deepEqual(resultsOf(script, "put.steady", "put.kill", "put@others.kill"), [
    "met 0.0",
    "missed 7.0",
    "missed 7.0",
  ]);
});

test("a member that refuses requests does not give its fault the outage of a further one", () => {
  const events = [...fault("down", 5, 20, { members: ["n3"] }), ...KILL];
  const serve = (member: string, at: number) =>
    member === "n3" && at >= 5 ? "error" : during([10, 13, "error"])("", at);
  assert.deepEqual(resultsOf({ events, serve }, "put.down", "put.down+kill"), ["met 0.1", "missed 3.1"]);
});

test("an interval that ends a moment before a fault does not get that fault's outage", () => {
  const events = [...fault("first", 5, 9.99, { members: ["n3"] }), ...KILL];
  assert.deepEqual(resultsOf({ events, serve: during([10, 13, "error"]) }, "put.first"), ["met 0.0"]);
});

test("between the occurrences of a fault, the longest part before one counts, although another gap is longer", () => {
  const events = [5, 12, 20].flatMap((at) => fault("kill", at, at + 3, { members: ["n1"] }));
  const serve = during([11.8, 13.9, "error"], [18.8, 20.1, "error"]);
  assert.deepEqual(resultsOf({ events, serve }, "put.after-kill"), ["missed 1.2"]);
});

test("among the occurrences of overlapping faults, a longer gap that is cut hides no outage that counts in full", () => {
  const events = [2, 11, 20].flatMap((at) => [
    ...fault("slow", at, at + 7, { members: ["n3"] }, { onlyDelays: true }),
    ...fault("kill", at + 2, at + 6, { members: ["n1"] }),
  ]);
  const serve = during([4, 6, "error"], [12.7, 14.3, "error"], [21.5, 22.2, "error"]);
  assert.deepEqual(resultsOf({ events, serve }, "put.slow"), ["missed 1.6"]);
});
