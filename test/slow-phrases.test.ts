/**
 * Tells at once which slow tests a rewording would break. Most wording is checked by quick tests, but some messages
 * arise only with a socket or a process, and a slow test expects a phrase of them. slow-phrases.txt lists the phrases
 * that the slow tests share with the source; `UPDATE=1` rewrites it.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { filesUnder } from "../src/bundle/files.ts";

const LIST = "test/slow-phrases.txt";
const WORDS_MIN = 3;
const COMMENT = /^\s*(?:\/\/|\/?\*).*$/gm;
const WORDS = /[A-Za-z'-]+(?:[,:;]? [A-Za-z'-]+){2,}/g;
/** An assertion, or a pattern in a table of cases. */
const EXPECTATION = /\bassert\b[\s\S]*?;$|(?<=[(,:=[]\s*)\/[^\s/*].*\/[a-z]*(?=[,;)\].])/gm;
const SLOW_TEST = /^(?:slowTest|nightlyTest)\([\s\S]*?^\}\);$/gm;

const codeOf = (file: string): string => readFileSync(file, "utf8").replace(COMMENT, "");

/** The runs of words in the lines of the source that have a text, without the sentences of earlier releases. */
function sourcePhrases(): string {
  const files = filesUnder(".", "src").filter((file) => file.endsWith(".ts") && !/\/(gen|upgrade)\//.test(file));
  return files.flatMap((file) => codeOf(file).match(/["`'].*/g) ?? []).join("\n");
}

/** What each file expects outside `npm test`. */
function slowExpectations(): Map<string, string> {
  const expectations = new Map<string, string>();
  for (const file of filesUnder(".", "test").filter((name) => name.endsWith(".ts"))) {
    const isUnitFile = /\/[^./]+\.test\.ts$/.test(file);
    const code = isUnitFile ? (codeOf(file).match(SLOW_TEST) ?? []).join("\n") : codeOf(file);
    expectations.set(file, (code.match(EXPECTATION) ?? []).join("\n").replaceAll("\\", ""));
  }
  return expectations;
}

/** The longest parts of a run of words that the source has too. The rest is data, such as a member's name. */
function sharedParts(run: string, source: string): string[] {
  const words = run.split(" ");
  const part = (start: number, end: number): string => words.slice(start, end).join(" ");
  const parts: string[] = [];
  for (let start = 0; start + WORDS_MIN <= words.length; start++) {
    let end = start + WORDS_MIN;
    if (!source.includes(part(start, end))) continue;
    while (end < words.length && source.includes(part(start, end + 1))) end++;
    parts.push(part(start, end));
    start = end - 1;
  }
  return parts;
}

function staleExpectations(phrases: readonly string[], source: string, expectations: () => Map<string, string>) {
  const gone = phrases.filter((phrase) => !source.includes(phrase));
  if (gone.length === 0) return [];
  return [...expectations()].flatMap(([file, expected]) =>
    gone.filter((phrase) => expected.includes(phrase)).map((phrase) => `${file} expects "${phrase}"`),
  );
}

test("no slow test expects a phrase that has been reworded", () => {
  const source = sourcePhrases();
  if (process.env["UPDATE"] === "1") {
    const runs = new Set([...slowExpectations().values()].flatMap((expected) => expected.match(WORDS) ?? []));
    const shared = new Set([...runs].flatMap((run) => sharedParts(run, source)));
    writeFileSync(LIST, `${[...shared].sort().join("\n")}\n`);
  }
  const phrases = readFileSync(LIST, "utf8").trimEnd().split("\n");
  assert.deepEqual(staleExpectations(phrases, source, slowExpectations), []);
});

test("a rewording names the slow tests that still expect the old phrase, and only those", () => {
  const phrases = sharedParts("n1 did not become ready in time", "the member did not become ready");
  assert.deepEqual(phrases, ["did not become ready"]);
  const expectations = () => new Map(Object.entries({ old: "/n1 did not become ready/", corrected: "/n1/" }));
  assert.deepEqual(staleExpectations(phrases, "the member did not become ready", expectations), []);
  assert.deepEqual(staleExpectations(phrases, "the member is not ready", expectations), [
    'old expects "did not become ready"',
  ]);
});
