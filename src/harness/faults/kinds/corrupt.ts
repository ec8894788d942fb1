/**
 * The fault `corrupt`: damages a stopped member's files. The member may then refuse to serve, but not serve wrong data.
 */
import { z } from "zod";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { CORRUPTIBLE_FILES, type Corruption, DAMAGES } from "../../cluster/disk-faults.ts";
import { panickedAt } from "../../cluster/failpoints.ts";
import { isCrash } from "../../cluster/supervisor.ts";
import { readLogEnd } from "../../host/managed-process.ts";
import type { MemberChoice } from "../../model/plan.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault, FaultContext } from "../fault.ts";
import { chooseMember, memberText, oneMember, validateMember } from "../members/choose.ts";
import { isDown, keepDown, markRefusing, waitUntilStarted } from "../members/down.ts";
import { requireMembers } from "../members/lost.ts";

/**
 * The members' `--snapshot-count`. By default Go etcd writes its first `.snap` file after 10,000 entries, which a short
 * run never reaches.
 */
const SNAPSHOT_COUNT = 100;
const SERVES_TIMEOUT_MS = 1000;
const WAIT_TIMEOUT_MS = 30_000;

interface Corrupt extends Corruption {
  readonly member: MemberChoice;
}

interface Restart {
  /** When the member was restarted on its damaged data. Null until it has come up. */
  servedSinceMs: number | null;
}

const settings: z.ZodType<Corrupt> = z.strictObject({
  member: oneMember,
  file: z
    .enum(CORRUPTIBLE_FILES)
    .describe(
      "`member/snap/db`, the newest WAL segment, or the newest `.snap` file. etcd-ts has no `.snap` files, so `snapshot` means its database.",
    ),
  damage: z.enum(DAMAGES).describe("Applied at a random byte that holds data; a page is 4,096 bytes."),
});

const DONE = { "bit-flip": "a bit flipped", "zero-page": "a page zeroed", truncate: "truncated" } as const;

export const CORRUPT: BuiltInFault<Corrupt> = {
  name: "corrupt",
  description:
    "Stops a member, damages one of its files, and restarts it when the fault ends. The member may refuse to start.",
  explains: EXPLAINS.steps,
  settings,
  clusterNeeds: ["etcd-server"],
  ranges: {
    weight: 2,
    repeats: 1,
    // The member may stay down for good, which a second fault could not distinguish from a stuck cluster.
    isAlone: true,
    settings: (draw) =>
      draw.avoids("no-checksums")
        ? null
        : { member: draw.pick(["leader", "follower"]), file: draw.pick(CORRUPTIBLE_FILES), damage: draw.pick(DAMAGES) },
  },
  // The other members keep a quorum if this one refuses to start, and they hold the entries that it loses.
  minMembers: () => 3,
  memberFlags: ({ file = "snapshot" }) => (file === "snapshot" ? { "--snapshot-count": SNAPSHOT_COUNT } : {}),
  refuse(_, { whyNoDiskFault }) {
    const why = whyNoDiskFault?.("corrupt") ?? null;
    return why === null ? null : `no corruption: ${why}`;
  },
  validate: validateMember,
  async inject({ member: choice, file, damage }, context) {
    const { cluster, prng, undo } = context;
    const member = await chooseMember(choice, context);
    const start = await keepDown(cluster, [member]);
    const restart: Restart = { servedSinceMs: null };
    undo(async () => {
      await start();
      const startMs = nodeClock.monotonicMs();
      await waitUntilStarted(member, context);
      if (!isDown(cluster, member)) restart.servedSinceMs ??= startMs;
    });
    await cluster.terminate(member);
    // No server can tell a lost WAL tail from a crash, so the entries in it must be safe elsewhere first.
    if (file === "wal" && !(await waitFor(context, () => othersAreCurrent(member, context))))
      throw new Error(`the other members do not all hold the entries in the WAL of ${member}`);
    if (!isDown(cluster, member)) throw new Error(`${member} is running`);
    const { path, offset } = await cluster.disks.corrupt(member, { file, damage }, prng);
    allowRefusal(member, restart, context);
    return {
      members: [member],
      consequence: { demands: "floor", members: [member] },
      description: `${memberText(choice, member)} stopped, ${path}: ${DONE[damage]} at byte ${offset}`,
    };
  },
};

/** Whether the other members have applied everything committed so far, which a linearizable read from each proves. */
async function othersAreCurrent(member: string, { cluster }: FaultContext): Promise<boolean> {
  const others = cluster.members.filter(({ name }) => name !== member);
  requireMembers(
    cluster,
    others.map(({ name }) => name),
  );
  const serving = await Promise.all(others.map(({ name }) => cluster.servesLinearizable(name, SERVES_TIMEOUT_MS)));
  return serving.every((serves) => serves);
}

/**
 * Allows the member to exit for the rest of the run, since a server may notice the damage only when it reads that page.
 */
function allowRefusal(member: string, restart: Restart, { cluster, recordRefusal }: FaultContext): void {
  cluster.allowCrash(member, true);
  cluster.onExit((exit) => {
    if (exit.member !== member || !exit.planned || !isCrash(exit)) return;
    const reason = cluster.builds.initial.crashSignature(readLogEnd(cluster.logFile(member)));
    if (panickedAt(reason) !== undefined) return;
    markRefusing(cluster, member);
    const { servedSinceMs } = restart;
    if (servedSinceMs === null) recordRefusal(member, reason);
    else recordRefusal(member, reason, Math.round((nodeClock.monotonicMs() - servedSinceMs) * 1e6));
  });
}

/** Polls until the condition holds. Returns false on timeout or interrupt. */
async function waitFor({ interrupted }: FaultContext, condition: () => Promise<boolean>): Promise<boolean> {
  const polling = { clock: nodeClock, intervalMs: 50, timeoutMs: WAIT_TIMEOUT_MS, signal: interrupted };
  return (await pollUntil(condition, polling)) !== null;
}
