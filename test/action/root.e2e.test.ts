/**
 * The action's script with `root: true`, run by a user who is not root. That user keeps the capabilities to change its
 * IDs, which a stand-in for sudo uses. As with sudo, the environment is reset, and the user cannot signal the command.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { parse } from "yaml";
import { temporaryDirectory } from "../harness/cluster/support.ts";
import { eventually } from "../support/etcd-server.ts";
import { nightlyTest } from "../support/nightly.ts";
import { NO_DOWNLOADS } from "../support/no-downloads.ts";

const ACTION = resolve(".github/actions/faultline");
const SCRIPT: string = parse(fs.readFileSync(join(ACTION, "action.yml"), "utf8")).runs.steps.at(-1).run;
const USER = 12345;
/** The last one lets the user read a checkout in root's home. */
const CAPABILITIES = "+setuid,+setgid,+dac_read_search";
const SUDO = `echo "$@" >>"$HOME/sudo.log"; shift 2; umask 022
exec env -i PATH=/usr/bin:/bin setpriv --reuid=0 --regid=0 --clear-groups "$@"`;
const SECRET = "two lines\nof a 'secret'";
const LONG_PLAN = `
name: long
members: 1
phases: [{ name: steady, open: { ratePerSecond: 20 }, duration: 2m, mix: { put: 1 } }]
`;
const skip = (process.platform !== "linux" || process.getuid() !== 0) && "only root on Linux can pose as another user";

/** A runner whose user owns `home` and the workspace in it, but not the `folder` around them. */
function runner(t: TestContext, sudo = SUDO) {
  const folder = temporaryDirectory(t);
  const home = join(folder, "home");
  const workspace = join(home, "work");
  fs.chmodSync(folder, 0o755);
  fs.mkdirSync(workspace, { recursive: true });
  for (const path of [home, workspace]) fs.chownSync(path, USER, USER);
  fs.writeFileSync(join(folder, "sudo"), `#!/bin/sh\n${sudo}\n`, { mode: 0o755 });
  const outputs = join(home, "outputs");
  const environment = { ...NO_DOWNLOADS, PATH: `${folder}:${process.env.PATH}`, HOME: home, "MY-TOKEN": SECRET };
  const start = (args: string, root = "true") => {
    const ids = [`--reuid=${USER}`, `--regid=${USER}`, "--clear-groups"];
    const capabilities = [`--inh-caps=${CAPABILITIES}`, `--ambient-caps=${CAPABILITIES}`];
    const bash = ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", `umask 027\n${SCRIPT}`];
    const variables = {
      GITHUB_ACTION_PATH: ACTION,
      GITHUB_OUTPUT: outputs,
      FAULTLINE_ARGS: args,
      FAULTLINE_ROOT: root,
    };
    const env = { ...environment, ...variables, TMPDIR: home };
    const step = spawn("setpriv", [...ids, ...capabilities, ...bash], { cwd: workspace, env });
    t.after(() => step.kill());
    let log = "";
    for (const stream of [step.stdout, step.stderr]) stream.on("data", (chunk) => (log += chunk));
    return { step, ended: once(step, "close").then(([code]) => ({ code, log })) };
  };
  return { folder, home, workspace, outputs, environment, start };
}

function filesIn(folder: string): readonly string[] {
  return fs.existsSync(folder) ? fs.readdirSync(folder, { recursive: true }).map((name) => join(folder, name)) : [];
}

const ownerOf = (path: string): number => fs.lstatSync(path).uid;

