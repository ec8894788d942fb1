/** Finds what crashed members printed as they exited: the fatal message and its stack trace. */

import type { RunEvent } from "../../model/events.ts";
import { clip, formatTimestamp, plural } from "../../model/format.ts";
import { linesOf, readableLine, readLastLines } from "../../report/run/member-log.ts";
import { eventText } from "../../report/text/event.ts";
import { redact } from "../../secrets/known.ts";
import type { ConfinedPath } from "../../stored/confined-path.ts";
import { logOf } from "../../stored/run-files.ts";
import { crashSignature, fatalIn, LINES_BETWEEN_MAX } from "../../targets/crash-signature.ts";
import { isLogEntry } from "../../targets/log-lines.ts";

const CRASHES_MAX = 3;
/** Go prints two lines per frame, and the failing goroutine first. */
const LINES_MAX = 120;
const CRASH_MAX_CHARACTERS = 12_000;

type Exit = Extract<RunEvent, { kind: "member-exited" }>;

/** The output of the first crash with each signature, below its event. `startedMs` is the wall time of the time 0. */
export async function readCrashes(
  folder: string,
  events: readonly RunEvent[],
  startedMs: number,
): Promise<readonly string[]> {
  const bySignature = new Map<string | undefined, Exit>();
  for (const event of events)
    if (event.kind === "member-exited" && event.crashed && !bySignature.has(event.reason))
      bySignature.set(event.reason, event);
  const texts: string[] = [];
  for (const crash of [...bySignature.values()].slice(0, CRASHES_MAX)) {
    const file = logOf(folder, crash.member);
    const lines = (await readTrace(file, crash.reason)) ?? (await readLastLines(file, startedMs, crash.atNs));
    const title = redact(`${formatTimestamp(crash.atNs)}  ${eventText(crash)}`);
    texts.push(clip([title, ...lines].join("\n").trimEnd(), CRASH_MAX_CHARACTERS));
  }
  const hidden = bySignature.size - texts.length;
  return hidden === 0 ? texts : [...texts, `The run has ${plural(hidden, "more kind")} of crash.`];
}

/**
 * The trace is found by its signature, because it has no timestamp, and the log may go on with restarts, failpoints'
 * panics and other crashes. Null if the log is in another format.
 */
async function readTrace(file: ConfinedPath | null, signature: string | undefined): Promise<readonly string[] | null> {
  if (signature === undefined) return null;
  for await (const trace of tracesIn(linesOf(file))) {
    if (crashSignature(trace.join("\n")) !== signature) continue;
    // Only the first entry's own stack is unfolded: later fatal messages follow from that one.
    const [first = "", ...rest] = trace;
    const lines = [first, ...(fatalIn(first)?.stack ?? []), ...rest];
    const shown = lines.slice(0, LINES_MAX).map((line) => readableLine(redact(line).replaceAll("\t", "  ")));
    return lines.length > LINES_MAX ? [...shown, "..."] : shown;
  }
  return null;
}

/** Each fatal message with the lines that follow it, without the entries that other threads logged meanwhile. */
async function* tracesIn(log: AsyncIterable<string>): AsyncGenerator<readonly string[]> {
  let trace: string[] = [];
  let skipped = 0;
  for await (const line of log) {
    const isFatal = fatalIn(line) !== null;
    const last = trace.at(-1);
    if (last === undefined) {
      if (isFatal) trace.push(line);
    } else if (isFatal || !isLogEntry(line)) {
      if (trace.length <= LINES_MAX) trace.push(line);
    } else if (fatalIn(last) === null || ++skipped > LINES_BETWEEN_MAX) {
      // An entry after the frames is from the next process.
      yield trace;
      [trace, skipped] = [[], 0];
    }
  }
  if (trace.length > 0) yield trace;
}
