/** One bad delivery to one of many watchers is found: in memory, in the stored file, and in epochs. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { type Carry, checkEpoch } from "../../../src/harness/checks/epochs/step.ts";
import { DELIVERIES_MAX } from "../../../src/harness/history/deliveries.ts";
import { LoadDriver } from "../../../src/harness/load/driver.ts";
import type { EpochSpan } from "../../../src/harness/model/epochs.ts";
import type { HistoryHeader } from "../../../src/harness/model/history.ts";
import type { Phase } from "../../../src/harness/model/plan.ts";
import type { CheckResult, Finding, Verdict } from "../../../src/harness/model/verdict.ts";
import { EpochLog } from "../../../src/harness/run/epochs/log.ts";
import { readTables } from "../../../src/harness/run/evaluate/read-tables.ts";
import { HistoryLog } from "../../../src/harness/run/whole/log.ts";
import { epochFolder } from "../../../src/harness/stored/epochs/files.ts";
import { historyOf } from "../../../src/harness/stored/run-files.ts";
import { WatchResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import type { Event } from "../../../src/proto/gen/mvccpb.ts";
import { runs } from "../../support/effort.ts";
import { faultlineInProcess } from "../../support/in-process.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { checkOne } from "../checks/check-one.ts";
import { TINY_MARGINS } from "../checks/epochs/cases.ts";
import { asStored, MODEL_OPTIONS } from "../checks/epochs/equivalence.ts";
import { TinyServer } from "./tiny-server.ts";

/** The fewest that share their events, and ten times as many at night. */
const WATCHERS = runs(1) > 1 ? 10_000 : 1001;
const KEYS = 8;
const LONG_MS = 60_000;
const ONE_PUT: Phase = {
  name: "put",
  loop: { kind: "open", ratePerSecond: 50, arrivals: "even" },
  durationMs: 30,
  mix: { put: 1 },
  measured: true,
};
const HEADER: HistoryHeader = {
  type: "history",
  version: 3,
  run: "fan-out",
  members: ["n1"],
  initialRevision: 1,
  watchers: WATCHERS,
  watchEventsLost: 0,
};
/** The revisions whose events the server spoils, each for another watcher. */
const WRONG = 3;
const MISSING = 4;
const DUPLICATED = 5;
const REORDERED = 6;
const LAST = 9;

interface Scene {
  readonly driver: LoadDriver;
  readonly folder: string;
  readonly nowNs: () => number;
}

/** Makes the server spoil four deliveries. The watchers are late in its order, so others have had the right event. */
function spoilDeliveries(server: TinyServer): void {
  const victims = server.streamsFrom("k/").slice(-4);
  const spoil = (victim: number, change: (event: Event, revision: number) => readonly Event[]): void => {
    const stream = victims[victim];
    assert.ok(stream !== undefined);
    const send = stream.send.bind(stream);
    stream.send = (response) => {
      const [event] = response.events;
      for (const each of change(event as Event, event?.kv?.modRevision ?? 0))
        send(WatchResponse.create({ header: response.header, events: [each] }));
      return true;
    };
  };
  const held: Event[] = [];
  spoil(0, (event, revision) => [
    revision === WRONG ? { ...event, kv: event.kv && { ...event.kv, lease: 7n } } : event,
  ]);
  spoil(1, (event, revision) => (revision === MISSING ? [] : [event]));
  spoil(2, (event, revision) => (revision === DUPLICATED ? [event, event] : [event]));
  spoil(3, (event, revision) => {
    if (revision !== REORDERED) return [event, ...held.splice(0)];
    held.push(event);
    return [];
  });
}

async function start(t: TestContext): Promise<Scene> {
  const server = new TinyServer();
  const folder = temporaryFolder(t);
  const originMs = nodeClock.monotonicMs();
  const driver = await LoadDriver.open({
    members: [{ name: "n1", address: await server.listen() }],
    plan: {
      keys: { prefix: "k/", count: KEYS, distribution: "uniform", valueBytes: 64 },
      clients: { connectionsPerMember: 1, deadlineMs: LONG_MS, watchersPerMember: WATCHERS },
      phases: [ONE_PUT],
    },
    workloads: [],
    network: nodeStreams,
    clock: nodeClock,
    originMs,
    openMs: LONG_MS,
    prng: new Prng(1),
    signal: new AbortController().signal,
    onEvent: () => {},
  });
  t.after(async () => {
    driver.close();
    await server.close();
  });
  spoilDeliveries(server);
  return { driver, folder, nowNs: () => Math.round((nodeClock.monotonicMs() - originMs) * 1e6) };
}

