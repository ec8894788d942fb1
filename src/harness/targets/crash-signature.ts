/** Extracts a member's crash signature from its log: the fatal message, in one line. */
import { statSync } from "node:fs";
import { logTail, type ProcessExit, readLogEnd } from "../host/managed-process.ts";
import { classifyError } from "../model/etcd-errors.ts";
import { EXIT } from "../model/exit.ts";
import { GOROUTINE_HEADER } from "../model/goroutine-dump.ts";
import { isLogEntry, withoutMajorVersion } from "./log-lines.ts";
import { fatalReport, haltingReport, isExitSummary } from "./sanitizer-reports.ts";

/**
 * The maximum number of ordinary log entries between the fatal messages of one crash. A fatal message followed by more
 * entries than this belongs to something earlier.
 */
export const LINES_BETWEEN_MAX = 20;
const REASON_MAX_CHARACTERS = 200;
/** A joining member's errors when no peer responds, or when the peer has not yet applied the MemberAdd. */
const NO_CLUSTER = /cannot fetch cluster info from peer urls|error validating peerURLs/;
/** etcd's scheduler recovers a panic of the apply loop or of a compaction, and panics again with this message. */
const JOB_PANICKED = "execute job failed";
/** With ETCD_VERIFY, etcd verifies its data directory even after a failed start, and exits over the missing WAL. */
const VERIFIED_WITHOUT_WAL = /^Verification failed: .*\/wal: no such file/;
/** The cause of such an exit in 3.5, which does not log it. */
const FAILED_START = "the start failed before the WAL was created";
/** The line with which Go's flag package or etcd-ts refuses a flag or its value. */
const REFUSED_FLAG =
  /^(?:flag provided but not defined: |invalid .* for (?:flag )?-).*|(?<=^etcd-ts: )(?:unknown flag )?--.*/m;
/** How Go etcd refuses flags that it has parsed, such as two that conflict: in zap's format, and in that of 3.4. */
const UNVERIFIED_FLAGS =
  /^\{"level":"warn",.*"msg":"failed to verify flags","error":("(?:[^"\\]|\\.)*")|etcdmain: error verifying flags, (.*)\. See 'etcd --help'/m;
/** A refusal precedes the usage text, and follows at most a few lines about the variables. */
const REFUSAL_LINES_MAX = 30;
/** A function in a Go stack trace, as the runtime prints it (with arguments) or zap (without). */
const GO_FRAME = /^(?:[\w.-]+\/)*([\w-]+\.\S+?)(?:\([^()]*\))?$/;
/** The frames of etcd and its Raft library, other than those that only log or assert for their caller. */
const OWN_GO_CODE = /^go\.etcd\.io\/(?:etcd|raft)\b(?!.*(?:Logger\)|\/verify\.(?:Assert|Verify)\b))/;
/** A named function in a stack trace of Node, outside Node itself. */
const OWN_NODE_FRAME = /^\s+at (?:async )?(\S+) \((?!node:|<anonymous>).*\)/;
/** How many frames identify a crash. One is often a helper that many bugs share; three would split a bug by caller. */
const FRAMES_MAX = 2;
const STACK_LINES_MAX = 20;
/** How Go's runtime reports a fatal signal that it cannot turn into a panic: "SIGSEGV: segmentation violation". */
const GO_SIGNAL = /^SIG[A-Z]+: [a-z]/;
/** In a log of an unknown format, the message of an exit is among this many last lines, not counting stack frames. */
const EXIT_LINES_MAX = 5;
/** Signals that a process raises on itself. Any other comes from outside, including the OOM killer's SIGKILL. */
const CRASH_SIGNALS: ReadonlySet<string> = new Set([
  "SIGABRT",
  "SIGSEGV",
  "SIGBUS",
  "SIGILL",
  "SIGFPE",
  "SIGTRAP",
  "SIGSYS",
]);

export function isCrashSignal(signal: string | null): boolean {
  return signal !== null && CRASH_SIGNALS.has(signal);
}

/**
 * Finds the signature of each crash. A log continues across restarts, so this tracks where the latest process's lines
 * begin.
 */
export class CrashReasons {
  readonly #fromByte = new Map<string, number>();
  readonly #signatureOf: (log: string) => string | null;

  constructor(signatureOf: (log: string) => string | null = crashSignature) {
    this.#signatureOf = signatureOf;
  }

