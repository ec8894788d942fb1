/** The records of an application whose lines are searched late, or not at all. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { LagMeter } from "../../../../src/harness/apps/history/lag.ts";
import { APP_LIMITS, AppRecorder } from "../../../../src/harness/apps/history/recorder.ts";
import { StoredKeys } from "../../../../src/harness/apps/history/stored-keys.ts";
import { pollRecords } from "../../../../src/harness/apps/run/poll.ts";
import type { TimeLimit } from "../../../../src/harness/patterns/search.ts";
import { LogicalTime } from "../../../client/logical-network.ts";
import fc from "../../../support/fast-check.ts";
import { searchInline, UNLIMITED } from "../../patterns/inline.ts";

const APP = {
  name: "w",
  ready: { line: "^ready", withinMs: 1 },
  leads: { from: "^up", until: "^down", withinMs: 1, outputDelayMs: 0 },
  view: { prefix: "k", put: "^(?<key>k)=(?<value>.)", withinMs: 1 },
};

/** A recorder whose searches end only when the test says so. Each call of `step` takes one second. */
function delayed(limit: TimeLimit = UNLIMITED, backlogBytes: number = APP_LIMITS.backlogBytes) {
  let nowNs = 0;
  const answers: (() => void)[] = [];
  const timedOut: string[] = [];
  const recorder = new AppRecorder(
    APP,
    {
      nowNs: () => nowNs,
      search: (batch, done) => answers.push(() => done(searchInline(batch, limit))),
      onTimedOut: ({ key }) => timedOut.push(key),
    },
    { ...APP_LIMITS, backlogBytes },
  );
  const store = new StoredKeys();
  const meter = new LagMeter(recorder.viewOf("a"), store);
  const step = (instance: string, what: string): void => {
    nowNs += 1e9;
    if (what === "START") recorder.add({ kind: "started", instance });
    else if (what === "EXIT") recorder.add({ kind: "exited", instance, code: 0, signal: null, planned: false });
    else if (what.startsWith("PUT"))
      recorder.inOrder((atNs) => store.set("k", what.slice(-1), atNs) && meter.storeChanged("k", atNs));
    else recorder.output(instance, Buffer.from(what));
  };
  const answerAll = (): void => {
    while (answers.length > 0) answers.shift()?.();
  };
  const kinds = (): string[] => recorder.records.map(({ kind }) => kind);
  return { recorder, meter, step, answers, answerAll, timedOut, kinds };
}

test("records, readiness and lags do not depend on how late the lines are searched", async () => {
  const what = fc.constantFrom(
    "START",
    "EXIT",
    "PUT1",
    "PUT2",
    "up\n",
    "down\n",
    "u",
    "p\n",
    "ready\n",
    "k=1\nk=2\n",
    "k=1\n",
  );
  const steps = fc.array(fc.tuple(fc.constantFrom("a", "b"), what, fc.nat(3)), { maxLength: 30 });
  await fc.assert(
    fc.property(steps, (script) => {
      const [prompt, late] = [false, true].map((isLate) => {
        const { recorder, meter, step, answers, answerAll } = delayed();
        for (const [instance, action, luck] of script) {
          step(instance, action);
          if (!isLate) answerAll();
          else if (luck === 0) answers.shift()?.();
        }
        recorder.end();
        answerAll();
        return [recorder.records, meter.waits, recorder.isReady("a"), recorder.isReady("b")];
      });
      deepEqual(late, prompt);
    }),
  );
});

test("a pattern that times out is reported once, and ends a hold without a claim about it", async () => {
  let isSlow = false;
  const { recorder, step, answerAll, timedOut, kinds } = delayed(
    (id, lines, work) => !(isSlow && id.includes("leads.until")) && UNLIMITED(id, lines, work),
  );
  step("a", "up\n");
  answerAll();
  isSlow = true;
  step("a", "down\nk=1\n");
  step("b", "up\n");
  answerAll();
  deepEqual(timedOut, ["leads.until"]);
  deepEqual(kinds(), ["acquired", "dropped", "line", "line", "dropped", "line"]);
  deepEqual(
    [await recorder.holder(), recorder.hasTimedOut("leads"), recorder.hasTimedOut("view")],
    [null, true, false],
  );
  deepEqual([recorder.viewOf("a").get("k"), recorder.viewOf("a").isIncomplete], ["1", false]);
});

