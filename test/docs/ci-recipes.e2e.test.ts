/**
 * The manual's CI recipes work as printed: their shell steps run here, in a user's repository of a stand-in for
 * etcd-ts. The variant with a build procedure of its own runs against Go etcd.
 */

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { parse } from "yaml";
import { readSuiteHistory } from "../../src/harness/stored/suite-history.ts";
import { eventually, isInstalled } from "../support/etcd-server.ts";
import { nightlyTest } from "../support/nightly.ts";
import { temporaryFolder } from "../support/resources.ts";
import { standInFiles, standInTools } from "../support/stand-in-source.ts";
import { readPage } from "./markdown.ts";
import { evaluateExpression, readRecipe } from "./recipes.ts";

interface Step {
  readonly id?: string;
  readonly name?: string;
  readonly if?: string;
  readonly "continue-on-error"?: boolean;
  readonly run?: string;
  readonly uses?: string;
  readonly with?: { readonly args?: string; readonly path?: string; readonly key?: string };
}

const ACTION = ".github/actions/faultline";
const USES_ACTION = `OWNER/faultline/${ACTION}@COMMIT`;
const PLAN = `
name: tiny
members: 1
clients: { deadline: 30s }
phases:
  - { name: steady, open: { ratePerSecond: 60 }, duration: 1s, mix: { put: 1, get-linearizable: 1 } }
checks: [linearizable]
`;
/** A file of this name stands in for the shipped suite, which takes minutes. */
const TINY_GATE = {
  "pull-request": "{ name: tiny, budget: 5m, mustFail: null, plans: [{ plan: plan.yaml, comparePrevious: true }] }",
};
const UNREACHABLE_THRESHOLD = "thresholds: [put.steady.errors < 0%]\n";

const blocks = ["docs/guide/ci.md", "docs/guide/reproduce.md"].flatMap(
  (page) => readPage(page, readFileSync(page, "utf8")).blocks,
);
const blockMatching = (pattern: RegExp): string =>
  blocks.find(({ text }) => pattern.test(text))?.text ?? assert.fail(`${pattern}`);
const WORKFLOWS = { gate: blockMatching(/^name: gate\n/), nightly: readRecipe("nightly.yml") };
const GITLAB = readRecipe("gitlab-ci.yml");
const JENKINS = readRecipe("Jenkinsfile");
const scratch = temporaryFolder();
const DOWNLOAD = join(scratch, "action");
const skip = !(isInstalled("etcd") && isInstalled("make")) && "no etcd or no make on the PATH";

let environment: NodeJS.ProcessEnv = {
  ...process.env,
  ...standInTools(scratch),
  NO_COLOR: "1",
  npm_config_prefer_offline: "true",
};
for (const role of ["AUTHOR", "COMMITTER"])
  environment = { ...environment, [`GIT_${role}_NAME`]: "user", [`GIT_${role}_EMAIL`]: "user@example.com" };

function shell(script: string, cwd: string, variables: NodeJS.ProcessEnv = {}) {
  const env = { ...environment, ...variables };
  const { status, stdout, stderr } = spawnSync("bash", ["-e", "-c", script], { cwd, env, encoding: "utf8" });
  return { status, output: `${stdout}${stderr}` };
}

function runOrFail(script: string, cwd: string, variables: NodeJS.ProcessEnv = {}): string {
  const { status, output } = shell(script, cwd, variables);
  assert.equal(status, 0, `${script}\n${output}`);
  return output;
}

/** Creates a repository whose `make build` produces bin/etcd. */
function project(name: string, files: Readonly<Record<string, string>>): string {
  const folder = join(scratch, name);
  mkdirSync(folder);
  const makefile = 'build:\n\tmkdir -p bin && ln -sf "$$(command -v etcd)" bin/etcd\n';
  for (const [file, text] of Object.entries({ Makefile: makefile, ...files })) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  }
  runOrFail("git init -qb main . && git add . && git commit -qm first", folder);
  return folder;
}

/** Like `project`, with a branch `change` that `main` has moved on from, and their merge in the branch `merged`. */
function pullRequest(name: string, files: Readonly<Record<string, string>>): string {
  const folder = project(name, { ...standInFiles(), ...files });
  const commit = "git commit -q --allow-empty -m";
  runOrFail(`git switch -qc change && ${commit} draft && ${commit} change`, folder);
  runOrFail(`git switch -q main && ${commit} newer`, folder);
  runOrFail("git switch -qc merged && git merge -q change -m merged", folder);
  return folder;
}

