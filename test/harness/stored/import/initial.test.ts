/** The initial value of Jepsen's registers, which a history does not record. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type CheckOptions, check, PlanError } from "../../../../src/index.ts";
import { edn, refusal, relative, write } from "./files.ts";

const read = (key: number, value: string): string[] => [`0 invoke read [${key} nil]`, `0 ok read [${key} ${value}]`];
const put = (key: number, value: string): string[] =>
  ["invoke", "ok"].map((type) => `0 ${type} write [${key} ${value}]`);

/** The exit code, then the summary and the findings, one a line. */
async function resultOf(events: readonly string[], initial?: CheckOptions["initial"]): Promise<string> {
  const { exitCode, checks } = await check(write("h", edn(...events)), { initial });
  const texts = checks.flatMap(({ summary, findings }) => [summary, ...findings.map(({ text }) => text)]);
  return relative(`${exitCode} ${texts.join("\n")}`);
}

test("a register that starts at 0 is inconclusive until the user says whether it should", async () => {
  const events = [...read(1, "0"), ...put(1, "6"), ...read(1, "6"), ...put(2, "6")];
  assert.match(await resultOf(events), /^3 .*State it with --initial 0 or --initial nil\.$/);
  assert.match(await resultOf(events, 0), /^0 .*Assumes the initial value 0 \(--initial\)\.$/);
  for (const nil of [null, "nil", "null"])
    assert.match(await resultOf(events, nil), /^2 .*\n.*rests on the initial value nil; from 0, it is linearizable\.$/);
});

test("a verdict names the initial value only if it rests on it", async () => {
  assert.match(await resultOf(read(1, "nil")), /^0 .*Assumes the initial value nil \(the default of --initial\)/);
  assert.match(await resultOf(read(1, '"a"')), /^2 .*Assumes the initial value nil .*\n.*from "a", it is linearizable/);
  assert.match(await resultOf(read(1, '"a"'), '"a"'), /^0 /);
  assert.doesNotMatch(await resultOf([...put(1, "1"), ...read(1, "1")]), /initial/);
  assert.match(await resultOf([...read(1, "nil"), ...put(1, "1"), ...read(1, "nil")]), /^2 (?!.*initial)/s);
});

test("a real violation among registers that start at 0 fails, and is the only finding", async () => {
  const stale = [...read(1, "0"), ...put(1, "1"), ...read(1, "0")];
  assert.match(await resultOf(stale), /^2 1 violation.*\nkey 1: read 0 \(h:5-6\) .*from the initial value 0; /);
  assert.match(await resultOf([...stale, ...read(2, "0"), ...read(3, "0")]), /^2 1 violation.*\nkey 1: read 0 \(h:5-6/);
});

test("0 is not tried as an excuse if another key shows an empty start", async () => {
  assert.match(await resultOf([...read(1, "nil"), ...read(2, "0")]), /^2 1 violation.*\nkey 2: /);
});

test("only so many initial values are tried, and the finding admits it", async () => {
  const all = (entry: (i: number) => string): string[] => Array.from({ length: 17 }, (_, i) => entry(i + 1));
  const events = [...all((i) => `${i} invoke read nil`), ...all((i) => `${i} ok read ${i}`)];
  assert.match(await resultOf(events), /^2 .*\n.*others are undecided\.$/);
});

test("an initial value that is no scalar, or that the history's model would ignore, is refused", async () => {
  for (const initial of ["", "[1 2]", "1 2", '"a'])
    assert.match(
      await refusal(check(write("h", edn(...read(1, "0"))), { initial })),
      /^--initial: expected one scalar/,
    );
  for (const content of [edn("0 invoke write [1 [nil 3]]"), '{"type":"history","run":"a","initialRevision":1}\n'])
    assert.match(
      await refusal(check(write("h", content), { initial: 0 })),
      /^--initial applies only to Jepsen's plain/,
    );
  await assert.rejects(check("h", { initial: {} as number }), PlanError);
});
