/** Tests that the requested output files and annotations agree with the exit code, however a command ends. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { bugText } from "../../../src/commands/bug-text.ts";
import { FAULTLINE, Faultline, faultline, Workspace } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";

const place = new Workspace();
after(() => place.remove());
let made = 0;

function outputs() {
  const folder = join(place.folder, `outputs-${made++}`, "missing");
  const [junit, markdown] = [join(folder, "junit.xml"), join(folder, "summary.md")];
  const options = ["--out", place.reports, "--junit", junit, `--markdown=${markdown}`, "--github", "--json"];
  const read = (file: string) => () => readFileSync(file, "utf8");
  return { options, junit: read(junit), markdown: read(markdown), isWritten: () => existsSync(markdown) };
}

for (const [title, exitCode, cause, ...args] of [
  ["a failed launch", 69, /nonexistent/, "run", "short", "--target", "etcd=/nonexistent"],
  ["a failed launch of --repeat", 69, /nonexistent/, "run", "short", "--target", "etcd=/nonexistent", "--repeat", "2"],
  ["a hunt with a missing target", 69, /nonexistent/, "hunt", "--target", "etcd=/nonexistent"],
  ["an invalid option", 64, /(?<!error: )option .{1,6}-seed/, "run", "short", "--seed", "x"],
  ["a missing suite", 64, /nowhere/, "suite", "nowhere.yaml"],
  ["an invalid option of a subcommand", 64, /members/, "bench", "read-modes", "--members", "x"],
] as const)
  test(`${title} is reported in JUnit, Markdown, JSON and annotations`, async () => {
    const { options, junit, markdown } = outputs();
    const { code, stdout, stderr } = await faultline(...args, ...options);
    const { outcome } = JSON.parse(stdout);
    assert.deepEqual([code, outcome.exitCode, outcome.status], [exitCode, exitCode, "INCONCLUSIVE"], stderr);
    assert.match(/<error message="([^"]*)"/.exec(junit())?.[1] ?? "", cause);
    assert.match(/^### ❔ INCONCLUSIVE: .*/.exec(markdown())?.[0] ?? "", cause);
    assert.match(/^::error .*/m.exec(stderr)?.[0] ?? "", cause);
  });

/** Starts `faultline run -`, which blocks on standard input: the command has started but has no child process yet. */
async function waitingForPlan(t: TestContext, nodeArgs: readonly string[] = []) {
  const { options, junit, isWritten } = outputs();
  const child = spawn(process.execPath, [...nodeArgs, FAULTLINE, "run", "-", ...options]);
  t.after(() => child.kill("SIGKILL"));
  const ended = once(child, "close");
  while (!isWritten() && child.exitCode === null) await delay(10);
  return { child, ended, junit };
}

test("a killed command leaves files that say it did not finish", async (t) => {
  const { child, ended, junit } = await waitingForPlan(t);
  child.kill("SIGKILL");
  await ended;
  assert.match(junit(), /<error message="[^"]/);
});

test("an unhandled rejection is published as a bug", async (t) => {
  const preload = join(place.folder, "throw.cjs");
  writeFileSync(preload, 'process.on("SIGUSR2", () => void Promise.reject(new Error("planted")));');
  const { child, ended, junit } = await waitingForPlan(t, ["--require", preload]);
  child.kill("SIGUSR2");
  assert.equal((await ended)[0], 70);
  assertShows(junit(), `<error message="${bugText("Error: planted", [])}"`);
});

test("an uncaught error of the bundled command is redacted", async () => {
  const sabotage = 'process.stdout.write = () => process.nextTick(() => { throw new Error("db://me:pw@db"); });';
  const preload = join(place.folder, "uncaught.cjs");
  writeFileSync(preload, sabotage);
  const { code, stderr } = await new Faultline(["kinds"], ["--require", preload]).ended;
  assert.equal(code, 70);
  assert.ok(stderr.startsWith(bugText("Error: db://me:_REDACTED_@db", [])), stderr);
});

test("an unhandled rejection in a plugin is redacted, and not reported as faultline's bug", async () => {
  const plugin = join(place.folder, "stray.mjs");
  writeFileSync(
    plugin,
    'Promise.reject(new Error("planted db://me:pw@db")); await new Promise((end) => setTimeout(end, 60_000));',
  );
  const { code, stderr } = await faultline("kinds", "--plugin", plugin);
  assert.equal(code, 70);
  assert.ok(stderr.startsWith(bugText("Error: planted db://me:_REDACTED_@db", ["--plugin"])), stderr);
});

test("an output that cannot be written is rejected before anything starts", async () => {
  const { code, stderr } = await faultline(
    "run",
    "short",
    "--out",
    place.reports,
    "--junit",
    join(place.plan, "x.xml"),
  );
  assert.equal(code, 64);
  assert.match(stderr, /^.*x\.xml: .+\n$/);
});
