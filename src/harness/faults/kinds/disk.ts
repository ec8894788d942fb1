/** The fault `disk`: a member's disk is full, syncs slowly, or drops unsynced writes. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { sum } from "../../../base/sum.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { clientsTalkToVoters, isMember, memberOf } from "../../cluster/cluster.ts";
import { fixedWritesPerSecond } from "../../cluster/disks/write-limit.ts";
import { FLOOR } from "../../model/consequence.ts";
import { plural } from "../../model/format.ts";
import { duration } from "../../plan/duration.ts";
import { bytesPerSecond, type Draw, type Hold } from "../../plan/ranges.ts";
import { FLOOR_TEXT } from "../explanations.ts";
import type { BuiltInFault, FaultContext, StatedFault } from "../fault.ts";
import { hold, isHeld } from "../holds.ts";
import { chooseMembers, type MembersChoice, membersText, someMembers, validateMember } from "../members/choose.ts";
import { whyNoData } from "../members/data.ts";
import { isDown, keepDown } from "../members/down.ts";
import { meanSyncMetric, type SlowedMember, wasBlockedByLimit, whyNotDelayed } from "../members/slow-syncs.ts";
import { SyncMeter } from "../members/sync-meter.ts";

const DISK_MODES = ["full", "slow", "lossy"] as const;
/** Default disk size. Go etcd preallocates two WAL segments of 64 MB each at startup. */
const MEGABYTES = 192;
const SYNC_MS = 100;
/** A full disk is refilled at this interval, because a member can free space by deleting its own files. */
const REFILL_EVERY_MS = 500;
const REVIVE_TIMEOUT_MS = 10_000;
const SERVES_TIMEOUT_MS = 1000;

interface DiskFault {
  readonly is: (typeof DISK_MODES)[number];
  readonly member: MembersChoice;
  readonly syncMs?: number | undefined;
  readonly megabytes?: number | undefined;
}

const settings: z.ZodType<DiskFault> = z
  .strictObject({
    is: z
      .enum(DISK_MODES)
      .describe(
        "`full`: no free space. `slow`: each fsync is delayed. `lossy`: the member is killed when the fault ends, and its unsynced writes are dropped.",
      ),
    member: someMembers,
    sync: duration.describe("Delay added to each fsync of a slow disk. Default: `100ms`.").optional(),
    megabytes: z
      .int()
      .min(16)
      .max(65_536)
      .meta({
        examples: [MEGABYTES],
        description: `Size of each member's disk (a tmpfs) if the plan fills one. Default: ${MEGABYTES}.`,
      })
      .optional(),
  })
  .transform(({ sync, ...rest }) => ({ ...rest, ...(sync === undefined ? {} : { syncMs: sync }) }));

const SLOW_SYNCS: Hold<DiskFault> = {
  settings: (draw, member) => ({ is: "slow", member, sync: draw.duration(50, 500) }),
  isIn: ({ is }) => is === "slow",
};

/** The plan's own writes must fit on the small disk. */
function drawFull(draw: Draw, member: string): object | null {
  return bytesPerSecond(draw.plan) > 500_000 ? null : { is: "full", member };
}

/** Members get dedicated disks only if the plan has this fault; otherwise they use the host's file system. */
export const DISK: BuiltInFault<DiskFault> = {
  name: "disk",
  description:
    "Makes a member's disk full, slow to fsync, or lossy (it drops unsynced writes when the member is killed).",
  explains: `${FLOOR_TEXT}. Everything while the leader's disk is slow or full, because it can stay in office and commit nothing. A full disk also explains an exit whose message names the lack of space.`,
  settings,
  ranges: {
    needsRunning: "at-start-and-end",
    weight: 2,
    durationMs: [1500, 9000],
    // The members of a plan with a full disk run on a tmpfs, which a second injection could not slow down.
    repeats: 1,
    settings(draw) {
      const [is, member] = [
        draw.pick(["slow", "slow", "slow", "lossy", "full"]),
        draw.pick(["leader", "follower", "all"]),
      ];
      if (is === "slow") return { is, member, sync: draw.duration(5, 500) };
      return is === "full" ? drawFull(draw, member) : { is, member };
    },
    hold: SLOW_SYNCS,
    activities: [
      { ...SLOW_SYNCS, name: "slow disk", isState: true },
      { name: "full disk", isState: true, settings: drawFull, isIn: ({ is }) => is === "full" },
    ],
  },
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  diskNeeds: ({ is, megabytes = MEGABYTES }) => ({
    ...(is === "full" || is === undefined ? { megabytes } : {}),
    ...(is === "full" ? {} : { injectable: true }),
  }),
  refuse({ is }, { whyNoDiskFault }) {
    const why = whyNoDiskFault?.(is) ?? null;
    return why === null ? null : `no ${is} disk: ${why}`;
  },
  validate: validateMember,
  async inject({ is, member, syncMs = SYNC_MS }, context) {
    const members = await chooseMembers(member, context);
    const diskName = `the disk of ${member === "all" ? "every member" : membersText(member, members)}`;
    const effects = { full, slow, lossy };
    return { members, ...(await effects[is](members, diskName, context, syncMs)) };
  },
};

