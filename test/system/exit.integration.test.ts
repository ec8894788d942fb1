/** Every program ends with its exit code, its whole output and its cleanup, even if Node's teardown would hang. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  constants,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually, freePorts } from "../support/etcd-server.ts";
import { nightlyTest } from "../support/nightly.ts";
import { temporaryFolder } from "../support/resources.ts";

const built = (path) => fileURLToPath(new URL(`../../src/${path}.js`, import.meta.url));
const [FAULTLINE, ETCD, ETCDCTL] = ["main", "etcd/main", "etcdctl/main"].map(built);
const scratch = temporaryFolder();
let paths = 0;
const newPath = (suffix) => join(scratch, `${paths++}${suffix}`);

function newFifo() {
  const path = newPath(".fifo");
  execFileSync("mkfifo", [path]);
  return path;
}

/** Node's options that run `code` before the program. */
function preload(code) {
  const file = newPath(".cjs");
  writeFileSync(file, `const fs = require("node:fs");\n${code}`);
  return ["--require", file];
}

/** The teardown waits for libuv's threads as it does for V8's, and this one never returns from opening the FIFO. */
const STUCK_TEARDOWN = preload(`fs.open(${JSON.stringify(newFifo())}, "r", () => {});`);
const WITHOUT_KOFFI = preload(`
  const Module = require("node:module");
  const load = Module._load;
  Module._load = (name, ...rest) => load(name === "koffi" ? "koffi-is-not-installed" : name, ...rest);`);
/** Writes to descriptor 3 when the program has queued some output and continues to run, or is about to crash. */
const TELL_WHEN_QUEUED = preload(`
  const tell = () => fs.writeSync(3, "!");
  process.on("uncaughtExceptionMonitor", tell);
  for (const stream of [process.stdout, process.stderr]) {
    const write = stream.write;
    stream.write = (...args) => (setImmediate(tell), write.apply(stream, args));
  }`);
/** Prints a line if the program ends through Node's teardown. */
const TELL_TEARDOWN = preload(`
  const { reallyExit } = process;
  process.reallyExit = (code) => (fs.writeSync(1, "teardown\\n"), reallyExit(code));`);
const CRASH = preload(`process.on("newListener", (name) => {
  if (name === "unhandledRejection") process.nextTick(() => { throw new Error("seeded crash"); });
});`);

/** A process that hangs is killed, and then has no exit code. */
function start(args, { program = process.execPath, ...options } = {}) {
  const child = spawn(program, args, { cwd: scratch, timeout: 60_000, killSignal: "SIGKILL", ...options });
  const output = [child.stdout, child.stderr].map((stream) => (stream === null ? "" : text(stream)));
  const ended = Promise.all([once(child, "close"), ...output]);
  return { child, ended: ended.then(([[code], stdout, stderr]) => ({ code, stdout, stderr })) };
}

/** Starts a program whose `descriptor` is a full pipe, and resolves once it has output for that pipe. */
async function startWithFullPipe(t, args, descriptor) {
  const fifo = newFifo();
  const reader = openSync(fifo, constants.O_RDONLY | constants.O_NONBLOCK);
  const writer = openSync(fifo, constants.O_WRONLY | constants.O_NONBLOCK);
  assert.throws(() => {
    for (;;) writeSync(writer, Buffer.alloc(512));
  }, /EAGAIN/);
  const stdio = ["ignore", "pipe", "pipe", "pipe"].with(descriptor, writer);
  const { child, ended } = start([...TELL_WHEN_QUEUED, ...args], { stdio });
  closeSync(writer);
  await Promise.race([once(child.stdio[3], "data"), ended]);
  let socket = null;
  const open = () => (socket ??= new Socket({ fd: reader, writable: false }));
  t.after(() => open().destroy());
  return { child, ended, read: async () => (await text(open())).replaceAll("\0", ""), close: () => open().destroy() };
}

for (const [name, args, code, output] of [
  ["faultline --version", [FAULTLINE, "--version"], 0, /^\d+\.\d+\.\d+\n$/],
  ["faultline with a usage error", [FAULTLINE, "run", "--no-such-option"], 64, /unknown option/],
  ["faultline after a crash", [...CRASH, FAULTLINE, "plans"], 70, /seeded crash/],
  ["etcd-ts --version", [ETCD, "--version"], 0, /^etcd Version/],
  ["etcd-ts with a usage error", [ETCD, "--no-such-flag"], 64, /no-such-flag/],
  ["etcd-ts snapshot", [ETCD, "snapshot", "status", "missing.db"], 1, /missing\.db/],
  ["etcdctl-ts", [ETCDCTL, "version"], 0, /^etcdctl version/],
  ["the server with mutants", [built("mutants/main"), "no-such-mutant"], 64, /unknown mutant/],
  ["the embedded Toxiproxy", [built("toxiproxy/main"), "-version"], 0, /^toxiproxy-server version/],
])
  test(`${name} ends although Node's teardown would hang`, async () => {
    const ended = await start([...STUCK_TEARDOWN, ...args]).ended;
    assert.equal(ended.code, code, ended.stderr);
    assert.match(ended.stdout + ended.stderr, output);
  });

