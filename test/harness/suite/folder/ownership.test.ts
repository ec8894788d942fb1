/** Resuming and pruning suite runs whose owners this process cannot see. */
import assert from "node:assert/strict";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { releaseOwnership, takeOwnership } from "../../../../src/harness/suite/folder/journal.ts";
import { pruneSuiteRuns } from "../../../../src/harness/suite/folder/retention.ts";
import { withStartLock } from "../../../../src/harness/suite/folder/start-lock.ts";
import { fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const SUITE = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nkeep: { suiteRuns: 1 }\n");
const OTHER_CONTAINER = '\n{"type":"owner","pid":7,"start":"1@boot","scope":"another"}';
const EARLIER_RELEASE = '\n{"type":"owner","pid":7,"start":"1@boot"}';
const DAY_SECONDS = 86_400;
const passes = () => ({});

function touch(file: string, secondsAgo: number): void {
  const seconds = Date.now() / 1000 - secondsAgo;
  utimesSync(file, seconds, seconds);
}

/** An unfinished suite run with `owner` as the last line of its journal. */
async function unfinished(t: TestContext, owner: string, silentSeconds: number) {
  const fake = fakeSuiteRunner(t);
  const { night } = await fake.run(SUITE, (_, __, stop) => {
    stop("SIGINT");
    return { exitCode: 130 };
  });
  const journal = join(fake.reports, night, "night.jsonl");
  appendFileSync(journal, owner);
  touch(journal, silentSeconds);
  return { fake, night, journal };
}

test("a suite run is resumed once its owner has been silent for a minute", async (t) => {
  for (const owner of [OTHER_CONTAINER, EARLIER_RELEASE]) {
    const { fake, night } = await unfinished(t, owner, 59.9);
    assert.equal((await fake.run(SUITE, passes)).night, night);
  }
});

test("a suite run with a heartbeat is neither resumed nor pruned", async (t) => {
  const { fake, night, journal } = await unfinished(t, OTHER_CONTAINER, 1);
  const next = fake.run(SUITE, passes);
  touch(journal, 0);
  assert.notEqual((await next).night, night);
  assert.ok(existsSync(journal));
});

test("a suite run is pruned once its owner has been silent for a week", async (t) => {
  for (const days of [6, 8]) {
    const { fake, journal } = await unfinished(t, OTHER_CONTAINER, days * DAY_SECONDS);
    await fake.run(SUITE, passes);
    assert.equal(existsSync(journal), days === 6);
  }
});

test("an owner has a heartbeat until it leaves, and a newer suite run does not displace its own", async (t) => {
  const { fake, journal } = await unfinished(t, OTHER_CONTAINER, 0);
  const newer = await fake.run(SUITE, passes, { startOver: true });
  t.mock.timers.enable({ apis: ["setInterval"] });
  const beats = (): boolean => {
    utimesSync(journal, 0, 0);
    t.mock.timers.tick(10_000);
    return statSync(journal).mtimeMs > 0;
  };
  takeOwnership(dirname(journal));
  pruneSuiteRuns(newer, { reportsDir: fake.reports, readHistory: readSuiteHistory, log: assert.fail });
  assert.ok(beats());
  releaseOwnership(dirname(journal));
  assert.ok(!beats());
});

test("of two starts that both find a suite run to resume, the second is refused", async (t) => {
  const { fake, night } = await unfinished(t, "", 0);
  const [first, second] = await Promise.allSettled([fake.run(SUITE, passes), fake.run(SUITE, passes)]);
  assert.equal(first.value?.night, night);
  assert.match(second.reason?.message, /this suite is already running/);
  assert.equal(readSuiteHistory(fake.reports).suiteRuns.length, 1);
});

test("the start of a suite keeps out only that suite, and leaves no lock, even after an error", (t) => {
  const { reports } = fakeSuiteRunner(t);
  const start = (suite: string) => withStartLock(reports, suite, () => suite);
  assert.deepEqual(
    withStartLock(reports, "own", () => ["own", "other", "own"].map(start)),
    [null, "other", null],
  );
  assert.throws(() => withStartLock(reports, "own", () => assert.fail("broken")), /broken/);
  assert.deepEqual(readdirSync(reports), []);
});

test("the lock of a start in another container, or a damaged one, is taken over after a minute", async (t) => {
  for (const holder of [OTHER_CONTAINER.trim(), ""]) {
    const fake = fakeSuiteRunner(t);
    const file = join(fake.reports, ".own.lock", "holder");
    mkdirSync(dirname(file));
    writeFileSync(file, holder);
    await assert.rejects(fake.run(SUITE, passes), /this suite is already running/);
    touch(file, 61);
    await fake.run(SUITE, passes);
    assert.equal(existsSync(dirname(file)), false);
  }
});

test("an owner that was taken over stops, and writes no further line", async (t) => {
  const { fake, journal } = await unfinished(t, "", 0);
  const stalled = fake.run(SUITE, () => {
    appendFileSync(journal, OTHER_CONTAINER);
    return {};
  });
  await assert.rejects(stalled, /another job has resumed this suite run/);
  assert.ok(readFileSync(journal, "utf8").endsWith(OTHER_CONTAINER));
});
