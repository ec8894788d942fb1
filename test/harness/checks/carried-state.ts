/** Checks a run in epochs as a live run does: each epoch knows only the events and stalls up to its own end. */
import { deepEqual, ok } from "node:assert/strict";
import { mergeEpochs } from "../../../src/harness/checks/epochs/merge.ts";
import { type Carry, checkEpoch } from "../../../src/harness/checks/epochs/step.ts";
import { type RunChecksOptions, verdictOf } from "../../../src/harness/checks/run-checks.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import type { Checked, Verdict } from "../../../src/harness/model/verdict.ts";
import { checkSome, type PartialHistory } from "./check-one.ts";

const S = 1e9;
/** An epoch before the last gets the stalls of this long before it. */
const STALL_REACH_NS = 900 * S;
const HEADER = {
  type: "history",
  version: 1,
  run: "test",
  members: ["n1"],
  initialRevision: 1,
  watchers: 0,
  watchEventsLost: 0,
} as const;

interface Run extends PartialHistory {
  readonly seconds: number;
  readonly options: Partial<RunChecksOptions>;
}

/** The verdict, and the liveness evidence and the size of the checks' own state after each epoch but the last. */
export function inEpochs(
  run: Run,
  everySeconds: number,
): { verdict: Verdict; interim: Checked["liveness"]; sizes: number[] } {
  const header = { ...HEADER, ...run.header };
  const { events = [] } = run;
  const options = {
    checks: [],
    windows: [],
    interruptedBy: null,
    nowMs: () => 0,
    hasUnrecordedCompactions: false,
    ...run.options,
  };
  const sizes: number[] = [];
  const interim: Checked["liveness"][] = [];
  let carry: Carry | null = null;
  let merged: Checked | null = null;
  for (let fromNs = 0; fromNs < run.seconds * S; fromNs += everySeconds * S) {
    const untilNs = fromNs + everySeconds * S;
    const isLast = untilNs >= run.seconds * S;
    const isKnown = (ns: number): boolean => isLast || ns < untilNs;
    const isOwn = (ns: number): boolean => ns >= fromNs && isKnown(ns);
    const ended = <Record extends { endNs: number }>(all: readonly Record[] = []) =>
      all.filter(({ endNs }) => isOwn(endNs));
    const operations = Operations.of((run.operations ?? []).filter(({ startNs }) => isOwn(startNs)));
    const segment = {
      header,
      untilNs,
      isLast,
      operations,
      watchEvents: new WatchEvents(operations.texts),
      watchers: (run.watchers ?? []).filter(({ atNs }) => isOwn(atNs)),
      leases: ended(run.leases),
      locks: ended(run.locks),
      identities: ended(run.identities),
      custom: ended(run.custom),
      events: events.filter(({ atNs }) => isKnown(atNs)),
    };
    const liveness = options.liveness && {
      ...options.liveness,
      account: options.liveness.account && ended(options.liveness.account),
      hostStalls: options.liveness.hostStalls.filter(
        ({ endNs }) => isLast || (endNs >= fromNs - STALL_REACH_NS && endNs < untilNs),
      ),
      intervals: options.liveness.intervals
        .filter(({ startNs }) => isKnown(startNs))
        .map((interval) => ({ ...interval, endNs: Math.min(interval.endNs, untilNs) })),
    };
    const result = checkEpoch(carry, segment, { ...options, liveness });
    const state = JSON.stringify(result.carry.checks);
    if (!isLast) {
      sizes.push(state.length);
      interim.push(result.liveness);
    }
    carry = { ...result.carry, checks: JSON.parse(state) };
    merged = JSON.parse(JSON.stringify(mergeEpochs(merged, result)));
  }
  ok(merged !== null && sizes.length > 0, "the run has several epochs");
  return { verdict: verdictOf(merged, { header, events }, options), interim: interim.flat(), sizes };
}

/** Asserts that `view` of the verdict is the same whole and in epochs of each length, and returns it. */
export function agreed<View>(run: Run, view: (verdict: Verdict) => View, lengths: readonly number[] = [15]): View {
  const whole = view(checkSome([], { ...run, header: { ...HEADER, ...run.header } }, run.options));
  for (const seconds of lengths) deepEqual(view(inEpochs(run, seconds).verdict), whole);
  return whole;
}

/** Asserts that the state is no larger at the end of a steady run than in its first half, but for longer numbers. */
export function assertFlat(run: Run, everySeconds: number): void {
  const { sizes } = inEpochs(run, everySeconds);
  ok(Math.max(...sizes) < 1.15 * Math.max(...sizes.slice(0, sizes.length / 2)), `the state grew: ${sizes.join(" ")}`);
}