  /**
   * Call after every exit of a member, with that exit if it was a crash. Returns null if it was not, or if the log is
   * missing or names no cause.
   */
  ended(logFile: string, crash: ProcessExit | null): string | null {
    const log = this.takeLog(logFile);
    if (crash === null) return null;
    return this.#signatureOf(log) ?? haltingReport(log, crash)?.signature ?? null;
  }

  /** In place of `ended`: returns the end of what the process that has just exited logged. */
  takeLog(logFile: string): string {
    const fromByte = this.#fromByte.get(logFile) ?? 0;
    const size = statSync(logFile, { throwIfNoEntry: false })?.size ?? 0;
    this.#fromByte.set(logFile, size);
    // The log of a long run may have been trimmed since the last exit.
    return readLogEnd(logFile, size < fromByte ? 0 : fromByte);
  }
}

/**
 * Whether a joining member exited because it reached no peer that knew of it. etcd does so by design and expects its
 * supervisor to retry, so this is not a crash.
 */
export function foundNoCluster(reason: string | null): boolean {
  return reason !== null && (NO_CLUSTER.test(reason) || reason === FAILED_START);
}

/** The line in which a program that exited at its start refused one of its flags; null if there is none. */
export function refusedFlag(output: string): string | null {
  const [, quoted, plain] = UNVERIFIED_FLAGS.exec(output) ?? [];
  return REFUSED_FLAG.exec(output)?.[0] ?? quoted?.slice(1, -1).replaceAll('\\"', '"') ?? plain ?? null;
}

/**
 * Like `refusedFlag`, for the log of a process that was started during a run, where a wrong answer would hide a crash.
 * etcd-ts also names a flag when it cannot join or use its data, but then exits with the code for its environment.
 */
export function refusedFlagAtExit(log: string, { code, signal }: ProcessExit): string | null {
  if (signal !== null || code === 0 || code === EXIT.environment || GOROUTINE_HEADER.test(log)) return null;
  const refused = refusedFlag(log.split("\n", REFUSAL_LINES_MAX).join("\n"));
  return refused === null ? null : shortLine(refused);
}

/**
 * Returns the first of the fatal messages at the end of `log`, from Go's runtime, etcd's loggers, Node or etcd-ts, or
 * else a sanitizer's; null if there is none. A Go runtime error is followed by the function that raised it, because all
 * nil dereferences have the same message.
 */
export function crashSignature(log: string): string | null {
  const fatal = lastCrashIn(log);
  if (fatal === null) return fatalReport(log)?.signature ?? null;
  const { message, stack } = fatal;
  const origin = message.startsWith("runtime error: ") ? panickingFunction(stack) : null;
  return shortLine(origin === null ? message : `${message} in ${origin}`);
}

/** Whether the process exited normally, and has an error code only because a sanitizer has reported something. */
export function exitedOverReports(log: string, wasAskedToExit: boolean): boolean {
  const lastLines = log.trimEnd().split("\n").slice(-EXIT_LINES_MAX);
  return lastLines.some((line) => isExitSummary(line, wasAskedToExit)) && lastCrashIn(log) === null;
}

/**
 * The message with which a process exited, if it names a lack of disk space, and otherwise null. Earlier errors do not
 * count, because a process that mishandles a full disk mostly logs one before it crashes.
 */
export function noSpaceMessage(log: string, signal: string | null): string | null {
  // Of the signals of a crash, a program raises only this one on purpose.
  if (signal !== null && signal !== "SIGABRT") return null;
  const fatal = lastCrashIn(log);
  const lines = fatal === null ? log.split("\n").filter((line) => /^\S/.test(line)) : [fatal.message];
  const message = lines.slice(-EXIT_LINES_MAX).findLast((line) => classifyError(line) === "disk-full");
  return message === undefined ? null : shortLine(message);
}

function shortLine(message: string): string {
  const plain = message.replace(/[\p{Cc}\s]+/gu, " ").trim();
  return plain.length > REASON_MAX_CHARACTERS ? `${plain.slice(0, REASON_MAX_CHARACTERS)}...` : plain;
}

/** The innermost functions of the store's own code in the stack trace of the crash that `crashSignature` names. */
export function crashFrames(log: string): readonly string[] {
  const frames = panickingFrames(lastCrashIn(log)?.stack ?? []).map(withoutMajorVersion);
  const names = frames.flatMap((line) => (OWN_GO_CODE.test(line) ? GO_FRAME : OWN_NODE_FRAME).exec(line)?.[1] ?? []);
  return [...new Set(names)].slice(0, FRAMES_MAX);
}

