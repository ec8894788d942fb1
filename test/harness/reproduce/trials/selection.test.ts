/** Which failure `--check` selects, in `shrink` and in `bisect`. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Failure, failureText, LIVENESS_CAUSES, unavailable } from "../../../../src/harness/model/failure.ts";
import { about } from "../../../../src/harness/model/outcome.ts";
import { ANOMALY_CLASSES } from "../../../../src/harness/policy/anomaly-classes.ts";
import { failureInRun, observationOf } from "../../../../src/harness/reproduce/bisect/failure.ts";
import { waiveUnrelated } from "../../../../src/harness/reproduce/bisect/waived.ts";
import { requireSelectable, selectFailure } from "../../../../src/harness/reproduce/trials/selection.ts";
import { trialOf } from "../../../../src/harness/reproduce/trials/trial.ts";
import { RUN_FILES } from "../../../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { CRASH, EXPIRY, outageOf, verdictOf, WRONG_TTL } from "../failures.ts";

test("a name selects by whole words, or else by the start of a crash signature", () => {
  const longer = { kind: "crash", site: "no room left" } as const;
  const outage = { kind: "liveness", cause: "unavailable" } as const;
  for (const [name, expected] of [
    [undefined, EXPIRY],
    ["lease", EXPIRY],
    ["lease (TTL)", WRONG_TTL],
    ["crash", longer],
    ["crash (no room)", CRASH],
    ["crash (no ro", longer],
    ["crash (no ro...)", longer],
    ["liveness", outage],
    ["leas", null],
    ["lease (T", null],
    ["cra", null],
    ["crash (room)", null],
    ["", null],
  ] as const)
    assert.deepEqual(selectFailure([EXPIRY, WRONG_TTL, longer, CRASH, outage], name), expected, name);
});

test("bisect takes the start of a crash signature", (t) => {
  const folder = temporaryDirectory(t);
  const verdict = verdictOf({ crashed: ["n1", "n2"], crashReasons: ["nil pointer", "no room"] });
  writeFileSync(join(folder, RUN_FILES.verdict), JSON.stringify(verdict));
  writeFileSync(join(folder, RUN_FILES.events), "");
  assert.deepEqual(failureInRun(folder, { checks: [] }, "crash (no)"), CRASH);
  assert.throws(
    () => failureInRun(folder, { checks: [] }, "watch"),
    /"watch"; it has crash \(nil pointer\), crash \(no room\)$/,
  );
});

test("--check must name a failure that the plan can have", () => {
  for (const check of ["watch", "watch (Ordered)", "crash (no room)", "liveness", "a member did not come back"])
    requireSelectable(check, ["watch"]);
  for (const check of ["wat", "watches", "linearizable", ""])
    assert.throws(() => requireSelectable(check, ["watch"]), /expected one of watch, crash, logged, liveness$/);
});

test("--check must name a rule that its check has, unless that is a plugin's", () => {
  const follow = (check: string) => () => requireSelectable(check, ["watch", "linearizable"]);
  assert.throws(follow("watch (Orderd)"), /expected one of watch, watch \(Filter\), watch \(Ordered\)/);
  assert.throws(follow("linearizable (Ordered)"), /expected one of linearizable$/);
  assert.throws(follow("lease (Expiry)"), /expected one of watch, linearizable, crash, logged, liveness$/);
  requireSelectable("own (Balance)", ["own"]);
});

test("--check accepts every text with which a result names a failure", () => {
  const failures: readonly Failure[] = [
    ...ANOMALY_CLASSES.map((name): Failure => ({ kind: "violation", check: "linearizable", class: name })),
    { kind: "violation", check: "watch", rule: "Reliable", class: "missed event", shape: "txn" },
    { kind: "crash", site: "f (x), stale read" },
    ...LIVENESS_CAUSES.map((cause): Failure => ({ kind: "liveness", cause })),
  ];
  for (const failure of failures) {
    requireSelectable(failureText(failure), ["linearizable", "watch"]);
    assert.deepEqual(selectFailure(failures, failureText(failure)), failure);
  }
  assert.throws(() => requireSelectable("linearizable, stael read", ["linearizable"]), /no class of anomaly/);
  assert.throws(() => requireSelectable("linearizable, stale read", ["watch"]), /expected one of watch/);
});

test("a doubt of the followed check is not waived when --check names a class", () => {
  const doubt = {
    ...about("check", "linearizable"),
    kind: "inconclusive",
    cause: "checker-budget",
    summary: "",
  } as const;
  assert.deepEqual(waiveUnrelated([doubt], null, "linearizable, stale read"), [doubt]);
});

test("--check selects an outage by what is stuck, and `liveness` still stands for all", () => {
  const trialWith = (...stuck: string[]) => trialOf(verdictOf({ liveness: stuck.map((what) => outageOf(what)) }), []);
  const { failures } = trialWith("put-with-lease", "put");
  for (const name of ["liveness (put)", "liveness failure of put", "liveness (put (api))"]) {
    requireSelectable(name, []);
    assert.deepEqual(selectFailure(failures, name), unavailable("put"), name);
  }
  assert.equal(selectFailure(failures, "liveness (MemberPromote)"), null);
  const observed = (name: string, ...stuck: string[]) =>
    observationOf(trialWith(...stuck), selectFailure(failures, name)).kind;
  assert.equal(observed("liveness (put)", "MemberPromote", "put"), "failed");
  assert.equal(observed("liveness (put)", "MemberPromote"), "inconclusive");
  assert.equal(observed("liveness", "MemberPromote"), "failed");
});
