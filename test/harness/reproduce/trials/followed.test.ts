/** When `shrink`, `fixed` and `bisect` follow a threshold, and what `fixed` concludes from one. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fixedResult } from "../../../../src/commands/fixed.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { observationOf } from "../../../../src/harness/reproduce/bisect/failure.ts";
import { shrinkRun } from "../../../../src/harness/reproduce/shrink/shrink-run.ts";
import { testFix } from "../../../../src/harness/reproduce/trials/fixed.ts";
import { chooseFollowed, hasFollowed, nameOf } from "../../../../src/harness/reproduce/trials/followed.ts";
import { TrialRunner } from "../../../../src/harness/reproduce/trials/runner.ts";
import { type Trial, trialOf } from "../../../../src/harness/reproduce/trials/trial.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import { CRASH, doubt, EXPIRY, VALID, verdictOf } from "../failures.ts";
import { planWith, trialWith, verdictWith } from "../thresholds.ts";

const PLAN = planWith(["put.run.max < 9s", "put.run.outage > 1s", "put.run.outage < 5s"]);
const CRASHED = { facts: { crashed: ["n1"] } };
const run = (outage: number, max = 1, circumstances = {}): Trial =>
  trialWith(PLAN, { "put.run.outage": outage, "put.run.max": max }, circumstances);

function chosen(recorded: Trial | null, name?: string, plan = PLAN): string | null {
  const followed = chooseFollowed("RUN", recorded, plan, name);
  return followed && nameOf(followed);
}

test("a threshold is chosen unasked only from a run that has no other failure", () => {
  assert.equal(chosen(run(8)), "threshold put.run.outage < 5s");
  assert.equal(chosen(run(0)), "threshold put.run.outage > 1s");
  assert.equal(chosen(run(8, 10)), "threshold put.run.max < 9s");
  assert.equal(chosen(run(8, 1, CRASHED)), "crash");
  assert.deepEqual([chosen(null), chosen(run(2)), chosen(run(8, 1, { isStalled: true }))], [null, null, null]);
});

test("--check names a threshold by its metric, or by its text", () => {
  for (const name of ["put.run.max", "put.run.max<9s", "threshold put.run.max < 9s"])
    assert.equal(chosen(run(8, 10, CRASHED), name), "threshold put.run.max < 9s", name);
  assert.equal(chosen(run(8, 10), "put.run.outage"), "threshold put.run.outage < 5s");
  assert.equal(chosen(null, "put.run.outage"), "threshold put.run.outage > 1s and put.run.outage < 5s");
  assert.equal(chosen(null, "put.run.outage > 1s"), "threshold put.run.outage > 1s");
});

test("a limit that --set has added or changed since the run is followed too", () => {
  const stricter = planWith(["put.run.outage < 1500ms"]);
  assert.equal(chosen(run(2), "put.run.outage", stricter), "threshold put.run.outage < 1500ms");
  assert.equal(chosen(run(8), undefined, stricter), "threshold put.run.outage < 1500ms");
});

test("a name that cannot be followed is refused with what can", () => {
  const cases: readonly (readonly [Trial | null, string, RegExp])[] = [
    [null, "outage", /--check outage: expected one of linearizable, .*, liveness, put.run.max, put.run.outage$/],
    [run(8, 1, CRASHED), "watch", /RUN has no failure "watch"; it has crash, put.run.outage$/],
    [
      null,
      "put.run.p99",
      /no threshold on put.run.p99 \(it has put.run.max < 9s, .*--set 'thresholds.\+=put.run.p99 </,
    ],
    [run(8), "put.run.longest", /: --check: unknown metric "put.run.longest"; put.run has .*max/],
    [null, "put.rnu.max < 1s", /: --check: unknown metric "put.rnu.max"; did you mean put.run.max\?$/],
    [null, "put.run.max < soon", /: --check: put.run.max: /],
    [run(8), "put.run.max", /RUN met the threshold put.run.max < 9s: 1.00 s/],
    [run(8, 10, { isStalled: true }), "put.run.max", /RUN could not decide .*, but the host stalled$/],
  ];
  for (const [recorded, name, message] of cases) assert.throws(() => chosen(recorded, name), message);
});

test("unasked, shrink says that only a threshold failed, and prints the command that follows it", async (t) => {
  const folder = temporaryDirectory(t);
  writeFileSync(join(folder, "verdict.json"), JSON.stringify(verdictWith(PLAN, { "put.run.outage": 8 })));
  writeFileSync(join(folder, "events.jsonl"), "");
  const series = new Series(new FakeContext());
  const result = { reportPath: join(folder, "report.html"), samples: { environment: { target: "etcd-ts" } } };
  const runs = t.mock.method(series, "run", () => Series.prototype.run.call(series, "", async () => result));
  const request = { source: "bug.yaml", plan: PLAN, runsMax: 9, commandWith: (check) => `shrink --check ${check}` };
  await assert.rejects(shrinkRun(request, new TrialRunner(series, { registry: BUILT_IN })), {
    kind: "inconclusive",
    message:
      /only the threshold put.run.outage < 5s failed in 20 runs; to follow it, run shrink --check put.run.outage$/,
  });
  assert.equal(runs.mock.callCount(), 20);
});

/** Each build cycles through its runs. */
function verify(old: readonly Trial[], next: readonly Trial[], check?: string, log = (_: string) => {}) {
  const cycle =
    (trials: readonly Trial[], made = 0) =>
    async () =>
      trials[made++ % trials.length];
  const failure = chooseFollowed("plan", null, PLAN, check);
  return testFix({ old: cycle(old), new: cycle(next), failure, check, oldRate: null, log });
}