test("root gets the job's environment, and the user gets the new files and no others", { skip }, async (t) => {
  const { folder, home, workspace, environment, start } = runner(t);
  fs.mkdirSync(join(folder, "outside"));
  fs.writeFileSync(join(folder, "old"), "");
  const commands = [
    "mkdir -p reports/data ~/.cache/faultline",
    "touch reports/plain reports/key reports/data/of-role ../../outside/new",
    "chmod 600 reports/key",
    "chown -R 23456 reports/data",
    "mkdir ../../linked",
    `ln -s ${folder}/linked reports/link`,
    `ln -s ${folder}/outside/new reports/file-link`,
    "ln ../../old reports/hard-link",
  ];
  const plugin = `import { execSync } from "node:child_process";
    import { writeFileSync } from "node:fs";
    execSync(${JSON.stringify(commands.join(" && "))});
    writeFileSync("seen.json", JSON.stringify({ ...process.env, uid: process.getuid() }));`;
  fs.writeFileSync(join(workspace, "plugin.mjs"), plugin);
  const { code, log } = await start(`run absent.yaml --plugin ./plugin.mjs --junit=${folder}/new/junit.xml`).ended;
  assert.equal(code, 64, log);

  const seen = JSON.parse(fs.readFileSync(join(workspace, "seen.json"), "utf8"));
  assert.deepEqual(seen, { ...seen, ...environment, uid: 0, SUDO_UID: String(USER) });
  assert.doesNotMatch(fs.readFileSync(join(home, "sudo.log"), "utf8"), /secret|absent/);
  const given = [
    "reports/key",
    "reports/data/of-role",
    "reports/link",
    "../.cache",
    "../../new/junit.xml",
    "../../new",
  ];
  for (const name of given) assert.equal(ownerOf(join(workspace, name)), USER, name);
  for (const name of [".", "old", "linked", "outside/new", "home/work/plugin.mjs"])
    assert.equal(ownerOf(join(folder, name)), 0, name);
  const modeOf = (name: string): number => fs.statSync(join(workspace, "reports", name)).mode & 0o777;
  assert.deepEqual(["key", "plain", "data"].map(modeOf), [0o600, 0o640, 0o750]);
});

/** Starts a long run, lets `stop` end the step, and checks that the cluster is gone and the files are the user's. */
async function stopRun(t: TestContext, stop: (stepPid: number) => void): Promise<string> {
  const { workspace, outputs, start } = runner(t);
  fs.writeFileSync(join(workspace, "plan.yaml"), LONG_PLAN);
  const { step, ended } = start("run plan.yaml");
  const reports = join(workspace, "reports");
  const hasCluster = (): boolean =>
    fs.existsSync(reports) &&
    fs.readdirSync(reports).some((run) => fs.existsSync(join(reports, run, "processes.json")));
  await eventually(hasCluster, "the cluster starts");
  assert.equal(ownerOf(reports), 0);
  stop(step.pid);
  const { log } = await ended;
  assert.match(log, /SIGINT|SIGTERM/);
  assert.ok(!hasCluster(), log);
  assert.deepEqual(new Set([reports, ...filesIn(reports)].map(ownerOf)), new Set([USER]));
  return fs.readFileSync(outputs, "utf8");
}

test("a cancel reaches faultline", { skip }, async (t) => {
  assert.equal(await stopRun(t, (pid) => process.kill(pid, "SIGINT")), "exit-code=130\n");
});

nightlyTest("faultline stops if the runner kills the user's process", { skip }, async (t) => {
  const childOf = (pid: number): number => Number(execFileSync("pgrep", ["-P", String(pid)], { encoding: "utf8" }));
  assert.equal(await stopRun(t, (pid) => process.kill(childOf(pid), "SIGKILL")), "exit-code=137\n");
});

test("neither a refusal of sudo nor a mistyped input reads as a FAIL", { skip }, async (t) => {
  const { start } = runner(t, "echo 'sudo: a password is required' >&2; exit 1");
  const { code, log } = await start("--version").ended;
  assert.equal(code, 69);
  assert.match(log, /^faultline: `root: true`.*: sudo: a password is required\n$/);
  assert.equal((await start("--version", "yes").ended).code, 64);
});

test("a list marks the entries that need root, and warns only a user who lacks it", { skip }, async (t) => {
  const { workspace, start } = runner(t);
  fs.writeFileSync(join(workspace, "suite.yaml"), "{ name: ours, budget: 30m, plans: [steady, power] }");
  for (const root of ["false", "true"]) {
    const { log } = await start("suite suite.yaml --list", root).ended;
    assert.match(log, /^steady +plan +\d.*\npower +plan\D+root +\d/m);
    assert.equal(/^warning: .*\broot\b.*: power$/m.test(log), root === "false", log);
  }
});
