/** The test programs of .ci/run and .ci/nightly end with their code and output, even if Node's teardown hangs. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../support/resources.ts";
import { PASSES, run } from "./project.ts";

const folder = temporaryFolder();
const fifo = join(folder, "fifo");
execFileSync("mkfifo", [fifo]);

/** The teardown waits for every worker thread. This one reads the FIFO in one call, which has begun once it is open. */
const STUCK_TEARDOWN = `
  import { open } from "node:fs/promises";
  import { Worker } from "node:worker_threads";
  const code = 'require("node:fs").readFileSync(${JSON.stringify(fifo)}, "utf8")';
  new Worker(code, { eval: true, execArgv: [] }).unref();
  globalThis.writer = await open(${JSON.stringify(fifo)}, "w");`;

/** Runs the text as a step does. A program that hangs is killed, and then has no exit code. */
function script(text: string, ...args: string[]) {
  const file = join(folder, "program.js");
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  writeFileSync(file, STUCK_TEARDOWN + text);
  const command = '. .ci/setup; node() { exec node "$@"; }; script "$@"';
  const name = relative("dist/test", file).replace(/\.js$/, "");
  const env = { PATH: process.env["PATH"], HOME: folder };
  const options = { env, encoding: "utf8", timeout: 60_000, killSignal: "SIGKILL", maxBuffer: 1e7 } as const;
  return spawnSync("bash", ["--norc", "-c", command, "step", name, ...args], options);
}

test("a program ends with its exit code and its whole output", () => {
  const { status, stdout, stderr } = script("console.log(process.argv[2].repeat(1e6)); process.exitCode = 3;", "x");
  assert.deepEqual([status, stdout.length], [3, 1e6 + 1], stderr);
  assert.equal(script("process.exit(4);").status, 4);
});

test("a name that is no program's is refused in one line", () => {
  const { status, stderr } = spawnSync(process.execPath, ["dist/test/support/runner/program-main.js", "system"], {
    encoding: "utf8",
  });
  assert.equal(status, 64);
  assert.match(stderr, /^there is no program "system": .*\n$/);
});

test("a failure in work that a program has not awaited still counts", () => {
  assert.equal(script("setTimeout(() => { process.exitCode = 5; }, 200);").status, 5);
});

test("a program with tests ends after the last one, with its totals", () => {
  const tests = `import { test } from "node:test"; import { pbkdf2 } from "node:crypto"; ${PASSES}`;
  // Work in libuv's threads is not among the open handles.
  const late = 'test("late", (t, done) => { pbkdf2("", "", 3e5, 32, "sha256", () => done(new Error("seeded"))); });';
  const failed = script(tests + late);
  assert.equal(failed.status, 1, failed.stdout);
  assert.match(failed.stdout, /seeded/);
  assert.match(failed.stdout, /pass 1\n. fail 1$/m);
  assert.equal(script(tests).status, 0);
});

test("test/run.ts ends although Node's teardown would hang", () => {
  const preload = join(folder, "preload.mjs");
  writeFileSync(preload, STUCK_TEARDOWN);
  const options = ["--import", preload];
  assert.equal(run({ a: PASSES }, ["unit"], {}, options).status, 0);
  assert.equal(run({ a: PASSES }, ["no-such-tier"], {}, options).status, 64);
});

test("the scripts start every other test program through program-main", () => {
  const scripts = readdirSync(".ci", { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const lines = scripts.flatMap(({ parentPath, name }) => readFileSync(join(parentPath, name), "utf8").split("\n"));
  const starts = lines.filter((line) => /\bnode .*dist\/test\/(?!run\.js)/.test(line));
  assert.deepEqual(
    starts.filter((line) => !/program[-_]main|^text_of_/.test(line)),
    [],
  );
});