/** The first lines of the stack trace of the crash that `crashSignature` names. */
export function crashStack(log: string): readonly string[] {
  const lines = (lastCrashIn(log)?.stack ?? []).filter((line) => line.trim() !== "" && !isLogEntry(line));
  // In Go etcd, the frames of the logger come first.
  const firstOwn = lines.findIndex((line) => OWN_GO_CODE.test(line));
  return lines.slice(Math.max(firstOwn, 0)).slice(0, STACK_LINES_MAX).map(shortLine);
}

function lastCrashIn(log: string): Required<Fatal> | null {
  const lines = log.split("\n");
  let found: (Fatal & { readonly index: number }) | null = null;
  let between = 0;
  for (let index = lines.length - 1; index >= 0; index--) {
    const line = lines[index] as string;
    const fatal = fatalIn(line);
    if (fatal !== null) found = { ...fatal, index };
    else if (found !== null && isLogEntry(line) && ++between > LINES_BETWEEN_MAX) break;
  }
  if (found === null) return null;
  const cause = VERIFIED_WITHOUT_WAL.test(found.message) ? bootstrapError(lines.slice(0, found.index)) : null;
  const { message, stack = lines.slice(found.index + 1) } = cause ?? found;
  return { message, stack };
}

/**
 * `logTail` preceded by the file's name, to end an error message with. If a stack trace has pushed the fatal message
 * out of the tail, that message comes first.
 */
export function describeLogTail(logFile: string): string {
  const tail = logTail(logFile);
  if (tail.trim() === "") return `${logFile} is empty`;
  const description = `the end of ${logFile}:\n${tail}`;
  const isStackTrace = crashSignature(tail) === null && !tail.split("\n").some(isLogEntry);
  const cause = isStackTrace ? crashSignature(readLogEnd(logFile)) : null;
  return cause === null ? description : `${cause}; ${description}`;
}

/** The error that ended the start of the process, as etcd would have reported it without the verification. */
function bootstrapError(lines: readonly string[]): Fatal | null {
  const line = lines.findLast((one) => /^\{"level":"error".*"msg":"bootstrap failed"/.test(one));
  return line === undefined ? { message: FAILED_START } : entryIn(line);
}

interface Fatal {
  readonly message: string;
  /** The lines of a stack trace that is part of the log entry. */
  readonly stack?: readonly string[];
}

/** Parses a log line as a fatal message. Returns null for any other line. */
export function fatalIn(line: string): Fatal | null {
  if (GO_SIGNAL.test(line)) return { message: line };
  const plain = /^(?:panic|fatal error|FATAL ERROR|etcd-ts): (.+)|^[-\d]+ [\d:.]+ C \| (.+)/.exec(line);
  if (plain !== null) return { message: (plain[1] ?? plain[2] ?? "").replace(/ \[recovered(?:, repanicked)?\]$/, "") };
  return /^\{"level":"(?:d?panic|fatal)"/.test(line) ? entryIn(line) : null;
}

/** Parses an entry of etcd's JSON log. */
function entryIn(line: string): Fatal | null {
  try {
    const { msg, error, panic, stacktrace } = JSON.parse(line) as Readonly<Record<string, unknown>>;
    const parts = msg === JOB_PANICKED && typeof panic === "string" ? [panic] : [msg, error, panic];
    const message = parts.filter((part) => typeof part === "string" && part !== "").join(": ");
    return message === "" ? null : { message, stack: typeof stacktrace === "string" ? stacktrace.split("\n") : [] };
  } catch {
    // The line is not valid JSON, because it was truncated.
    return null;
  }
}

/** The first function outside Go's runtime, such as "mvcc.(*store).compact". */
function panickingFunction(stack: readonly string[]): string | null {
  const names = panickingFrames(stack).flatMap((line) => GO_FRAME.exec(line)?.[1] ?? []);
  return names.find((name) => !name.startsWith("runtime.")) ?? null;
}

/** The lines below the earliest panic of the first goroutine. */
function panickingFrames(stack: readonly string[]): readonly string[] {
  const start = stack.findIndex((line) => line.startsWith("goroutine ")) + 1;
  const end = stack.indexOf("", start);
  const frames = stack.slice(start, end < 0 ? undefined : end);
  return frames.slice(frames.findLastIndex((line) => /^(?:panic\(|runtime\.gopanic\b)/.test(line)) + 1);
}
