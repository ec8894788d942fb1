/** What a slow disk claims, measures and warns of, on members whose syncs and I/O limits the test dictates. */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import type { SyncFeedback, Syncs } from "../../../../src/harness/cluster/disk-faults.ts";
import type { FaultContext } from "../../../../src/harness/faults/fault.ts";
import { hold } from "../../../../src/harness/faults/holds.ts";
import { DISK } from "../../../../src/harness/faults/kinds/disk.ts";
import type { FaultMetric } from "../../../../src/harness/model/events.ts";
import type { ServerBuild } from "../../../../src/harness/targets/target.ts";
import { buildOf, ETCD_TS } from "../../cluster/programs.ts";

const GO_ETCD = buildOf("etcd@3.7.5");
const OF_TARGET_FILE = { ...GO_ETCD, role: "store" } as unknown as ServerBuild;
const NONE: Syncs = { count: 0, sumSeconds: 0 };
const BEFORE: Syncs = { count: 100, sumSeconds: 1 };
const FAULT_MS = 10_000;

interface Case {
  readonly build?: ServerBuild;
  readonly syncMs?: number;
  readonly before?: Syncs | null;
  /** The syncs during the fault. Null if the member does not respond at its end. */
  readonly during?: Syncs | null;
  readonly writes?: number;
  readonly waitedMs?: number;
  readonly hasDelayedSync?: boolean;
  readonly isPausedAtEnd?: boolean;
  /** After `during`, the member exits. Its new process reports these syncs, or it stays down. */
  readonly afterExit?: Syncs | "down";
  readonly isDownAtStart?: boolean;
}

/** Injects and verifies a fault of `FAULT_MS` on a member whose syncs usually take 10 ms. */
async function run(given: Case) {
  const { build = GO_ETCD, syncMs = 300, before = BEFORE, during = NONE, writes = 50, waitedMs = 0 } = given;
  const hasHooks = build === ETCD_TS;
  let walFsync = before;
  let isRegulated = false;
  let sample = async (): Promise<unknown> => undefined;
  const disks = {
    slow: async (_member: string, _delayMs: number, feedback?: SyncFeedback) => {
      if (!hasHooks && feedback !== undefined) sample = () => feedback.read(new AbortController().signal);
      isRegulated = !hasHooks && feedback !== undefined;
    },
    delayedWrites: () => (hasHooks ? null : writes),
    regulation: () => (isRegulated ? { usualSyncMs: 10, waitedMs } : null),
    hasDelayedSync: async () => given.hasDelayedSync === true,
  };
  const scrape = async () => walFsync && { walFsync };
  const members = [{ name: "n1", pid: given.isDownAtStart ? null : 1 }];
  const cluster = { members, spares: [], builds: { initial: build }, disks, scrape } as unknown as LaunchedCluster;
  const metrics = new Map<string, FaultMetric>();
  const context = { cluster, undo: () => undefined, metric: (one: FaultMetric) => metrics.set(one.name, one) };
  const now = mock.method(performance, "now", () => 0);
  try {
    const fault = await DISK.inject({ is: "slow", member: "all", syncMs }, context as unknown as FaultContext);
    walFsync = before &&
      during && { count: before.count + during.count, sumSeconds: before.sumSeconds + during.sumSeconds };
    if (given.afterExit !== undefined) {
      await sample();
      walFsync = given.afterExit === "down" ? null : given.afterExit;
      members[0] = { name: "n1", pid: walFsync && 2 };
    }
    now.mock.mockImplementation(() => FAULT_MS);
    if (given.isPausedAtEnd) await hold(cluster, ["n1"], "paused", async () => undefined);
    const reason = await fault.verifyAtEnd?.();
    return { description: fault.description, isRegulated, reason, metrics, mean: metrics.get("a sync took") };
  } finally {
    now.mock.restore();
  }
}

const tenOf = (ms: number): Syncs => ({ count: 10, sumSeconds: ms / 100 });

test("a member that reports its syncs gets a regulated limit, also if a target file describes it", async () => {
  for (const build of [GO_ETCD, OF_TARGET_FILE]) {
    const { description, isRegulated, reason, mean } = await run({ build, during: tenOf(310) });
    assert.equal(description, "each fsync on the disk of every member takes about 300 ms longer");
    assert.deepEqual([isRegulated, reason, mean], [true, null, { name: "a sync took", value: 310e6, unit: "ns" }]);
  }
});

