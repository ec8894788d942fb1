/** Finds external programs, and runs short-lived ones with a timeout. */

import { spawn } from "node:child_process";
import { accessSync, constants, statSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import { withTimeout } from "../../base/with-timeout.ts";
import { killGroup } from "./pid.ts";
import { watchChild } from "./watchdog.ts";

const OUTPUT_KEPT_CHARACTERS = 64 * 1024;

export interface CommandOptions {
  readonly environment: NodeJS.ProcessEnv;
  readonly folder?: string;
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  /** How much of the end of stdout is kept. Default: 65,536. */
  readonly keptCharacters?: number;
}

/** A command failed. The message is one line with the command, how it ended, and the last line of its stderr. */
export class CommandFailure extends Error {
  override readonly name = "CommandFailure";
  /** The end of the command's stderr. */
  readonly stderr: string;
  /** The end of its stdout. */
  readonly stdout: string;
  /** The signal that ended it, if any. */
  readonly signal: string | null;
  constructor(message: string, stderr = "", stdout = "", signal: string | null = null) {
    super(message);
    this.stderr = stderr;
    this.stdout = stdout;
    this.signal = signal;
  }
}

/**
 * Runs a command to completion and resolves with its stdout, or with null if the program does not exist or is not
 * executable. Rejects with `CommandFailure`. An abort or a timeout kills its whole process group.
 */
export async function runCommand(command: readonly string[], options: CommandOptions): Promise<string | null> {
  const [program = "", ...args] = command;
  const ends = withTimeout(options.signal, options.timeoutMs);
  ends.throwIfAborted();
  // A separate process group lets us kill its children too, and keeps Ctrl-C from reaching it directly.
  const child = spawn(program, args, {
    cwd: options.folder,
    env: options.environment,
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
  });
  watchChild(child, "tree");
  const output = collect(child.stdout, options.keptCharacters);
  const errors = collect(child.stderr);
  const end = (): void => {
    if (child.pid !== undefined) killGroup(child.pid);
  };
  ends.addEventListener("abort", end);
  try {
    const outcome = await new Promise<NodeJS.ErrnoException | number | string>((resolve) => {
      child.once("error", resolve);
      child.once("close", (code, signal) => resolve(signal ?? code ?? 0));
    });
    if (outcome === 0) return output();
    if (typeof outcome === "object") {
      if (outcome.code === "ENOENT" || outcome.code === "EACCES") return null;
      throw new CommandFailure(`${command.join(" ")}: ${outcome.message}`);
    }
    const why = options.signal.aborted ? "was interrupted" : ends.aborted ? "timed out" : `exited with ${outcome}`;
    throw new CommandFailure(
      `${command.join(" ")} ${why}: ${lastLine(errors()) || "no output"}`,
      errors(),
      output(),
      child.signalCode,
    );
  } finally {
    ends.removeEventListener("abort", end);
  }
}

/** Keeps the end of a stream's output. */
function collect(stream: NodeJS.ReadableStream, keptCharacters = OUTPUT_KEPT_CHARACTERS): () => string {
  let text = "";
  stream.setEncoding("utf8");
  stream.on("data", (part: string) => {
    text = (text + part).slice(-keptCharacters);
  });
  return () => text;
}

function lastLine(text: string): string {
  return text.trimEnd().split("\n").at(-1)?.trim() ?? "";
}

/** The absolute path of the executable `name` on the PATH, or null if it is not found. */
export function onPath(name: string, environment: NodeJS.ProcessEnv): string | null {
  const folders = (environment["PATH"] ?? "").split(delimiter).filter((folder) => folder !== "");
  return programIn(folders, name);
}

/** The absolute path of the executable `name` in the first of `folders` that has it, or null. */
export function programIn(folders: readonly string[], name: string): string | null {
  return folders.map((folder) => resolve(folder, name)).find(isProgram) ?? null;
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
