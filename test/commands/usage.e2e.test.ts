/** Tests the error messages and exit codes for invalid command lines, plans and environments. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, cpSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { FAULTLINE, Faultline, faultline, SMALL_PLAN, Workspace } from "../support/faultline.ts";
import { faultlineInProcess } from "../support/in-process.ts";

const place = new Workspace();
after(() => place.remove());

/** An invalid plan whose fault ends after its phase. `LATE_LINE` is the line that the error must point to. */
const LATE_PLAN = SMALL_PLAN.replace("duration: 2500ms", "duration: 9s");
const LATE_LINE = LATE_PLAN.split("\n").indexOf("    duration: 9s") + 1;

test("an unknown option is echoed without its value", async () => {
  const markdown = join(place.folder, "unknown.md");
  for (const [args, line] of [
    [["compare", "--user=root:Example123"], "unknown option '--user'"],
    [["run", "--usr=root:Example123"], "unknown option '--usr' (Did you mean --user?)"],
    [["run", "--user root:Example123"], "unknown option '--user'"],
    [["run", "-uroot:Example123"], "unknown option '-u'"],
    [["run", "-user=root:Example123"], "unknown option '-user' (Did you mean --user?)"],
    [["run", "--docker=Example123"], "unknown option '--docker' (Did you mean --runtime docker?)"],
    [["run", "--yes=Example123"], "option '--yes' takes no value"],
    [["--password=Example123", "run"], "unknown option '--password'"],
    [["bench", "--password=Example123"], "unknown option '--password'"],
    [["bench", "disk", "--password", "Example123"], "unknown option '--password'"],
  ] as const) {
    rmSync(markdown, { force: true });
    const { code, stdout, stderr } = await faultlineInProcess(...args, "--markdown", markdown);
    assert.equal(code, 64);
    assert.ok(stderr.startsWith(`faultline: ${line}`), stderr);
    assert.doesNotMatch(stdout + stderr + readFileSync(markdown, "utf8"), /Example123/);
  }
});

