/**
 * Ends the process of a program without Node's teardown, which can deadlock: it waits for V8's background threads,
 * while one of them waits for the main thread to collect garbage (nodejs/node#54918). Node also waits for them when the
 * event loop runs empty, before any listener is called, so every program ends through this module.
 *
 * The library must not use this module, because the process belongs to the application. The module is on the path of
 * every start, so it imports nothing.
 */
import type Koffi from "koffi";

const fs = process.getBuiltinModule("node:fs");

/** How long a program that has finished waits for a reader of its standard error that takes nothing. */
const STDERR_STALL_TIMEOUT_MS = 10_000;
const RETRY_INTERVAL_MS = 10;
export const SIGNAL_EXITS = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;
/** The commands of fcntl, which are the same on Linux, macOS and the BSDs. */
const F_GETFL = 3;
const F_SETFL = 4;
/** The options of Node and V8 whose profile, trace or log is completed by the teardown, and those of the debugger. */
const NEEDS_TEARDOWN = /(?:^|[\s"])--(?:(?:cpu|heap|perf)[-_]|prof|log|inspect|trace[-_](?:event|exit)|\S*coverage)/;

/** `process.exit` calls `reallyExit` after the last `exit` listener. */
const internals = process as unknown as { reallyExit(code: number): void };
let isTeardownSkipped = false;

/** Makes every later `process.exit`, also that of a plugin, skip the teardown if it can. */
export function skipTeardownAtExit(): void {
  if (isTeardownSkipped) return;
  isTeardownSkipped = true;
  const exitWithTeardown = internals.reallyExit.bind(process);
  internals.reallyExit = (code) => {
    try {
      if (!needsTeardown()) exitThroughLibc(code);
    } catch {
      // koffi is optional, and cannot be loaded by a process that has run out of file descriptors.
    }
    exitWithTeardown(code);
  };
}

/**
 * Ends a program that has finished, once its output has been written. The reader of standard output may take any time,
 * as a pager does. A signal ends the wait, and replaces the exit code 0 because the output is incomplete.
 */
export async function exitAfterOutput(code: number = Number(process.exitCode ?? 0)): Promise<never> {
  // A stream reports a failed write in a later tick.
  await new Promise((resolve) => process.nextTick(resolve));
  const { stdout, stderr } = process;
  if (stdout.writableLength + stderr.writableLength > 0) {
    for (const [signal, signalExit] of Object.entries(SIGNAL_EXITS))
      process.on(signal, () => exitNow(code || signalExit));
    await flushed(stdout);
    await flushed(stderr, STDERR_STALL_TIMEOUT_MS);
  }
  return exitNow(code);
}

/**
 * Ends a program that must not run any further. `message` goes to standard error, and the `exit` listeners run, but
 * output that is still queued for a full pipe is lost.
 */
export function exitNow(code: number, message?: string): never {
  if (message !== undefined) writeErrorSync(`${message}\n`);
  skipTeardownAtExit();
  process.exit(code);
}

/** Resolves when the stream's queue is empty, the stream has failed, or its reader has stalled for the timeout. */
function flushed(stream: NodeJS.WriteStream, stallTimeoutMs?: number): Promise<void> {
  return new Promise((resolve) => {
    if (stream.writableLength === 0) return resolve();
    // Only pipes and sockets have a queue. Their timeout starts anew whenever a write makes progress.
    if (stallTimeoutMs !== undefined) stream.setTimeout(stallTimeoutMs, resolve);
    stream.write("", () => resolve());
  });
}

/** Waits for room in a full pipe without running the event loop. */
function writeErrorSync(text: string): void {
  let rest = Buffer.from(text);
  for (let stalledMs = 0; rest.length > 0 && stalledMs < STDERR_STALL_TIMEOUT_MS;) {
    try {
      rest = rest.subarray(fs.writeSync(process.stderr.fd, rest));
      stalledMs = 0;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") return;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_INTERVAL_MS);
      stalledMs += RETRY_INTERVAL_MS;
    }
  }
}

function needsTeardown(): boolean {
  const { NODE_OPTIONS = "", NODE_V8_COVERAGE = "" } = process.env;
  return NODE_V8_COVERAGE !== "" || [NODE_OPTIONS, ...process.execArgv].some((text) => NEEDS_TEARDOWN.test(text));
}

/** Does the parts of the teardown that other processes depend on, and calls `_exit`. Throws if koffi cannot. */
function exitThroughLibc(code: number): void {
  const modules = process.getBuiltinModule("node:module");
  // koffi is loaded only now, so that it costs a program neither time at its start nor memory.
  const symbols = (modules.createRequire(import.meta.url)("koffi") as typeof Koffi).load(null);
  const fcntl = symbols.func("int fcntl(int fd, int command, ...)");
  const resetTerminal = symbols.func("int uv_tty_reset_mode()");
  const exit = symbols.func("void _exit(int code)");
  // The teardown writes the cache that NODE_COMPILE_CACHE asks for.
  (modules as { flushCompileCache?(): void }).flushCompileCache?.();
  resetTerminal();
  // Node makes its pipes non-blocking. The next command on the same pipe shares that mode, and would fail with EAGAIN.
  for (const descriptor of [0, 1, 2]) {
    const flags = fcntl(descriptor, F_GETFL) as number;
    if (flags >= 0) fcntl(descriptor, F_SETFL, "int", flags & ~fs.constants.O_NONBLOCK);
  }
  exit(code);
}