type InjectMode = (
  members: readonly string[],
  diskName: string,
  context: FaultContext,
  syncMs: number,
) => Promise<Omit<StatedFault, "members">>;

/**
 * Fills the members' disks. A member that cannot write its WAL must exit, so an exit that names the lack of
 * space is not a crash. Any other is, unless the store is of a kind whose faults state no consequence.
 */
const full: InjectMode = async (members, diskName, { cluster, undo, metric }) => {
  const { disks } = cluster;
  const only = clientsTalkToVoters(cluster) ? "no-space" : undefined;
  const freeSpace = async (member: string): Promise<void> => {
    await disks.unfill(member);
    await revive(cluster, member);
    cluster.allowCrash(member, false, only);
  };
  undo(await hold(cluster, members, "full", freeSpace));
  let taken = 0;
  const fill = async (): Promise<void> => {
    for (const member of members) taken += await disks.fill(member);
    metric({ name: "room taken", value: taken, unit: "bytes" });
  };
  for (const member of members) cluster.allowCrash(member, true, only);
  await fill();
  const startMs = performance.now();
  return {
    description: `${diskName} is full`,
    // A member may linger with a full disk, even as the leader.
    consequence: { demands: "floor", impaired: members, exits: ["no-space"] },
    async sustain(ended) {
      let ends = 0;
      while (!ended.aborted) {
        const down = members.filter((member) => isDown(cluster, member)).length;
        if (down > ends) metric({ name: "ended by itself after", value: sinceNs(startMs), unit: "ns" });
        ends = down;
        await fill();
        await delay(REFILL_EVERY_MS, undefined, { signal: ended }).catch(() => undefined);
      }
    },
    async verifyAtEnd() {
      // Also fills the space that a member has freed since the last refill.
      await fill();
      const free = await Promise.all(members.map((member) => disks.freeBytes(member)));
      if (free.some((bytes) => bytes > 0)) return `the disk still had ${Math.max(...free)} bytes free`;
      const noData = await whyNoData(cluster, members);
      if (noData !== null) throw noData;
      return null;
    },
  };
};

/**
 * Restarts the member until it serves or a timeout passes: a member that hit the full disk may still be about to exit.
 * One that has crashed stays down.
 */
async function revive(cluster: FaultContext["cluster"], member: string): Promise<void> {
  const isDone = async (): Promise<boolean> => {
    if (isDown(cluster, member)) {
      if (memberOf(cluster, member)?.hasCrashed === true) return true;
      // Another fault holds the member down and restarts it when that fault ends.
      if (isHeld(cluster, member, "down")) return true;
      const start = await keepDown(cluster, [member]);
      await start();
    }
    return !isMember(cluster, member) || (await cluster.servesLinearizable(member, SERVES_TIMEOUT_MS));
  };
  await pollUntil(isDone, { clock: nodeClock, intervalMs: 50, timeoutMs: REVIVE_TIMEOUT_MS });
}

/**
 * Delays the members' syncs. A server without disk hooks gets a limit on its device writes, which yields the delay only
 * if the syncs that it reports can regulate the limit. If one member reports none at the start, all limits stay fixed.
 */
