import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { StopSignal } from "../../model/events.ts";
import { EXIT, SIGNAL_EXITS } from "../../model/exit.ts";
import type { Metric } from "../../model/metric.ts";
import type { Outcome } from "../../model/outcome.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { Interruption } from "../../run/hooks.ts";
import type { Comparison } from "../compare/comparison.ts";

/** What `faultline run --json` prints. */
export interface RunReport {
  readonly samples: Samples;
  readonly verdict: Verdict;
  readonly figures: readonly Metric[];
}

/** What any command prints with `--json` when it ends without a result. */
export interface ErrorReport {
  readonly outcome: Outcome;
}

export interface ChildOptions {
  /** Node, its flags, and faultline's main file. */
  readonly program: readonly [string, ...string[]];
  readonly words: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  readonly interruption: Interruption;
  /** After this it is told to stop, and a minute later it is ended. */
  readonly limitMs: number;
  /** Each line of its progress, as it comes. */
  readonly onLine: (line: string) => void;
}

export interface ChildEnd {
  readonly exitCode: number;
  /** Null: it ended without. */
  readonly report: RunReport | Comparison | ErrorReport | null;
  /** What it said first that was no progress, or why it said nothing; for one without a report. */
  readonly error: string;
}

const GRACE_MS = 60_000;
/** Of `Progress`: what was said with a time before it. */
const CLOCK = /^\s*\d+\.\ds /;
const ERROR_MAX_LENGTH = 500;

/**
 * One run of faultline in a process of its own. A night has hundreds: so no run begins with the memory, the compiled code or the open
 * sockets of those before it, whose figures would then depend on their place in the night, and one that runs out of memory ends alone.
 */
export async function runChild(options: ChildOptions): Promise<ChildEnd> {
  const { program, words, environment, interruption, limitMs, onLine } = options;
  const [command, ...first] = program;
  const child = spawn(command, [...first, ...words, "--json"], {
    stdio: ["ignore", "pipe", "pipe"],
    // Annotations are the suite's business.
    env: { ...environment, GITHUB_ACTIONS: "", NO_COLOR: "1" },
  });
  const forward = (): void => void child.kill(interruption.by ?? "SIGTERM");
  interruption.signal.addEventListener("abort", forward);
  void interruption.again.then(forward);
  const stop = setTimeout(() => child.kill("SIGTERM"), limitMs);
  const end = setTimeout(() => child.kill("SIGKILL"), limitMs + GRACE_MS);
  let error = "";
  const lines = createInterface({ input: child.stderr });
  lines.on("line", (line) => {
    if (!CLOCK.test(line) && line.trim() !== "" && error === "") error = line.slice(0, ERROR_MAX_LENGTH);
    onLine(line.replace(CLOCK, ""));
  });
  try {
    const ended = new Promise<number>((resolve) => {
      child.on("error", ({ message }) => {
        error = message;
        resolve(EXIT.environment);
      });
      child.on("close", (code, signal) => {
        if (signal !== null && error === "") error = `it was ended by ${signal}`;
        // One that was stopped before it could listen is like one that ended itself then.
        resolve(code ?? SIGNAL_EXITS[signal as StopSignal] ?? EXIT.bug);
      });
    });
    const [exitCode, output] = await Promise.all([ended, text(child.stdout)]);
    return { exitCode, report: reportIn(output), error };
  } finally {
    clearTimeout(stop);
    clearTimeout(end);
    interruption.signal.removeEventListener("abort", forward);
  }
}

/** Null also where it was ended while it wrote. */
function reportIn(output: string): ChildEnd["report"] {
  try {
    return JSON.parse(output);
  } catch {
    return null;
  }
}
