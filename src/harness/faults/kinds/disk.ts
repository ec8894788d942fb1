import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { readMetrics } from "../../../client/metrics.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { isMember } from "../../cluster/cluster.ts";
import { MEMBER_CHOICES, type MemberChoice } from "../../model/plan.ts";
import { duration } from "../../plan/duration.ts";
import type { ActiveFault, FaultContext, FaultKind } from "../fault.ts";
import { hold, isHeld } from "../holds.ts";
import { chooseMember } from "../members/choose.ts";
import { isDown, keepDown } from "../members/down.ts";

const TROUBLES = ["full", "slow", "forgetful"] as const;
const CHOICES = [...MEMBER_CHOICES, "all"] as const;
/** Go etcd sets two pieces of its log of 64 MB each aside as it starts. */
const MEGABYTES = 192;
const SYNC_MS = 100;
/** A member that removes files of its own would have room again. */
const REFILL_EVERY_MS = 500;
const REVIVE_LIMIT_MS = 10_000;
const SERVES_LIMIT_MS = 1000;

const SYNCS = "etcd_disk_wal_fsync_duration_seconds";

/** How often a member has synced its log since its start, and how long that took it altogether. */
interface Syncs {
  readonly count: number;
  readonly seconds: number;
}

interface DiskFault {
  readonly is: (typeof TROUBLES)[number];
  readonly member: MemberChoice | "all";
  readonly syncMs?: number | undefined;
  readonly megabytes?: number | undefined;
}

const settings: z.ZodType<DiskFault> = z
  .strictObject({
    is: z
      .enum(TROUBLES)
      .describe(
        "Without any room; or slow to sync; or what the member wrote and did not sync is lost when it is killed at the end of the fault's time.",
      ),
    member: z.enum(CHOICES),
    sync: duration.describe("So much longer each sync of a slow one takes; `100ms` by itself.").optional(),
    megabytes: z
      .int()
      .min(16)
      .max(65_536)
      .meta({
        examples: [MEGABYTES],
        description: `Of each member's disk, which is in memory where one is to get full; ${MEGABYTES} by itself.`,
      })
      .optional(),
  })
  .transform(({ sync, ...rest }) => ({ ...rest, ...(sync === undefined ? {} : { syncMs: sync }) }));

/** Members have disks of their own for it where a plan asks for it, and the machine's disk otherwise. */
export const DISK: FaultKind<DiskFault> = {
  name: "disk",
  description: "A member's disk is full, slow to sync, or forgets on a kill what was never synced.",
  settings,
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  diskNeeds: ({ is, megabytes = MEGABYTES }) => ({
    ...(is === "full" || is === undefined ? { megabytes } : {}),
    ...(is === "full" ? {} : { injectable: true }),
  }),
  refuse({ is }, { whyNoDiskFault }) {
    const why = whyNoDiskFault?.(is) ?? null;
    return why === null ? null : `no ${is} disk: ${why}`;
  },
  async inject({ is, member, syncMs = SYNC_MS }, context) {
    const { cluster } = context;
    const members = member === "all" ? cluster.members.map(({ name }) => name) : [await chooseMember(member, context)];
    const whose = `the disk of ${member === "all" ? "every member" : `${member} ${members[0]}`}`;
    const effects = { full, slow, forgetful };
    return { members, ...(await effects[is](members, whose, context, syncMs)) };
  },
};

type Trouble = (
  members: readonly string[],
  whose: string,
  context: FaultContext,
  syncMs: number,
) => Promise<Omit<ActiveFault, "members">>;

/** A member that finds no room for its log has to end: that is part of it. */
const full: Trouble = async (members, whose, { cluster, undo, metric: figure }) => {
  const { disks } = cluster;
  const makeRoom = async (member: string): Promise<void> => {
    await disks.unfill(member);
    await revive(cluster, member);
    cluster.allowCrash(member, false);
  };
  undo(await hold(cluster, members, "full", makeRoom));
  let taken = 0;
  const fill = async (): Promise<void> => {
    for (const member of members) taken += await disks.fill(member);
    figure({ name: "room taken", value: taken, unit: "bytes" });
  };
  for (const member of members) cluster.allowCrash(member, true);
  await fill();
  const startMs = performance.now();
  return {
    description: `${whose} is full`,
    async sustain(ended) {
      let ends = 0;
      while (!ended.aborted) {
        const down = members.filter((member) => isDown(cluster, member)).length;
        if (down > ends) figure({ name: "ended by itself after", value: sinceNs(startMs), unit: "ns" });
        ends = down;
        await fill();
        await delay(REFILL_EVERY_MS, undefined, { signal: ended }).catch(() => undefined);
      }
    },
    async verifyAtEnd() {
      // What a member has removed since the last look is taken, too.
      await fill();
      const free = await Promise.all(members.map((member) => disks.freeBytes(member)));
      return free.every((bytes) => bytes === 0) ? null : `there were ${Math.max(...free)} bytes free`;
    },
  };
};

