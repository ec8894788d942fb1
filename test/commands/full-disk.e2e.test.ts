/** Tests that each command that searches ends with its answer when the disk of its members and reports fills up. */
import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { parse } from "yaml";
import { toWriteError } from "../../src/harness/run/write-error.ts";
import { type CommandResult, Faultline, Workspace } from "../support/faultline.ts";
import { ANY, patternOf, startOf } from "../support/shown.ts";
import { smallDisk, whyNoSmallDisk } from "../support/small-disk.ts";

const PLAN = `
name: writes
members: 1
keys: { count: 5 }
phases: [{ name: steady, open: { ratePerSecond: 200 }, duration: 1s, mix: { update: 1, get-linearizable: 1 } }]
`;
const place = new Workspace(PLAN);
after(() => place.remove());
/** Every run of this plan has a consistency violation. */
const failing = join(place.folder, "failing.yaml");
writeFileSync(failing, `${PLAN}target: mutant:ignore-compares\n`);
const options = { skip: whyNoSmallDisk };

/** Runs the command, and from the line `moment` on takes all space of its disk, also what the command frees. */
async function fillingAt(
  t: TestContext,
  moment: RegExp,
  args: readonly string[],
  before?: (command: Faultline, reports: string) => Promise<void>,
): Promise<CommandResult> {
  const disk = smallDisk(256);
  const command = new Faultline([...args, "--out", disk.folder]);
  let filling: NodeJS.Timeout | undefined;
  t.after(async () => {
    clearInterval(filling);
    command.process.kill();
    await command.ended;
    disk.end();
  });
  const chunk = Buffer.alloc(1024 * 1024);
  const fill = (): void =>
    assert.throws(() => {
      for (;;) appendFileSync(join(disk.folder, "ballast"), chunk);
    }, /ENOSPC/);
  await before?.(command, disk.folder);
  await command.waitForStderr(moment);
  command.process.kill("SIGSTOP");
  fill();
  command.process.kill("SIGCONT");
  filling = setInterval(fill, 5);
  return await command.ended;
}

test("members that exit on the full disk do not fail a run", options, async (t) => {
  const { code, stderr } = await fillingAt(t, /steady/, ["run", place.plan, "--duration", "5s"]);
  assert.equal(code, 69, stderr);
  const full = Object.assign(new Error(`ENOSPC${ANY}`), { syscall: "write" });
  assert.match(stderr, patternOf(toWriteError(full, ANY, null).message));
});

test("a crash from before the disk filled stays a FAIL, without the crashes that followed", options, async (t) => {
  const args = ["run", place.plan, "--members", "3", "--duration", "4s", "--json"];
  const { code, stdout, stderr } = await fillingAt(t, /n1 .*SIGABRT/, args, async (command, reports) => {
    await command.waitForStderr(startOf("steady"));
    const [run] = readdirSync(reports);
    const { processes } = JSON.parse(readFileSync(join(reports, run, "processes.json"), "utf8"));
    process.kill(processes.find(({ name }) => name === "n1").pid, "SIGABRT");
  });
  assert.equal(code, 1, stderr);
  const { reasons } = JSON.parse(stdout).outcome;
  assert.deepEqual(
    reasons.map(({ kind }) => kind),
    ["crash", "environment"],
  );
  assert.doesNotMatch(JSON.stringify(reasons[0].failures), /space/);
});

test("shrink prints the smallest plan so far", options, async (t) => {
  const args = ["shrink", failing, "--jobs", "1"];
  const { code, stdout, stderr } = await fillingAt(t, /: accepted/, args);
  assert.equal(code, 69, stderr);
  assert.equal(parse(stdout).phases.length, 1, stderr);
  assert.match(stdout, /^#.*\bdisk\b/m, "a comment says why the search has stopped");
});

test("shrink saves its plan beside a run on another disk", options, async (t) => {
  await new Faultline(["run", failing, "--out", place.reports]).ended;
  const [run] = place.runs();
  const { code, stdout, stderr } = await fillingAt(t, /: accepted/, ["shrink", run]);
  assert.equal(code, 69, stderr);
  assert.deepEqual(parse(readFileSync(join(run, "shrunk.yaml"), "utf8")), parse(stdout));
});

test("shrink prints a plan that the run's folder refuses for another reason", async (t) => {
  const own = new Workspace(readFileSync(failing, "utf8"));
  t.after(() => own.remove());
  await own.run().ended;
  const [run] = own.runs();
  // Permissions would not stop root.
  mkdirSync(join(run, "previous-shrunk.yaml"));
  writeFileSync(join(run, "shrunk.yaml"), PLAN);
  const { code, stdout, stderr } = await new Faultline(["shrink", run, "--runs", "3"]).ended;
  assert.equal(code, 69, stderr);
  assert.equal(parse(stdout)?.phases.length, 1, stderr);
  assert.match(stderr, new RegExp(`${RegExp.escape(run)}: E[A-Z]+: `));
});

test("a hunt ends, and blames nothing on the store", options, async (t) => {
  const findings = join(place.folder, "findings.json");
  const args = ["hunt", "--seed", "1", "--budget", "1h", "--findings", findings, "--json"];
  const { code, stdout, stderr } = await fillingAt(t, /\bts\b.*\bseed 1\b/, args);
  assert.equal(code, 69, stderr);
  assert.deepEqual(JSON.parse(stdout).groups, []);
  assert.ok(
    JSON.parse(stdout).outcome.reasons.some(({ isDiskFull }) => isDiskFull),
    stdout,
  );
});

test("fixed does not count the runs on a full disk as runs of the old build", options, async (t) => {
  const args = ["fixed", failing, "--old", "mutant:ignore-compares", "--new", "ts"];
  const { code, stderr } = await fillingAt(t, /\bold\b\D+1\D+1 run/, args);
  assert.equal(code, 69, stderr);
  assert.match(stderr.trimEnd().split("\n").at(-1), /\bdisk\b/);
});

test("bench capacity prints the steps so far", options, async (t) => {
  const args = [
    "bench",
    "capacity",
    place.plan,
    "--step",
    "1s",
    "--threshold",
    "request.run.p50 < 5s",
    "--max-rate",
    "1000",
    "--json",
  ];
  const { code, stdout, stderr } = await fillingAt(t, /\/s: (held|missed)/, args);
  assert.equal(code, 69, stderr);
  assert.equal(JSON.parse(stdout).searches[0].steps.length, 1);
});
