/** The warnings about lists that did not complete. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../src/harness/model/plan.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import {
  relistWarnings,
  unansweredListWarnings,
  withListAdvice,
} from "../../../src/harness/run/evaluate/list-warnings.ts";

function warnings(unanswered: number): readonly string[] {
  const plan = { keys: { count: 150_000 }, clients: { deadlineMs: 2000 } } as Plan;
  const events = Array(unanswered).fill({ atNs: 0, kind: "list-unanswered", member: "n1" });
  return unansweredListWarnings(plan, {} as Samples, events).map(({ summary }) => summary);
}

test("unpaginated lists that time out draw a warning", () => {
  assert.match(warnings(7).join(), /^7 unpaginated lists timed out.*150,000 keys.*above 2/);
  assert.deepEqual(warnings(0), []);
});

test("a relist in which no list completed draws a warning", () => {
  const summaries = (completed: number): string =>
    relistWarnings({} as Plan, { relists: { started: 12, completed } } as Samples, [])
      .map(({ summary }) => summary)
      .join();
  assert.match(summaries(0), /^No list of the relist completed/);
  assert.equal(summaries(1), "");
});

test("timeouts name the setting with a value that is longer and allowed, unless faults may explain them", () => {
  const warning = (listDeadlineMs: number | undefined, timeouts: number, relists?: Samples["relists"]): string => {
    const plan = { clients: { deadlineMs: 3000 }, kubernetes: { listDeadlineMs } } as Plan;
    const event = { atNs: 0, kind: "lists-timed-out", timeouts, lists: 10 } as const;
    return unansweredListWarnings(plan, { relists } as Samples, [event])[0]?.summary ?? "";
  };
  assert.match(warning(undefined, 5), /^5 of 10 lists .* deadline of 3.*--set kubernetes.listDeadline=60s/);
  assert.match(warning(200_000, 5), /listDeadline=300s/);
  assert.match(warning(300_000, 5), /: lower `keys.count`/);
  assert.equal(warning(60_000, 4), "");
  assert.match(warning(60_000, 1, { started: 7, completed: 6 }), /listDeadline=120s/);
});

test("a doubt about liveness advises the lists' deadline only if most lists timed out", () => {
  const advice = (timeouts: number) => {
    const verdict = { outcome: { reasons: [{ kind: "inconclusive", cause: "unresponsive" }], notes: [] } };
    const events = [{ atNs: 0, kind: "lists-timed-out", timeouts, lists: 28 }];
    return withListAdvice(verdict, { clients: { deadlineMs: 3000 } }, events).outcome.reasons[0].advice;
  };
  assert.match(advice(25), /listDeadline=60s.*suspect the store/);
  assert.equal(advice(13), undefined);
});

test("a relist that outlasts the load asks for a longer phase", () => {
  const event = { atNs: 2, kind: "relist-ended", apiServers: 6, completed: 4, stoppedNs: 1 } as const;
  assert.match(relistWarnings({} as Plan, {} as Samples, [event])[0].summary, /lengthen the last phase/);
});
