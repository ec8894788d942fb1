/** The differential test's verdicts, on builds whose replies are a function of the step. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { getOrAdd } from "../../../../src/base/get-or-add.ts";
import type { Build } from "../../../../src/harness/conformance/differential/build.ts";
import { classesOf, occurrenceOf } from "../../../../src/harness/conformance/differential/classes.ts";
import { differentialText, evidenceOfDifferential } from "../../../../src/harness/conformance/differential/evidence.ts";
import { endingOfExit } from "../../../../src/harness/conformance/differential/exit.ts";
import type { Reply } from "../../../../src/harness/conformance/differential/reply.ts";
import { DifferenceSearch } from "../../../../src/harness/conformance/differential/search.ts";
import { get } from "../../../../src/harness/conformance/differential/step.ts";
import {
  NEW_TRIAL,
  type Trial,
  verdictOfTrial,
  withReplay,
} from "../../../../src/harness/conformance/differential/trial.ts";
import { conformanceHead } from "../../../../src/harness/conformance/head.ts";
import { decideOutcome } from "../../../../src/harness/model/outcome.ts";
import { faultlineInProcess } from "../../../support/in-process.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { type Behaviour, build, compared } from "./scripted-build.ts";

const ranging = (behaviour: Behaviour): Build => build({ "KV.Range": behaviour });

test("a field that leaves its zero value fails once, with only the requests and fields that matter", async () => {
  const previous = ranging(() => ({ kvs: [{}] }));
  const actual = ranging((_, earlier) => ({ kvs: [earlier.includes("Election.Resign") ? { lease: "7" } : {}] }));
  const { result, verdict } = await compared(previous, actual);
  assert.deepEqual(verdict, ["FAIL", ["KV.Range kvs.lease"], 0]);
  assert.match(result.differences[0]?.steps.join("\n") ?? "", /^Election.Resign .*\nKV.Range \{\}$/);
});

test("a previous build that does not start is named, and nothing counts against the new one", async () => {
  const play = async () => ({
    entries: [],
    metrics: new Map(),
    ending: { field: "failure", reason: "n1 did not start" },
  });
  const { result } = await compared({ ...build(), name: "last", play }, build());
  const [warning, doubt, ...others] = evidenceOfDifferential("b", result);
  assert.match(warning.summary, / early on last: the previous build failed at .*: n1 did not start$/);
  assert.deepEqual([doubt.kind, doubt.isOfPreviousBuild, others], ["inconclusive", true, []]);
});

test("what differs between runs of the previous build is noise, and hides no other field", async () => {
  const noisy = (more: Reply) => ranging((launch) => ({ count: launch, ...more }));
  const { result, verdict } = await compared(noisy({}), noisy({ count: -1, more: true }));
  assert.deepEqual(verdict, ["FAIL", ["KV.Range more"], 1]);
  assert.deepEqual(result.noise, ["KV.Range count"]);
});

test("a change, a hang or a refused start fails if it repeats, and warns if it does not", async () => {
  for (const [reply, field] of [
    [{ count: 1 }, "count"],
    ["hang", "hang"],
    ["failure", "failure"],
  ] as const) {
    const always = await compared(
      build(),
      ranging(() => reply),
    );
    assert.deepEqual(always.verdict.slice(0, 2), ["FAIL", [`KV.Range ${field}`]]);
    const thrice = await compared(
      build(),
      ranging((launch) => (launch < 3 ? reply : {})),
    );
    assert.deepEqual(thrice.verdict, ["PASS", [], 1]);
  }
});

test("a replay that the host disturbs does not refute a difference", async () => {
  const disturbed = (isStalled: (launch: number) => boolean) =>
    build({ start: (launch) => (isStalled(launch) ? "hang" : {}), "KV.Range": () => ({ count: 1 }) });
  assert.equal(
    (
      await compared(
        build(),
        disturbed((launch) => launch === 1),
      )
    ).verdict[0],
    "FAIL",
  );
  assert.equal(
    (
      await compared(
        build(),
        disturbed((launch) => launch > 0),
      )
    ).verdict[0],
    "INCONCLUSIVE",
  );
});

test("the consequences of a refused write are not reported, but a later difference is", async () => {
  const actual = build({
    "Lock.Unlock": () => ({ error: { code: 3 } }),
    "KV.Range": (_, earlier) => (earlier.includes("Lock.Unlock") ? { count: 1 } : {}),
    "Election.Resign": () => ({ header: {} }),
  });
  assert.deepEqual((await compared(build(), actual)).verdict, [
    "FAIL",
    ["Election.Resign header", "Lock.Unlock error"],
    0,
  ]);
});

test("a call that was unimplemented passes, and one that has become so fails", async () => {
  const without = ranging(() => ({ error: { code: 12 } }));
  assert.deepEqual(
    (
      await compared(
        without,
        ranging(() => "crash"),
      )
    ).verdict,
    ["PASS", [], 0],
  );
  assert.deepEqual((await compared(build(), without)).verdict, ["FAIL", ["KV.Range error"], 0]);
});

test("a new metric passes, and one that has vanished or stopped counting warns", async () => {
  const previous = build({}, { gone: false, puts_total: true, idle_total: false });
  const { result, verdict } = await compared(
    previous,
    build({}, { puts_total: false, idle_total: false, added: true }),
  );
  assert.deepEqual(verdict, ["PASS", [], 2]);
  assert.deepEqual(result.lostMetrics, [
    { name: "gone", change: "vanished" },
    { name: "puts_total", change: "stopped" },
  ]);
});

test("nothing passes if the previous build does not start or respond, or the test is stopped", async () => {
  for (const previous of [build({ start: () => "crash" }), ranging(() => "hang")])
    assert.equal((await compared(previous, build())).verdict[0], "INCONCLUSIVE");
  assert.equal((await compared(build(), build(), { signal: AbortSignal.abort() })).verdict[0], "INCONCLUSIVE");
});

test("waiver different-stores stops at two builds of one store", async () => {
  const actual = ranging(() => ({ count: 1 }));
  assert.deepEqual((await compared({ ...build(), store: "other" }, actual)).verdict, ["PASS", ["KV.Range count"], 1]);
  assert.deepEqual((await compared(build(), actual)).verdict, ["FAIL", ["KV.Range count"], 0]);
});

function headOf(result: object) {
  const outcome = decideOutcome(["differential test of b"], evidenceOfDifferential("b", result));
  return conformanceHead({ outcome, targets: [{ target: "b", rows: [], verdicts: [], differential: result }] });
}

test("one crash fails and leads the result, in the first play, in a replay or while shrinking", async () => {
  for (const crashing of [0, 2, 6]) {
    const { result } = await compared(
      build(),
      ranging((launch) => (launch === crashing ? "crash" : { count: 1 })),
    );
    const { headline, proof } = headOf(result);
    assert.match(headline, /crashed during KV.Range .*: no slot 17 \(and 1 more\)/);
    assert.match(proof[0].text, /KV.Range .*\nat put\nlogs: kept$/);
  }
});

test("an exit is a crash, unless a starting member refuses its flags or its host", () => {
  const fieldOf = (log: string, step: object) =>
    endingOfExit({ exit: { member: "n1", code: 1, signal: null }, log, signature: null }, step).field;
  const withFlags = { kind: "start", flags: { quota: -1 } };
  assert.equal(fieldOf("the quota is negative", withFlags), "failure");
  assert.equal(fieldOf("panic: the quota is negative", withFlags), "crash");
  assert.equal(fieldOf("bind: address already in use", { kind: "start" }), "failure");
  assert.equal(fieldOf("the log is damaged", { kind: "start" }), "crash");
  assert.equal(fieldOf("", { kind: "call" }), "crash");
});

test("a change in three of four launches fails, and only warns if both builds have it", async () => {
  const racing = (spared: number) => ranging((launch) => (launch % 4 === spared ? {} : { count: 1 }));
  assert.deepEqual((await compared(build(), racing(1))).verdict, ["FAIL", ["KV.Range count"], 0]);
  const { verdict, result } = await compared(racing(0), racing(1));
  assert.deepEqual(verdict, ["PASS", [], 1]);
  assert.match(headOf(result).evidence[0].summary, /KV.Range count also varies/);
});

test("one flicker of the previous build does not hide a steady change", async () => {
  const previous = ranging((launch) => (launch === 1 ? { count: 2 } : {}));
  const actual = ranging(() => ({ count: 1 }));
  assert.deepEqual((await compared(previous, actual)).verdict, ["FAIL", ["KV.Range count"], 0]);
});

test("a frequent hang fails, even if the first replays miss it", async () => {
  const actual = ranging((launch) => ([1, 2, 3].includes(launch) ? {} : "hang"));
  assert.deepEqual((await compared(build(), actual)).verdict.slice(0, 2), ["FAIL", ["KV.Range hang"]]);
});

test("a new panic over an invalid flag fails, and a fixed one passes", async () => {
  const refusing = (panicked: boolean) =>
    build({ "start with --election-timeout=49": () => ({ refused: true, panicked }) });
  for (const [isNew, status] of [
    [true, "FAIL"],
    [false, "PASS"],
  ])
    assert.equal((await compared(refusing(!isNew), refusing(isNew), { scenario: "flags" })).verdict[0], status);
});

test("a single timeout costs two replays and one more play", async () => {
  let launches = 0;
  const { verdict } = await compared(build(), build({ start: () => (launches++ === 0 ? "failure" : {}) }));
  assert.deepEqual([verdict, launches], [["PASS", [], 1], 4]);
});

/** The exact probability that a trial confirms a change, if each build differs at its rate. */
function chanceToConfirm(previousRate: number, actualRate: number, isGivenUp: (trial: Trial) => boolean): number {
  const chances = new Map<string, number>();
  const from = (trial: Trial): number =>
    getOrAdd(chances, JSON.stringify(trial), () => {
      if (verdictOfTrial(trial, 5) === "confirmed") return 1;
      if (isGivenUp(trial)) return 0;
      let sum = 0;
      for (const previous of [true, false])
        for (const actual of [true, false]) {
          const weight = (previous ? previousRate : 1 - previousRate) * (actual ? actualRate : 1 - actualRate);
          sum += weight * from(withReplay(trial, { previous, actual }));
        }
      return sum;
    });
  return from(NEW_TRIAL);
}

