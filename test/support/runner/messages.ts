/** What a test process tells test/run.ts: lines of JSON on a descriptor of their own, apart from what tests print. */
import { writeSync } from "node:fs";

export const MESSAGES_FD = 3;

/** Asks a test process for its open handles. */
export const HANDLES_SIGNAL = "SIGUSR2";

/** The name of the suite around each file of a shared process. A path in its place would match name patterns. */
export const FILE_SUITE = "§";

/**
 * The name of an empty suite that is added to each file, and is selected along with any name pattern. Node drops a
 * suite in which nothing matches, and does not wait for its file to load.
 */
export const ALWAYS_SELECTED = "¶";

export type Result =
  | { readonly kind: "passed"; readonly name: string }
  | { readonly kind: "failed"; readonly name: string; readonly error: string }
  | { readonly kind: "skipped"; readonly name: string; readonly reason: string };

export type Message =
  | Result
  | { readonly kind: "diagnostic"; readonly text: string }
  | { readonly kind: "began"; readonly name: string }
  | { readonly kind: "handles"; readonly handles: readonly string[] }
  /** The files have loaded, and their tests and hooks have finished. Repeated for as long as the process lives. */
  | { readonly kind: "finished"; readonly exitCode: number; readonly hasPendingTimeout: boolean }
  /** A shared process has finished one file, and begins the next. */
  | { readonly kind: "next-file" }
  /** The CPU time that the process and its descendants have used since it started. */
  | { readonly kind: "cpu"; readonly cpuMs: number }
  /** Node's test runner has reported every test that it was given. It says so only once nothing is left open. */
  | { readonly kind: "end" };

/** Writes synchronously, so that the message arrives even if the process dies next. */
export function send(message: Message): void {
  // readline also ends a line at these two characters, which JSON leaves unescaped.
  const json = JSON.stringify(message).replaceAll("\u2028", "\\u2028").replaceAll("\u2029", "\\u2029");
  const line = Buffer.from(`${json}\n`);
  for (let written = 0; written < line.length;) written += writeSync(MESSAGES_FD, line, written);
}

/** A process that is killed may leave half a line. */
export function parseMessage(line: string): Message {
  try {
    return JSON.parse(line);
  } catch {
    return { kind: "failed", name: "an unreadable result", error: line };
  }
}