test("fixed verifies a threshold, and shows the values of both builds", async () => {
  const result = await verify([run(25), run(24), run(4)], [run(2), run(3)], "put.run.outage < 5s");
  assert.deepEqual([result.kind, result.old, result.new], ["fixed", { failed: 10, runs: 15 }, { failed: 0, runs: 6 }]);
  const { headline, proof } = fixedResult(result, "");
  assert.equal(headline, "The new build meets the threshold put.run.outage < 5s");
  assert.match(
    proof[0].facts.join("\n"),
    /^old build,4.00 s to 25.0 s; .* 10 of 15 runs\nnew build,2.00 s to 3.00 s; /,
  );
});

test("a new build that misses the threshold, or another, exits with 1, and one that crashes with 2", async () => {
  const ends = [run(6), run(0), run(2, 10), run(6, 1, CRASHED)].map(async (last) => {
    const { kind, outcome, text } = await verify([run(25)], [run(2), last], "put.run.outage");
    return `${kind} ${outcome.exitCode} ${text.replaceAll(/put\.run\.outage . \ds/g, "LIMIT")}`;
  });
  assert.deepEqual(await Promise.all(ends), [
    "broken 1 the new build still misses the threshold LIMIT and LIMIT, in run 2",
    "broken 1 the new build still misses the threshold LIMIT and LIMIT, in run 2",
    "unknown 1 the new build missed another threshold (put.run.max < 9s), in run 2",
    "broken 2 the new build fails in another way (crash), in run 2",
  ]);
});

const KILL = { atNs: 5e9, kind: "member-exited", member: "n2", code: null, signal: "SIGKILL", planned: false };

/** A run that has missed the limit on its outage, and in which n2 exited in this way. */
function afterExit(exit: object = {}, facts = {}): Trial {
  const verdict = verdictWith(PLAN, { "put.run.outage": 8, "put.run.max": 1 }, { facts });
  return trialOf(verdict, [{ ...KILL, crashed: false, ...exit }]);
}