test("a shared race is confirmed less than once in 1,000 at any rate, even if its trial is never given up", () => {
  for (let rate = 0.05; rate < 1; rate += 0.05) {
    // A trial starts only if the builds' first responses differ. Either response can be the previous build's.
    const [one, other] = [rate, 1 - rate].map((own) => chanceToConfirm(own, own, ({ total }) => total === 20));
    assert.ok(rate * (1 - rate) * (one + other) < 1 / 1000, `at ${rate}`);
  }
  assert.ok(chanceToConfirm(0, 0.75, (trial) => verdictOfTrial(trial, 5) !== "open") > 0.99);
});

const GETS = { name: "gets", steps: ["/a", "/b", "/c", "/d", "/e"].map((path) => get(path)) };

test("the class of a change at varying requests tells values apart that differ only beyond their shown part", () => {
  const classesFor = (ending: string) => {
    const change = { call: "GET", field: "body", previous: "old", actual: "x".repeat(100) + ending, replies: [{}, {}] };
    const occurrences = GETS.steps.map((_, at) => occurrenceOf(GETS, { ...change, at }));
    return classesOf("GET body", occurrences, new Set(["requests"]));
  };
  assert.match(classesFor("a").join(), /^varying requests: old -> x/);
  assert.notDeepEqual(classesFor("a"), classesFor("b"));
});

