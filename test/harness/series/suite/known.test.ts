/** A known failure excuses the rule or the crash that it names, and nothing else. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { DecidedNight } from "../../../../src/harness/series/suite/outcome.ts";
import { type Fate, nights, suiteOf } from "./puppet.ts";

async function nightWith(t: TestContext, entry: string, fate: Fate): Promise<DecidedNight> {
  const suite = `name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nknown: [{ target: ts, plan: steady, ${entry} }]`;
  return await nights(t).night(await suiteOf(suite), () => fate);
}

function violating(...rules: readonly string[]): Fate {
  return { exitCode: 2, broken: ["watch"], rules: { watch: rules } };
}

test("an entry for a watch bug covers its own rules, and lost events only where it says so", async (t) => {
  for (const [entry, rules, exitCode, warnings] of [
    ["rule: Bookmarkable", ["Bookmarkable"], 0, 0],
    ["rule: Bookmarkable", ["Bookmarkable", "Reliable"], 2, 0],
    ["rule: [Ordered, Reliable]", ["Reliable"], 0, 0],
    ["rule: Ordered, issue: 15220", ["Bookmarkable"], 2, 0],
    // As earlier releases wrote them.
    ["issue: 15220", ["Bookmarkable"], 0, 0],
    ["issue: 15220", ["Reliable"], 2, 0],
    ["issue: 'https://github.com/etcd-io/etcd/issues/15220'", ["Ordered"], 2, 0],
    ["issue: 17529", ["Reliable"], 0, 0],
    ["issue: OURS-12", ["Ordered", "Unique"], 0, 1],
    ["issue: OURS-12", ["Ordered", "Reliable"], 2, 0],
  ] as const) {
    const { outcome } = await nightWith(t, `check: watch, ${entry}`, violating(...rules));
    const warned = outcome.notes.filter(({ kind }) => kind === "warning").length;
    assert.deepEqual([outcome.exitCode, warned], [exitCode, warnings], `${entry}: ${rules}`);
  }
  const { headline } = await nightWith(t, "check: watch, issue: 15220", violating("Bookmarkable", "Reliable"));
  assert.match(headline, /^steady on ts: Consistency violation \(watch: Reliable\), which is not listed as known/);
});

test("a crash is known when every crash of the run has a listed signature", async (t) => {
  const panic = "runtime error: index out of range [3] in mvcc.(*store).compact";
  const exitCodeOf = async (...crashes: readonly (string | null)[]): Promise<number> =>
    (await nightWith(t, "crash: index out of range", { exitCode: 1, crashes })).exitCode;
  assert.equal(await exitCodeOf(panic, panic), 0);
  assert.equal(await exitCodeOf(panic, "tocommit(9) is out of range"), 1);
  assert.equal(await exitCodeOf(panic, null), 1);
  assert.equal((await nightWith(t, "crash: out of range", { ...violating("Ordered"), crashes: [panic] })).exitCode, 2);
});

test("a known failure hides neither a missed threshold, a liveness failure nor an undecided check", async (t) => {
  const entry = "check: watch, rule: Ordered";
  const slow = await nightWith(t, entry, { ...violating("Ordered"), missed: ["put.steady.p99 < 1ms"] });
  assert.equal(slow.exitCode, 1);
  assert.match(slow.headline, /^steady on ts: put\.steady\.p99 < 1ms: missed in 3 of 3 runs/);
  const violation = { subject: "check watch", kind: "violation", summary: "" } as const;
  const crash = { subject: "run", kind: "crash", summary: "" } as const;
  const liveness = { subject: "liveness", kind: "liveness", summary: "" } as const;
  const undecided = { subject: "check converged", kind: "inconclusive", summary: "" } as const;
  const exitCodeOf = async (known: string, fate: Fate): Promise<number> => (await nightWith(t, known, fate)).exitCode;
  assert.equal(await exitCodeOf(entry, { ...violating("Ordered"), evidence: [violation, liveness] }), 1);
  assert.equal(await exitCodeOf(entry, { ...violating("Ordered"), evidence: [violation, undecided] }), 3);
  assert.equal(await exitCodeOf("crash: panic", { crashes: ["panic"], evidence: [crash, liveness] }), 1);
  // The dead member is why the check could not decide.
  assert.equal(await exitCodeOf("crash: panic", { crashes: ["panic"], evidence: [crash, undecided] }), 0);
});