test("a threshold that is missed after a kill from outside proves nothing to shrink, fixed or bisect", async () => {
  const followed = chooseFollowed("plan", null, PLAN, "put.run.outage < 5s");
  for (const exit of [{}, { signal: "SIGTERM" }, { signal: null, code: 0 }]) {
    const killed = afterExit(exit);
    assert.equal(hasFollowed(killed, followed), false);
    const { kind, reason } = observationOf(killed, followed);
    assert.equal(kind, "inconclusive");
    assert.match(reason, /8.00 s .*, but n2 was (killed|stopped) from outside the plan$/);
  }
  for (const name of [undefined, "put.run.outage < 5s"])
    assert.throws(() => chosen(afterExit(), name), /RUN could not decide the threshold put.run.outage < 5s: .* n2 was/);
  const unreproduced = await verify([afterExit()], [run(2)], "put.run.outage < 5s");
  assert.match(unreproduced.text, /^none of 15 runs of the old build could decide .* from outside the plan$/);
  const once = await verify([run(25)], [run(2), run(2), afterExit(), run(2)], "put.run.outage < 5s");
  assert.deepEqual([once.kind, once.new.failed], ["fixed", 0]);
  assert.equal((await verify([run(25)], [afterExit()], "put.run.outage < 5s")).outcome.exitCode, 3);
});

test("waiver killed-member stops at a violation, at an out-of-memory kill, and at a member's own exit", () => {
  const followed = chooseFollowed("plan", null, PLAN, "put.run.outage < 5s");
  const violated = afterExit({}, { checks: [{ ...VALID, verdict: "invalid" }] });
  assert.deepEqual([violated.status, chosen(violated)], ["FAIL", "watch"]);
  const outOfMemory = afterExit({ crashed: true }, { crashed: ["n2"] });
  assert.deepEqual([hasFollowed(outOfMemory, followed), chosen(outOfMemory)], [true, "crash"]);
  const failedJoin = afterExit({ signal: null, code: 1 });
  assert.equal(hasFollowed(failedJoin, followed), true);
});

test("a run that is inconclusive, or has no value that meets the threshold, proves no fix", async () => {
  const timedOut = run(2).thresholds.map((result) => ({ ...result, value: null }));
  const unproven = [
    run(2, 1, { facts: { liveness: [doubt("fault-unverified")] } }),
    run(6, 1, { isStalled: true }),
    trialWith(PLAN, { "put.run.max": 1 }),
    run(6, 1, { isSlowed: true }),
    trialOf(verdictOf({}), []),
    { ...run(2), thresholds: timedOut },
    { ...run(2), thresholds: run(2).thresholds.map((result) => ({ ...result, samples: 0 })) },
  ];
  assert.equal(unproven.filter(({ status }) => status === "PASS").length, 4);
  for (const trial of unproven) {
    const { kind, outcome, threshold } = await verify([run(25)], [trial], "put.run.outage");
    assert.deepEqual([kind, outcome.exitCode, threshold.new], ["unknown", 3, []]);
  }
  const { text } = await verify([trialWith(PLAN, {})], [run(2)], "put.run.max");
  assert.equal(text, "none of 15 runs of the old build could decide the threshold put.run.max < 9s: not measured");
});

test("unasked, fixed says that only a threshold failed, and prints the command that follows it", async () => {
  const lines: string[] = [];
  const result = await verify([run(25)], [run(2)], undefined, (line) => lines.push(line));
  const { headline, next, outcome } = fixedResult(result, "", (check) => `fixed --check ${check}`);
  assert.match(headline, /^The old build only missed the threshold put.run.outage < 5s, in 15 of 15 runs/);
  assert.deepEqual([outcome.exitCode, next.map(({ command }) => command)], [3, ["fixed --check put.run.outage"]]);
  assert.deepEqual([lines[0].endsWith("--check put.run.outage"), lines.join().match(/--check/g).length], [true, 1]);
});

