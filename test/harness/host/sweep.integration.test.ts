/** After a `kill -9` of the harness, its watchdog and the next run clean up what it left and touch nothing else. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { whyNoThrottle } from "../../../src/harness/host/cgroup-io.ts";
import { type OwnerProcess, stateOf, thisProcess } from "../../../src/harness/host/owner.ts";
import { isRunning, type ProcessIdentity, processStart } from "../../../src/harness/host/pid.ts";
import { ProcessRegistry, type RegistryFile, readRegistry } from "../../../src/harness/host/pid-registry.ts";
import { sweep as sweepHost } from "../../../src/harness/host/sweep.ts";
import { eventually, IDLE, temporaryDirectory } from "../cluster/support.ts";

const timeout = 30_000;
/** The line for a run of which nothing had to be stopped: it names no process ID. */
const NO_PROCESS = / run-1 [^(]*$/;

/** Leaves out the messages about cgroups, which other jobs on this host may have made. */
async function sweep(reports: string): Promise<readonly string[]> {
  return (await sweepHost(reports)).filter((line) => !line.includes("/sys/fs/cgroup"));
}

interface Dummy extends ProcessIdentity {
  readonly ended: Promise<unknown>;
  readonly hasEnded: () => boolean;
}

function dummy(t: TestContext): Dummy {
  const [program = "", ...args] = IDLE;
  const child = spawn(program, args, { detached: true, stdio: "ignore" });
  const ended = once(child, "exit");
  const pid = child.pid as number;
  t.after(() => child.kill("SIGKILL"));
  return {
    pid,
    start: processStart(pid) as string,
    ended,
    hasEnded: () => child.exitCode !== null || child.signalCode !== null,
  };
}

async function deadHarness(t: TestContext): Promise<OwnerProcess> {
  const { pid, start, ended } = dummy(t);
  process.kill(pid, "SIGKILL");
  await ended;
  return { ...thisProcess(), pid, start };
}

function leaveRun(reports: string, name: string, file: Partial<RegistryFile> & Pick<RegistryFile, "harness">): string {
  const runDir = join(reports, name);
  mkdirSync(join(runDir, "data", "n1"), { recursive: true });
  writeFileSync(join(runDir, "data", "n1", "wal"), "x");
  mkdirSync(join(runDir, "logs"));
  const complete: RegistryFile = { host: hostname(), keepData: false, processes: [], ...file };
  writeFileSync(join(runDir, "processes.json"), JSON.stringify(complete));
  return runDir;
}

const named = ({ pid, start }: ProcessIdentity, name: string) => ({ name, pid, start });

test("a dead harness's processes are killed, its data removed and its logs kept, with one message", {
  timeout,
}, async (t) => {
  const reports = temporaryDirectory(t);
  const [left, paused] = [dummy(t), dummy(t)];
  process.kill(paused.pid, "SIGSTOP");
  const harness = await deadHarness(t);
  const runDir = leaveRun(reports, "run-1", { harness, processes: [named(left, "n1"), named(paused, "n2")] });
  const lines = await sweep(reports);
  await Promise.all([left.ended, paused.ended]);
  assert.equal(lines.length, 1);
  assert.match(lines[0] ?? "", / run-1 .* stopped n1 \(\d+\), n2 \(\d+\), /);
  assert.equal(existsSync(join(runDir, "data")), false);
  assert.equal(existsSync(join(runDir, "logs")), true);
  assert.equal(readRegistry(runDir), null);
  assert.deepEqual(await sweep(reports), [], "the second time there is nothing to do");
});

test("a run in a folder of runs is found, too", { timeout }, async (t) => {
  const reports = temporaryDirectory(t);
  const runDir = leaveRun(join(reports, "suite"), "run-1", { harness: await deadHarness(t) });
  assert.match((await sweep(reports))[0] ?? "", / run-1 /);
  assert.equal(existsSync(join(runDir, "data")), false);
});

test("data that was to be kept is kept", { timeout }, async (t) => {
  const reports = temporaryDirectory(t);
  const runDir = leaveRun(reports, "run-1", { harness: await deadHarness(t), keepData: true });
  assert.match((await sweep(reports))[0] ?? "", NO_PROCESS);
  assert.equal(existsSync(join(runDir, "data", "n1", "wal")), true);
});

test("a process that merely reuses the pid is left alone", { timeout }, async (t) => {
  const reports = temporaryDirectory(t);
  const innocent = dummy(t);
  const harness = await deadHarness(t);
  leaveRun(reports, "run-1", { harness, processes: [{ ...named(innocent, "n1"), start: "1@another" }] });
  assert.match((await sweep(reports))[0] ?? "", NO_PROCESS);
  assert.equal(innocent.hasEnded(), false);
});

test("running, foreign and finished runs, and those with a broken registry, are left alone", {
  timeout,
}, async (t) => {
  const reports = temporaryDirectory(t);
  const busy = dummy(t);
  const harness = await deadHarness(t);
  const processes = [named(busy, "n1")];
  const running = leaveRun(reports, "running", { harness: thisProcess(), processes });
  const foreign = leaveRun(reports, "foreign", { harness: { ...harness, pid: 1, scope: "another" }, processes });
  const released = leaveRun(reports, "released", { harness: { ...harness, scope: undefined }, processes });
  mkdirSync(join(reports, "finished", "data"), { recursive: true });
  const broken = leaveRun(reports, "broken", { harness });
  writeFileSync(join(broken, "processes.json"), '{"processes":[{"pid":-1}]}');
  writeFileSync(join(reports, "a-file"), "");
  const lines = await sweep(reports);
  assert.equal(lines.length, 2);
  assert.match(lines[0] ?? "", /^cannot clean up broken: \S+processes\.json /);
  assert.match(lines[1] ?? "", / data in \S+foreign, \S+released, /);
  for (const runDir of [running, foreign, released, broken, join(reports, "finished")])
    assert.equal(existsSync(join(runDir, "data")), true, runDir);
  assert.equal(busy.hasEnded(), false);
  assert.deepEqual(await sweep(join(reports, "nowhere")), []);
});

test("another boot shows that an owner is gone only on the same, identified machine", () => {
  const observer = { pid: 8, start: "5@second", scope: "now", machine: "this" };
  const owner = { pid: 7, start: "1@first", scope: "then", machine: "this" };
  assert.equal(stateOf(owner, observer), "gone");
  assert.equal(stateOf({ ...owner, start: "1@second" }, observer), "unknown");
  assert.equal(stateOf({ ...owner, machine: "another" }, observer), "unknown");
  assert.equal(stateOf({ ...owner, machine: undefined }, { ...observer, machine: undefined }), "unknown");
});

/** The URL of a module in host/, as a string literal. */
function hostModule(name: string): string {
  return JSON.stringify(new URL(`../../../src/harness/host/${name}.js`, import.meta.url).href);
}

const UNSHARE_FLAGS = ["--user", "--map-root-user", "--pid", "--fork", "--mount-proc"];

test("a job in another PID namespace with the same host name leaves a live run alone, and says so", {
  timeout,
  skip: spawnSync("unshare", [...UNSHARE_FLAGS, "true"]).status !== 0 && "PID namespaces are unavailable",
}, (t) => {
  const reports = temporaryDirectory(t);
  const runDir = leaveRun(reports, "live", { harness: thisProcess() });
  const script = `import(${hostModule("sweep")}).then(({ sweep }) => sweep(process.argv[1])).then(console.log)`;
  const { stdout } = spawnSync("unshare", [...UNSHARE_FLAGS, process.execPath, "-e", script, reports]);
  assert.match(String(stdout), / \S+live,/);
  assert.ok(existsSync(join(runDir, "data", "n1", "wal")));
});

/** Runs a harness that starts one member and then executes `end`. Resolves with the processes left in its registry. */
async function endedHarness(runDir: string, end: string, command = IDLE): Promise<readonly ProcessIdentity[]> {
  const harness = spawn(
    process.execPath,
    [
      "--input-type=module",
      "-e",
      `import { ProcessRegistry } from ${hostModule("pid-registry")};
       import { ManagedProcess } from ${hostModule("managed-process")};
       const registry = new ProcessRegistry(${JSON.stringify(runDir)}, { keepData: false });
       const member = ManagedProcess.start({ name: "n1", command: ${JSON.stringify(command)}, logFile: ${JSON.stringify(join(runDir, "n1.log"))}, registry });
       ${end}`,
    ],
    { detached: true, stdio: ["ignore", "inherit", "ignore"] },
  );
  await once(harness, "exit");
  return readRegistry(runDir)?.processes ?? [];
}

const KILL_OWN_GROUP = 'process.kill(-process.pid, "SIGKILL");';

test("a frozen member ends with a harness whose whole group is killed, without a next run", { timeout }, async (t) => {
  const reports = temporaryDirectory(t);
  const left = await endedHarness(join(reports, "run-1"), `member.pause(); ${KILL_OWN_GROUP}`);
  assert.equal(left.length, 1);
  await eventually(() => !left.some(isRunning));
  assert.match((await sweep(reports))[0] ?? "", NO_PROCESS);
});

test("the watchdog ends a running command, and spares cancelled orders and reused pids", { timeout }, async (t) => {
  const runDir = temporaryDirectory(t);
  const spared = dummy(t);
  const pidFile = join(runDir, "pid");
  const command = ["sh", "-c", 'sleep 60 & echo $! > "$0"; sleep 60', pidFile];
  await endedHarness(
    runDir,
    `import { statSync } from "node:fs";
     import { runCommand } from ${hostModule("exec")};
     import { ifKilled } from ${hostModule("watchdog")};
     ifKilled({ kind: "tree", pid: ${spared.pid}, start: "${spared.start}" })();
     ifKilled({ kind: "tree", pid: ${spared.pid}, start: "1@another" });
     runCommand(${JSON.stringify(command)}, { signal: new AbortController().signal, timeoutMs: 60000 });
     setInterval(() => {
       if (statSync(${JSON.stringify(pidFile)}, { throwIfNoEntry: false })?.size > 0) ${KILL_OWN_GROUP}
     }, 5);`,
  );
  await eventually(() => processStart(Number(readFileSync(pidFile, "utf8"))) === null);
  assert.ok(isRunning(spared));
});

/** A script that starts a server. Once both are killed, the server takes longer to exit, because it frees 256 MB. */
const SLOW_TO_EXIT = [
  ...["sh", "-c", '"$@"; exit', "script", process.execPath, "-e"],
  "globalThis.memory = Buffer.alloc(2 ** 28, 1); setTimeout(() => {}, 60_000); console.log('up')",
];

test("the watchdog removes the cgroup of a throttled member that is slow to exit", {
  timeout,
  skip: whyNoThrottle() ?? false,
}, async (t) => {
  const runDir = temporaryDirectory(t);
  await endedHarness(
    runDir,
    `import { readFileSync, writeFileSync } from "node:fs";
     import { throttleProcess } from ${hostModule("cgroup-io")};
     import { setTimeout as delay } from "node:timers/promises";
     const log = ${JSON.stringify(join(runDir, "n1.log"))};
     while (!readFileSync(log, "utf8").includes("up")) await delay(5);
     throttleProcess(member.pid, ${JSON.stringify(runDir)}, 100);
     writeFileSync(${JSON.stringify(join(runDir, "cgroup"))}, readFileSync("/proc/" + member.pid + "/cgroup"));
     ${KILL_OWN_GROUP}`,
    SLOW_TO_EXIT,
  );
  const group = /faultline-.*/.exec(readFileSync(join(runDir, "cgroup"), "utf8"))?.[0];
  assert.ok(group !== undefined);
  await eventually(() => !["/sys/fs/cgroup", "/sys/fs/cgroup/blkio"].some((root) => existsSync(join(root, group))));
});

test("a harness that dies of an uncaught error kills its processes, and the sweep does the rest", {
  timeout,
}, async (t) => {
  const reports = temporaryDirectory(t);
  const left = await endedHarness(join(reports, "run-1"), 'setImmediate(() => { throw new Error("a bug"); });');
  assert.equal(left.length, 1);
  await eventually(() => !left.some(isRunning));
  assert.match((await sweep(reports))[0] ?? "", NO_PROCESS);
});

test("an orderly end leaves nothing to sweep", { timeout }, async (t) => {
  const reports = temporaryDirectory(t);
  new ProcessRegistry(join(reports, "run-1"), { keepData: false }).close();
  assert.deepEqual(await sweep(reports), []);
});