test("a member ends on SIGTERM although Node's teardown would hang", async (t) => {
  const [client, peer] = (await freePorts(t, 2)).map((port) => `http://127.0.0.1:${port}`);
  const urls = ["--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer];
  const { child, ended } = start([...STUCK_TEARDOWN, ETCD, "--data-dir", newPath(".etcd"), ...urls]);
  t.after(() => child.kill("SIGKILL"));
  const put = async () => (await start([ETCDCTL, "--endpoints", client, "put", "key", "value"]).ended).code === 0;
  await eventually(put, "the member to serve a write");
  child.kill("SIGTERM");
  assert.equal((await ended).code, 0);
});

test("a plugin's own process.exit ends faultline, after every exit listener", async () => {
  const plugin = newPath(".mjs");
  writeFileSync(
    plugin,
    `process.on("exit", (code) => console.log("first", code));
     process.on("exit", () => { console.log("second"); process.exitCode = 9; });
     process.exit(8);`,
  );
  const { code, stdout, stderr } = await start([...STUCK_TEARDOWN, FAULTLINE, "kinds", "--plugin", plugin]).ended;
  assert.deepEqual([code, stdout], [9, "first 8\nsecond\n"], stderr);
});

for (const [name, args, descriptor] of [
  ["faultline's help", [FAULTLINE, "--help"], 1],
  ["faultline's error message", [FAULTLINE, "run", "--no-such-option"], 2],
  ["the report of a crash", [...CRASH, FAULTLINE, "plans"], 2],
  ["etcd-ts's help", [ETCD, "--help"], 1],
  ["etcdctl-ts's help", [ETCDCTL, "--help"], 1],
])
  test(`${name} is complete in a slow pipe`, async (t) => {
    const { code, stdout, stderr } = await start(args).ended;
    const expected = descriptor === 1 ? stdout : stderr;
    assert.notEqual(expected, "");
    const { read, ended } = await startWithFullPipe(t, args, descriptor);
    assert.deepEqual([await read(), (await ended).code], [expected, code]);
  });

test("a signal or a closed pipe ends the wait for a slow reader", async (t) => {
  const signalled = await startWithFullPipe(t, [FAULTLINE, "--help"], 1);
  signalled.child.kill("SIGTERM");
  assert.equal((await signalled.ended).code, 143);
  const closed = await startWithFullPipe(t, [FAULTLINE, "--help"], 1);
  closed.close();
  assert.deepEqual(await closed.ended, { code: 0, stdout: "", stderr: "" });
});

nightlyTest("faultline ends if its standard error is never read", async (t) => {
  const codeOf = async (...args) => (await (await startWithFullPipe(t, args, 2)).ended).code;
  const codes = [codeOf(FAULTLINE, "run", "--no-such-option"), codeOf(...CRASH, FAULTLINE, "plans")];
  assert.deepEqual(await Promise.all(codes), [64, 70]);
});

test("the next commands on the same pipes find them in blocking mode", async () => {
  const bytes = 4 * 1024 * 1024;
  // Each block is larger than a pipe's buffer, so a non-blocking write fails.
  const fill = `dd if=/dev/zero bs=${bytes} count=1`;
  const script = `set -e; "$@"; ${fill} 2>/dev/null; ${fill} >&2 2>/dev/null`;
  const args = ["-c", script, "sh", process.execPath, FAULTLINE, "--version"];
  const { code, stdout, stderr } = await start(args, { program: "sh" }).ended;
  const zeros = (output) => output.length - output.replaceAll("\0", "").length;
  assert.deepEqual([code, zeros(stdout), zeros(stderr)], [0, bytes, bytes]);
});

test("without koffi, a program ends through Node, with the same code and output", async () => {
  for (const args of [
    [FAULTLINE, "run", "--no-such-option"],
    [ETCD, "--version"],
  ]) {
    const usual = await start([...TELL_TEARDOWN, ...args]).ended;
    const without = await start([...TELL_TEARDOWN, ...WITHOUT_KOFFI, ...args]).ended;
    assert.deepEqual(without, { ...usual, stdout: `${usual.stdout}teardown\n` });
  }
});

for (const [options, variables, file] of [
  [["--cpu-prof"], {}, /\.cpuprofile$/],
  [["--heap_prof"], {}, /\.heapprofile$/],
  [[], { NODE_V8_COVERAGE: "." }, /^coverage-.*\.json$/],
  [[], { NODE_OPTIONS: "--no-warnings --trace-event-categories node" }, /^node_trace.*\.log$/],
  [["--prof"], {}, /v8\.log$/],
])
  test(`Node completes the file of ${[...options, ...Object.keys(variables)]}`, async () => {
    const cwd = mkdtempSync(join(scratch, "profile-"));
    const { code, stdout } = await start([...TELL_TEARDOWN, ...options, FAULTLINE, "--version"], {
      cwd,
      env: { ...process.env, ...variables },
    }).ended;
    assert.deepEqual([code, stdout.split("\n").at(-2)], [0, "teardown"]);
    const name = readdirSync(cwd).find((each) => file.test(each)) ?? assert.fail("no file was written");
    const content = readFileSync(join(cwd, name), "utf8");
    if (options.includes("--prof")) assert.match(content, /^tick,/m);
    else JSON.parse(content);
  });

test("the library leaves an application's exit to Node", async () => {
  const program = `
    await import(${JSON.stringify(built("index"))});
    process.exit(5);`;
  const { code, stdout } = await start([...TELL_TEARDOWN, "--input-type=module", "--eval", program]).ended;
  assert.deepEqual([code, stdout], [5, "teardown\n"]);
});