test("a check that threw is not hidden by the advice to follow a threshold", async () => {
  const threw = run(25, 1, { facts: { liveness: [doubt("check-threw")] } });
  const { headline, next } = fixedResult(await verify([threw], [run(2)]), "", (check) => `fixed --check ${check}`);
  assert.match(headline, /^A check threw an error/);
  assert.doesNotMatch(JSON.stringify(next), /--check/);
});

test("a threshold never displaces a rare violation, and one that is asked for does not hide it", async () => {
  const old = [...Array(14).fill(run(25)), { ...run(25), failures: [EXPIRY] }];
  const unasked = await verify(old, [run(2)]);
  assert.deepEqual([unasked.failure, unasked.old.failed, unasked.onlyMissed], ["lease (Expiry)", 1, undefined]);
  const asked = await verify(old, [run(2)], "put.run.outage");
  assert.match(JSON.stringify(asked.outcome.notes), /whose fix this test does not verify: lease \(Expiry\)/);
});

test("the option --check of fixed also chooses among failures", async () => {
  const old = [{ ...run(2), failures: [EXPIRY] }, run(2, 1, CRASHED)];
  const { failure, old: rate } = await verify(old, [run(2)], "crash");
  assert.deepEqual([failure, rate.failed], ["crash", 7]);
  assert.match((await verify(old, [run(2)], "watch")).text, /\(lease \(Expiry\)\), but none .* this failure: watch$/);
});

test("a missed threshold that `--set` has removed is not followed", () => {
  const plan = planWith(["put.run.outage < 5s"]);
  const missed = trialWith(plan, { "put.run.outage": 9 });
  assert.equal(chosen(missed, undefined, plan), "threshold put.run.outage < 5s");
  assert.equal(chosen(missed, undefined, planWith([])), null);
});

const UNHEALED = { facts: { liveness: [doubt("fault-unhealed")] } };

test("a miss is the reported one unless a mishap that the reported run lacks may have caused it", () => {
  const having = (...failures: Trial["failures"]): Trial => ({ ...run(8), failures });
  const runs = {
    plain: run(8),
    violation: having(EXPIRY),
    outage: having({ kind: "liveness", cause: "unavailable" }),
    logged: having({ ...CRASH, isLogged: true }),
    crash: having(CRASH),
    crashLoop: { ...run(8, 1, UNHEALED), failures: [CRASH] },
    otherCrash: having(CRASH, { kind: "crash", site: "other" }),
    timeout: having({ kind: "liveness", cause: "restart-timeout" }),
    unhealed: run(8, 1, UNHEALED),
  };
  const sameAs = (reported: Trial): string => {
    const followed = chooseFollowed("RUN", reported, PLAN, "put.run.outage");
    return Object.keys(runs)
      .filter((name) => hasFollowed(runs[name], followed))
      .join(" ");
  };
  assert.equal(sameAs(runs.plain), "plain violation outage logged");
  assert.equal(sameAs(runs.crash), "plain violation outage logged crash crashLoop");
  assert.equal(sameAs(runs.unhealed), "plain violation outage logged unhealed");
});

test("for a plan file, the old build's first miss decides which crash belongs to the outage", async () => {
  const missesOf = async (...old: Trial[]) => (await verify(old, [run(2)], "put.run.outage")).old.failed;
  assert.equal(await missesOf(run(8), run(8, 1, CRASHED)), 8);
  assert.equal(await missesOf(run(2), run(8, 1, CRASHED), run(8)), 10);
});

test("an unhealed fault reproduces no outage on the old build, and excuses none on the new one", async () => {
  const { kind, text, onlyMissed } = await verify([run(8, 1, UNHEALED)], [run(2)], "put.run.outage");
  assert.deepEqual([kind, onlyMissed], ["unknown", undefined]);
  assert.match(text, /^none of 15 runs of the old build could decide .*, but a fault was not healed$/);
  const missed = await verify([run(8)], [run(8, 1, UNHEALED)], "put.run.outage");
  assert.deepEqual([missed.kind, missed.outcome.exitCode], ["broken", 1]);
});