test("an instance that is ready is not searched for `ready.line`", () => {
  let searches = 0;
  const { step, answerAll } = delayed((id, lines, work) => {
    if (id.includes("ready.line")) searches++;
    return UNLIMITED(id, lines, work);
  });
  for (const line of ["ready\n", "more\n"]) step("a", line);
  answerAll();
  equal(searches, 1);
});

const coloured = (text: string): string => `\x1b[1m${text}\n`;

test("a search for a hint has a budget of its own, and its timeout is not reported", () => {
  const ids = new Set<string>();
  const { step, answerAll, timedOut, kinds } = delayed((id, lines, work) => {
    if (lines.includes("slow")) ids.add(id);
    return !ids.has(id) && UNLIMITED(id, lines, work);
  });
  for (const line of [coloured("slow"), "up\n"]) step("a", line);
  answerAll();
  deepEqual([ids.size, timedOut, kinds()], [2, [], ["line", "acquired"]]);
});

test("the searches for hints end with a hint, or with a match", () => {
  for (const lines of [coloured("up") + coloured("k=1"), "up\nk=1\n"]) {
    let searches = 0;
    const { step, answerAll } = delayed((id, searched, work) => {
      if (searched.includes("other")) searches++;
      return UNLIMITED(id, searched, work);
    });
    for (const output of [coloured("other"), lines, coloured("other")]) {
      step("a", output);
      answerAll();
    }
    equal(searches, 2);
  }
});

test("no lag is measured across a line that was not searched", () => {
  let isSlow = false;
  const { recorder, meter, step, answerAll } = delayed((id, lines, work) => !isSlow && UNLIMITED(id, lines, work));
  for (const what of ["START", "PUT1", "k=1\n", "PUT2"]) step("a", what);
  answerAll();
  isSlow = true;
  step("a", "k=2\n");
  answerAll();
  // An empty answer needs no search, and makes the view complete again.
  recorder.viewOf("a").readProbe([], 9e9, 9e9);
  meter.finish(10e9);
  deepEqual([meter.lags.filter(({ startNs }) => startNs < 9e9), meter.isComplete], [[], false]);
});

test("a backlog beyond the limit is recorded as dropped, in order, and later lines count again", async () => {
  const { recorder, step, answerAll, kinds } = delayed(UNLIMITED, 250);
  for (const what of ["up\n", "EXIT", "down\n"]) step("a", what);
  deepEqual(kinds(), ["dropped", "line", "exited", "dropped", "line"]);
  equal(recorder.viewOf("a").isIncomplete, true);
  step("b", "up\n");
  answerAll();
  deepEqual([kinds().slice(5), await recorder.holder()], [["acquired"], "b"]);
});

test("the holder is named only after the lines that have arrived were searched", async () => {
  const { recorder, step, answerAll } = delayed();
  step("a", "up\n");
  answerAll();
  step("a", "down\n");
  step("b", "up\n");
  const holder = recorder.holder();
  await nextTurn();
  answerAll();
  equal(await holder, "b");
});

test("a poll does not give up on a line that arrived in time and was searched late", async () => {
  const time = new LogicalTime();
  const { recorder, step, answers, answerAll } = delayed();
  step("a", "starting\n");
  const polled = pollRecords(recorder, () => recorder.isReady("a"), { clock: time.clock, intervalMs: 1, timeoutMs: 5 });
  answers.shift()?.();
  const search = async (): Promise<void> => {
    step("a", "still starting\n");
    await time.sleep(2);
    step("a", "ready\n");
    await time.sleep(10);
    answerAll();
  };
  equal((await time.run(Promise.all([polled, search()])))[0], true);
});