test("an unknown flag, command or seed gives a one-line error and exit code 64", async () => {
  for (const [args, line] of [
    [["run", place.plan, "--sed", "7"], /^faultline: unknown option '--sed'/],
    [["run", place.plan, "--docker"], /^faultline: unknown option '--docker' \(Did you mean --runtime docker\?\)/],
    [["rum"], /^faultline: unknown command 'rum'/],
    [["run", place.plan, "--seed", "many"], /^faultline: .*--seed.*a seed must be a non-negative integer/],
    [["run", place.plan, "--target", "etcd@3"], /^faultline: .*--target.*"etcd@3" is not a target; write ts, ts=DIR, /],
    [
      ["up", "--target", "mutant:skipsync"],
      /^faultline: .*there is no mutant "skipsync"; the nearest name is skip-sync/,
    ],
    [["run", place.plan, "--rate", "0"], /^faultline: .*--rate.*expected requests per second, above 0/],
    [["run", place.plan, "--duration", "90"], /^faultline: .*--duration.*"90" is not a duration: add the unit, 90s/],
    [["run", place.plan, "--duration", "1ms"], /^faultline: .*--duration.*expected 1s to 168h/],
    [["run", place.plan, "--members", "8"], /^faultline: .*--members.*expected 1 to 7 members/],
    [["bench", "read-modes", "--delays", "5ms"], /^faultline: .*--delays.*list of milliseconds, each from 0 to 100/],
    [
      ["bench", "read-modes", "--targets", "ts,endpoints=127.0.0.1:1"],
      /^faultline: .*--target.*"endpoints=127\.0\.0\.1:1" is an external cluster/,
    ],
    [
      ["run", place.plan, "--repeat", "1.5"],
      /^faultline: .*--repeat.*the number of runs must be an integer from 1 to 1000/,
    ],
    [["bench", "read-modes", "--members", "1.5"], /^faultline: .*--members.*list of members/],
    [["bench", "read-modes", "--target", "ts", "--delays", "0.3", "--budget", "1s"], /^this benchmark needs at least/],
    [["bench", "read-modes", "a.yaml", "--plan", "b.yaml"], /^faultline: give one plan/],
    [["bench", "read-modes", "--budget", "25h"], /^faultline: .*--budget.*must be at most 24h/],
    [["suite", "nightly", "--budget", "9s"], /^faultline: .*--budget.*must be between 10s and 168h/],
    [["bench", "read-modes", "--budget", "10s"], /^this benchmark needs at least 160s: raise --budget, or use fewer/],
    [["hunt", "--budget", "3"], /^faultline: .*--budget.*"3" is not a duration: add the unit, 3s/],
    [["hunt", "--budget", "200h"], /^faultline: .*--budget.*must be between 10s and 168h/],
    [["hunt", "--plans", "0"], /^faultline: .*--plans.*the number of plans must be an integer from 1 to 1000000/],
    [["hunt", "--seed", ""], /^faultline: .*--seed.*a seed must be a non-negative integer/],
    [
      ["shrink", place.plan, "--runs", "1.5"],
      /^faultline: .*--runs.*the number of runs must be an integer from 1 to 10000/,
    ],
    [["shrink", place.plan, "--target", "mutant:skipsync"], /^faultline: .*there is no mutant "skipsync"; the nearest/],
    [
      ["fixed", place.plan, "--old", "ts", "--new", "endpoints=127.0.0.1:1"],
      /^faultline: .*--new.*is an external cluster/,
    ],
    [
      ["shrink", place.plan, "--check", "wach"],
      /^--check wach: expected one of linearizable, .*crash, logged, liveness$/m,
    ],
    [["shrink", place.plan, "--promise", "watch"], /unknown option '--promise'/],
    [["fixed", place.plan, "--old", "ts", "--new", "ts", "--was", "1/2"], /unknown option '--was'/],
    [["fixed", place.plan, "--old", "ts"], /^faultline: name both builds with --old and --new/],
    [["schema", "verdict"], /^faultline: unknown schema "verdict"; expected one of: plan, suite/],
  ] as const) {
    const { code, stdout, stderr } = await faultlineInProcess(...args);
    assert.equal(code, 64, stderr);
    assert.match(stderr, line);
    assert.equal(stderr.trimEnd().split("\n").length, 1, stderr);
    assert.equal(stdout, "");
  }
});

test("a missing plan is reported by name, and an invalid one with file, line and column", async () => {
  const absent = await faultline("run", "no-such-plan.yaml");
  assert.equal(absent.code, 64);
  assert.match(absent.stderr, /^no-such-plan\.yaml: no such plan\n/);
  const broken = join(place.folder, "broken.yaml");
  writeFileSync(broken, LATE_PLAN);
  const { code, stderr } = await faultline("run", broken);
  assert.equal(code, 64);
  assert.equal(stderr, `${broken}:${LATE_LINE}:5 faults.0.duration: the fault ends after its phase (4000 ms)\n`);
});

test("faultline run without a plan lists the plans with which faultline plans begins", async () => {
  const [run, plans] = [await faultline("run"), await faultline("plans")];
  assert.deepEqual([run.code, run.stdout, plans.code, plans.stderr], [64, "", 0, ""]);
  assert.match(run.stderr, /^faultline run: missing argument: a plan\n/);
  assert.match(plans.stdout, /^ {2}read-heavy +Nine reads in ten, .*\n/m);
  const starters = /^Start here:\n(.*?\n)\n/s.exec(plans.stdout)?.[1];
  assert.ok(run.stderr.endsWith(`Start with one of these:\n${starters}`), run.stderr);
});

test("errors in a plan from standard input are reported with line and column", () => {
  const { status, stderr } = spawnSync(process.execPath, [FAULTLINE, "run", "-"], {
    input: LATE_PLAN,
    encoding: "utf8",
  });
  assert.equal(stderr, `standard input:${LATE_LINE}:5 faults.0.duration: the fault ends after its phase (4000 ms)\n`);
  assert.equal(status, 64);
});