const slow: InjectMode = async (members, diskName, context, syncMs) => {
  const { cluster, undo } = context;
  const meters = await Promise.all(members.map((member) => SyncMeter.start(cluster, member)));
  const { capabilities, role } = cluster.builds.initial;
  const isFixed = !capabilities.includes("disk-hooks") && meters.some(({ isReporting }) => !isReporting);
  undo(await hold(cluster, members, "slow", (member) => cluster.disks.slow(member, 0)));
  for (const meter of meters) await cluster.disks.slow(meter.member, syncMs, isFixed ? undefined : meter);
  const startMs = performance.now();
  return {
    description: isFixed
      ? `${diskName} is limited to ${plural(fixedWritesPerSecond(syncMs), "write")} per second`
      : `each fsync on ${diskName} takes about ${syncMs} ms longer`,
    consequence: { demands: "floor", impaired: members },
    async verifyAtEnd() {
      const writes = members.map((member) => cluster.disks.delayedWrites?.(member) ?? 0);
      if (isFixed || role !== undefined) context.metric({ name: "writes delayed", value: sum(writes), unit: "count" });
      if (!isFixed) return await verifySyncs(meters, context, syncMs, performance.now() - startMs);
      return writes.includes(0) ? `no write of ${members[writes.indexOf(0)]} was delayed` : null;
    },
  };
};

/** Reports the members' mean sync. Returns why one of them shows no effect, or null. */
async function verifySyncs(
  meters: readonly SyncMeter[],
  { cluster, metric }: FaultContext,
  syncMs: number,
  faultMs: number,
): Promise<string | null> {
  const { disks } = cluster;
  const totals = await Promise.all(meters.map((meter) => meter.read()));
  const measured: SlowedMember[] = [];
  let reason: string | null = null;
  for (const [i, { member, sinceStart: syncs, wasDown }] of meters.entries()) {
    const slowed = { member, syncs, regulation: disks.regulation?.(member) ?? null };
    const why = whyNotDelayed(slowed, syncMs);
    // A member reports a sync only at its end, so a delay that stops every write is missing from the mean. So are the
    // last syncs of a process that has ended.
    if (why !== null && (await disks.hasDelayedSync?.(member))) continue;
    // Go etcd's metrics can wait for a commit that the limit holds up. The syncs up to an exit stand on their own.
    if (totals[i] === null && !(wasDown && why === null)) {
      const writes = disks.delayedWrites?.(member) ?? 0;
      const silence = isDown(cluster, member) ? `${member} was down` : `${member} did not report its fsync durations`;
      if (writes === 0) return silence;
      const warning = `${silence} at the end of the fault, so its delay is unknown`;
      metric({ name: `writes delayed on ${member}`, value: writes, unit: "count", warning });
      continue;
    }
    if (!wasBlockedByLimit(slowed, faultMs)) reason ??= why;
    measured.push(slowed);
  }
  const mean = meanSyncMetric(measured, syncMs);
  if (mean !== null) metric(mean);
  return reason;
}

/**
 * Makes the members' disks drop unsynced writes on a kill. No acknowledged write may be lost; `member: all` is the
 * strictest test, because no peer keeps a copy.
 */
const lossy: InjectMode = async (members, diskName, { cluster, undo, metric }) => {
  const { disks } = cluster;
  let start = async (): Promise<void> => undefined;
  undo(() => start());
  undo(await hold(cluster, members, "lossy", (member) => disks.dropUnsyncedWrites(member, false)));
  for (const member of members) await disks.dropUnsyncedWrites(member, true);
  return {
    description: `${diskName} drops unsynced writes; the member is killed when the fault ends`,
    consequence: FLOOR,
    async sustain(ended) {
      if (!ended.aborted) await delay(2 ** 31 - 1, undefined, { signal: ended }).catch(() => undefined);
      start = await keepDown(cluster, members);
      await Promise.all(members.map((member) => cluster.kill(member)));
    },
    async verifyAtEnd() {
      const lost = await Promise.all(members.map((member) => disks.unsyncedBytes(member)));
      const idle = lost.indexOf(null);
      if (idle >= 0) return `${members[idle]} wrote nothing that could be dropped`;
      metric({ name: "lost", value: lost.reduce((sum: number, bytes) => sum + (bytes ?? 0), 0), unit: "bytes" });
      return null;
    },
  };
};

function sinceNs(startMs: number): number {
  return Math.round((performance.now() - startMs) * 1e6);
}
