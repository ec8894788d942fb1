/** The real `Trace`: JSON log lines in etcd's format, written with pino. */
import { openSync } from "node:fs";
import { type DestinationStream, pino } from "pino";
import type { Trace, TraceFields } from "../trace.ts";
import { nodeClock } from "./clock.ts";
import { RotatingFile, type RotationRules } from "./rotating-file.ts";
import { positionOfCall } from "./source-positions.ts";

/** Buffer limit for lines that cannot be written yet; further lines are dropped. */
const UNWRITTEN_MAX_BYTES = 1024 ** 2;

export type TraceLevel = "debug" | "info" | "warn" | "error" | "fatal";

/**
 * Writes one JSON line per event, with etcd's keys (level, ts, caller, msg) and the event's fields. Writes are
 * synchronous, so a crashing process still logs its last lines. `outputs` are "stderr", "stdout" or files to append to,
 * rotated according to `rotation`. Throws if one cannot be opened.
 */
export function nodeTrace(level: TraceLevel, outputs: readonly string[], rotation: RotationRules | null = null): Trace {
  const streams = outputs.map((output) => ({ level, stream: openOutput(output, rotation) }));
  const logger = pino(
    {
      level,
      base: null,
      messageKey: "msg",
      timestamp: () => `,"ts":"${new Date().toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
    },
    streams.length === 1 ? (streams[0] as (typeof streams)[0]).stream : pino.multistream(streams),
  );
  const writer = (severity: keyof Trace): Trace[keyof Trace] => {
    const write = (message: string, fields: TraceFields = {}): void => {
      if (logger.isLevelEnabled(severity)) logger[severity]({ caller: callerOf(write), ...fields }, message);
    };
    return write;
  };
  return { debug: writer("debug"), info: writer("info"), warn: writer("warn"), error: writer("error") };
}

/** The call site of `logging` as folder/file:line, like Go's loggers. */
function callerOf(logging: (message: string) => void): string {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder: { stack?: unknown } = {};
  Error.stackTraceLimit = 1;
  Error.prepareStackTrace = (_, [site]) => {
    if (site === undefined) return "unknown";
    const { file, line } = positionOfCall(site);
    return `${file}:${line + 1}`;
  };
  Error.captureStackTrace(holder, logging);
  // V8 formats the stack lazily, so read it before restoring `prepareStackTrace`.
  const place = String(holder.stack);
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return place.split("/").slice(-2).join("/");
}

function openOutput(output: string, rotation: RotationRules | null): DestinationStream {
  const descriptor = { stderr: 2, stdout: 1 }[output];
  if (descriptor === undefined && rotation !== null)
    return new RotatingFile(output, rotation, () => nodeClock.wallMs());
  const dest = descriptor ?? openSync(output, "a", 0o600);
  const stream = pino.destination({ dest, sync: true, maxLength: UNWRITTEN_MAX_BYTES });
  // A write error, such as a full disk, must not crash the process. The next line tries again.
  stream.on("error", () => {});
  return stream;
}