/** One that has met the full disk may still be about to end: it is watched until it serves, or for a while. */
async function revive(cluster: FaultContext["cluster"], member: string): Promise<void> {
  const isDone = async (): Promise<boolean> => {
    if (isDown(cluster, member)) {
      // Another fault starts it, when its own time is over.
      if (isHeld(cluster, member, "down")) return true;
      const start = await keepDown(cluster, [member]);
      await start();
    }
    return !isMember(cluster, member) || (await cluster.servesLinearizable(member, SERVES_LIMIT_MS));
  };
  await pollUntil(isDone, { clock: nodeClock, intervalMs: 50, timeoutMs: REVIVE_LIMIT_MS });
}

const slow: Trouble = async (members, whose, { cluster, undo, metric: figure }, syncMs) => {
  const ask = (): Promise<readonly (Syncs | null)[]> =>
    Promise.all(members.map((member) => readSyncs(endpointOf(cluster, member))));
  const before = await ask();
  undo(await hold(cluster, members, "slow", (member) => cluster.disks.slow(member, 0)));
  for (const member of members) await cluster.disks.slow(member, syncMs);
  return {
    description: `each sync on ${whose} takes about ${syncMs} ms longer`,
    async verifyAtEnd() {
      const after = await ask();
      const took = members.map((_, i) => ({
        count: (after[i]?.count ?? Number.NaN) - (before[i]?.count ?? Number.NaN),
        seconds: (after[i]?.seconds ?? Number.NaN) - (before[i]?.seconds ?? Number.NaN),
      }));
      if (took.some(({ count }) => Number.isNaN(count) || count < 0))
        return "a member does not say how long its syncs took";
      const idle = took.findIndex(({ count }) => count === 0);
      if (idle >= 0) return `${members[idle]} synced nothing`;
      const shortest = Math.min(...took.map(({ count, seconds }) => seconds / count));
      figure({ name: "a sync took", value: Math.round(shortest * 1e9), unit: "ns" });
      // Those that were under way as it began are counted, too.
      return shortest * 1000 > syncMs / 2 ? null : `a sync took ${(shortest * 1000).toFixed(1)} ms only`;
    },
  };
};

/** What was acknowledged has been synced, so that nobody misses what is lost: all members at once are what tells. */
const forgetful: Trouble = async (members, whose, { cluster, undo, metric: figure }) => {
  const { disks } = cluster;
  let start = async (): Promise<void> => undefined;
  undo(() => start());
  undo(await hold(cluster, members, "forgetful", (member) => disks.dropUnsyncedWrites(member, false)));
  for (const member of members) await disks.dropUnsyncedWrites(member, true);
  return {
    description: `${whose} forgets what is not synced, and it is killed in the end`,
    async sustain(ended) {
      if (!ended.aborted) await delay(2 ** 31 - 1, undefined, { signal: ended }).catch(() => undefined);
      start = await keepDown(cluster, members);
      await Promise.all(members.map((member) => cluster.kill(member)));
    },
    async verifyAtEnd() {
      const lost = await Promise.all(members.map((member) => disks.unsyncedBytes(member)));
      const idle = lost.indexOf(null);
      if (idle >= 0) return `${members[idle]} wrote nothing that could be forgotten`;
      figure({ name: "lost", value: lost.reduce((sum: number, bytes) => sum + (bytes ?? 0), 0), unit: "bytes" });
      return null;
    },
  };
};

async function readSyncs(endpoint: string): Promise<Syncs | null> {
  const found = await readMetrics(endpoint, [`${SYNCS}_count`, `${SYNCS}_sum`]);
  const [count, seconds] = [found?.get(`${SYNCS}_count`), found?.get(`${SYNCS}_sum`)];
  return count === undefined || seconds === undefined ? null : { count, seconds };
}

function endpointOf(cluster: FaultContext["cluster"], member: string): string {
  return cluster.members.find(({ name }) => name === member)?.directClientEndpoint ?? "";
}

function sinceNs(startMs: number): number {
  return Math.round((performance.now() - startMs) * 1e6);
}
