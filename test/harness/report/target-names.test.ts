/** Short names of targets, and summaries beside their status: only what people read changes. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { TargetNames } from "../../../src/harness/report/text/target-names.ts";
import { addSecrets } from "../../../src/harness/secrets/known.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { suiteRunResult } from "../../../src/harness/suite/result/outputs.ts";
import { fakeSuiteRunner, suiteOf } from "../suite/fake-runner.ts";

const NEW = "ts=/home/ci/builds/new";
const OLD = "ts=/home/ci/builds/old";

function namesOf(...targets: string[]): readonly string[] {
  return new TargetNames(targets).shorten(targets);
}

test("a name keeps the kind, the revision, and as much of the path as tells the targets apart", () => {
  assert.deepEqual(namesOf(NEW, NEW, `${NEW} (2)/`), ["ts=…/new", "ts=…/new", "ts=…/new (2)"]);
  assert.deepEqual(namesOf("etcd=/builds/a/bin/etcd", "etcd=/builds/b/bin/etcd"), [
    "etcd=…/a/bin/etcd",
    "etcd=…/b/bin/etcd",
  ]);
  assert.deepEqual(namesOf("etcd@git:/home/ci/etcd#fix/lease+instrumented"), [
    "etcd@git:…/etcd#fix/lease+instrumented",
  ]);
  assert.deepEqual(namesOf("etcd=/home/ci/9/bin/etcd"), ["etcd=…/9/bin/etcd"]);
  assert.deepEqual(namesOf("/home/ci/stores/kine.yaml"), ["…/kine.yaml"]);
});

test("short paths, URLs, paths with a secret and two spellings of one path stay whole", () => {
  addSecrets(["first-half/second-half"]);
  const targets = [
    "ts",
    "etcd=./bin/etcd",
    "endpoints=https://127.0.0.1:2379",
    "db=first-half/second-half",
    NEW,
    `${NEW}/`,
  ];
  assert.deepEqual(namesOf(...targets), targets);
});

test("commands and longer paths stay whole", () => {
  const rest = `${NEW}er, ${NEW}.1, ${NEW}/dist, --target ${NEW}\n  repeat: faultline compare ts ${NEW}`;
  assert.equal(new TargetNames([NEW]).shorten(`on ${NEW}. ${rest}`), `on ts=…/new. ${rest}`);
});

test("a suite's outputs give each path once besides their commands, and its JSON has no short name", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf(
    `{ name: own, budget: 1h, mustFail: null, targets: [${NEW}], against: ${OLD}, plans: [short], compare: [steady] }`,
  );
  const undecided = { exitCode: 3, headline: `${NEW} against ${OLD}` };
  const suiteRun = await fake.run(suite, (run) => (run.startsWith("compare") ? undecided : {}));
  const document = suiteRunResult(suiteRun, fake.reports, fake.reports, readSuiteHistory);
  const dashboard = readFileSync(join(fake.reports, "index.html"), "utf8");
  const command = `faultline compare ${OLD} ${NEW}`;
  for (const output of [terminalText(document), resultMarkdown(document), dashboard]) {
    assert.ok(output.includes(command));
    assert.deepEqual(output.replaceAll(command, "").match(/ts=\/[\w/]+/g), [NEW, OLD]);
  }
  assert.match(
    terminalText(document, { verbose: true }),
    /INCONCLUSIVE {2}compare steady on ts=…\/new: ts=…\/new against ts=…\/old\n/,
  );
  assert.doesNotMatch(JSON.stringify([document.json, document.outcome]), /…/);
});
