/**
 * Keeps the project's text in the terms of etcd, Raft, Jepsen and k6: rejects paraphrases that earlier releases used,
 * and enforces the comment rules that the formatter does not.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const ROOTS = [
  "README.md",
  "CHANGELOG.md",
  "SECURITY.md",
  "docs",
  "src",
  "test",
  "workloads",
  "docker",
  ".ci",
  ".github",
];

/** Generated code, recorded data, fixtures of released formats, binary files, and this file's own examples. */
const SKIPPED =
  /\/(gen|node_modules)\/|\/released[/-][^.]*\.(?!ts$|test\.ts$)|\.(gz|pem|crl|webp|png|jsonl?|log|html)$|\/(wording\.test\.ts|slow-phrases\.txt)$/;

const COMMENT_MAX_COLUMNS = 120;

/**
 * Each retired phrase, as a regular expression over lower-case words, with the term to use instead. Words that also
 * have a legitimate meaning here ("figure", "promise", "night") are not listed.
 */
const RETIRED: readonly (readonly [phrase: string, instead: string])[] = [
  ["by (itself|themselves)", '"by default", "automatically" or "alone"'],
  ["must be there", '"required"'],
  ["wins? over", '"overrides"'],
  ["whoever|somebody|nobody|anybody|everybody", 'the subject, such as "the caller" or "no member"'],
  ["last words", '"crash signature"'],
  ["newcomers?", '"new member"'],
  ["founders?", '"initial member"'],
  ["narrow lines?", '"bandwidth limit"'],
  ["broken promises?|promises? (was|were|is|are) (kept|broken)", '"guarantee" or "consistency violation"'],
  // Not a bare "judged", which is a field of verdict.json.
  ["judg(e|es|ing)|(is|are|was|were|be|been|not) judged", '"check" or "checker"'],
  ["accus(e|es|ed|ing|ations?)", '"report a violation" or "false positive"'],
  ["put to the test", '"exercised"'],
  ["tenures?", '"lease expiry"'],
  ["twins?", '"reference model"'],
  ["troubles?", '"fault"'],
  ["told disks?", '"fault-injectable disk"'],
  ["forgetful disks?", '"disk that drops unsynced writes"'],
  ["comes? and go(es)?", '"flapping"'],
  ["limit ms", '"timeout", as in *_TIMEOUT_MS'],
];

/** Values in stored files and JSON outputs, which never change. They are allowed only as a whole, in quotes. */
const STORED_VALUES = ["ended by itself after", "state differs from the twin", "answer differs from the twin"];

const STORED = new RegExp(`(["\`])(${STORED_VALUES.join("|")})\\1`, "g");

const PATTERNS = RETIRED.map(([phrase, instead]) => ({
  pattern: new RegExp(`\\b(?:${phrase.replaceAll(" ", "(?: +| *\\n *)")})\\b`, "g"),
  instead,
}));

/** Reduces text to lower-case words: splits identifiers and drops comment markers. Line breaks are kept. */
function wordsOf(text: string): string {
  return text
    .replace(STORED, '""')
    .replace(/^[ \t]*(\/\/|\*|#)/gm, "")
    .replace(/([a-z\d])([A-Z])/g, "$1 $2")
    .replaceAll("_", " ")
    .toLowerCase();
}

function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}

function retiredPhrases(text: string): string[] {
  const words = wordsOf(text);
  return PATTERNS.flatMap(({ pattern, instead }) =>
    [...words.matchAll(pattern)].map(
      (match) => `${lineAt(words, match.index)}: replace "${match[0].replace(/\s+/g, " ")}" with ${instead}`,
    ),
  );
}

function styleProblems(source: string): string[] {
  const problems = /^(#!.*\n)?\/(\*\*|\/)/.test(source) ? [] : ["1: open the file with a comment that states its job"];
  source.split("\n").forEach((line, i) => {
    // A lint suppression cannot be wrapped.
    if (line.length > COMMENT_MAX_COLUMNS && /^\s*(\/\/(?! biome-ignore)|\/?\*)/.test(line))
      problems.push(`${i + 1}: wrap the comment at ${COMMENT_MAX_COLUMNS} columns`);
    if (line.includes("...{ ")) problems.push(`${i + 1}: list the properties instead of spreading an object literal`);
  });
  return problems;
}

/** Returns a line "PATH:LINE: what to do" for each problem of one file. */
function problemsIn(path: string, text: string): string[] {
  const problems = [...retiredPhrases(text), ...(path.endsWith(".ts") ? styleProblems(text) : [])];
  return problems.map((problem) => `${path}:${problem}`);
}

function filesUnder(path: string): string[] {
  return statSync(path).isDirectory() ? readdirSync(path).flatMap((name) => filesUnder(join(path, name))) : [path];
}

test("no file has a retired phrase, an overlong comment, a missing opening comment or a spread object literal", () => {
  const paths = ROOTS.flatMap(filesUnder).filter((path) => !SKIPPED.test(path));
  assert.ok(paths.includes("src/main.ts") && paths.includes(".ci/run"));
  assert.deepEqual(
    paths.flatMap((path) => problemsIn(path, readFileSync(path, "utf8"))),
    [],
  );
});

test("the scanner reports each kind of problem with its line and a remedy", () => {
  const cases: readonly (readonly [code: string, problem: string])[] = [
    ['throw new Error("The name must be there");', '2: replace "must be there" with "required"'],
    ["const hasLastWords = true;", '2: replace "last words" with "crash signature"'],
    ["const DIAL_LIMIT_MS = 5;", '2: replace "limit ms" with "timeout", as in *_TIMEOUT_MS'],
    ["// The flag wins\n// over the file.", '2: replace "wins over" with "overrides"'],
    ["/**\n * The flag wins\n * over the file.\n */", '3: replace "wins over" with "overrides"'],
    ["// Reads are judged later.", '2: replace "are judged" with "check" or "checker"'],
    ["// The state differs from the twin.", '2: replace "twin" with "reference model"'],
    [`// ${"x".repeat(118)}`, "2: wrap the comment at 120 columns"],
    ["const c = { ...{ a, b } };", "2: list the properties instead of spreading an object literal"],
  ];
  for (const [code, problem] of cases) assert.deepEqual(problemsIn("a.ts", `/** A. */\n${code}`), [`a.ts:${problem}`]);
  assert.deepEqual(problemsIn("a.ts", "export {};"), ["a.ts:1: open the file with a comment that states its job"]);
  assert.deepEqual(problemsIn("a.yaml", "# A narrow\n# line."), [
    'a.yaml:1: replace "narrow line" with "bandwidth limit"',
  ]);
});

test("the scanner accepts stored values, longer words, and a comment of exactly the maximum width", () => {
  for (const code of [
    'fail("state differs from the twin");',
    "const { judged } = result;",
    "// See the troubleshooting page.",
    `// ${"x".repeat(117)}`,
  ])
    assert.deepEqual(problemsIn("a.ts", `#!/usr/bin/env node\n/** A. */\n${code}`), []);
});
