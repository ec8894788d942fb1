/**
 * Runs each test of table.ts with our client and with npm's etcd3, and compares the verdicts on its limits with what
 * the test itself has timed. Needs etcd3 on NODE_PATH, which `.ci/nightly ordinary-tests` installs.
 *   npm run program -- library/ordinary [PATTERN] [--jobs N] [--out DIR]
 * PATTERN is a regular expression that selects cases by name, such as "^etcd3: sparse writes". `--jobs` (default: 6)
 * cases run at once, and `--out` keeps their folders. A generous limit must be met only on an idle host, and the
 * clusters of other cases count as stalls. So a case whose result a stall can explain is reported as skipped, and runs
 * again alone. The program fails if it stays unproven there.
 */
import assert from "node:assert/strict";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { describe, type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { parseArgs } from "node:util";
import { sum } from "../../../src/base/sum.ts";
import { exitNow } from "../../../src/env/node/exit.ts";
import { readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { launchCluster } from "../../../src/index.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { NONE_SELECTED } from "../../support/tiers.ts";
import { type Client, npmEtcd3, ownClient } from "./clients.ts";
import { type OrdinaryTest, TABLE } from "./table.ts";
import { type Call, timed, truthOf } from "./truth.ts";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { jobs: { type: "string", default: "6" }, out: { type: "string" } },
});

/**
 * Limits are set at the launch, before the truth is known, so each run gets a ladder of them. It begins at 250 ms,
 * because a shorter span can be the client's own work.
 */
const LADDER_MS = [
  ...Array.from({ length: 40 }, (_, step) => 250 * (step + 1)),
  ...Array.from({ length: 55 }, (_, step) => 12_000 + 2000 * step),
];
const outageLimit = (ms: number): string => `client.run.call-outage < ${ms}ms`;
const ERROR_LIMIT = "client.run.call-errors < 1%";

/** The manual leaves a threshold undecided if a client has waited this long for a connection. */
const RELEVANT_STALL_MS = 250;
const CASE_TIMEOUT_MS = 120_000;

