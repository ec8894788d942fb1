/** From which cluster the read-modes benchmark answers if the host has disturbed the largest one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readModesDocument } from "../../../../src/harness/bench/read-modes/document.ts";
import { featuredOf } from "../../../../src/harness/bench/read-modes/featured.ts";
import type { BenchmarkConfig } from "../../../../src/harness/bench/read-modes/options.ts";
import { STEADY_PHASE } from "../../../../src/harness/bench/read-modes/plan.ts";
import { workloadOf } from "../../../../src/harness/bench/read-modes/workload.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { headOf } from "../../../../src/harness/report/document/head.ts";
import { slowTest } from "../../../support/effort.ts";
import { measured, parsed } from "./fake-runs.ts";

/** A benchmark in which the host is overloaded by the clusters that match, such as "ts 5 40ms". */
function overloadedBy(pattern: RegExp, config: Partial<BenchmarkConfig>) {
  return measured({ pace: 0.25, ...config }, [], ({ target, members, topology }) =>
    pattern.test(`${target} ${members} ${topology?.rtt}`) ? { saturatedPhase: STEADY_PHASE } : {},
  );
}

async function answeringSizes(pattern: RegExp, config: Partial<BenchmarkConfig>): Promise<readonly number[]> {
  const { clusters } = await overloadedBy(pattern, { isBrief: true, ...config });
  return featuredOf(clusters).map(({ answering }) => answering.members);
}

slowTest(
  "the largest size that is undisturbed for every target answers, if it has at least three members",
  async () => {
    const config = { targets: ["ts", "etcd"], members: [2, 3, 4, 5] };
    assert.deepEqual(await answeringSizes(/ 4 /, config), [5, 5]);
    assert.deepEqual(await answeringSizes(/etcd 5/, config), [4, 4]);
    assert.deepEqual(await answeringSizes(/etcd 5|ts 4/, config), [3, 3]);
    assert.deepEqual(await answeringSizes(/etcd 5|ts [34]/, config), [5, 5]);
  },
);

slowTest("a cluster with another delay, or without one of the sites, does not stand in", async () => {
  assert.deepEqual(await answeringSizes(/40ms/, { members: [3, 5], delaysMs: [5, 20] }), [5]);
  const inSites = (...sites: string[]) => {
    const phases = [{ name: "day", open: { ratePerSecond: 1200 }, duration: "1m", mix: { put: 1 } }];
    const plan = parsed({ name: "mine", members: 5, topology: { sites, rtt: "40ms" }, phases });
    return { members: [3, 5], workload: workloadOf(plan, BUILT_IN) };
  };
  assert.deepEqual(await answeringSizes(/ 5 /, inSites("a", "b", "c")), [3]);
  assert.deepEqual(await answeringSizes(/ 5 /, inSites("a", "b", "c", "d", "e")), [5]);
});

test("the result says which cluster answers, and the page keeps the sweep and partitions of the largest", async () => {
  const result = await overloadedBy(/ 5 /, { members: [3, 5] });
  const document = readModesDocument(result, "faultline bench read-modes", "out");
  assert.equal(headOf(document).status, "PASS");
  assert.match(document.headline, /^Use serializable reads only/);
  assert.equal(
    document.proof[0],
    "This answer is from 3 members, because with 5 members, the benchmark used all of the host's cores.",
  );
  const terminal = document.sections.filter(({ only }) => only?.includes("terminal"));
  assert.match(terminal[0].title, /^ts, 3 members/);
  assert.doesNotMatch(JSON.stringify(terminal), /~/);
  const blocksOf = (wanted: string) => document.sections.find(({ title }) => title === wanted).blocks;
  for (const title of ["Latency and load", "Staleness in a partition"])
    assert.match(blocksOf(title)[1].caption, /^5 members\./);
  assert.match(JSON.stringify(blocksOf("On ts with 5 members")), /the leader is cut off.*a follower is cut off/);
});
