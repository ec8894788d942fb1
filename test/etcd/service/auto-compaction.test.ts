/** Auto-compaction: the schedule of each mode, and which member runs it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Revision } from "../../../src/base/ids.ts";
import { SILENT } from "../../../src/env/trace.ts";
import type { Retention } from "../../../src/etcd/model.ts";
import { AutoCompaction } from "../../../src/etcd/service/auto-compaction.ts";
import { scheduleOf } from "../../../src/etcd/service/compaction-schedule.ts";
import { PutRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { MemberCluster } from "../../support/members.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/** The compactions, as "minute: revision", of a leader that writes one revision per minute. */
function compactionsOf(retention: Retention, minutes: number, failsAt = -1): readonly string[] {
  const schedule = scheduleOf(retention, 1 as Revision);
  const found: string[] = [];
  for (let atMs = schedule.everyMs; atMs <= minutes * MINUTE_MS; atMs += schedule.everyMs) {
    const minute = atMs / MINUTE_MS;
    const due = schedule.poll((1 + Math.floor(minute)) as Revision, true);
    if (due === null) continue;
    found.push(`${minute}: ${due}`);
    if (minute !== failsAt) schedule.compacted(due);
  }
  return found;
}

test("periodic mode compacts after one retention period, then once per period and at least hourly", () => {
  assert.deepEqual(compactionsOf({ kind: "time", ms: 10 * MINUTE_MS }, 40), ["10: 1", "20: 10", "30: 20", "40: 30"]);
  assert.deepEqual(compactionsOf({ kind: "time", ms: 3 * HOUR_MS }, 360), [
    "180: 1",
    "240: 55",
    "300: 115",
    "360: 175",
  ]);
  // With a poll every 6 minutes, a retention of 95 minutes takes 16 polls.
  assert.deepEqual(compactionsOf({ kind: "time", ms: 95 * MINUTE_MS }, 160), ["96: 1", "156: 61"]);
});

test("a failed compaction is retried at the next poll", () => {
  const retention = { kind: "time", ms: 10 * MINUTE_MS } as const;
  assert.deepEqual(compactionsOf(retention, 21, 10), ["10: 1", "11: 1", "21: 11"]);
});

test("revision mode compacts every five minutes once there are more revisions than it retains", () => {
  assert.deepEqual(compactionsOf({ kind: "revisions", count: 8 }, 20), ["10: 3", "15: 8", "20: 13"]);
  const idle = scheduleOf({ kind: "revisions", count: 8 }, 1 as Revision);
  assert.equal(idle.poll(10 as Revision, true), 2);
  idle.compacted(2 as Revision);
  assert.equal(idle.poll(10 as Revision, true), null, "nothing was written since");
});

test("a follower compacts nothing, but can take over the schedule as leader", () => {
  const schedule = scheduleOf({ kind: "time", ms: 10 * MINUTE_MS }, 1 as Revision);
  for (let minute = 1; minute <= 30; minute++) assert.equal(schedule.poll((1 + minute) as Revision, false), null);
  assert.equal(schedule.poll(32 as Revision, true), 21);
});

test("the leader compacts history older than the retention, and the next leader continues", async () => {
  const cluster = new MemberCluster(3);
  const keptMs = 2_000;
  const compactions = cluster.nodes.map(
    ({ member, requests }) =>
      new AutoCompaction({
        member,
        requests,
        clock: cluster.clock,
        trace: SILENT,
        retention: { kind: "time", ms: keptMs },
      }),
  );
  const first = await cluster.serving();
  const write = async (seconds: number): Promise<void> => {
    for (let i = 0; i < 10 * seconds; i++) {
      const leader = cluster.leader(cluster.nodes.filter(({ member }) => member.isServing));
      if (leader !== null) void leader.requests.put(PutRequest.create({ key: new Uint8Array([107]) }));
      await cluster.advance(100);
    }
  };
  await write(3);
  const compacted = first.member.status.compactedRevision;
  const newest = first.member.status.revision;
  assert.ok(compacted >= 1 && compacted <= newest - (keptMs / 1000) * 10, `${compacted} of ${newest}`);
  cluster.isolate(first);
  await write(8);
  const next = cluster.leader();
  assert.ok(next !== null && next !== first);
  const { revision, compactedRevision } = next.member.status;
  assert.ok(
    compactedRevision > compacted + 20 && compactedRevision <= revision - 20,
    `${compactedRevision} of ${revision}`,
  );
  for (const compaction of compactions) compaction.stop();
  await cluster.stop();
  assert.ok(!cluster.clock.runNext(Number.POSITIVE_INFINITY), "no timer is left");
});
