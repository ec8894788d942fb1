/** A compiled pattern matches as the plain expression does, and tries a leading repetition from one start only. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { compile, withGuardedStarts } from "../../../src/harness/patterns/compile.ts";
import fc from "../../support/fast-check.ts";

const ATOMS = [
  ".",
  ".",
  ".",
  "a",
  "b",
  " ",
  "\\S",
  "\\w",
  "[^a]",
  "[(|)]",
  "[\\]a]",
  "[^]",
  "\\.",
  "\\(",
  "\\1",
  "\\k<n>",
];
const QUANTIFIERS = ["", "", "*", "*", "+", "*?", "+?", "?", "??", "{2}", "{2,}", "{0,2}"];
const OPENINGS = ["(", "(", "(?:", "(?<n>", "(?=", "(?!", "(?<=", "(?<!", "(?s:", "(?i:"];

const { alternatives } = fc.letrec<Record<"alternatives" | "term" | "group", string>>((tie) => {
  const joined = (part: fc.Arbitrary<string>, maxLength: number, separator: string) =>
    fc.array(part, { minLength: 1, maxLength }).map((parts) => parts.join(separator));
  const quantified = (atom: fc.Arbitrary<string>) =>
    fc.tuple(atom, fc.constantFrom(...QUANTIFIERS)).map((parts) => parts.join(""));
  return {
    alternatives: joined(joined(tie("term"), 3, ""), 2, "|"),
    group: fc.tuple(fc.constantFrom(...OPENINGS), tie("alternatives")).map(([opening, inner]) => `${opening}${inner})`),
    term: fc.oneof(
      { maxDepth: 2 },
      { weight: 6, arbitrary: quantified(fc.constantFrom(...ATOMS)) },
      { weight: 1, arbitrary: fc.constantFrom("^", "$", "\\b") },
      { weight: 3, arbitrary: quantified(tie("group")) },
    ),
  };
});

function plain(source: string): RegExp | null {
  try {
    return new RegExp(source);
  } catch {
    return null;
  }
}

test("a compiled pattern has the position, text and captures of the plain expression", async () => {
  const line = fc.string({ unit: fc.constantFrom(..."aabbA .(\r\u2028"), maxLength: 6 });
  const wildcard = fc.constantFrom("", "", "", "", ".*", ".*?", ".+", "^.*", "^.+?");
  const pattern = fc.tuple(wildcard, alternatives).map((parts) => parts.join(""));
  let [tried, changed] = [0, 0];
  await fc.assert(
    fc.property(pattern, fc.array(line, { minLength: 10, maxLength: 10 }), (source, lines) => {
      const expected = plain(source);
      if (expected === null) return;
      const compiled = compile(source);
      tried++;
      if (withGuardedStarts(source).source !== expected.source) changed++;
      for (const text of lines) deepEqual(compiled.exec(text), expected.exec(text));
    }),
    { numRuns: 5000 },
  );
  ok(changed > tried / 5, `${changed} of ${tried} were changed`);
});

test("a repetition stays as it is where an earlier start would match differently", () => {
  for (const [source, line] of [
    ["(.*)-\\1$", "ab-b"],
    ["(?<n>.+)-\\k<n>$", "ab-b"],
    ["(.*,){2}x", "a,b,x"],
    ["(?=.*b)b", "ab"],
    ["\\b.*b", " ab"],
    ["a(x|.*b)", "aab"],
    [".{0,2}b", "aaaab"],
  ] as const) {
    ok(compile(source).exec(line), source);
    deepEqual(compile(source).exec(line), new RegExp(source).exec(line));
  }
});

test("the whole pattern is run only on a line that matches what follows its leading wildcard", (t) => {
  for (const wildcard of [".*", ".*?", ".+", "^.*"]) {
    const compiled = compile(`${wildcard}(?<id>\\S+) leads`);
    const { mock } = t.mock.method(RegExp.prototype, "exec");
    const match = compiled.exec("n1 follows");
    mock.restore();
    deepEqual([match, mock.calls.map((call) => call.this)], [null, [/(?<id>(?<!\S)\S+) leads/]]);
  }
});

test("each habitual beginning is tried from one start only", () => {
  const guarded = [
    "@.*a",
    "@.*?a",
    "@.+a",
    "(@.*)a",
    "(?<key>@.+?)=",
    "(?:@.*a|@.*b)c",
    "a|@.*b",
    "(@.*a)?b",
    "@.*(a)\\1",
  ];
  for (const marked of guarded)
    equal(withGuardedStarts(marked.replaceAll("@", "")).source, marked.replaceAll("@", "(?<!.)"));
  equal(withGuardedStarts("(?<key>\\S+)=").source, "(?<key>(?<!\\S)\\S+)=");
  equal(withGuardedStarts("[\\s\\S]*a").source, "(?<![\\s\\S])[\\s\\S]*a");
});
