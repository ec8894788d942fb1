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

/** How a test has ended. The context of `node:test` has this shape. */
export interface TestResult {
  readonly name: string;
  /** What the test threw, or the runner's error for its timeout. Null, undefined or an empty list if it has passed. */
  readonly error: unknown;
}

/** A moment on the run's clock, and the same on the wall clock. */
export interface Now {
  readonly runNs: number;
  readonly wallMs: number;
}

const TEXT_MAX = 1000;
const MESSAGE_MAX = 4000;
const CAUSES_MAX = 5;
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
  // A runner's own object, such as vitest's task, has a name but keeps its errors elsewhere, and would seem to pass.
  if (typeof result?.name !== "string" || !("error" in result))
    throw new PlanError("recordTest: expected { name, error }, with an undefined error if the test has passed");
  const event = { atNs, kind: "test-ended", test: plain(result.name, TEXT_MAX) } as const;
  const errors = [result.error].flat().filter((error) => error !== undefined && error !== null);
  if (errors.length === 0) return event;
  const message = plain(errors.map(messageOf).join("\n"), MESSAGE_MAX);
  return { ...event, error: { message, stack: ownFrames(errors[0]).map((frame) => plain(frame, TEXT_MAX)) } };
}

/** vitest passes plain objects in place of errors. */
function messageOf(error: unknown): string {
  const { message } = Object(error);
  if (typeof message === "string" && message !== "") return message;
  return typeof error === "string" ? error : inspect(error);
}

/** The frames in the user's own code. `node:test` wraps the test's error, whose stack is then that of the cause. */
function ownFrames(error: unknown, depth = 0): readonly string[] {
  const { stack, cause } = Object(error);
  const frames = (typeof stack === "string" ? stack.split("\n") : [])
    .map((line) => line.trim())
    .filter((line) => /^at .*:\d+\)?$/.test(line) && !/\bnode:|\/node_modules\//.test(line));
  if (frames.length > 0 || cause === undefined || depth === CAUSES_MAX) return frames.slice(0, FRAMES_MAX);
  return ownFrames(cause, depth + 1);
}

/** Assertion libraries colour their messages. */
function plain(text: string, max: number): string {
  return clip(stripVTControlCharacters(text).trim(), max);
}
