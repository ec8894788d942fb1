/** `faultline suite` with real runs, and the outputs that a CI job reads. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { faultlineVersion } from "../../../src/harness/host/package.ts";
import { qualifiedText } from "../../../src/harness/model/qualifier-kinds.ts";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { Faultline, faultline, Workspace } from "../../support/faultline.ts";
import { assertShows, reasonsOf } from "../../support/shown.ts";

const PLAN = `
name: tiny
members: 1
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: 1s, mix: { put: 1 } }]
checks: [watch]
`;
const SUITE = `
name: own
budget: 10m
mustFail: null
plans: [tiny.yaml]
metrics: [put.steady.p50]
regressions: warn
`;

const workspace = new Workspace(PLAN);
after(() => workspace.remove());

test("a missed --thresholds entry shows in every output, and gives exit code 1", async () => {
  const [suite, thresholds] = [join(workspace.folder, "own.yaml"), join(workspace.folder, "thresholds.yaml")];
  writeFileSync(join(workspace.folder, "tiny.yaml"), PLAN);
  writeFileSync(suite, SUITE);
  writeFileSync(thresholds, "- put.steady.errors < 0%\n");
  const [junit, markdown] = [join(workspace.folder, "suite.xml"), join(workspace.folder, "suite.md")];
  const outputs = ["--junit", junit, "--markdown", markdown, "--github", "--json", "--thresholds", thresholds];
  outputs.push("--label", "rc1");
  const { code, stdout, stderr } = await faultline("suite", suite, "--out", workspace.reports, ...outputs);
  assert.equal(code, 1, stderr + stdout);

  const { runs, exitCode, outcome, label } = JSON.parse(stdout) as SuiteRun;
  assert.deepEqual([exitCode, outcome?.status, label], [1, "FAIL", "rc1"]);
  assert.equal(runs[0]?.build?.version, faultlineVersion());
  assert.match(runs[0]?.version ?? "", /^etcd-ts[^,]*$/);
  assert.deepEqual(
    runs.map(({ plan, target, outcome, times }) => [plan, target, outcome, times]),
    [["tiny.yaml", "ts", "failed", 3]],
  );
  assert.match(runs[0].headline, /^put\.steady\.errors < 0%\D+3\D+3\b/);
  assert.deepEqual(
    runs[0]?.figures.map(({ name, value }) => [name, value > 1_000]),
    [["put.steady.p50", true]],
  );
  const command = runs[0]?.command ?? "";
  assert.match(command, /--threshold 'put\.steady\.errors < 0%' --label rc1 --seed \d+$/);

  const [{ subject, summary: missed }] = outcome.reasons;
  assertShows(missed, "tiny.yaml", runs[0].headline);
  assertShows(stderr, `::error title=faultline ${subject}::${missed.replaceAll("%", "%25")}`);
  const xml = readFileSync(junit, "utf8");
  assert.match(xml, /<testsuite name="faultline own" tests="1" failures="1" errors="0" skipped="0" /);
  // A stall of the host adds a caveat, which the JSON has as a qualifier.
  const message = new RegExp(`name="${RegExp.escape(subject)}" time="[1-9][\\d.]+"><failure message="([^"]*)">`).exec(
    xml,
  )?.[1];
  assert.equal(
    message?.replaceAll("&lt;", "<").replaceAll("&#39;", "'"),
    qualifiedText(missed, outcome?.reasons[0]?.qualifiers),
  );
  const text = readFileSync(markdown, "utf8");
  assertShows(/^### ❌ FAIL: .*/.exec(text)[0], JSON.parse(stdout).headline);
  const row = /\| put\.steady\.p50 [^|]*tiny\.yaml[^|]*\| (\S*?)[\d.,]+ [µm]s \|[^|\d]*\|/.exec(text);
  assert.ok(row !== null, text);
  assert.equal(row[1]?.endsWith("~"), runs[0]?.figures[0]?.caveat !== undefined);
  assert.ok(text.includes(`repeat: ${command}\n\`\`\``), text);
});

test("--list runs nothing, and --only stays out of the suite's history and passes in no output", async () => {
  const suite = join(workspace.folder, "two.yaml");
  const out = join(workspace.folder, "chosen");
  const junit = join(workspace.folder, "chosen.xml");
  writeFileSync(join(workspace.folder, "tiny.yaml"), PLAN);
  writeFileSync(suite, "{ name: two, budget: 10m, plans: [steady, tiny.yaml] }");

  const listed = await faultline("suite", suite, "--list", "--out", out);
  assert.equal(listed.code, 0, listed.stderr);
  assert.match(listed.stdout, /self-check .*\nsteady +plan .*\ntiny\.yaml +plan +16 s +ts\n/);
  assert.equal(existsSync(out), false);

  const { code, stdout } = await faultline(
    "suite",
    suite,
    "--only",
    "tiny.yaml",
    "--out",
    out,
    "--junit",
    junit,
    "--json",
  );
  assert.equal(code, 3, stdout);
  assert.deepEqual(JSON.parse(stdout).only, ["tiny.yaml"]);
  const { outcome } = JSON.parse(stdout);
  assert.deepEqual(reasonsOf(outcome), ["partial-suite"]);
  assertShows(/<error [^>]*/.exec(readFileSync(junit, "utf8"))[0], outcome.reasons[0].summary);
  assert.deepEqual(readdirSync(out), ["partial"]);
});

test("a run that does not exit after its result is killed, and its PASS counts", async (t) => {
  const own = new Workspace(PLAN);
  t.after(() => own.remove());
  const [suite, hang, hung] = ["own.yaml", "hang.cjs", "hung"].map((name) => join(own.folder, name));
  writeFileSync(suite, SUITE.replace("tiny.yaml", own.plan));
  // The suite passes Node's options on to its children.
  writeFileSync(
    hang,
    `if (process.argv[2] === "run")
      process.on("exit", () => {
        require("node:fs").writeFileSync(${JSON.stringify(hung)}, "");
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);
        process.exitCode = 70;
      });`,
  );
  const args = ["suite", suite, "--out", own.reports, "--json"];
  const { code, stdout, stderr } = await new Faultline(args, ["--require", hang]).ended;
  assert.equal(code, 0, stderr + stdout);
  assert.ok(existsSync(hung));
  const { runs } = JSON.parse(stdout) as SuiteRun;
  assert.deepEqual(
    runs.map(({ outcome, figures }) => [outcome, figures.length]),
    [["passed", 1]],
  );
});
