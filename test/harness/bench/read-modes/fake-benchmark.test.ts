/** The read-modes benchmark with fake runs: its plans, budget, outcome, table and report. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { answerTables } from "../../../../src/harness/bench/read-modes/answer.ts";
import { conclude } from "../../../../src/harness/bench/read-modes/conclusions.ts";
import { saveReadModes } from "../../../../src/harness/bench/read-modes/document.ts";
import { setupsOf } from "../../../../src/harness/bench/read-modes/options.ts";
import { partitionPlanOf, planOf } from "../../../../src/harness/bench/read-modes/plan.ts";
import { throughputTable } from "../../../../src/harness/bench/read-modes/table.ts";
import { overrunWarning, totalMs, withinBudget } from "../../../../src/harness/bench/read-modes/time.ts";
import { workloadOf } from "../../../../src/harness/bench/read-modes/workload.ts";
import { EXIT } from "../../../../src/harness/model/exit.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import type { TextBlock } from "../../../../src/harness/report/document/result.ts";
import { RunError } from "../../../../src/harness/run/error.ts";
import { slowTest } from "../../../support/effort.ts";
import { CONFIG, measured, parsed } from "./fake-runs.ts";
import { readModesReport } from "./page.ts";

const FOUR_RUNS = { targets: ["ts", "etcd@3.7.3"], members: [1, 3], isBrief: true };
const THREE_DELAYS = { ...CONFIG, targets: ["etcd", "ts"], delaysMs: [0, 5, 20] };

function linesOf(table: TextBlock | undefined): readonly string[] {
  assert.ok(typeof table === "object" && "rows" in table);
  return table.rows.map((cells) => cells.join(" | "));
}

slowTest("the generated plan is valid for every cluster size, delay and pace", () => {
  for (const pace of [0.25, 3.3])
    for (const setup of setupsOf({ ...CONFIG, members: [1, 2, 3, 7], delaysMs: [0, 0.15, 100], pace })) {
      const { members, delayMs } = setup.cluster;
      const plan = parsed(planOf(setup));
      assert.equal(parsed(partitionPlanOf(setup) ?? planOf(setup)).faults.length > 0, members >= 3);
      assert.equal(plan.topology?.rttMs ?? 0, 2 * delayMs);
    }
});

test("three delays take six minutes, and any other budget is filled, warned of or refused", () => {
  assert.equal(Math.round(totalMs(setupsOf(THREE_DELAYS)) / 60_000), 6);
  for (const minutes of [4, 10, 60])
    assert.equal(Math.round(totalMs(setupsOf(withinBudget(THREE_DELAYS, minutes * 60_000))) / 1000), minutes * 60);
  const warningAt = (minutes: number) => overrunWarning(withinBudget(THREE_DELAYS, minutes * 60_000));
  assert.match(warningAt(3), /^even the shortest measurements take about \d+s/);
  assert.deepEqual([4, 10, 60].map(warningAt), [null, null, null]);
  assert.throws(() => withinBudget(THREE_DELAYS, 104_999), /needs at least 105s/);
  assert.equal(withinBudget(THREE_DELAYS, 105_000).pace, 0.25);
  // The combination whose least budget has grown most since release 4da1c54c.
  assert.ok(withinBudget({ ...CONFIG, members: [2], delaysMs: [95, 96, 97, 98, 99, 100] }, 93_000).isBrief);
  // The defaults and the least budget of release 4da1c54c.
  assert.ok(withinBudget({ ...THREE_DELAYS, members: [1, 3, 5], delaysMs: [0, 5] }, 300_000).isBrief);
});

test("targets alternate, and a failed run does not stop the others", async () => {
  const result = await measured(FOUR_RUNS, [0, new RunError("no Go here", "environment"), 0, 2]);
  assert.deepEqual(
    result.runs.map(({ target, members, said }) => [target, members, said]),
    [
      ["ts", 1, "ended with 0"],
      ["etcd@3.7.3", 1, "no Go here"],
      ["ts", 3, "ended with 0"],
      ["etcd@3.7.3", 3, "ended with 2"],
    ],
  );
  // A run with a consistency violation contributes no metrics.
  assert.deepEqual([...new Set(result.figures.map(({ target }) => target))], ["ts"]);
});

slowTest("the figures keep their released order: by size, target and delay", async () => {
  const { figures } = await measured({ targets: ["ts", "etcd"], delaysMs: [0, 5], isBrief: true });
  const clusters = new Set(figures.map(({ target, delayMs }) => `${target} ${delayMs}`));
  assert.deepEqual([...clusters], ["ts 0", "ts 5", "etcd 0", "etcd 5"]);
});

slowTest("the exit code is the most severe one, and a run without a result is never a pass", async () => {
  const codeOf = async (...ends: readonly (number | Error)[]): Promise<number> =>
    (await measured(FOUR_RUNS, ends)).outcome.exitCode;
  const environment = new RunError("no Go here", "environment");
  assert.equal(await codeOf(0, 0, 0, 0), EXIT.pass);
  assert.equal(await codeOf(0, environment, 0, 3), EXIT.environment);
  assert.equal(await codeOf(0, 0, 0, 3), EXIT.inconclusive);
  assert.equal(await codeOf(0, 1, 0, 3), EXIT.gate);
  assert.equal(await codeOf(0, new Error("a bug"), 0, 0), EXIT.bug);
  assert.equal(await codeOf(0, new Error("a bug"), 2, 0), EXIT.safety);
  assert.equal(await codeOf(environment, environment, environment, environment), EXIT.environment);
});

test("the answer gives the model's latency, availability and age, whatever the length of the partition", async () => {
  for (const [pace, reads] of [
    [1, 138],
    [3, 412],
  ]) {
    const [cluster] = (await measured({ pace })).clusters;
    assert.ok(cluster);
    const [healthy, leaderCut, followerCut] = answerTables(cluster).map(linesOf);
    assert.deepEqual(healthy?.slice(3), [
      "a follower | linearizable | 80.0 ms | – | 100 % served | current | –",
      `a follower | serializable | 1.00 ms | – | 100 % served | up to 10 ms behind | ${reads} of ${reads}`,
      "a follower | watch | 30.0 ms | – | 100 % delivered | up to 20 ms behind | –",
    ]);
    assert.deepEqual(leaderCut?.slice(0, 4), [
      "the leader | linearizable | unavailable | – | 0 % served | –",
      "the leader | serializable | 1.00 ms | – | 100 % served | lags without bound",
      "the leader | watch | silent | – | 0 % delivered | lags without bound",
      "the majority (leader and followers) | linearizable | 80.0 ms | – | pauses for 1.5 s | current",
    ]);
    assert.match(followerCut?.[3] ?? "", /100 % served/);
    assert.match(
      JSON.stringify(conclude(cluster)),
      /follower.* 80\.0 ms .* no linearizable reads and all .*1\.5 s here/,
    );
    const served = cluster.partitions[0]?.ages.filter(({ mode, ageNs }) => mode === "linearizable" && ageNs !== null);
    assert.equal(
      served?.some(({ atNs }) => atNs > 1e9 && atNs < 6e9),
      false,
    );
  }
});

slowTest("the released figures describe both sides of the leader's partition", async () => {
  const { figures } = await measured();
  assert.deepEqual(
    figures.filter(({ cut }) => cut).map(({ asked, mode, answered, staleNs }) => [asked, mode, answered, staleNs]),
    [
      ["leader", "serializable", 1, 4210e6],
      ["leader", "linearizable", 0, null],
      ["follower", "serializable", 1, 10e6],
      ["follower", "linearizable", 24 / 38, null],
    ],
  );
});

slowTest("a throughput is a maximum only if more readers do not raise it", async () => {
  const rowWith = async (store: Parameters<typeof measured>[2]): Promise<string> =>
    linesOf(throughputTable((await measured({ isBrief: true }, [], store)).figures, []))[0] ?? "";
  assert.match(await rowWith({}), /\| 5,000 \/ 5,000 /);
  assert.match(await rowWith({ throughput: (readers) => Math.min(5000, 10 * readers) }), /\| 5,000 \/ ≥ 2,400 /);
  assert.match(await rowWith({ saturatesGenerator: true }), /≥ 5,000 \/ ≥ 5,000/);
  assert.match(await rowWith({ timesOut: true }), /≥ 5,000 \/ ≥ 5,000/);
});

test("a user's plan gives the sites, settings and load, and an isolated site may keep the quorum", async () => {
  const plan = parsed({
    name: "mine",
    topology: { sites: ["east", "west"], rtt: "70ms" },
    flags: { "election-timeout": 2000 },
    keys: { count: 99 },
    phases: [{ name: "day", open: { ratePerSecond: 300 }, duration: "1m", mix: { "get-linearizable": 3, update: 1 } }],
  });
  const workload = workloadOf(plan, BUILT_IN);
  const [uniform, own] = setupsOf({ ...CONFIG, workload }).map((setup) => parsed(planOf(setup)));
  assert.deepEqual(
    [own?.topology, own?.flags, own?.keys.count],
    [{ ...plan.topology, leader: "east" }, plan.flags, 99],
  );
  assert.equal(uniform?.topology?.rttMs, 40);
  const { clusters, load } = await measured({ workload });
  assert.deepEqual([load.ratePerSecond, load.writePercent, load.deadlineMs], [300, 25, 2000]);
  assert.ok(clusters[1]);
  const [healthy, eastCut] = answerTables(clusters[1]).map((table) => linesOf(table).join("\n"));
  assert.match(healthy ?? "", /^east \(leader\) .*^west /ms);
  assert.match(eastCut ?? "", /^east \| linearizable .*100 % served/);
  assert.match(eastCut ?? "", /^the others \| serializable .*lags without bound/m);
});

slowTest("a plan's preload counts towards the budget, and is left out if the data set is too large for one", () => {
  const setupsWith = (keys: object) => {
    const phases = [{ name: "day", open: { ratePerSecond: 300 }, duration: "1m", mix: { put: 1 } }];
    return setupsOf({
      ...CONFIG,
      isBrief: true,
      workload: workloadOf(parsed({ name: "mine", keys, phases }), BUILT_IN),
    });
  };
  const preloaded = setupsWith({ count: 60_000 });
  const withoutPreloadMs = totalMs(setupsWith({ count: 60_000, preload: false }));
  assert.equal(Math.round(totalMs(preloaded) - withoutPreloadMs), preloaded.length * 6000);
  const [tooLarge] = setupsWith({ count: 2_000_000 }).map((setup) => parsed(planOf(setup)));
  assert.equal(tooLarge?.keys.preload, false);
});

slowTest("a benchmark whose files cannot be written keeps its result, and is no pass", async () => {
  const result = await measured({ delaysMs: [0, 20] });
  const { outcome, json, report } = await saveReadModes(result, "faultline bench", "/dev/null");
  assert.deepEqual([outcome.exitCode, report], [EXIT.environment, undefined]);
  assert.deepEqual(json, { command: "faultline bench", ...result });
});

test("the report escapes user text, and renders even if nothing was measured", async () => {
  const nothing = await measured({}, [new RunError("<b>no</b> Go", "environment")]);
  const empty = await readModesReport(nothing);
  assert.match(empty, /&lt;b&gt;no&lt;\/b&gt; Go/);
  assert.doesNotMatch(empty, /<figure/);
  const full = await readModesReport(await measured({ delaysMs: [0, 20] }));
  assert.match(full, /<a href="run\/report\.html">/);
  assert.equal(full.match(/<figure/g)?.length, 3);
});
