/** Repeats a fetch from the network after a failure that may pass, so that one bad response does not cost a run. */
import pRetry from "p-retry";
import { nodeClock } from "../../env/node/clock.ts";
import { pause } from "../../env/poll.ts";
import { CommandFailure } from "../host/exec.ts";
import { type ResolveContext, TargetError } from "./target.ts";

/** The pauses before the second and the third attempt. */
const PAUSES_MS = [2000, 5000];
const ATTEMPTS = PAUSES_MS.length + 1;
/** A server's Retry-After counts only up to this. */
const PAUSE_MAX_MS = 60_000;
/** The lines of Go and git about a server. A compiler's error may have the same words, such as "unexpected EOF". */
const ABOUT_A_SERVER =
  /https?:\/\/|\b(?:dial|read|write) (?:tcp|udp)|\b(?:http2|net\/http): |stream error: stream ID|RPC failed|^\s*(?:ssh|fetch-pack): |^\s*fatal: (?:early EOF|the remote end|unable to connect)/;
/** Their words for a failure that may pass. A missing module, a refused login and an untrusted certificate do not. */
const MAY_PASS: readonly RegExp[] = [
  // The server is overloaded or restarts.
  /(?:: |HTTP |response )(?:408|429|5\d\d)\b|bad gateway|service unavailable|GOAWAY/i,
  // No connection came about.
  /connection refused|actively refused|(?:failed|unable|couldn't|could not) (?:to )?connect|no route to host/i,
  /(?:network|host) is (?:unreachable|down)|cannot assign requested address|could not be established/i,
  // A name server did not answer. Unlike Go, git has the same words for a name that does not exist.
  /temporary failure|server misbehaving|try again|could not resolve (?:host|proxy)/i,
  // The connection has stalled.
  /time(?:d )?out|\bdeadline\b|operation too slow/i,
  // The connection or its stream was lost.
  /\bEOF\b|connection (?:was )?(?:reset|lost|loss|broken|abort|closed|error|force closed)|broken pipe|hung up/i,
  /closed (?:idle|network) connection|client conn (?:is closed|not usable)|unexpected disconnect|forcibly closed/i,
  /stream (?:error|closed)|not closed cleanly|framing layer|empty reply|transfer closed|end of response|RPC failed; curl/i,
  /(?:recv|send) failure|bad record MAC|tls: internal error|SSL_ERROR_SYSCALL|non-properly terminated|in the pull function/i,
];

/** A failure that another attempt may not have. */
export class TransientError extends TargetError {
  /** The message without its remedy. */
  readonly problem: string;
  readonly retryAfterMs: number;

  /** `retryAfter` is the header of that name: seconds or a date. */
  constructor(problem: string, remedy: string, retryAfter = "") {
    super(`${problem}: ${remedy}`);
    this.problem = problem;
    this.retryAfterMs = /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1000 : Date.parse(retryAfter) - Date.now() || 0;
  }
}

export function isTransientStatus(status: number): boolean {
  return status >= 500 || status === 408 || status === 429;
}

/**
 * Repeats `attempt` after a `TransientError`, or if Go or git reports such a failure. If all attempts fail in that way,
 * it rejects with `TargetError`. Otherwise it rejects as `attempt` does, or with the signal's reason.
 */
export async function withAttempts<Result>(
  attempt: () => Promise<Result>,
  { log, signal }: Pick<ResolveContext, "log" | "signal">,
): Promise<Result> {
  return await pRetry(attempt, {
    retries: PAUSES_MS.length,
    // The pause is taken below, because p-retry's own cannot follow a Retry-After.
    minTimeout: 0,
    async onFailedAttempt({ error, attemptNumber }) {
      signal.throwIfAborted();
      const failure = error instanceof CommandFailure ? transientErrorOf(error) : error;
      if (!(failure instanceof TransientError)) throw error;
      const usualMs = PAUSES_MS[attemptNumber - 1];
      if (usualMs === undefined) throw new TargetError(`after ${ATTEMPTS} attempts, ${failure.message}`);
      const pauseMs = Math.min(Math.max(usualMs, failure.retryAfterMs), PAUSE_MAX_MS);
      log(`${failure.problem}; attempt ${attemptNumber + 1} of ${ATTEMPTS} follows in ${Math.ceil(pauseMs / 1000)} s`);
      await pause(nodeClock, pauseMs, signal);
      signal.throwIfAborted();
    },
  });
}

function transientErrorOf({ stderr, signal }: CommandFailure): TransientError | null {
  // A command that was killed at its timeout has used up its time.
  if (signal !== null) return null;
  const line = stderr.split("\n").find((text) => ABOUT_A_SERVER.test(text) && MAY_PASS.some((one) => one.test(text)));
  return line === undefined ? null : new TransientError(`a download failed (${line.trim()})`, "try again later");
}
