/** Reports whatever makes a build fail as one line. */
import { stripVTControlCharacters } from "node:util";
import { CommandFailure } from "../host/exec.ts";
import { isSystemError } from "../model/exit.ts";
import { TargetError } from "./target.ts";

/** The first error of Go, tsc, esbuild or Node. Their last line is only a count, a detail or a stack frame. */
const PROGRAM_ERROR = /^\S+\.go:\d+:.*|inconsistent vendoring|^panic: .*|^.*\berror TS\d+:.*|\[ERROR\].*|^\w*Error\b.*/;
/** npm prints its error's fields first, then the cause, which it may wrap, and then its help and its log's path. */
const NPM_ERROR =
  /^npm (?:error|ERR!) (?!(?:code|syscall|errno|path) )\S.*(?:\nnpm (?:error|ERR!) (?!A complete log)\S.*){0,2}/;
const FIRST_ERROR = new RegExp(`${PROGRAM_ERROR.source}|${NPM_ERROR.source}`, "m");

/** The first error in the output of a build, as one line without colours. Null if none is recognized. */
export function firstErrorIn(output: string): string | null {
  const [first] = FIRST_ERROR.exec(stripVTControlCharacters(output)) ?? [];
  return first?.replace(/\nnpm \S+/g, "") ?? null;
}

/** Awaits `build`. Rejects with `TargetError`, or with the signal's reason. */
export async function withBuildErrors<Result>(build: Promise<Result>, signal: AbortSignal): Promise<Result> {
  try {
    return await build;
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof CommandFailure) {
      const first = firstErrorIn(`${error.stderr}\n${error.stdout}`);
      throw new TargetError(first === null ? error.message : `the build failed: ${first}`);
    }
    // A failed system call means that the cache is not writable.
    if (isSystemError(error)) throw new TargetError(`${error.message}; set XDG_CACHE_HOME to a writable folder`);
    throw error;
  }
}