async function putThrough({ driver }: Scene, revision: number, afterPut?: () => Promise<void>): Promise<void> {
  for (let puts = 1; puts < revision; puts++) {
    await driver.runPhase(ONE_PUT);
    assert.equal(driver.recorder.acknowledgedWrites, puts);
    await afterPut?.();
  }
  assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
  driver.endWorkloads();
}

function assertFound({ driver }: Scene, results: readonly (CheckResult | undefined)[]): void {
  const { operations } = driver.recorder;
  const keyAt = (revision: number): string => operations.record(revision - 2).request.key;
  const findings: Finding[] = results.flatMap((result) => result?.findings ?? []);
  const expected = new Map([
    ["duplicate event", DUPLICATED],
    ["missed event", MISSING],
    ["reordered event", REORDERED],
    ["wrong event", WRONG],
  ]);
  assert.deepEqual(findings.map((finding) => finding.class).sort(), [...expected.keys()]);
  for (const finding of findings) {
    const key = keyAt(expected.get(finding.class ?? "") ?? 0);
    assert.ok(finding.text.includes(key), `${finding.text} names ${key}`);
    assert.ok(JSON.stringify(finding.counterexample).includes(key), `the counterexample names ${key}`);
  }
}

test("a wrong, a missing, a duplicated and a reordered event are found in a whole run and its file", async (t) => {
  const scene = await start(t);
  const { recorder } = scene.driver;
  const log = new HistoryLog(scene.folder, HEADER, recorder, assert.ifError);
  await putThrough(scene, LAST);
  await log.end();
  const { operations, watchEvents } = recorder;
  assert.ok(watchEvents.length > DELIVERIES_MAX);
  // The wrong event may displace the right one from the decoder, which is then recorded again.
  assert.ok(watchEvents.contents.length <= 2 * operations.length + 2, "each event is recorded once");
  assertFound(scene, [checkOne("watch", { operations, watchEvents, ...recorder.lists() })]);

  const { stdout } = await faultlineInProcess("check", "--json", historyOf(scene.folder));
  const stored = (JSON.parse(stdout) as Verdict).checks.find(({ check }) => check === "watch");
  assertFound(scene, [stored]);
  assert.equal(stored?.judged, watchEvents.length);
});

test("they are found in epochs, of which each put ends one", async (t) => {
  const scene = await start(t);
  const { driver, folder, nowNs } = scene;
  const spans: EpochSpan[] = [];
  const log = new EpochLog({
    folder,
    header: { ...HEADER, isEpoch: true },
    recorder: driver.recorder,
    everyNs: 1,
    beforeRelease: () => {},
    onEpoch: (span) => spans.push(span),
  });
  await putThrough(scene, LAST, () => {
    log.endEpochIfDue(nowNs());
    return log.flush();
  });
  spans.push(await log.end(nowNs()));
  assert.ok(spans.length > 4);
  const results: CheckResult[] = [];
  const options = { ...MODEL_OPTIONS, checks: ["watch"], margins: { ...TINY_MARGINS, inFlightNs: 0 } };
  const cuts: number[] = [];
  let carry: Carry | null = null;
  for (const span of spans) {
    const tables = await readTables(historyOf(epochFolder(folder, span.epoch)), []);
    const result = checkEpoch(carry, { ...tables, ...span }, options);
    carry = asStored(result.carry).carry;
    results.push(...result.checks);
    if (!span.isLast) cuts.push(carry.model.past?.cut ?? 0);
  }
  assert.ok(Math.max(...cuts) >= WRONG, `the log is cut after a spoiled delivery: ${cuts}`);
  assertFound(scene, results);
  assert.equal(results.at(-1)?.judged, driver.recorder.watchEvents.length);
});
