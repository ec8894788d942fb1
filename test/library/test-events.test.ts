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
