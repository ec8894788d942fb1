/** Reports whatever makes a build fail as one line. */
import { CommandFailure } from "../host/exec.ts";
import { isSystemError } from "../model/exit.ts";
import { TargetError } from "./target.ts";

/** The first error of Go, tsc, esbuild, Node or npm. Their last line is only a count, a detail or the path of a log. */
const FIRST_ERROR =
  /^\S+\.go:\d+:.*|inconsistent vendoring|^.*\berror TS\d+:.*|\[ERROR\].*|^\w*Error\b.*|^npm (?:error|ERR!) (?!code )\S.*/m;

/** Awaits `build`. Rejects with `TargetError`, or with the signal's reason. */
export async function withBuildErrors<Result>(build: Promise<Result>, signal: AbortSignal): Promise<Result> {
  try {
    return await build;
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof CommandFailure) {
      const [first] = FIRST_ERROR.exec(`${error.stderr}\n${error.stdout}`) ?? [];
      throw new TargetError(first === undefined ? error.message : `the build failed: ${first}`);
    }
    // A failed system call means that the cache is not writable.
    if (isSystemError(error)) throw new TargetError(`${error.message}; set XDG_CACHE_HOME to a writable folder`);
    throw error;
  }
}