test("check and report name the missing or invalid input", async () => {
  const check = await faultline("check", "nowhere");
  assert.deepEqual(
    [check.code, check.stderr],
    [64, "nowhere does not exist: expected a run folder or a history file\n"],
  );
  const garbage = join(place.folder, "garbage.jsonl");
  writeFileSync(garbage, '{"type":"history"');
  const parsed = await faultline("check", garbage);
  assert.equal(parsed.code, 64);
  assert.match(parsed.stderr, /garbage\.jsonl/);
  const report = await faultline("report", place.folder);
  assert.equal(report.code, 64);
  assert.match(report.stderr, /plan\.json is missing: expected the folder of a finished run/);
});

test("report writes the trend dashboard into the folder of a suite history", async () => {
  const reports = join(place.folder, "suite-runs");
  mkdirSync(reports);
  writeFileSync(join(reports, "history.jsonl"), "");
  const { code, stdout } = await faultline("report", reports);
  assert.deepEqual([code, stdout], [0, `${join(reports, "index.html")}\n`]);
});

test("report indexes a folder of runs, but does not replace an index.html of the user's", async () => {
  const index = join(place.folder, "runs", "index.html");
  cpSync("test/harness/report/released-run", join(place.folder, "runs", "one"), { recursive: true });
  const report = async (): Promise<number | null> => (await faultline("report", join(place.folder, "runs"))).code;
  assert.deepEqual([await report(), await report()], [0, 0]);
  writeFileSync(index, "mine");
  assert.equal(await report(), 64);
});

test("report writes the comparison of two runs into the second run's folder", async () => {
  const [a, b] = ["one", "other"].map((name) => join(place.folder, name)) as [string, string];
  for (const run of [a, b]) cpSync("test/harness/report/released-run", run, { recursive: true });
  const { code, stdout } = await faultline("report", a, b);
  assert.deepEqual([code, stdout], [0, `${join(b, "beside-one.html")}\n`]);
});

test("an unsupported Node version is reported before anything else", async () => {
  const pretend =
    "data:text/javascript,Object.defineProperty(process,'versions',{value:{...process.versions,node:'24.19.1'}})";
  const { code, stderr } = await new Faultline(["--version"], ["--import", pretend]).ended;
  assert.equal(code, 69);
  assert.equal(stderr, "faultline requires Node 26 or newer, but this is 24.19.1\n");
});

test("an output folder that cannot be created gives exit code 69", async () => {
  const { code, stderr } = await new Faultline(["run", place.plan, "--out", join(place.plan, "inside-a-file")]).ended;
  assert.equal(code, 69, stderr);
  assert.match(stderr, /choose another folder with --out\n$/);
});

test("a missing target binary gives a one-line error and exit code 69, and creates no run folder", async () => {
  const { code, stderr } = await place.run("--target", "etcd=/nowhere/etcd").ended;
  assert.equal(code, 69);
  assert.match(stderr, /^\/nowhere\/etcd is not an executable program; name another with --target etcd=BINARY.*\n$/);
  assert.deepEqual(place.runs(), []);
});

test("--out is rejected if it names a file", async () => {
  const { code, stderr } = await new Faultline(["run", place.plan, "--out", place.plan]).ended;
  assert.deepEqual([code, stderr], [64, `${place.plan} is not a folder; choose another with --out\n`]);
});

test("a result that cannot be written to stdout gives exit code 69", {
  skip: existsSync("/dev/full") ? false : "this system has no /dev/full",
}, async () => {
  const full = openSync("/dev/full", "w");
  const program = spawn(process.execPath, [FAULTLINE, "schema", "plan"], { stdio: ["ignore", full, "pipe"] });
  closeSync(full);
  let stderr = "";
  program.stderr?.on("data", (text: Buffer) => {
    stderr += text.toString();
  });
  const [code] = (await once(program, "close")) as [number];
  assert.equal(code, 69, stderr);
  assert.match(stderr, /cannot write to standard output: ENOSPC/);
});

test("schema prints valid JSON for plans and suites", async () => {
  for (const what of ["plan", "suite"]) {
    const { code, stdout, stderr } = await faultline("schema", what);
    assert.equal(code, 0, stderr);
    assert.ok((JSON.parse(stdout) as { properties: object }).properties);
  }
});
