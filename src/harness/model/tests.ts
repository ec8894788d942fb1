/** What the user's own tests, which launch a cluster through the library, add to the outcome of its run. */

import type { RunEvent } from "./events.ts";
import { clip, formatCount } from "./format.ts";
import { about, type Evidence, type Outcome, sourceName } from "./outcome.ts";

export type EndedTest = Extract<RunEvent, { kind: "test-ended" }>;

export const ONLY_ITS_TEST_REPEATS =
  "a test supplied the load and the faults of this run, so only that test can repeat it";

const MESSAGE_MAX = 200;

const ENDINGS = { skipped: "was skipped", "expected-failure": "failed as expected", "not-failed": "did not fail" };

export function testResultText({ test, error, ending }: EndedTest): string {
  if (error === undefined) return `The test "${test}" ${ending === undefined ? "passed" : ENDINGS[ending]}`;
  // An assertion's first line often only announces the values that follow.
  return `The test "${test}" failed: ${clip(error.message.replace(/\s+/g, " "), MESSAGE_MAX)}`;
}

export function failedTests(events: readonly RunEvent[]): readonly EndedTest[] {
  return events.filter((event) => event.kind === "test-ended").filter(({ error }) => error !== undefined);
}

export function testEvidence(events: readonly RunEvent[]): readonly Evidence[] {
  return events
    .filter((event) => event.kind === "test-ended")
    .map((event) => ({
      ...about("test", event.test),
      kind: event.error === undefined ? "pass" : "test",
      summary: testResultText(event),
    }));
}

/** The headline of a run that has passed without any check of requests. It must not seem to vouch for a test. */
export function passedTestsText({ notes }: Outcome): string {
  const tests = notes.filter((note) => sourceName(note, "test") !== null);
  const [first, second] = tests;
  if (first === undefined)
    return "The cluster served afterwards. No requests were checked, so this result covers only the cluster";
  const passed = second === undefined ? first.summary : `None of the ${formatCount(tests.length)} tests failed`;
  return `${passed}, and the cluster served afterwards`;
}
