/** Outages, recoveries and catching up under several faults, short faults and sparse requests. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isMeasuredAlike } from "../../../src/harness/metrics/method.ts";
import { DELAY, FLOOR } from "../../../src/harness/model/consequence.ts";
import { serviceLevelsOf } from "../../../src/harness/suite/previous/service-levels.ts";
import { END, fault, judged, leader, MEMBERS, S, type Script, scripted } from "./scripted-run.ts";

const out = (...members: string[]) => ({ members });
const delay = (from: number, to: number) => fault("far", from, to, DELAY, { onlyDelays: true });
const within = (at: number, ...spans: number[][]) => spans.some(([from, to]) => at >= from && at < to);
const failing =
  (members: string[], ...spans: number[][]) =>
  (member: string, at: number) =>
    members.includes(member) && within(at, ...spans) ? "timeout" : undefined;

/** The result, which must be the same for the whole history and for its epochs. */
function resultOf(script: Script, figure: string, limit: number): string {
  const whole = judged(scripted(script), figure, limit);
  assert.equal(judged(scripted({ ...script, epoch: 1.75 }), figure, limit), whole, "in epochs");
  return whole;
}

const recovery = (script: Script) => resultOf(script, "request.run.recovery", 2.5);

test("the recovery is the worst from any heal, and the result names that heal", () => {
  const events = [...fault("a", 2, 5, out("n3")), ...fault("b", 15, 18, out("n2"))];
  const serve = (member: string, at: number) =>
    failing(["n3"], [2, 8])(member, at) ?? failing(["n2"], [15, 19])(member, at);
  assert.equal(recovery({ events, serve }), "missed 3.1");
  assert.equal(scripted({ events, serve }).recoveryFrom, "a");
});

test("neither a delay nor a slow disk hides a recovery within it", () => {
  const serve = failing(["n3"], [2, 8]);
  for (const around of [delay(0, END), fault("slow", 0, END, { ...FLOOR, impaired: ["n3"] })])
    assert.equal(recovery({ events: [...around, ...fault("cut", 2, 5, out("n3"))], serve }), "missed 3.1");
});

test("a recovery leaves out the time in which another fault kept the member from serving", () => {
  const events = [...fault("a", 2, 5, out("n3")), ...fault("b", 4, 15, out("n3"))];
  assert.equal(recovery({ events, serve: failing(["n3"], [2, 16]) }), "met 1.1");
  const withoutQuorum = [...delay(1, 5), ...fault("b", 4, 15, out("n1", "n2"))];
  assert.equal(recovery({ events: withoutQuorum, serve: failing(MEMBERS, [4, 16]) }), "met 1.1");
  const withoutClients = [...delay(1, 5), ...fault("b", 4, 15, { clients: ["n1"] })];
  assert.equal(recovery({ events: withoutClients, serve: failing(["n1"], [4, 16]) }), "met 1.0");
});

test("another fault's failover is no recovery, whether it began before the heal or after it", () => {
  for (const healed of [9.5, 10.5]) {
    const events = [leader("n1", 0), ...delay(1, healed), ...fault("cut", 10, 20, out("n1")), leader("n2", 14)];
    const serve = (member: string, at: number) => (within(at, [10, member === "n1" ? 21 : 14]) ? "timeout" : undefined);
    assert.equal(recovery({ events, serve }), "met 1.0");
  }
});

test("a member that never serves between the occurrences of a fault has not recovered in any of them", () => {
  const events = [2, 6, 10].flatMap((at) => fault("cut", at, at + 3, out("n3")));
  assert.equal(recovery({ events, serve: failing(["n3"], [2, 14]) }), "missed 3.1");
});

test("the time between sparse requests is no recovery", () => {
  const events = [...fault("a", 2, 3, out("n3")), ...fault("b", 9, 13, out("n3"))];
  assert.equal(recovery({ events, every: 6, serve: failing(["n3"], [9, 13]) }), "met 0.0");
});

test("a stored run that measured only its last heal meets no limit, and is not compared with a later one", () => {
  const events = [...fault("a", 2, 5, out("n3")), ...fault("b", 15, 18, out("n2"))];
  const today = scripted({ events });
  const earlier = { ...today, recoveryFrom: undefined };
  assert.match(judged(earlier, "request.run.recovery", 1), /^inconclusive .* only the recovery from its last heal/);
  assert.equal(judged(today, "request.run.recovery", 1), "met 0.0");
  const plan = { phases: [] };
  assert.equal(isMeasuredAlike("request.run.recovery", { plan, samples: earlier }, { plan, samples: today }), false);
});

