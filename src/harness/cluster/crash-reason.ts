/** Why a server ended by itself, from what it said last. */
import { statSync } from "node:fs";
import { endOfLog } from "./process.ts";

/** A dying server may name the cause and then its consequences, with other lines between. It has survived what stands further up. */
const LINES_BETWEEN_MAX = 20;
const REASON_MAX_CHARACTERS = 200;
/** Nobody answered, or one who has not heard of the addition did. */
const NO_CLUSTER = /cannot fetch cluster info from peer urls|error validating peerURLs/;

/** A member writes to the same log after each restart, so this keeps where the lines of its latest process begin. */
export class CrashReasons {
  readonly #fromByte = new Map<string, number>();

  /** To be called whenever a member's process has ended. Null: it did not crash, or its log is not there or does not say. */
  ended(logFile: string, crashed: boolean): string | null {
    const reason = crashed ? reasonIn(endOfLog(logFile, this.#fromByte.get(logFile))) : null;
    this.#fromByte.set(logFile, statSync(logFile, { throwIfNoEntry: false })?.size ?? 0);
    return reason;
  }
}

/**
 * Whether a newcomer ended because it reached no member that knew of it. etcd does so by design, and leaves the next try to whoever
 * supervises it: that is no crash.
 */
export function foundNoCluster(reason: string | null): boolean {
  return reason !== null && NO_CLUSTER.test(reason);
}

/** The first of the last words by which Go's runtime, etcd's loggers, Node or etcd-ts name what ended them. */
export function reasonIn(log: string): string | null {
  let reason: string | null = null;
  let between = 0;
  for (const line of log.split("\n").reverse()) {
    const words = lastWords(line);
    if (words !== null) reason = words;
    else if (reason !== null && isEntry(line) && ++between > LINES_BETWEEN_MAX) break;
  }
  if (reason === null) return null;
  const plain = reason.replace(/[\p{Cc}\s]+/gu, " ").trim();
  return plain.length > REASON_MAX_CHARACTERS ? `${plain.slice(0, REASON_MAX_CHARACTERS)}...` : plain;
}

/** Of a line that only a server that ends writes. */
function lastWords(line: string): string | null {
  const plain = /^(?:panic|fatal error|FATAL ERROR|etcd-ts): (.+)|^[-\d]+ [\d:.]+ C \| (.+)/.exec(line);
  if (plain !== null) return plain[1] ?? plain[2] ?? null;
  if (!/^\{"level":"(?:d?panic|fatal)"/.test(line)) return null;
  try {
    const { msg, error } = JSON.parse(line) as { readonly msg?: unknown; readonly error?: unknown };
    return [msg, error].filter((part) => typeof part === "string" && part !== "").join(": ") || null;
  } catch {
    // Cut off in the middle.
    return null;
  }
}

/** An ordinary line of a log, none of a stack trace. */
function isEntry(line: string): boolean {
  return /^\{"level":|^(?:raft)?\d{4}[-/]\d\d[-/]\d\d /.test(line);
}
