/** The commands that follow a failure on a build from git run as printed, with the user's consent and no other. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { readPlan, readSamples } from "../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../harness/cluster/support.ts";
import { ScratchRepository } from "../support/git.ts";
import { nightlyTest } from "../support/nightly.ts";
import { standInFiles, standInTools } from "../support/stand-in-source.ts";

const PLAN = `
name: small
members: 1
keys: { count: 2 }
clients: { deadline: 30s }
phases: [{ name: a, open: { ratePerSecond: 200 }, duration: 300ms, mix: { put: 1, update: 3 } }]
checks: [linearizable]
`;
const BROKEN = "'ts@git:my store#main'";
const CONSENT = / --(trust|plugin|target|upgrade-to)\b/;

function setUp(t: TestContext) {
  const folder = temporaryDirectory(t);
  const repository = new ScratchRepository(join(folder, "my store"));
  const good = repository.commit("correct", standInFiles());
  const bad = repository.commit("broken", standInFiles("ignore-compares"));
  writeFileSync(join(folder, "p.yaml"), PLAN);
  const tools = standInTools(folder);
  mkdirSync(join(folder, "bin"));
  symlinkSync(resolve("dist/src/main.js"), join(folder, "bin/faultline"));
  const outsideCi = { CI: "", GITHUB_ACTIONS: "", JENKINS_URL: "" };
  const env = { ...process.env, ...tools, ...outsideCi, PATH: `${folder}/bin:${tools.PATH}` };
  const shell = (code: number, command: string): string => {
    const { status, stdout, stderr } = spawnSync("sh", ["-c", command], { cwd: folder, env, encoding: "utf8" });
    assert.equal(status, code, `${command}\n${stdout}${stderr}`);
    return stdout + stderr;
  };
  const read = (...path: readonly string[]): string => readFileSync(resolve(folder, ...path), "utf8");
  return { folder, good, bad, shell, read };
}

/** The distinct command lines of these commands in a text or a page. */
function commandsIn(text: string, names: string): readonly string[] {
  const lines = text.match(new RegExp(`(?<!\`)faultline (?:${names}) [^<\\n]+`, "g")) ?? [];
  return [...new Set(lines.map((line) => line.replaceAll("&#39;", "'").replaceAll("&gt;", ">")))];
}

function onlyCommand(text: string, name: string): string {
  const commands = commandsIn(text, name);
  assert.equal(commands.length, 1, text);
  return commands[0];
}

function runFolderIn(output: string): string {
  return dirname(/^report +(\S+)$/m.exec(output)?.[1] ?? assert.fail(output));
}

test("the shrink of a failed run, and the run of its result, name the tested commit and trust nothing", (t) => {
  const { bad, shell, read } = setUp(t);
  const failed = shell(2, `faultline run p.yaml --target ${BROKEN} --markdown result.md`);
  const run = runFolderIn(failed);
  const target = `--target 'ts@git:my store#${bad}'`;
  const shrink = onlyCommand(failed, "shrink");
  assert.equal(shrink, `faultline shrink ${run} ${target}`);
  assert.equal(onlyCommand(read("result.md"), "shrink"), shrink);
  const page = read(run, "report.html");
  const onPage = commandsIn(page, "run|shrink").filter((command) => !command.endsWith(".yaml"));
  assert.equal(onPage.length, 3, onPage.join("\n"));
  for (const command of onPage) assert.ok(command.includes(target), command);
  assert.doesNotMatch(failed + page + read(run, "pack.yaml"), /--trust/);
  assert.ok(read(run, "pack.yaml").includes(`\`${target}\``), "the pack names the consent that its reader must add");

  const again = onlyCommand(shell(0, `${shrink} --runs 1`), "run");
  assert.equal(again, `faultline run ${run}/shrunk.yaml ${target}`);
  shell(2, again);

  // From here on, the folder is another user's, who has recorded more consent than the plan needs.
  const samples = { ...JSON.parse(read(run, "samples.json")), command: `node theirs.js run p.yaml ${target} --trust` };
  shell(0, `cat >${run}/samples.json <<'END'\n${JSON.stringify(samples)}\nEND`);
  const checked = shell(2, `faultline check ${run}`);
  shell(0, onlyCommand(checked, "report"));
  const received = read(run, "report.html");
  const offered = commandsIn(checked + received + shell(0, `faultline pack ${run} --original`), "run|shrink|pack");
  for (const command of offered) assert.doesNotMatch(command, CONSENT);
  assert.doesNotMatch(received, /theirs\.js/);
  assert.ok(shell(64, onlyCommand(received, "shrink")).includes(target));
  assert.ok(received.replaceAll("&#39;", "'").includes(`<code>${target}</code>`));
});

