/** test/run.ts on files that hang: deadlines, and processes that outlive their tests. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hasExited } from "../../src/harness/host/pid.ts";
import { PASSES, run } from "./project.ts";

const LINUX = { skip: process.platform !== "linux" && "needs Linux" };

/**
 * Replaces the runner's long timers. The current deadline is printed, and passes when a test file sends SIGUSR2. The
 * waits of these lengths are cut short: by default those for an exit and after SIGTERM.
 */
function fastClock(shortened = [10_000, 8000]) {
  const preload = `if (process.argv[1].endsWith("run.js")) {
    const { setTimeout } = globalThis;
    let expire;
    process.on("SIGUSR2", () => expire());
    globalThis.setTimeout = (callback, ms) => {
      if (ms >= 60000) { expire = callback; console.log("deadline: " + Math.round(ms / 60000)); }
      return setTimeout(callback, [${shortened}].includes(ms) ? 50 : ms);
    };
  }`;
  return { NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(preload).replaceAll("'", "%27")}` };
}
/** Also cuts short the wait for the list of handles, which a blocked process never sends. */
const BLOCKED_CLOCK = fastClock([10_000, 8000, 5000]);

const EXPIRE = 'process.kill(process.ppid, "SIGUSR2");';
const LISTEN = `import net from "node:net";
  await new Promise((resolve) => net.createServer().listen(0, "127.0.0.1", resolve));`;
const INTERVAL = "setInterval(() => {}, 10);";
const BLOCK = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);";
const IN_TURN = ["integration", "--test-concurrency=1"];

test("a file that exceeds its deadline fails with its handles, and the other files of its process run", () => {
  const hangs = `test("waits", () => new Promise(() => { ${INTERVAL} setImmediate(() => { ${EXPIRE} }); }));`;
  const { status, stdout, failed, totals } = run({ a: PASSES, b: hangs, c: PASSES }, ["unit"], fastClock());
  assert.deepEqual([status, failed, totals], [1, ["b"], "2 passed, 1 failed, 0 skipped"], stdout);
  assert.match(stdout, /exceeded its deadline of 5 min.*\n.* begun: waits\n {2}open handles: Timeout$/m);
});

test("a blocked file fails with its child processes, which are ended even if they ignore SIGTERM", LINUX, () => {
  const blocked = `process.on("SIGTERM", () => {});
    const script = "trap '' TERM; (sleep 600 & echo orphan $! >&2); kill -USR2 " + process.ppid + "; sleep 601";
    test("blocks", () => execFileSync("sh", ["-c", script], { stdio: "inherit" }));`;
  const files = { "a.integration": blocked, "b.integration": PASSES };
  const { stdout, failed, totals } = run(files, IN_TURN, BLOCKED_CLOCK);
  assert.deepEqual([failed, totals], [["a.integration"], "1 passed, 1 failed, 0 skipped"], stdout);
  assert.match(stdout, /the event loop is blocked.*process \d+: sh -c trap/s);
  const pids = [...stdout.matchAll(/^ {2}(?:process|orphan) (\d+)/gm)].map(([, pid]) => Number(pid));
  assert.ok(pids.length >= 3 && pids.every(hasExited), stdout);
});

test("a file that has finished but leaves something open passes with a warning", () => {
  const files = { a: INTERVAL + PASSES, b: PASSES, "c.integration": LISTEN + PASSES };
  const { status, stdout, totals } = run(files, ["test"], fastClock());
  assert.deepEqual([status, totals], [0, "3 passed, 0 failed, 0 skipped"], stdout);
  assert.match(stdout, /^warning: test\/b\.test\.ts had not ended .* from test\/a\.test\.ts on\n.*: Timeout$/m);
  assert.match(stdout, /^warning: test\/c\.integration.*\n {2}open handles: Server on 127\.0\.0\.1:\d+$/m);
});

test("a file that is still loading when its last test ends does not wait for its deadline", () => {
  const loads = `await test("passes", () => {}); await new Promise((resolve) => setTimeout(resolve, 100));`;
  const { status, stdout } = run({ "a.integration": LISTEN + loads }, ["integration"], fastClock());
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^warning: test\/a\.integration\.test\.ts had not ended/m);
});

test("a file that hangs in its exit passes with a warning, unless its exit code is a failure", () => {
  const hangs = `${PASSES} process.on("exit", () => { ${BLOCK} });`;
  const files = {
    "a.integration": hangs,
    "b.integration": `${hangs} process.exitCode = 3;`,
    "c.integration": `process.on("exit", () => process.removeAllListeners("SIGUSR2")); ${hangs}`,
  };
  const { stdout, failed } = run(files, ["integration"], BLOCKED_CLOCK);
  assert.deepEqual(failed, ["b.integration"], stdout);
  assert.equal(stdout.match(/^warning: test\/[ac]\.integration\.test\.ts had not ended/gm)?.length, 2, stdout);
});

test("a process that outlives its file and holds the output open is ended, with a warning", LINUX, () => {
  const leaves = 'test("leaves", () => { execFileSync("sh", ["-c", "sleep 600 &"], { stdio: "inherit" }); });';
  const { status, stdout } = run({ "a.integration": leaves }, ["integration"], fastClock());
  assert.equal(status, 0, stdout);
  assert.ok(hasExited(Number(/^warning: .*\n(?:.*\n)? {2}process (\d+): sleep 600$/m.exec(stdout)![1])));
});

test("leaving something open hides no failure, and no test or hook that is still to come", () => {
  // Longer than the shortened wait for an exit. An interval, unlike a timeout, does not count as pending work.
  const later = "new Promise((resolve) => setInterval(resolve, 500))";
  const fails = 'test("fails", () => assert.fail());';
  const cases = {
    failure: fails,
    "late-error": `test("leaks", () => { setTimeout(() => { throw new Error("late"); }, 500); });`,
    "late-rejection": `test("leaks", () => { setTimeout(() => Promise.reject(new Error("late")), 500); });`,
    "slow-test": `${PASSES} test("slow", async () => { await ${later}; assert.fail(); });`,
    "slow-load": `${PASSES} await ${later}; ${fails}`,
    "slow-hook": `${PASSES} after(async () => { await ${later}; process.exitCode = 1; });`,
    "late-test": `${PASSES} setTimeout(() => test("late", async () => { await ${later}; process.exit(0); }), 500);`,
  };
  const files = Object.entries(cases).map(([name, text]) => [`${name}.integration`, LISTEN + text]);
  const { stdout, failed } = run(Object.fromEntries(files), ["integration", "--test-concurrency=7"], fastClock());
  assert.deepEqual(failed.sort(), files.map(([name]) => name).sort(), stdout);
});

test("a file without any test or hook fails", () => {
  assert.deepEqual(run({ a: "" }).failed, ["a"]);
});

test("the deadline grows with the work that a file is given", () => {
  const files = { a: PASSES, "b.e2e": `import "./support/nightly.ts"; ${PASSES}` };
  const minutes = (args: string[], env = {}) =>
    run(files, args, { ...fastClock([]), ...env }).stdout.match(/(?<=^deadline: ).*/gm);
  assert.deepEqual(minutes(["unit", "e2e"]), ["5", "15"]);
  assert.deepEqual(minutes(["test"], { FAULTLINE_SEED: "7x3" }), ["30", "105"]);
});
