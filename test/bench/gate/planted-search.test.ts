/** Which runs decide the fate of a planted bug, and which of them count. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { resultOf } from "./entries.ts";
import { fateOf } from "./planted-search.ts";

const inconclusive = (cause: string) =>
  resultOf([{ outcome: "inconclusive", headline: "", evidence: [{ kind: "inconclusive", cause }] }], false);
const RESULTS = {
  pass: { status: "PASS", headline: "" },
  fail: { status: "FAIL", failures: ["violation"], headline: "" },
  stall: inconclusive("host-stall"),
  doubt: inconclusive("unresponsive"),
};

/** Returns a command over the entries a and b. A run passes, unless `script` has results left for it. */
function commandWith(script: Record<string, (keyof typeof RESULTS)[]>) {
  const stored = new Map();
  return async () => {
    const ran: string[] = [];
    const { status, entry } = await fateOf([{ name: "a" }, { name: "b" }], ({ name }, build) => {
      const key = build === "plain" ? `plain ${name}` : name;
      const runAgain = async () => {
        const result = RESULTS[script[key]?.shift() ?? "pass"];
        stored.set(key, [...(stored.get(key) ?? []), result]);
        ran.push(key);
        return result;
      };
      return { stored: stored.get(key) ?? [], runAgain };
    });
    return [status, entry, ran];
  };
}

test("the first entry that fails ends the search, and a second command runs nothing", async () => {
  const command = commandWith({ a: ["fail"] });
  assert.deepEqual(await command(), ["FAIL", "a", ["a", "plain a"]]);
  assert.deepEqual(await command(), ["FAIL", "a", []]);
});

test("a busy host neither stops a bug nor lets it escape, and the next command repeats only that run", async () => {
  const command = commandWith({ a: ["stall", "stall"] });
  assert.deepEqual(await command(), ["OPEN", "a", ["a", "b"]]);
  assert.deepEqual(await command(), ["OPEN", "a", ["a"]]);
  assert.deepEqual(await command(), ["PASS", undefined, ["a"]]);
});

test("another doubt counts only if it repeats, and a later failure outranks it", async () => {
  assert.deepEqual(await commandWith({ a: ["doubt"] })(), ["PASS", undefined, ["a", "a", "b"]]);
  assert.deepEqual(await commandWith({ a: ["doubt", "doubt"] })(), ["INCONCLUSIVE", "a", ["a", "a", "plain a", "b"]]);
  assert.deepEqual((await commandWith({ a: ["doubt", "doubt"], b: ["fail"] })()).slice(0, 2), ["FAIL", "b"]);
});

test("an entry that also fails without the bug stops nothing", async () => {
  assert.deepEqual(await commandWith({ a: ["fail"], "plain a": ["fail"] })(), ["OPEN", "a", ["a", "plain a", "b"]]);
});
