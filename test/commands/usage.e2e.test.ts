/** Tests the exit codes for invalid plans and environments, and the commands that only write a file. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, cpSync, existsSync, mkdirSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { FAULTLINE, Faultline, faultline, SMALL_PLAN, Workspace } from "../support/faultline.ts";

const place = new Workspace();
after(() => place.remove());

/** An invalid plan whose fault ends after its phase. `LATE_LINE` is the line that the error must point to. */
const LATE_PLAN = SMALL_PLAN.replace("duration: 2500ms", "duration: 9s");
const LATE_LINE = LATE_PLAN.split("\n").indexOf("    duration: 9s") + 1;

test("errors in a plan from standard input are reported with line and column", () => {
  const { status, stderr } = spawnSync(process.execPath, [FAULTLINE, "run", "-"], {
    input: LATE_PLAN,
    encoding: "utf8",
  });
  assert.match(stderr, new RegExp(`^standard input:${LATE_LINE}:5 faults\\.0\\.duration: .*4000 ms.*\\n$`));
  assert.equal(status, 64);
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
  assert.match(stderr, /^.*Node 26\b.*24\.19\.1\n$/);
});

test("an output folder that cannot be created gives exit code 69", async () => {
  const { code, stderr } = await new Faultline(["run", place.plan, "--out", join(place.plan, "inside-a-file")]).ended;
  assert.equal(code, 69, stderr);
  assert.match(stderr, /inside-a-file.*--out\n$/);
});

test("a missing target binary gives a one-line error and exit code 69, and creates no run folder", async () => {
  const { code, stderr } = await place.run("--target", "etcd=/nowhere/etcd").ended;
  assert.equal(code, 69);
  assert.match(stderr, /^\/nowhere\/etcd .*--target etcd=BINARY.*\n$/);
  assert.deepEqual(place.runs(), []);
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
  assert.match(stderr, /standard output: ENOSPC/);
});

test("schema prints valid JSON for plans and suites", async () => {
  for (const what of ["plan", "suite"]) {
    const { code, stdout, stderr } = await faultline("schema", what);
    assert.equal(code, 0, stderr);
    assert.ok((JSON.parse(stdout) as { properties: object }).properties);
  }
});
