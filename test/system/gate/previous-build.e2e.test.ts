/** `faultline suite --against` fails a build that passes its plan, but is grossly worse in it than the previous one. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { faultline, Workspace } from "../../support/faultline.ts";

const PLAN = `
name: small
members: 1
keys: { count: 20 }
checks: [linearizable]
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 1s, mix: { get-linearizable: 1, put: 1 } }
`;
const SUITE = "name: gate\nbudget: 10m\nmustFail: null\nplans: [{ plan: small.yaml, comparePrevious: true }]\n";

test("every output of a suite shows the values of both builds", async (t) => {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const suite = join(place.folder, "suite.yaml");
  const junit = join(place.folder, "junit.xml");
  const markdown = join(place.folder, "summary.md");
  writeFileSync(suite, SUITE);
  assert.equal((await faultline("validate", suite)).code, 0);
  const builds = ["--target", "mutant:high-latency", "--against", "ts"];
  const outputs = ["--out", place.reports, "--junit", junit, "--markdown", markdown];
  const { code, stdout, stderr } = await faultline("suite", suite, ...builds, "--seed", "1", ...outputs);
  assert.equal(code, 1, stderr + stdout);
  assert.match(stdout, /Compare its timeline with that of the previous build/);
  assert.match(readFileSync(markdown, "utf8"), /previous build: .* --target ts /);
  const read = (file: string): string => readFileSync(file, "utf8");
  const [sentence] = /in 3 of 3 runs: [\w -]+ is [\d.]+ m?s \([\d.]+ .s on ts\)/.exec(stdout.replace(/\s+/g, " "));
  for (const text of [read(junit), read(join(place.reports, "history.jsonl"))])
    assert.ok(text.includes(sentence), text);
  for (const text of [stdout, read(markdown), read(join(place.reports, "index.html"))])
    assert.match(
      text.replace(/\s+/g, " "),
      /in 3 of 3 runs: [\w -]+ is [\d.]+ m?s \([\d.]+ .s on ts\).*Compare its timeline/,
    );
});
