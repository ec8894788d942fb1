/** Runs faultline in a child process, and collects its exit code, JSON result and progress. */

import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Comparison } from "../../bench/compare/comparison.ts";
import type { TargetConformance } from "../../conformance/conformance.ts";
import { watchSilence } from "../../host/silence.ts";
import { watchChild } from "../../host/watchdog.ts";
import type { BuildIdentity, TestedStore } from "../../model/build.ts";
import type { StopSignal } from "../../model/events.ts";
import { EXIT, SIGNAL_EXITS } from "../../model/exit.ts";
import type { Failure } from "../../model/failure.ts";
import type { Metric } from "../../model/metric.ts";
import type { Outcome } from "../../model/outcome.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { TrialProblem } from "../../reproduce/trials/problems.ts";
import type { Interruption } from "../../run/hooks.ts";

/** What `faultline run --json` prints. */
export interface RunReport {
  readonly samples: Samples;
  readonly verdict: Verdict;
  readonly figures: readonly Metric[];
}

/** What a suite reads of the output of `faultline hunt --json`. */
export interface HuntReport {
  readonly outcome: Outcome;
  readonly stores?: readonly TestedStore[];
  readonly kinds: readonly { readonly cause: TrialProblem }[];
  readonly groups: readonly {
    readonly cause: string;
    readonly symptoms: readonly { readonly failure: Failure; readonly isWaived: boolean; readonly folder: string }[];
  }[];
}

/** What a suite reads of the output of `faultline conformance --json`. */
export interface ConformanceReport {
  readonly outcome: Outcome;
  readonly report: string | null;
  readonly targets: readonly TargetConformance[];
}

/** What a suite reads of the output of `faultline sim --seeds --json`. */
export interface SimulationReport {
  readonly outcome: Outcome;
  readonly base: number;
  readonly seeds: number;
  readonly plannedSeeds: number;
  readonly build?: BuildIdentity;
  readonly failures: readonly { readonly repeat: string }[];
}

/** What any command prints with `--json` when it ends without a result. */
interface ErrorReport {
  readonly outcome: Outcome;
}

export type ChildReport = RunReport | Comparison | HuntReport | ConformanceReport | SimulationReport | ErrorReport;

interface ChildOptions {
  /** Node, its flags, and faultline's main file. */
  readonly program: readonly [string, ...string[]];
  readonly args: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  readonly interruption: Interruption;
  /** After this time the child gets SIGTERM, and a minute later SIGKILL. Null if `silenceMs` is the only limit. */
  readonly timeoutMs: number | null;
  /** The child is killed if it prints no line to standard error for this long. Default: it may be silent. */
  readonly silenceMs?: number;
  /** Receives each line of the child's standard error: its progress, without the time, or else an error. */
  readonly onLine: (line: string, isProgress: boolean) => void;
}

export interface ChildEnd {
  readonly exitCode: number;
  /** The JSON that the child printed, or null if it printed none. */
  readonly report: ChildReport | null;
  /** The child's first error line, or the reason why it died. Explains a missing `report`. */
  readonly error: string;
  /** What the child printed to standard output before its JSON, such as a trace. Absent if there was nothing. */
  readonly preamble?: string;
  /** Set if it was killed because of `silenceMs`. */
  readonly wasSilent?: true;
}

const GRACE_MS = 60_000;
/** How long a child may take to exit after its result, and its pipes to close after its exit. */
const EXIT_TIMEOUT_MS = 5000;
/** Matches the timestamp that `Progress` puts before each progress line. */
const CLOCK = /^\s*(\d+\.\ds|setup) /;
const ERROR_MAX_LENGTH = 500;

/**
 * Runs faultline in a child process, so that no run inherits the heap, JIT state or sockets of earlier runs, which
 * would make its metrics depend on its position. A run that exhausts its memory does not end the suite.
 *
 * A command prints its result last, after it has stored it. A child that then does not exit is killed, and the result
 * counts with the exit code that it states.
 */
