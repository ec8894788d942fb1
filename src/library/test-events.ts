/** Turns what a test records, which JavaScript callers pass without a type check, into events of its run. */

import { inspect, stripVTControlCharacters } from "node:util";
import { z } from "zod";
import type { RunEvent } from "../harness/model/events.ts";
import { clip } from "../harness/model/format.ts";
import type { EndedTest } from "../harness/model/tests.ts";
import { PlanError } from "../harness/plan/error.ts";
import { validateOptions } from "./options.ts";

/** When something happened. A number is a value of `Date.now()`. */
export interface EventTimes {
  /** Default: now. */
  readonly at?: Date | number | undefined;
  /** The end of something that lasted. Default: none. */
  readonly until?: Date | number | undefined;
}

/** How a test has ended. The contexts of `node:test` have this shape. */
export type TestResult = {
  readonly name: string;
  /** Aborts when the runner has finished the test. A failure that the result has only by then is recorded too. */
  readonly signal?: AbortSignal | undefined;
} & (
  | {
      /** What the test threw, or the runner's error for its timeout. Null, undefined or `[]` if it has passed. */
      readonly error: unknown;
    }
  | { readonly passed: boolean }
);

/** A moment on the run's clock, and the same on the wall clock. */
export interface Now {
  readonly runNs: number;
  readonly wallMs: number;
}

const TEXT_MAX = 1000;
const MESSAGE_MAX = 4000;
const DEPTH_MAX = 5;
const FRAMES_MAX = 10;
/** `Date.now()` and the times of other clocks on this host differ by rounding and small corrections. */
const CLOCK_SLACK_MS = 1000;

const time = z.union([z.date(), z.number()], "expected a Date, or a value of Date.now()");

/** Throws `PlanError`. */
export function ownEvent(text: string, times: EventTimes, { runNs, wallMs }: Now): RunEvent {
  if (typeof text !== "string" || text.trim() === "") throw new PlanError("recordEvent: expected a text");
  validateOptions("recordEvent", times, { at: time, until: time });
  const onRunClock = (name: keyof EventTimes): number => {
    const ms = Number(times[name] ?? wallMs);
    // Such a number is usually from `performance.now()`, or a duration.
    if (ms < performance.timeOrigin - CLOCK_SLACK_MS || ms > wallMs + CLOCK_SLACK_MS)
      throw new PlanError(
        `recordEvent: options.${name}: ${ms} is not between the start of this process and now; expected a Date, or a value of Date.now()`,
      );
    return Math.max(0, Math.round(runNs - Math.max(0, wallMs - ms) * 1e6));
  };
  const event = { atNs: onRunClock("at"), kind: "test-event", text: plain(text, TEXT_MAX) } as const;
  if (times.until === undefined) return event;
  const endNs = onRunClock("until");
  if (times.at === undefined || endNs < event.atNs)
    throw new PlanError("recordEvent: options.until: requires `at`, and must not be earlier");
  return { ...event, endNs };
}

/** Throws `PlanError`. */
export function endedTest(result: TestResult, atNs: number): EndedTest {
  const { name, error, passed } = Object(result);
  // A runner's own object, such as vitest's task, has a name but keeps its errors elsewhere, and would seem to pass.
  if (typeof name !== "string" || !("error" in result || typeof passed === "boolean"))
    throw new PlanError("recordTest: expected { name, error }, with an undefined error if the test has passed");
  const event = { atNs, kind: "test-ended", test: plain(name, TEXT_MAX) } as const;
  const errors = [error].flat().flatMap((one) => unwrapped(one, DEPTH_MAX));
  if (errors.length === 0 && passed !== false) return event;
  const message = plain(errors.map(messageOf).join("\n") || "the runner gave no error", MESSAGE_MAX);
  const frames = errors.map(ownFrames).find(({ length }) => length > 0) ?? [];
  return { ...event, error: { message, stack: frames.slice(0, FRAMES_MAX).map((frame) => plain(frame, TEXT_MAX)) } };
}

/**
 * The error and its causes, the test's own first. `await using` wraps it in a `SuppressedError` if a disposal fails
 * too, and `node:test` in an error with the same message.
 */
function unwrapped(error: unknown, depth: number): readonly unknown[] {
  if (error === undefined || error === null) return [];
  if (depth === 0) return [error];
  const { cause, suppressed, error: ofDisposal } = Object(error);
  if (suppressed !== undefined) return [suppressed, ofDisposal].flatMap((one) => unwrapped(one, depth - 1));
  const causes = unwrapped(cause, depth - 1);
  return causes.length > 0 && messageOf(cause) === messageOf(error) ? causes : [error, ...causes];
}

/** vitest passes plain objects in place of errors. */
function messageOf(error: unknown): string {
  const { message } = Object(error);
  if (typeof message === "string" && message !== "") return message;
  return typeof error === "string" ? error : inspect(error);
}

/** The frames in the user's own code. */
function ownFrames(error: unknown): readonly string[] {
  const { stack } = Object(error);
  return (typeof stack === "string" ? stack.split("\n") : [])
    .map((line) => line.trim())
    .filter((line) => /^at .*:\d+\)?$/.test(line) && !/\bnode:|\/node_modules\//.test(line));
}

/** Assertion libraries colour their messages. */
function plain(text: string, max: number): string {
  return clip(stripVTControlCharacters(text).trim(), max);
}
