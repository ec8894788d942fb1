/** Turns what a test records, which JavaScript callers pass without a type check, into events of its run. */

import { inspect, stripVTControlCharacters } from "node:util";
import { z } from "zod";
import { sum } from "../base/sum.ts";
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

/** How a test has ended: the context of `node:test`, vitest's task or context, or an object of your own. */
export type TestResult = OwnResult | VitestTask | { readonly task: VitestTask };

type OwnResult = {
  readonly name: string;
  /** Aborts when the runner has finished the test. A failure that the result has only by then is recorded too. */
  readonly signal?: AbortSignal | undefined;
} & (
  | {
      /** What the test threw, or the runner's error for its timeout. Null, undefined or `[]` if it has passed. */
      readonly error: unknown;
    }
  | {
      /** Overrides `error`, which is then a failure that was expected. */
      readonly passed: boolean;
      readonly error?: unknown;
    }
);

interface VitestTask {
  readonly type: "test";
  readonly name: string;
  readonly fails?: boolean | undefined;
  readonly result?:
    | {
        readonly state: string;
        readonly pending?: boolean | undefined;
        readonly duration?: number | undefined;
        readonly errors?: readonly unknown[] | undefined;
        readonly attempts?: readonly { readonly errors?: readonly unknown[] | undefined }[] | undefined;
      }
    | undefined;
}

/** What a runner says of a test. */
type RunnersWord = { readonly name: string } & (Pick<EndedTest, "ending"> | { readonly failure: unknown });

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

/** The runner's own object for the test, which follows its later hooks and attempts. Null for any other result. */
export function runnersTest(result: TestResult): TestResult | null {
  const { task = result } = Object(result);
  if (isVitestTask(task)) return task;
  return isNodeContext(result) ? result : null;
}

/** Whether vitest is in the middle of an attempt. */
export function isUnderWay(test: TestResult): boolean {
  return isVitestTask(test) && test.result?.state === "run";
}

function isVitestTask(result: unknown): result is VitestTask {
  const { type, name } = Object(result);
  return type === "test" && typeof name === "string";
}

function isNodeContext(result: unknown): boolean {
  const { passed, diagnostic } = Object(result);
  return typeof passed === "boolean" && typeof diagnostic === "function";
}

/** In a hook, vitest has not yet inverted the state of `test.fails`, and still lists the errors of earlier attempts. */
function vitestsWord({ name, fails, result }: VitestTask, hasStopRejected: boolean): RunnersWord {
  if (result === undefined || result.state === "run")
    throw new PlanError("recordTest: the test has not ended; call this from onTestFinished or afterEach");
  const { state, pending, duration, errors = [], attempts = [] } = result;
  if (pending === true || (state !== "pass" && state !== "fail")) return { name, ending: "skipped" };
  const expected = { name, ending: "expected-failure" } as const;
  const isFinal = duration !== undefined;
  const failure = isFinal ? errors : errors.slice(sum(attempts.map((attempt) => attempt.errors?.length ?? 0)));
  if (fails !== true) return state === "pass" ? { name } : { name, failure };
  if (isFinal) return state === "pass" ? expected : { name, failure };
  return state === "fail" || hasStopRejected ? expected : { name, failure: "it was expected to fail" };
}

function wordOf(result: TestResult): RunnersWord {
  const { name, error, passed } = Object(result);
  // Another runner's own object may have a name but keep its errors elsewhere, and would seem to pass.
  if (typeof name !== "string" || !("error" in result || typeof passed === "boolean"))
    throw new PlanError(
      "recordTest: expected { name, error } with an undefined error if the test has passed, vitest's task, or the context of node:test",
    );
  if (isNodeContext(result) && !("error" in result))
    throw new PlanError("recordTest: a suite has no result in its hooks; record each of its tests in afterEach");
  const hasError = [error].flat().some((one) => one !== undefined && one !== null);
  if (hasError) return passed === true ? { name, ending: "expected-failure" } : { name, failure: error };
  // Its `passed` is also true after a skip, and is false until the test has ended.
  if (isNodeContext(result)) return { name, ending: "not-failed" };
  return passed === false ? { name, failure: error } : { name };
}

/**
 * Null if the test has failed only with `rejection`, the error of `stop`, whose causes the report has already. Throws
 * `PlanError`.
 */
export function endedTest(result: TestResult, atNs: number, rejection?: unknown): EndedTest | null {
  const test = runnersTest(result);
  const { name, ...word } = isVitestTask(test) ? vitestsWord(test, rejection !== undefined) : wordOf(result);
  const event = { atNs, kind: "test-ended", test: plain(name, TEXT_MAX) } as const;
  if (!("failure" in word)) return { ...event, ...word };
  const chains = [word.failure].flat().flatMap((one) => thrown(one, DEPTH_MAX));
  const isRejection = (error: unknown): boolean => rejection !== undefined && messageOf(error) === messageOf(rejection);
  const errors = chains.filter((chain) => !chain.some(isRejection)).flat();
  if (errors.length === 0 && chains.length > 0) return null;
  const message = plain(errors.map(messageOf).join("\n") || "the runner gave no error", MESSAGE_MAX);
  const frames = errors.map(ownFrames).find(({ length }) => length > 0) ?? [];
  return { ...event, error: { message, stack: frames.slice(0, FRAMES_MAX).map((frame) => plain(frame, TEXT_MAX)) } };
}

/**
 * Each error that was thrown with its causes, the test's own first. `await using` wraps that in a `SuppressedError` if
 * a disposal fails too, and `node:test` in an error with the same message.
 */
function thrown(error: unknown, depth: number): readonly (readonly unknown[])[] {
  if (error === undefined || error === null) return [];
  if (depth === 0) return [[error]];
  const { cause, suppressed, error: ofDisposal } = Object(error);
  if (suppressed !== undefined) return [suppressed, ofDisposal].flatMap((one) => thrown(one, depth - 1));
  const causes = thrown(cause, depth - 1);
  return causes.length > 0 && messageOf(cause) === messageOf(error) ? causes : [[error, ...causes.flat()]];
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
