/** A suite's runs are child processes. However one of them ends, the suite gets a result and can continue. */
import assert from "node:assert/strict";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { StopSignal } from "../../../../src/harness/model/events.ts";
import { type ChildEnd, runChild } from "../../../../src/harness/suite/run/child.ts";
import { evidenceOfChild } from "../../../../src/harness/suite/run/run-once.ts";
import { temporaryFolder } from "../../../support/resources.ts";

const folder = temporaryFolder();

interface Options {
  readonly onLine?: (line: string, stop: (by: StopSignal) => void) => void;
  readonly timeoutMs?: number;
}

function endOf(program: string, { onLine = () => undefined, timeoutMs = 60_000 }: Options = {}): Promise<ChildEnd> {
  const file = join(mkdtempSync(join(folder, "child-")), "program.mjs");
  writeFileSync(file, program);
  const controller = new AbortController();
  let by: StopSignal | null = null;
  const stop = (signal: StopSignal): void => {
    by = signal;
    controller.abort();
  };
  return runChild({
    program: [process.execPath, file],
    args: ["run"],
    environment: process.env,
    interruption: {
      signal: controller.signal,
      get by() {
        return by;
      },
      again: new Promise(() => undefined),
    },
    timeoutMs,
    onLine: (line) => onLine(line, stop),
  });
}

test("the child's JSON is parsed, and its progress is passed on without timestamps", async () => {
  const lines: string[] = [];
  const program = `
    console.error("   0.1s launching");
    console.error("n1: no space left");
    console.error("see its log");
    console.log(JSON.stringify({ args: process.argv.slice(2) }));
    process.exitCode = 3;`;
  const end = await endOf(program, { onLine: (line) => lines.push(line) });
  assert.deepEqual(end, { exitCode: 3, report: { args: ["run", "--json"] }, error: "n1: no space left" });
  assert.deepEqual(lines, ["launching", "n1: no space left", "see its log"]);
});

test("a child that is killed while it prints its JSON has no report", async () => {
  const end = await endOf(`process.stdout.write('{"samples":', () => process.kill(process.pid, "SIGKILL"));`);
  assert.deepEqual(end, { exitCode: 70, report: null, error: "killed by SIGKILL" });
});

test("a child that is signalled before it installs its handlers counts as interrupted, not failed", async () => {
  const program = `console.error("  0.0s up"); setTimeout(() => {}, 60_000);`;
  const { exitCode } = await endOf(program, { onLine: (_, stop) => stop("SIGINT") });
  assert.equal(exitCode, 130);
});

test("a child that times out gets SIGTERM", async () => {
  const { exitCode, error } = await endOf("setTimeout(() => {}, 60_000);", { timeoutMs: 100 });
  assert.deepEqual([exitCode, error], [143, "killed by SIGTERM"]);
});

test("a child that hangs is killed after its result, but not before it, and leaves no pipe to wait for", async (t) => {
  const hang = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);";
  const report = { outcome: { status: "FAIL", exitCode: 2, reasons: [], notes: [] } };
  const result = JSON.stringify(JSON.stringify(report));
  const withHeir = `
    import { spawn } from "node:child_process";
    console.error("  0.0s " + spawn("sleep", ["600"], { stdio: "inherit" }).pid);
    process.exit(69);`;
  const [complete, partial, inherited] = await Promise.all([
    endOf(`console.log(${result}); ${hang}`),
    endOf(`console.log(${result}.slice(0, -1)); ${hang}`, { timeoutMs: 5500 }),
    endOf(withHeir, { onLine: (pid) => t.after(() => process.kill(Number(pid), "SIGKILL")) }),
  ]);
  assert.deepEqual(complete, { exitCode: 2, report, error: "" });
  assert.deepEqual(partial, { exitCode: 143, report: null, error: "killed by SIGTERM" });
  assert.deepEqual(inherited, { exitCode: 69, report: null, error: "" });
});

test("a missing program gives exit code 69 instead of a rejection", async () => {
  const interruption = { signal: new AbortController().signal, by: null, again: new Promise<never>(() => undefined) };
  const rest = { args: [], environment: process.env, interruption, timeoutMs: 60_000, onLine: () => undefined };
  const end = await runChild({ ...rest, program: [join(folder, "gone")] });
  assert.deepEqual([end.exitCode, end.report], [69, null]);
  assert.match(end.error, /ENOENT/);
});

test("an exit code without an outcome is never a pass, and never a missed threshold", () => {
  const kindsOf = (exitCode: number): readonly string[] =>
    evidenceOfChild({ exitCode, report: null, error: "" }).map(({ kind }) => kind);
  assert.deepEqual([0, 1, 2, 69, 134].flatMap(kindsOf), ["bug", "bug", "violation", "environment", "bug"]);
});