test("an interrupted candidate does not replace the example of a hang", async () => {
  const scenario = { name: "gets", steps: [get("/a"), get("/a"), get("/a")] };
  let isShrinking = false;
  let isStopped = false;
  const actual = build({
    "GET /a": (_, earlier) => {
      isStopped = isShrinking;
      return isStopped || earlier.length === 2 ? "hang" : {};
    },
  });
  const search = new DifferenceSearch(build(), actual, { skips: () => false, ignores: () => false }, () => isStopped);
  await search.run(scenario);
  const [finding] = search.findings.confirmed();
  isShrinking = true;
  await search.shrink(
    finding,
    () => [scenario].values(),
    () => true,
  );
  assert.deepEqual([isStopped, finding.change.at], [true, 2]);
});

test("the result counts the compared requests, and says if differences only warn", async () => {
  const { result } = await compared(build(), build());
  assert.match(differentialText({ ...result, against: "old" }), /^\d+ requests? compared with old: no difference$/);
  const ofOther = differentialText({ ...result, isSameStore: false });
  assert.match(ofOther, /\(another store, so differences only warn\): no difference$/);
});

test("--differential needs --against", async (t) => {
  const { code, stderr } = await faultlineInProcess("conformance", "--differential", "--out", temporaryFolder(t));
  assert.equal(code, 64);
  assert.match(stderr, /--differential needs the previous build: pass --against/);
});