test("a delay that misses the request by more than a third draws a warning with the measured delay", async () => {
  const warningAt = async (ms: number, build = GO_ETCD) => (await run({ build, during: tenOf(ms) })).mean?.warning;
  assert.equal(await warningAt(205), "the mean delay of an fsync was 195 ms on n1 instead of 300 ms");
  assert.equal(await warningAt(215), undefined);
  assert.equal(await warningAt(405), undefined);
  assert.equal(await warningAt(415), "the mean delay of an fsync was 405 ms on n1 instead of 300 ms");
  assert.equal(await warningAt(900, ETCD_TS), undefined, "disk hooks add the exact delay");
});

test("a member that reports no syncs keeps a fixed limit, and no delay is claimed", async () => {
  for (const given of [{ before: null }, { build: OF_TARGET_FILE, before: NONE }]) {
    const { description, isRegulated, reason, metrics } = await run({ ...given, syncMs: 100 });
    assert.equal(description, "the disk of every member is limited to 20 writes per second");
    assert.deepEqual([isRegulated, reason, [...metrics.keys()]], [false, null, ["writes delayed"]]);
    assert.equal((await run({ ...given, writes: 0 })).reason, "no write of n1 was delayed");
  }
});

test("a fault that stops every write has had an effect, and reports no mean", async () => {
  // A few syncs may end between the first scrape and the start of the delay.
  for (const during of [NONE, { count: 2, sumSeconds: 0.002 }])
    for (const given of [{ waitedMs: 9000 }, { build: ETCD_TS, hasDelayedSync: true }]) {
      const { reason, mean } = await run({ ...given, during, syncMs: 60_000 });
      assert.deepEqual([reason, mean], [null, undefined]);
    }
});

test("a limit that also holds up the member's metrics has had an effect, and warns that the delay is unknown", async () => {
  const { reason, metrics } = await run({ during: null });
  assert.equal(reason, null);
  assert.match(metrics.get("writes delayed on n1")?.warning ?? "", /^n1 did not report .* so its delay is unknown$/);
});

test("another fault's pause is not reported as the delay of the disk", async () => {
  const { reason, mean, metrics } = await run({ during: tenOf(1900), isPausedAtEnd: true });
  assert.deepEqual([reason, mean], [null, undefined]);
  assert.match(metrics.get("writes delayed on n1")?.warning ?? "", /its delay is unknown$/);
});

test("many quick syncs that fill most of the fault are no delay", async () => {
  assert.equal((await run({ during: { count: 5000, sumSeconds: 6 } })).reason, "the mean fsync took only 1.2 ms");
});

test("a sync that is held up to the end counts, however many quick ones came before the limit", async () => {
  assert.equal((await run({ syncMs: 60_000, during: { count: 50, sumSeconds: 0.05 }, waitedMs: 9000 })).reason, null);
});

test("a delay beyond the lowest limit's reach has had an effect, and draws the warning", async () => {
  const { reason, mean } = await run({ syncMs: 60_000, during: { count: 3, sumSeconds: 9 } });
  assert.deepEqual([reason, mean?.warning], [null, "the mean delay of an fsync was 3.0 s on n1 instead of 60.0 s"]);
});

test("a member that was idle, silent or hardly delayed leaves the fault unverified", async () => {
  for (const build of [GO_ETCD, ETCD_TS]) {
    assert.equal((await run({ build })).reason, "n1 made no fsync");
    assert.equal((await run({ build, during: tenOf(20), waitedMs: 100 })).reason, "the mean fsync took only 20.0 ms");
    assert.equal((await run({ build, during: null, writes: 0 })).reason, "n1 did not report its fsync durations");
  }
});

test("the mean covers the syncs of every process, also if the member is down at the start or the end", async () => {
  for (const [given, meanMs] of [
    [{ during: tenOf(300), afterExit: tenOf(320) }, 310],
    [{ during: tenOf(300), afterExit: NONE }, 300],
    [{ during: tenOf(300), afterExit: "down" }, 300],
    [{ isDownAtStart: true, before: null, afterExit: tenOf(300) }, 300],
  ] as const) {
    const { isRegulated, reason, mean } = await run(given);
    assert.deepEqual([isRegulated, reason, mean?.value], [true, null, meanMs * 1e6]);
  }
});

test("a member that is down at the end needs evidence from before its exit", async () => {
  assert.equal((await run({ build: ETCD_TS, afterExit: "down", hasDelayedSync: true })).reason, null);
  for (const build of [GO_ETCD, ETCD_TS])
    assert.equal((await run({ build, afterExit: "down", writes: 0 })).reason, "n1 was down");
  assert.equal((await run({ during: tenOf(5), afterExit: tenOf(5) })).reason, "the mean fsync took only 5.0 ms");
});

test("a fixed limit is one that every kernel accepts", async () => {
  assert.match((await run({ before: null, syncMs: 5000 })).description, /limited to 2 writes per second$/);
});