nightlyTest("each command on a failed run's page, and the one for a CI job's pack, runs as printed", (t) => {
  const { folder, shell, read } = setUp(t);
  const failed = shell(2, `CI=true faultline run p.yaml --target ${BROKEN}`);
  const page = read(runFolderIn(failed), "report.html");
  const [, plan, name] = /href="data:[^,]*,([^"]*)" download="([^"]*)"/.exec(page) ?? [];
  writeFileSync(join(folder, name), decodeURIComponent(plan.replaceAll("&#39;", "'")));
  for (const command of commandsIn(page, "run")) shell(CONSENT.test(command) ? 2 : 64, command);
  shell(0, onlyCommand(page, "pack"));
  shell(0, `${onlyCommand(page, "shrink")} --runs 1`);
  assert.match(onlyCommand(failed, "shrink"), /pack\.yaml/);
  shell(2, onlyCommand(shell(0, `${onlyCommand(failed, "shrink")} --runs 2`), "run"));
});

nightlyTest("the commands after an upgrade name both builds", (t) => {
  const { good, bad, shell } = setUp(t);
  const upgrade = "--set 'faults=[{ upgrade: { to: ts }, phase: a }]' --set members=3 --set phases.a.duration=10s";
  const builds = `--target 'ts@git:my store#${bad}' --upgrade-to 'ts@git:my store#${good}'`;
  const shrink = onlyCommand(shell(2, `faultline run p.yaml ${upgrade} ${builds}`), "shrink");
  assert.ok(shrink.endsWith(builds), shrink);
  shell(2, onlyCommand(shell(0, `${shrink} --runs 2`), "run"));
});

nightlyTest("the runs that fixed, bisect and hunt keep have commands that run", (t) => {
  const { folder, good, shell } = setUp(t);
  const correct = `'ts@git:my store#${good}'`;
  shell(2, `faultline fixed p.yaml --old ${BROKEN} --new ${BROKEN} --old-rate 20/20 --out fixed`);
  shell(0, `faultline bisect p.yaml --good ${correct} --bad ${BROKEN} --out bisect`);
  const hunted = shell(
    2,
    `faultline hunt --plan p.yaml --target ${BROKEN} --seed 1 --plans 1 --skip-shrinking --out hunt`,
  );
  assert.doesNotMatch(hunted, /--trust/);
  for (const out of ["fixed", "bisect", "hunt"]) {
    const files = readdirSync(join(folder, out), { recursive: true, encoding: "utf8" });
    const run = join(folder, out, dirname(files.find((file) => file.endsWith("pack.yaml")) ?? assert.fail(out)));
    const { command } = readSamples(run);
    assert.ok(command.endsWith(` --target 'ts@git:my store#${readPlan(run).target.source.revision}'`), command);
    shell(2, command);
  }
});

nightlyTest("the run of a command after `up` can be shrunk, and its files are not offered for a pack", (t) => {
  const { folder, shell, read } = setUp(t);
  writeFileSync(join(folder, "p.yaml"), `${PLAN}faults: [{ pause: { member: n1 }, phase: a, duration: 100ms }]`);
  const failed = shell(2, "faultline up --plan p.yaml --delay 0s -- sh -c 'sleep 1; exit 1'");
  shell(0, `${onlyCommand(failed, "shrink")} --runs 1`);
  for (const command of commandsIn(read(runFolderIn(failed), "report.html"), "pack"))
    assert.doesNotMatch(command, CONSENT);
});

nightlyTest("a build from git restores a backup with its own server", (t) => {
  const { good, shell } = setUp(t);
  shell(0, `faultline run restore --target 'ts@git:my store#${good}'`);
});
