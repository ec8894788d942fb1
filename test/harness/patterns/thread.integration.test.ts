/** The thread that searches for patterns: the longest lines, a signal, and its end. */
import { deepEqual, fail } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { APP_LIMITS } from "../../../src/harness/apps/history/recorder.ts";
import { UNSEARCHED } from "../../../src/harness/patterns/search.ts";
import { PatternThread } from "../../../src/harness/patterns/thread.ts";

function open(t: TestContext, signal: AbortSignal = new AbortController().signal) {
  const thread = new PatternThread(signal, fail);
  t.after(() => thread.close());
  const search = (sources: readonly string[], lines: readonly string[]) =>
    thread.search({ searches: sources.map((source) => ({ patterns: [{ key: "k", source }], lines })), spanMs: 0 });
  return { thread, search };
}

test("a leading wildcard does not time out on the longest lines", async (t) => {
  const sources = [
    ".*led",
    ".*?led",
    "(.*)led",
    ".+led",
    "^.*led",
    "^(.*?)led",
    "lost|.*led",
    "(?:.*won|.*led)$",
    "\\S+led",
  ];
  const lines = ["x", "é€"].map((unit) => unit.repeat(APP_LIMITS.lineBytes / Buffer.byteLength(unit) - 3));
  const found = await open(t).search(sources, [...lines, `${lines[0]}led`]);
  deepEqual(
    found.map(({ matches, searched, timedOut }) => [[...matches.keys()], searched, timedOut]),
    sources.map(() => [[2], 3, []]),
  );
});

test("after a signal, ordinary searches go on, and slow ones end without waiting for their timeouts", async (t) => {
  const { search } = open(t, AbortSignal.abort());
  deepEqual((await search(["a"], ["a"]))[0]?.matches.size, 1);
  deepEqual(await search(["^(a+)+b", "^(a+)+c"], ["a".repeat(100)]), [UNSEARCHED, UNSEARCHED]);
});

test("closing the thread answers the searches that wait, and later ones", async (t) => {
  const { thread, search } = open(t);
  const waiting = search(["^(a+)+b"], ["a".repeat(100)]);
  await thread.close();
  deepEqual([await waiting, await search(["a"], ["a"])], [[UNSEARCHED], [UNSEARCHED]]);
});