export async function runChild(options: ChildOptions): Promise<ChildEnd> {
  const { program, args, environment, interruption, onLine } = options;
  const [command, ...first] = program;
  const child = spawn(command, [...first, ...args, "--json"], {
    stdio: ["ignore", "pipe", "pipe"],
    // Only the suite writes GitHub annotations.
    env: { ...environment, GITHUB_ACTIONS: "", NO_COLOR: "1" },
  });
  watchChild(child, "process");
  const forward = (): void => void child.kill(interruption.by ?? "SIGTERM");
  interruption.signal.addEventListener("abort", forward);
  void interruption.again.then(forward);
  const limits = limitTime(child, options);
  let error = "";
  const lines = createInterface({ input: child.stderr });
  lines.on("line", (line) => {
    if (!CLOCK.test(line) && line.trim() !== "" && error === "") error = line.slice(0, ERROR_MAX_LENGTH);
    limits.heard();
    onLine(line.replace(CLOCK, ""), CLOCK.test(line));
  });
  let isKilledAfterResult = false;
  const abandon = (): void => {
    isKilledAfterResult = child.kill("SIGKILL");
    if (isKilledAfterResult) onLine("killed the process, which did not exit after its result", true);
    // A process that the child has started may hold the pipes open.
    child.stdout.destroy();
    child.stderr.destroy();
  };
  let exiting: NodeJS.Timeout | undefined;
  const expectEnd = (): void => {
    limits.end();
    // After a stall of the host, timers fire first. The immediate lets waiting output and an exit be seen before.
    exiting ??= setTimeout(() => setImmediate(abandon), EXIT_TIMEOUT_MS);
  };
  child.on("exit", expectEnd);
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => {
    output += chunk;
    if (chunk.trimEnd().endsWith("}") && statedExitCode(reportIn(output)) !== undefined) expectEnd();
  });
  try {
    const exitCode = await new Promise<number>((resolve) => {
      child.on("error", ({ message }) => {
        error = message;
        resolve(EXIT.environment);
      });
      child.on("close", (code, signal) => {
        if (signal !== null && error === "" && !isKilledAfterResult) error = `killed by ${signal}`;
        // A child that was signalled before it installed its handlers gets the exit code that they would have used.
        resolve(code ?? SIGNAL_EXITS[signal as StopSignal] ?? EXIT.bug);
      });
    });
    const report = reportIn(output);
    const stated = isKilledAfterResult ? statedExitCode(report) : undefined;
    const preamble = preambleOf(output);
    const extras = { ...(preamble !== "" && { preamble }), ...(limits.wasSilent() && { wasSilent: true as const }) };
    return { exitCode: stated ?? exitCode, report, error, ...extras };
  } finally {
    limits.end();
    clearTimeout(exiting);
    interruption.signal.removeEventListener("abort", forward);
  }
}

/** Enforces `timeoutMs` and `silenceMs` until `end` is called. */
function limitTime(child: ChildProcess, { timeoutMs, silenceMs }: ChildOptions) {
  const killAfter = (ms: number, signal: NodeJS.Signals): NodeJS.Timeout => setTimeout(() => child.kill(signal), ms);
  const timers =
    timeoutMs === null ? [] : [killAfter(timeoutMs, "SIGTERM"), killAfter(timeoutMs + GRACE_MS, "SIGKILL")];
  let wasSilent = false;
  const onSilent = (): void => {
    wasSilent = child.kill("SIGKILL");
  };
  const silence = silenceMs === undefined ? null : watchSilence(silenceMs, onSilent);
  return {
    heard: (): void => silence?.heard(),
    wasSilent: (): boolean => wasSilent,
    end(): void {
      for (const timer of timers) clearTimeout(timer);
      silence?.end();
    },
  };
}

/** The JSON is indented, so only its first line is a lone brace. */
function preambleOf(output: string): string {
  return output.slice(0, Math.max(0, output.lastIndexOf("\n{\n")));
}

/** The exit code that the child was about to end with. Every command adds its `outcome` to its JSON. */
function statedExitCode(report: ChildEnd["report"]): number | undefined {
  return (report as Partial<ErrorReport> | null)?.outcome?.exitCode;
}

/** Parses the child's JSON output. Returns null if it is missing or truncated. */
function reportIn(output: string): ChildEnd["report"] {
  try {
    return JSON.parse(output.slice(preambleOf(output).length));
  } catch {
    return null;
  }
}