const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`;
const percent = (share: number): string => `${(100 * share).toFixed(1)} %`;

/**
 * Returns what a stall of the host has left unproven, or null. `blockedMs` is the longest time for which this process
 * could not run, and so could not measure its own calls.
 */
function assertLimits(t: TestContext, folder: string, calls: readonly Call[], blockedMs: number): string | null {
  const { thresholds } = readVerdict(folder);
  const stalledMs = sum(readSamples(folder).starvation!.map(({ startNs, endNs }) => endNs - startNs)) / 1e6;
  const resultOf = (limit: string) => thresholds.find(({ text }) => text === limit) ?? assert.fail(`no ${limit}`);
  const rungs = (matches: (ms: number) => boolean) => LADDER_MS.filter(matches).map((ms) => resultOf(outageLimit(ms)));
  const truth = truthOf(calls);
  const generousMs = Math.max(5000, 3 * truth.outageMs);
  const generous = rungs((ms) => ms >= generousMs);
  const errors = resultOf(ERROR_LIMIT);
  const [outage] = generous;
  assert.ok(outage, `the ladder is too short for an outage of ${seconds(truth.outageMs)}`);

  t.diagnostic(
    `truth: outage ${seconds(truth.outageMs)}, ${percent(truth.failedShare)} of ${calls.length} calls failed ` +
      `(with traffic: ${seconds(truth.visibleOutageMs)}, ${percent(truth.visibleFailedShare)}); ` +
      `host stalled for ${seconds(stalledMs)}, process blocked for ${seconds(blockedMs)}`,
  );
  t.diagnostic(
    `measured: outage ${outage.value === null ? "none" : seconds(outage.value / 1e6)} (${outage.text} is ` +
      `${outage.verdict}), errors ${errors.value === null ? "none" : percent(errors.value)} (${errors.verdict})`,
  );

  const tight = rungs((ms) => ms < (truth.visibleOutageMs - blockedMs) / 2);
  assert.equal(tight.findLast(({ verdict }) => verdict === "met")?.text, undefined, "a limit below half is met");
  if (truth.visibleFailedShare > 0.5) assert.notEqual(errors.verdict, "met", "most calls failed");

  const unmet = generous.filter(({ verdict }) => verdict !== "met");
  // A stall can leave any limit undecided, but can add no more than its own length to an outage.
  const [unexplained] = unmet.filter(
    ({ verdict, limit }) =>
      stalledMs < RELEVANT_STALL_MS || (verdict === "missed" && limit / 1e6 >= generousMs + stalledMs),
  );
  assert.equal(unexplained, undefined, "a generous limit is not met");
  const [first] = unmet;
  return first === undefined ? null : `the host stalled, and ${first.text} is ${first.verdict}: ${first.reason}`;
}

/** Returns a function whose promise resolves once it has been called `count` times. */
function barrier(count: number): () => Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  let arrived = 0;
  return () => {
    if (++arrived === count) resolve();
    return promise;
  };
}

interface Case extends OrdinaryTest {
  connect(endpoints: readonly string[]): Client;
}

/** Returns what is unproven, or null. Launches keep the host busy, so the test waits for those of the other cases. */
async function runCase(t: TestContext, row: Case, allLaunched: () => Promise<void>): Promise<string | null> {
  const cluster = await launchCluster({
    name: row.name,
    out: options.out ?? temporaryFolder(),
    seed: 1,
    report: true,
    thresholds: row.onlyWatchesOrLocks ? [] : [...LADDER_MS.map(outageLimit), ERROR_LIMIT],
    signal: t.signal,
  }).finally(allLaunched);
  t.after(() => cluster.report());
  const calls: Call[] = [];
  const delays = monitorEventLoopDelay();
  {
    await using etcd = timed(row.connect(cluster.clients[0]!.endpoints), calls);
    await using other = ownClient(cluster.endpoints);
    // Loading etcd3 blocks the process, so let the other cases create their clients before the first call.
    await setImmediate();
    delays.enable();
    await row.run({ cluster, etcd, other }).finally(() => delays.disable());
  }
  await cluster.report();
  if (!row.onlyWatchesOrLocks) return assertLimits(t, cluster.folder, calls, delays.max / 1e6);
  const reasons = readVerdict(cluster.folder).outcome.reasons.filter(({ cause }) => cause !== "host-stall");
  assert.deepEqual(reasons, []);
  return null;
}

const jobs = Number(options.jobs);
assert.ok(Number.isInteger(jobs) && jobs > 0, "--jobs takes a positive integer");
const pattern = new RegExp(positionals[0] ?? "");
const cases: readonly Case[] = TABLE.flatMap((row) => [
  { ...row, name: `faultline: ${row.name}`, connect: ownClient },
  { ...row, name: `etcd3: ${row.name}`, connect: npmEtcd3 },
]).filter(({ name }) => pattern.test(name));
if (cases.length === 0) exitNow(NONE_SELECTED, `${pattern} selects no case`);

const unproven: Case[] = [];
for (let first = 0; first < cases.length; first += jobs) {
  const together = cases.slice(first, first + jobs);
  const allLaunched = barrier(together.length);
  describe(`cases ${first + 1} to ${first + together.length}`, { concurrency: true }, () => {
    for (const row of together)
      test(row.name, { timeout: CASE_TIMEOUT_MS }, async (t) => {
        const doubt = await runCase(t, row, allLaunched);
        if (doubt === null) return;
        unproven.push(row);
        t.skip(doubt);
      });
  });
}

test("the skipped cases, each alone", async (all) => {
  for (const row of unproven)
    await all.test(row.name, { timeout: CASE_TIMEOUT_MS }, async (t) => {
      const doubt = await runCase(t, row, barrier(1));
      if (doubt !== null) assert.fail(`unproven, so run it on an idle host: ${doubt}`);
    });
});