function cloneOf(origin: string, options = ""): string {
  const folder = mkdtempSync(join(scratch, "clone-"));
  runOrFail(`git clone -q ${options} "file://${origin}" .`, folder);
  return folder;
}

/** The subjects of the commits that the last suite run has tested as the target and as the previous build. */
function builtCommits(folder: string): string[] {
  const [run] = readSuiteHistory(join(folder, "reports")).suiteRuns.at(-1).runs;
  const revisions = [run.build.commit, run.previous.target.replace("ts@git:.#", "")];
  return revisions.map((revision) => runOrFail(`git log -1 --format=%s ${revision}`, folder).trim());
}

/** Copies the sources without packages or programs, as a runner does for each job, and returns the action's path. */
function downloadedAction(): string {
  rmSync(DOWNLOAD, { recursive: true, force: true });
  for (const file of execFileSync("git", ["ls-files", "-z"], { encoding: "utf8" }).split("\0").slice(0, -1))
    cpSync(file, join(DOWNLOAD, file));
  return join(DOWNLOAD, ACTION);
}

/** Spares the downloaded action a second type check of the same sources. It must still bundle them. */
function copyCompilerCache(): void {
  const filter = (path: string): boolean => !/\.bundle\.|\.map$/.test(path);
  for (const path of ["dist/src", "dist/.tsbuildinfo"]) cpSync(path, join(DOWNLOAD, path), { recursive: true, filter });
  chmodSync(join(DOWNLOAD, "dist/src/main.js"), 0o644);
}

