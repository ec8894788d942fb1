/** Which point of a defragmentation is armed, with the gate NonBlockingDefrag on, off and absent. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { FAILPOINT } from "../../../../src/harness/faults/kinds/failpoint.ts";
import { choosePoint } from "../../../../src/harness/faults/members/failpoint-reach.ts";
import type { PointName } from "../../../../src/harness/faults/members/failpoints.ts";
import { randomSettings } from "../../../../src/harness/faults/random-settings.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { drawFactory } from "../../../../src/harness/reproduce/hunt/generate/context.ts";
import { buildOf } from "../../cluster/programs.ts";
import { searchSpaceFor } from "../../reproduce/hunt/generate/search-spaces.ts";

type Points = PointName | readonly PointName[];

const CHECKOUT = "etcd@git:etcd+failpoints";
const RELEASE = "etcd@3.7.5+failpoints";
const OTHER_GATE = 'etcd_server_feature_enabled{name="FastLeaseKeepAlive",stage="BETA"} 1\n';
const METRICS = {
  on: `${OTHER_GATE}etcd_server_feature_enabled{name="NonBlockingDefrag",stage="BETA"} 1\n`,
  off: `${OTHER_GATE}etcd_server_feature_enabled{name="NonBlockingDefrag",stage="BETA"} 0\n`,
  absent: OTHER_GATE,
};
const BLOCKING = ["defragBeforeCopy", "defragBeforeRename"];
const NON_BLOCKING = ["defragBeforeRename", "defragNonBlockBeforeCatchup", "defragNonBlockBeforeCopy"];

/** The member of a checkout gives these responses in turn. Null is none. */
function choose(points: Points, responses: (string | null)[], seed = 1, interrupted = new AbortController().signal) {
  const httpGet = async () => {
    const text = responses.shift() ?? null;
    return text === null ? null : { status: 200, body: Buffer.from(text) };
  };
  const cluster = clusterOf({ name: "n1", pid: 1, hasCrashed: false }, httpGet);
  return choosePoint([points].flat(), "n1", { cluster, prng: new Prng(seed), interrupted });
}

function clusterOf(member: object, httpGet: () => Promise<unknown>): LaunchedCluster {
  const builds = { initial: buildOf(CHECKOUT), others: new Map() };
  return { builds, members: [member], spares: [], httpGet } as unknown as LaunchedCluster;
}

/** The points of a defragmentation that these settings arm. Rejects if one of them cannot be reached. */
async function armedOf(all: readonly Points[], metrics: string): Promise<readonly string[]> {
  const armed = await Promise.all(all.map((points, seed) => choose(points, [metrics], seed)));
  return [...new Set(armed)].filter((point) => point.startsWith("defrag")).sort();
}

async function assertSuitsEveryBuild(all: readonly Points[]): Promise<void> {
  assert.deepEqual(await armedOf(all, METRICS.on), NON_BLOCKING);
  assert.deepEqual(await armedOf(all, METRICS.off), BLOCKING);
  assert.deepEqual(await armedOf(all, METRICS.absent), BLOCKING);
}

function drawnByHunts(target: string, other?: string): readonly Points[] {
  const space = searchSpaceFor(target, { other: other && { target: other, build: buildOf(other) } });
  const draw = drawFactory({ space, prng: new Prng(1), avoided: [] }, 0)(space.template);
  return Array.from({ length: 500 }, () => FAILPOINT.ranges.settings(draw).point);
}

test("a named point that the member cannot reach is not replaced, and the error says why", async () => {
  await assert.rejects(choose("defragBeforeCopy", [METRICS.on]), /off, but it is on: add NonBlockingDefrag=false to/);
  for (const point of ["defragNonBlockBeforeCopy", "defragNonBlockBeforeCatchup"] as const) {
    assert.equal(await choose(point, [METRICS.on]), point);
    await assert.rejects(choose(point, [METRICS.off]), /on, but it is off: add NonBlockingDefrag=true to/);
    await assert.rejects(choose(point, [METRICS.absent]), /which this build lacks/);
  }
});

test("a silent member is asked again, and its gate is never guessed", async () => {
  const points = ["defragBeforeCopy", "defragNonBlockBeforeCopy"] as const;
  assert.equal(await choose(points, [null, METRICS.on]), "defragNonBlockBeforeCopy");
  await assert.rejects(choose(points, [], 1, AbortSignal.abort()), /n1 does not serve \/metrics/);
});

test("a member that has crashed is not waited for", async (t) => {
  const cluster = clusterOf({ name: "n1", pid: null, hasCrashed: true }, async () => assert.fail("it was asked"));
  const context = { cluster, prng: new Prng(1), interrupted: t.signal };
  await assert.rejects(choosePoint(["defragBeforeCopy"], "n1", context), /n1 has crashed and stays down/);
});

test("the plan failpoints arms every point of a defragmentation that a build reaches, and no other", async () => {
  const { faults } = parsePlan(readFileSync("workloads/failpoints.yaml", "utf8"), "p", () => 1, BUILT_IN);
  await assertSuitsEveryBuild(faults.map(({ fault }) => fault["point"] as Points));
});

test("so does a nemesis", async () => {
  const prng = new Prng(1);
  await assertSuitsEveryBuild(Array.from({ length: 500 }, () => randomSettings(prng, FAILPOINT).point));
});

test("so do hunts, also if only the build of an upgrade may have the gate", async () => {
  await assertSuitsEveryBuild(drawnByHunts(CHECKOUT));
  await assertSuitsEveryBuild(drawnByHunts(RELEASE, CHECKOUT));
  for (const target of [RELEASE, "ts"]) assert.doesNotMatch(drawnByHunts(target).join(), /NonBlock/);
});