test("catching up counts under a delay, and is cut short by a crash or by a fault that outlasts the load", () => {
  const caughtUp = { atNs: 8 * S, kind: "caught-up", members: ["n3"] };
  const catchUp = (...events: object[]) =>
    resultOf({ events: [...fault("cut", 2, 5, out("n3")), caughtUp, ...events] }, "member.run.catch-up", 20);
  assert.equal(catchUp(...delay(0, END - 0.01)), "met 3.0");
  assert.equal(catchUp(...fault("other", 6, 7, out("n3"))), "met 2.0");
  assert.equal(catchUp(...fault("other", 6, 7, { clients: ["n2"] })), "met 3.0");
  const behind = "inconclusive 3.0: n2 was still behind when the load ended";
  assert.equal(catchUp(...fault("late", 20, END + 1, out("n2"))), behind);
  const crash = { atNs: 21.5 * S, kind: "member-exited", member: "n2", crashed: true };
  assert.equal(catchUp(...fault("late", 20, 21, out("n2")), crash), behind);
});

const UNTIL_HEAL = "the outage lasted until the heal";

test("an outage that the heal ended meets no limit if a majority was connected for over two election timeouts", () => {
  const stuck = (to: number, consequence: object = out("n1")): Script => ({
    events: fault("cut", 5, to, consequence),
    serve: failing(MEMBERS, [5, to + 0.5]),
  });
  for (const figure of ["put.cut.outage", "put.run.outage", "request.run.outage"])
    assert.equal(resultOf(stuck(8), figure, 5), `inconclusive 3.5: ${UNTIL_HEAL}`);
  assert.equal(resultOf(stuck(8), "put@n2.run.outage", 5), `inconclusive 3.6: ${UNTIL_HEAL}`);
  assert.equal(resultOf(stuck(8), "put.cut.outage", 3), "missed 3.5");
  assert.equal(resultOf(stuck(7), "put.cut.outage", 5), "met 2.5");
  assert.equal(resultOf(stuck(8, out("n1", "n2")), "put.cut.outage", 5), "met 3.5");
  // The majority got no request, so it has failed none.
  assert.equal(resultOf({ ...stuck(8), via: ["n1"] }, "put.cut.outage", 5), "met 3.6");
});

test("one failover in time decides a fault that repeats, also among those of a nemesis", () => {
  const repeated = [...fault("cut", 5, 8, out("n1")), ...fault("cut", 15, 18, out("n2"))];
  const nemesis = [
    ...fault("chaos", 1, 25, {}),
    ...fault("chaos-1", 5, 8, out("n1")),
    ...fault("chaos-2", 15, 18, out("n2")),
  ];
  for (const events of [repeated, nemesis]) {
    const servingAt = (at: number) =>
      resultOf({ events, serve: failing(MEMBERS, [5, 8.5], [15, at]) }, "put.run.outage", 5);
    assert.equal(servingAt(16.5), "met 3.5");
    assert.equal(servingAt(18.2), `inconclusive 3.5: ${UNTIL_HEAL}`);
  }
});

test("an idle gap is no outage, and leaves a limit below it undecided", () => {
  const sparse = { every: 3, via: ["n1"] };
  assert.equal(resultOf(sparse, "put.run.outage", 4), "met 0.0");
  assert.match(
    resultOf(sparse, "put.run.outage", 2),
    /^inconclusive 0\.0: an idle gap of 3\.00 s between put requests/,
  );
  assert.equal(scripted({ ...sparse, events: delay(1, 20) }).outage, null);
  const withOne = (result: number | "error") =>
    resultOf({ ...sparse, serve: (_, at) => (at === 9 ? result : undefined) }, "put.run.outage", 3.5);
  assert.equal(withOne(0.3), "met 0.0");
  assert.equal(withOne(0.6), "missed 3.6");
  assert.equal(withOne("error"), "missed 6.0");
});

test("a gap counts whole if its only lost requests time out after it, in a later epoch", () => {
  assert.equal(resultOf({ serve: failing(MEMBERS, [5.5, 6.5]) }, "put.run.outage", 0.5), "missed 1.0");
});

test("a member that is down at the end of the load leaves only its own outage unended", () => {
  const script = { events: fault("kill", 25, END, out("n3")), serve: failing(["n3"], [25, END]) };
  assert.equal(resultOf(script, "put.run.outage", 9), "met 0.1");
  assert.equal(
    resultOf(script, "put@n3.run.outage", 9),
    "inconclusive 5.0: the outage had not ended when the load did",
  );
});

test("a few failures at the end of a sparse load show an unended outage, unless they all went to a minority", () => {
  const sparse = (members: string[]) => ({ every: 2, serve: failing(members, [26, END]) });
  const unended = /^inconclusive [\d.]+: the outage had not ended when the load did$/;
  assert.match(resultOf(sparse(MEMBERS), "put.run.outage", 9), unended);
  assert.match(resultOf(sparse(["n3"]), "put@n3.run.outage", 9), unended);
  assert.match(resultOf(sparse(["n3"]), "put.run.outage", 9), /^met/);
});

test("a previous build without an outage is compared with its idle gaps, in every interval", () => {
  const samples = scripted({ every: 0.5, events: delay(15, 25) });
  const levels = serviceLevelsOf(samples, { clients: { deadlineMs: 2000 }, keys: {} });
  const { value, higherNs } = levels.find(({ name }) => name === "put.steady.outage") ?? {};
  assert.deepEqual([value, Math.round(higherNs / 1e6)], [0, 167]);
});