/** A shell script that stands in for a step of actions/cache. */
function cacheScript(step: Step, evaluate: (expression: string) => string): string {
  const expand = (text = ""): string => text.replaceAll(/\$\{\{(.*?)\}\}/g, (_, expression) => evaluate(expression));
  const archive = join(scratch, `${expand(step.with?.key)}.tar`);
  const paths = expand(step.with?.path);
  assert.doesNotMatch(paths, /\/\.\.?\//, "actions/cache rejects such a path");
  if (step.uses?.startsWith("actions/cache/save@")) return `printf %s "${paths}" | tar -cPf "${archive}" -T -`;
  return existsSync(archive) ? `tar -xPf "${archive}" && echo cache-hit=true >>"$GITHUB_OUTPUT"` : "";
}

/** Runs the action's steps until one fails. The operators in their expressions mean the same in JavaScript. */
function runAction(cwd: string, variables: NodeJS.ProcessEnv) {
  const action = parse(readFileSync(join(ACTION, "action.yml"), "utf8")).runs.steps as Step[];
  const steps = Object.fromEntries(action.map(({ id }) => [id, { outcome: "skipped", outputs: {} }]));
  const evaluate = (expression: string): string => runInNewContext(expression, { steps });
  let log = "";
  for (const step of action) {
    if (step.if !== undefined && !evaluate(step.if)) continue;
    writeFileSync(variables.GITHUB_OUTPUT, "");
    const { status, output } = shell(step.run ?? cacheScript(step, evaluate), cwd, variables);
    log += `Step: ${step.name}\n${output}`;
    if (status !== 0) return { status, output: log };
    const lines = readFileSync(variables.GITHUB_OUTPUT, "utf8").split("\n");
    steps[step.id] = { outcome: "success", outputs: Object.fromEntries(lines.map((line) => line.split("="))) };
  }
  return { status: 0, output: log };
}

/** Runs a workflow's `run` steps and our action as a runner does. Returns each failed step's exit code. */
function runWorkflow(text: string, cwd: string, actionPath = resolve(ACTION)) {
  const temporary = mkdtempSync(join(scratch, "runner-"));
  const [outputs, summary] = [join(temporary, "outputs"), join(temporary, "summary")];
  const runner = {
    GITHUB_ACTIONS: "true",
    RUNNER_TEMP: temporary,
    GITHUB_OUTPUT: outputs,
    GITHUB_STEP_SUMMARY: summary,
  };
  const [job] = Object.values(parse(text).jobs) as [{ steps: Step[] }];
  const failures: (number | null)[] = [];
  const steps = Object.fromEntries(job.steps.map(({ id }) => [id, { outcome: "skipped", outputs: {} }]));
  const functions = { cancelled: () => false, failure: () => failures.length > 0, always: () => true };
  const evaluate = (expression: string): string =>
    evaluateExpression(expression, { ...functions, steps, github: { event_name: "schedule", sha: "abc1234" } });
  const read = (file: string): string => (existsSync(file) ? readFileSync(file, "utf8") : "");
  let log = "";
  for (const step of job.steps) {
    if (step.if === undefined ? failures.length > 0 : !evaluate(step.if)) continue;
    const isAction = step.uses === USES_ACTION;
    const args = step.with?.args?.replaceAll(/\$\{\{.*?\}\}/g, evaluate);
    const variables = isAction ? { ...runner, GITHUB_ACTION_PATH: actionPath, FAULTLINE_ARGS: args } : runner;
    const { status, output } = isAction ? runAction(cwd, variables) : shell(step.run ?? "", cwd, variables);
    log += output;
    const written = [...read(outputs).matchAll(/^(.+?)=(.*)$/gm)].map(([, name, value]) => [name, value]);
    steps[step.id] = { outcome: status === 0 ? "success" : "failure", outputs: Object.fromEntries(written) };
    if (status !== 0 && !step["continue-on-error"]) failures.push(status);
  }
  return { failures, log, outputs: read(outputs), summary: read(summary) };
}

test("actionlint accepts our workflows, the documented ones, and their use of the action", {
  skip: !isInstalled("actionlint") && "no actionlint on the PATH",
}, () => {
  const folder = project("lint", {});
  cpSync(".github", join(folder, ".github"), { recursive: true });
  for (const [name, workflow] of Object.entries(WORKFLOWS)) {
    const text = workflow.replace(USES_ACTION, `./${ACTION}`);
    writeFileSync(join(folder, ".github/workflows", `recipe-${name}.yml`), text);
  }
  assert.equal(readdirSync(join(folder, ".github/workflows")).length, readdirSync(".github/workflows").length + 2);
  runOrFail("actionlint", folder);
});

test("the README's command puts a clone's faultline on the PATH, and faultline then calls itself by that name", () => {
  const [clone, prefix] = ["clone", "prefix"].map((name) => mkdtempSync(join(scratch, `${name}-`)));
  // Without tsconfig.json, the script `prepare` leaves the build alone that is running this test.
  cpSync("package.json", join(clone, "package.json"));
  symlinkSync(resolve("dist"), join(clone, "dist"));
  const link = readPage("README.md", readFileSync("README.md", "utf8")).blocks.find(({ text }) =>
    /^npm link/.test(text),
  );
  const variables = { npm_config_prefix: prefix, npm_config_audit: "false", PATH: `${prefix}/bin:${process.env.PATH}` };
  runOrFail(link.text, clone, variables);
  writeFileSync(join(prefix, "plan.yaml"), PLAN);
  assert.match(runOrFail("faultline run plan.yaml", prefix, variables), /^repeat +faultline run plan\.yaml /m);
});

test("every recipe uploads the pages and the packs, and nothing else of a run folder", () => {
  const uploads = Object.values(WORKFLOWS).map((workflow) => {
    const [job] = Object.values(parse(workflow).jobs) as [{ steps: Step[] }];
    const upload = job.steps.find(({ uses }) => uses?.startsWith("actions/upload-artifact"));
    return upload?.with?.path?.trim().split("\n");
  });
  uploads.push(parse(GITLAB).faultline.artifacts.paths);
  uploads.push(/archiveArtifacts '(.*?)'/.exec(JENKINS)?.[1]?.split(", "));
  for (const paths of uploads) assert.deepEqual(paths, ["reports/**/*.html", "reports/**/pack.yaml"]);
});

test("every recipe for pull requests compares with its build of the base", () => {
  for (const text of [WORKFLOWS.gate, GITLAB, JENKINS])
    assert.match(text, /suite pull-request --target "?ts@git:\.#HEAD"? --against "?ts@git:\.#/);
});

test("the action's cache key changes with the inputs of the build, and with nothing else", () => {
  const action = downloadedAction();
  const keyIn = (folder: string): string => runOrFail("node cache-entry.mjs", folder).split("\n")[0];
  let key = keyIn(ACTION);
  for (const part of [process.platform, process.arch, process.version]) assert.ok(key.includes(part), key);
  writeFileSync(join(DOWNLOAD, "README.md"), "changed");
  assert.equal(keyIn(action), key);
  for (const file of ["src/base/assert.ts", "package-lock.json", "tsconfig.json", `${ACTION}/action.yml`]) {
    const before = key;
    writeFileSync(join(DOWNLOAD, file), "changed");
    key = keyIn(action);
    assert.notEqual(key, before, file);
  }
});

nightlyTest("the action builds once, even if the gate fails, and later jobs and steps use that build", () => {
  const folder = project("cached", { "plan.yaml": PLAN, "failing.yaml": PLAN + UNREACHABLE_THRESHOLD });
  const stepsOf = (args: string, action: string, expectedFailures: number[]) => {
    const workflow = JSON.stringify({ jobs: { job: { steps: [{ uses: USES_ACTION, with: { args } }] } } });
    const { failures, log } = runWorkflow(workflow, folder, action);
    assert.deepEqual(failures, expectedFailures, log);
    return log.match(/(?<=^Step: )\w+/gm)?.join(" ");
  };
  const action = downloadedAction();
  copyCompilerCache();
  assert.equal(stepsOf("run failing.yaml", action, [1]), "Compute Restore Build Save Run");
  assert.equal(stepsOf("run plan.yaml", downloadedAction(), []), "Compute Restore Run");
  assert.equal(stepsOf("validate plan.yaml", action, []), "Compute Run");
});

test("the GitHub gate builds the base, and fails with the exit code, an annotation and a summary", () => {
  const origin = pullRequest("gate", { ...TINY_GATE, "plan.yaml": PLAN + UNREACHABLE_THRESHOLD });
  const workflow = WORKFLOWS.gate;
  const [checkout] = parse(workflow).jobs.faultline.steps;
  const folder = cloneOf(origin, `--branch merged --depth ${checkout.with["fetch-depth"]}`);
  const { failures, log, outputs, summary } = runWorkflow(workflow, folder);
  assert.deepEqual(builtCommits(folder), ["merged", "newer"]);
  assert.deepEqual([failures, outputs], [[1], "exit-code=1\n"], log);
  assert.match(log, /^::error title=faultline plan\.yaml .*ts@git%3A\.#HEAD::.*put\.steady\.errors < 0%25/m);
  assert.match(summary, /^### ❌ FAIL: plan.*put\.steady\.errors\D+0\D+3\D+3\b/);
  assert.match(readFileSync(join(folder, "reports/junit.xml"), "utf8"), /<failure /);
});

nightlyTest("the GitHub gate also runs a store with a build procedure of its own", { skip }, () => {
  const origin = pullRequest("own-build", { ...TINY_GATE, "plan.yaml": PLAN });
  const folder = cloneOf(origin, "--branch merged --depth 2");
  runOrFail(blockMatching(/^make build\n/), folder, { base: "HEAD^" });
  const workflow = WORKFLOWS.gate
    .replace("ts@git:.#HEAD^", "etcd=.base/bin/etcd")
    .replace("ts@git:.#HEAD", "etcd=./bin/etcd");
  const { failures, log } = runWorkflow(workflow, folder);
  assert.deepEqual(failures, [], log);
});

test("the lines that a failed gate prints make it pass with --known", () => {
  const suite = "{ name: tiny, budget: 5m, mustFail: null, plans: [bugs/etcd-15619] }";
  const folder = project("known", { "pull-request": suite, "known.yaml": "" });
  const args = "suite pull-request --target mutant:remove-unknown --seed 1 --known known.yaml";
  const workflow = JSON.stringify({ jobs: { job: { steps: [{ uses: USES_ACTION, with: { args } }] } } });
  const failed = runWorkflow(workflow, folder);
  assert.deepEqual(failed.failures, [2], failed.log);
  const pack = /reports\/\S+\/pack\.yaml/.exec(failed.summary)?.[0] ?? assert.fail(failed.summary);
  assert.ok(existsSync(join(folder, pack)), pack);
  const lines = failed.log.match(/^ +- \{ target: .*$/gm) ?? assert.fail(failed.log);
  for (const line of lines) assert.ok(failed.summary.includes(line.trim()), failed.summary);
  writeFileSync(join(folder, "known.yaml"), lines.join("\n").replaceAll(/ }$/gm, ', reason: "<b>Ask</b> Ann" }'));
  const accepted = runWorkflow(workflow, folder);
  assert.deepEqual(accepted.failures, [], accepted.log);
  assert.match(accepted.log, /KNOWN .*reason: <b>Ask<\/b> Ann/);
  for (const page of [accepted.summary, readFileSync(join(folder, "reports/index.html"), "utf8")]) {
    assert.match(page, /reason: \S+Ask\S+ Ann/);
    assert.doesNotMatch(page, /<b>Ask/);
  }
});

test("the action groups quoted words, and lets no shell see them", { skip }, () => {
  const folder = project("quotes", {});
  const args = "run '$(touch pwned) x.yaml'\n--junit `id`;junit.xml";
  const workflow = JSON.stringify({ jobs: { job: { steps: [{ uses: USES_ACTION, with: { args } }] } } });
  const { failures, log } = runWorkflow(workflow, folder);
  assert.deepEqual(failures, [64], log);
  assert.ok(log.includes("$(touch pwned) x.yaml"), log);
  assert.deepEqual(readdirSync(folder).sort(), [".git", "Makefile", "`id`;junit.xml"]);
});

test("cancelling the job interrupts faultline, which stops its cluster, and the action still sets its output", async (t) => {
  const folder = project("cancelled", { "plan.yaml": PLAN.replace("duration: 1s", "duration: 2m") });
  const steps = parse(readFileSync(join(ACTION, "action.yml"), "utf8")).runs.steps as Step[];
  const script = steps.find(({ id }) => id === "faultline")?.run ?? assert.fail("no step");
  const outputs = join(folder, "outputs");
  const variables = { GITHUB_ACTION_PATH: resolve(ACTION), GITHUB_OUTPUT: outputs, FAULTLINE_ARGS: "run plan.yaml" };
  // The runner's options for `shell: bash`. It signals this process only, not its group.
  const step = spawn("bash", ["--noprofile", "--norc", "-eo", "pipefail", "-c", script], {
    cwd: folder,
    env: { ...environment, ...variables },
    stdio: "ignore",
  });
  const exited = once(step, "exit");
  t.after(() => step.kill());
  const reports = join(folder, "reports");
  const hasRunFile = (name: string): boolean =>
    existsSync(reports) && readdirSync(reports).some((run) => existsSync(join(reports, run, name)));
  await eventually(() => hasRunFile("processes.json"), "the cluster starts");
  step.kill("SIGINT");
  assert.deepEqual(await exited, [130, null]);
  assert.equal(readFileSync(outputs, "utf8"), "exit-code=130\n");
  assert.ok(!hasRunFile("processes.json"));
});

nightlyTest("the nightly workflow carries its history from one empty runner to the next", { skip }, () => {
  const suite = "name: mine\nbudget: 5m\nplans: [{ plan: plan.yaml, comparePrevious: true }]\nmustFail: null\n";
  const origin = project("origin", { "plan.yaml": PLAN, "suite.yaml": suite });
  const workflow = WORKFLOWS.nightly.replaceAll(/ts@git:\.\S+/g, "etcd");
  for (const runner of [cloneOf(origin), cloneOf(origin)]) {
    const { failures, log } = runWorkflow(workflow, runner);
    assert.deepEqual(failures, [], log);
  }
  const history = runOrFail("git show faultline-history:history.jsonl", origin).trim().split("\n");
  assert.equal(history.length, 2);
  const files = runOrFail("git ls-tree -r --name-only faultline-history", origin).split("\n");
  const reports = history.flatMap((line) => JSON.parse(line).runs.map(({ report }: { report: string }) => report));
  for (const file of ["index.html", "carry-over.txt", ...reports]) assert.ok(files.includes(file), file);

  const offline = cloneOf(origin);
  runOrFail("git remote set-url origin /nonexistent", offline);
  const { failures, outputs } = runWorkflow(workflow, offline);
  assert.deepEqual([failures.length, outputs], [1, ""]);
});

test("the nightly workflow passes the suite's bisect command on word for word, and keeps the suite's verdict", {
  skip: !isInstalled("jq") && "no jq on the PATH",
}, () => {
  const folder = project("bisected", {});
  const plan = '$(touch pwned) `id` it\'s "x".yaml';
  const args = ["bisect", plan, "--good", "ts@git:.#a", "--bad", "ts@git:.#b"];
  mkdirSync(join(folder, "reports"));
  const { steps } = parse(WORKFLOWS.nightly).jobs.suite;
  const search = steps.slice(steps.findIndex(({ id }) => id === "save") + 1);
  const after = (exitCode: number, latest: object) => {
    const lines = [{ bisect: { args: ["bisect", "yesterday"] } }, latest].map((line) => `${JSON.stringify(line)}\n`);
    writeFileSync(join(folder, "reports/history.jsonl"), lines.join(""));
    const suite = { id: "suite", run: `echo exit-code=${exitCode} >>"$GITHUB_OUTPUT"; exit ${exitCode}` };
    return runWorkflow(JSON.stringify({ jobs: { job: { steps: [suite, ...search] } } }), folder);
  };
  const { failures, log, summary } = after(2, { bisect: { args } });
  assert.deepEqual(failures, [2], log);
  assert.ok(log.includes(plan), log);
  assert.match(summary, /touch pwned/);
  assert.ok(!existsSync(join(folder, "pwned")));
  assert.equal(after(2, {}).log, "", "a failure that is not new is not bisected again");
  assert.equal(after(64, { bisect: { args } }).log, "", "a suite that did not run has left an earlier night's line");
});

nightlyTest(
  "the tutorial and the GitLab, Jenkins and git bisect recipes install our package, and follow its exit code",
  {
    skip,
  },
  () => {
    const origin = pullRequest("installed", {
      ...TINY_GATE,
      "plan.yaml": PLAN,
      ".gitignore": "bin\nreports\n.faultline\n*.tgz\n",
    });
    const folder = cloneOf(origin, "--branch change --depth 1 --no-single-branch");
    // Without scripts: prepack would remove the build that is running this test.
    const tarball = runOrFail(`npm pack --silent --ignore-scripts --pack-destination "${folder}"`, ".").trim();
    const variables = {
      FAULTLINE_PACKAGE: `./${tarball}`,
      npm_config_audit: "false",
      CI_MERGE_REQUEST_DIFF_BASE_SHA: runOrFail("git merge-base main change", origin).trim(),
      CI_MERGE_REQUEST_TARGET_BRANCH_SHA: "",
      CHANGE_TARGET: "main",
    };
    const junit = (): string => readFileSync(join(folder, "reports/junit.xml"), "utf8");
    runOrFail(parse(GITLAB).faultline.script.join("\n"), folder, variables);
    assert.match(junit(), /failures="0" errors="0"/);
    assert.deepEqual(builtCommits(folder), ["change", "first"]);

    const tutorial = readPage("docs/guide/tutorial.md", readFileSync("docs/guide/tutorial.md", "utf8")).blocks;
    const [setUp, plan] = [/^npm install/, /^# my-plan/].map(
      (start) => tutorial.find(({ text }) => start.test(text))?.text,
    );
    writeFileSync(join(folder, "my-plan.yaml"), plan as string);
    const steps = `${setUp}\ncd reports\nfaultline validate ../my-plan.yaml --target mutant:read-locally`;
    assert.match(runOrFail(steps, folder, variables), /my-plan/);

    writeFileSync(join(folder, "plan.yaml"), PLAN + UNREACHABLE_THRESHOLD);
    const jenkins = [...JENKINS.matchAll(/sh '(.*)'/g)].map(([, step]) => step).join("\n");
    assert.equal(shell(jenkins, folder, variables).status, 128, "git finds no merge base in a shallow clone");
    runOrFail("git fetch -q --unshallow", folder);
    assert.equal(shell(jenkins, folder, variables).status, 1);
    assert.match(junit(), /failures="1"/);
    assert.deepEqual(builtCommits(folder), ["change", "first"]);

    runOrFail(
      "git commit -qam regression && git commit -q --allow-empty -m later && git bisect start HEAD HEAD~2",
      folder,
    );
    runOrFail(blockMatching(/git bisect run/), folder, variables);
    assert.equal(runOrFail("git log -1 --format=%s refs/bisect/bad", folder), "regression\n");
  },
);
