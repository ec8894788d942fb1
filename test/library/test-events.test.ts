/** The events that a test's own records become. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { endedTest, ownEvent } from "../../src/library/test-events.ts";

const wallMs = Math.round(performance.timeOrigin) + 60_000;
const now = { runNs: 5e9, wallMs };

test("times on the wall clock become times of the run, which begins at 0", () => {
  assert.deepEqual(ownEvent("a", {}, now), { atNs: 5e9, kind: "test-event", text: "a" });
  const { atNs, endNs } = ownEvent("a", { at: new Date(wallMs - 3000), until: wallMs - 1000 }, now);
  assert.deepEqual([atNs, endNs], [2e9, 4e9]);
  assert.equal(ownEvent("a", { at: wallMs - 30_000 }, now).atNs, 0);
});

test("a time from another clock, in the future or out of order is refused by its name", () => {
  const cases = [
    [{ at: 1234.5 }, /options\.at: 1234\.5 is not between the start of this process and now/],
    [{ at: wallMs, until: wallMs + 5000 }, /options\.until: \d+ is not between/],
    [{ at: wallMs, until: wallMs - 5 }, /options\.until: requires `at`, and must not be earlier/],
    [{ until: wallMs }, /requires `at`/],
    [{ at: new Date(Number.NaN) }, /options\.at: expected a Date/],
    [{ at: "now" }, /options\.at: expected a Date/],
    [{ from: wallMs }, /"from"/],
  ];
  for (const [times, message] of cases) assert.throws(() => ownEvent("a", times, now), { name: "PlanError", message });
  assert.throws(() => ownEvent(" ", {}, now), /expected a text/);
});

test("only the absence of an error is a pass, and an object without that field is refused", () => {
  for (const error of [null, undefined, []]) assert.equal(endedTest({ name: "t", error }, 1).error, undefined);
  assert.equal(endedTest({ name: "t", passed: true }, 1).error, undefined);
  assert.equal(endedTest({ name: "t", passed: false }, 1).error.message, "the runner gave no error");
  const messages = ["text", 0, false, { code: 7 }, [new Error("a"), { message: "b" }]].map(
    (error) => endedTest({ name: "t", error }, 1).error?.message,
  );
  assert.deepEqual(messages, ["text", "0", "false", "{ code: 7 }", "a\nb"]);
  for (const result of [undefined, new Error("x"), { name: "t", result: { errors: [new Error("x")] } }])
    assert.throws(() => endedTest(result, 1), { name: "PlanError", message: /expected \{ name, error \}/ });
});

const wordOf = (result, rejection?) => {
  const ended = endedTest(result, 1, rejection);
  return ended && (ended.error?.message ?? ended.ending ?? "passed");
};

test("`passed` decides, and the context of node:test is never said to have passed", () => {
  const error = new Error("x");
  const context = { name: "t", diagnostic() {} };
  assert.equal(wordOf({ name: "t", passed: true, error }), "expected-failure");
  assert.equal(wordOf({ ...context, passed: true, error }), "expected-failure");
  assert.equal(wordOf({ ...context, passed: true, error: null }), "not-failed");
  assert.equal(wordOf({ ...context, passed: false, error }), "x");
  assert.throws(() => wordOf({ ...context, passed: false }), { name: "PlanError", message: /a suite has no result/ });
});

test("vitest's task is read as vitest will count it", () => {
  const [a, b] = [{ message: "a" }, { message: "b" }];
  const retried = { attempts: [{ errors: [a] }] };
  const cases = [
    [{ state: "pass" }, false, "passed"],
    [{ state: "pass", errors: [a], ...retried }, false, "passed"],
    [{ state: "fail", errors: [a, b], ...retried }, false, "b"],
    [{ state: "fail", errors: [a], ...retried, duration: 1 }, false, "a"],
    [{ state: "skip" }, true, "skipped"],
    [{ state: "fail", errors: [a], pending: true }, false, "skipped"],
    [{ state: "fail", errors: [a] }, true, "expected-failure"],
    [{ state: "pass" }, true, "it was expected to fail"],
    [{ state: "pass", duration: 1 }, true, "expected-failure"],
    [{ state: "fail", errors: [a], duration: 1 }, true, "a"],
  ];
  for (const [result, fails, word] of cases) {
    const task = { type: "test", name: "t", fails, result };
    assert.deepEqual([wordOf(task), wordOf({ task })], [word, word], JSON.stringify(task));
  }
  const task = { type: "test", name: "t", fails: true };
  assert.equal(wordOf({ ...task, result: { state: "pass" } }, new Error("of stop")), "expected-failure");
  assert.throws(() => wordOf({ ...task, result: { state: "run" } }), { name: "PlanError", message: /has not ended/ });
});

test("the rejection of stop is no failure of the test's own, however the runner has wrapped or copied it", () => {
  const rejection = new Error("of stop");
  for (const error of [rejection, [{ message: "of stop" }], new Error("a hook failed", { cause: rejection })])
    assert.equal(wordOf({ name: "t", error }, rejection), null);
  assert.equal(wordOf({ name: "t", error: new SuppressedError(rejection, new Error("own")) }, rejection), "own");
});

test("the stack has the user's frames, also if the runner has wrapped the error", () => {
  const frames = [
    "at check (/app/node_modules/chai/index.js:1:2)",
    "at /app/a.test.ts:3:4",
    "at run (node:internal:5:6)",
  ];
  const cause = { message: "m", stack: ["Error: m", ...frames].join("\n    ") };
  const wrapper = { message: "m", stack: "Error: m\n    at Test.run (node:internal/test_runner/test:1:2)", cause };
  for (const error of [cause, wrapper]) assert.deepEqual(endedTest({ name: "t", error }, 1).error.stack, [frames[1]]);
  const disposal = new SuppressedError(new Error("of stop", { cause: "its cause" }), cause, "suppressed");
  assert.deepEqual(endedTest({ name: "t", error: { message: "suppressed", cause: disposal } }, 1).error, {
    message: "m\nof stop\nits cause",
    stack: [frames[1]],
  });
  wrapper.cause = wrapper;
  assert.deepEqual(endedTest({ name: "t", error: wrapper }, 1).error.stack, []);
});
