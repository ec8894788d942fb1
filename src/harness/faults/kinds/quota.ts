/** The fault `quota`: fills the backend until the NOSPACE alarm is raised, then recovers from it. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { RECEIVING_SNAPSHOT, SENDING_SNAPSHOT } from "../../model/activities.ts";
import { MAINTENANCE } from "../../model/consequence.ts";
import { bytesPerSecond } from "../../plan/ranges.ts";
import type { BuiltInFault, FaultContext } from "../fault.ts";
import { QuotaRecovery } from "../members/free-space.ts";
import { compareHashes } from "../members/hashes.ts";
import { Operator } from "../members/operator.ts";
import type { Rotation } from "../members/rotation.ts";

interface Quota {
  readonly megabytes: number;
}

const MEGABYTES = 16;
const FILL_EVERY_MS = 5;
const ALARM_CHECK_EVERY_MS = 200;
const FILL_TIMEOUT_MS = 60_000;
const LOAD_IDLE_MS = 3000;
const FULL_AFTER = "full after";

const settings: z.ZodType<Quota> = z.strictObject({
  megabytes: z
    .int()
    .min(4)
    .max(2048)
    .default(MEGABYTES)
    .meta({
      examples: [4, 8],
      description:
        "Each member's backend quota for the whole run (1 MB is 1,048,576 bytes). The plan's ordinary load must fit within it.",
    }),
});

export const QUOTA: BuiltInFault<Quota> = {
  name: "quota",
  description:
    "Fills the store up to its quota, so that writes fail with NOSPACE. When the fault ends, it compacts, defragments and disarms the alarm.",
  explains: '"Database space exceeded" for requests that need space, and timeouts while it frees the space again.',
  settings,
  clusterNeeds: ["etcd-server", "etcd-profile"],
  ranges: {
    weight: 4,
    repeats: 1,
    claim: () => "free space",
    // The plan's own writes must fit into the quota.
    settings: (draw) =>
      bytesPerSecond(draw.plan) > 50_000 || draw.excludes("full-store-refuses-txns")
        ? null
        : { megabytes: draw.integer(4, 8) },
    activities: [
      {
        name: "exceeded quota",
        isState: true,
        setsInAfter: FULL_AFTER,
        // A full store takes none of the entries that would leave a member behind.
        excludes: [SENDING_SNAPSHOT, RECEIVING_SNAPSHOT],
      },
    ],
  },
  compacts: true,
  minMembers: () => 1,
  memberFlags: ({ megabytes = MEGABYTES }) => ({ "--quota-backend-bytes": megabytes * 1024 * 1024 }),
  async inject({ megabytes }, context) {
    const operator = new Operator(context);
    const recovery = new QuotaRecovery(context, operator, context.storeSettings?.quota ?? megabytes * 1024 * 1024);
    context.undo(() => recovery.recover());
    let wasFull = false;
    return {
      members: context.cluster.members.map(({ name }) => name),
      description: `the store is filled up to its quota of ${megabytes} MB: writes are rejected until space is freed`,
      consequence: { ...MAINTENANCE, errors: ["no-space"] },
      async sustain(ended) {
        // The large puts come as fast as the store takes them, and so hold up the plan's load as maintenance does.
        await context.maintain(() => fill(recovery, operator.rotation("quorum"), context, ended));
        wasFull = true;
        await context.maintain(() => compareHashes(context));
        await delay(2 ** 31 - 1, undefined, { signal: ended }).catch(() => undefined);
      },
      async verifyAtEnd() {
        // Another fault may have every member down at this moment.
        const isFull = (await recovery.isFull(operator.runningVoters())) ?? wasFull;
        return isFull ? null : "no member reports the NOSPACE alarm";
      },
    };
  },
};

/**
 * Sends large puts until a member raises the alarm or the run is interrupted. Rejects if the store does not fill up.
 */
async function fill(
  recovery: QuotaRecovery,
  rotation: Rotation,
  { putLarge, interrupted, metric }: FaultContext,
  ended: AbortSignal,
): Promise<void> {
  const startMs = performance.now();
  let checkedMs = startMs;
  let sentMs = startMs;
  let members = await rotation.serving();
  for (let puts = 0; !interrupted.aborted;) {
    const nowMs = performance.now();
    if (nowMs - checkedMs >= ALARM_CHECK_EVERY_MS) {
      members = await rotation.serving();
      if (await recovery.isFull(members)) {
        metric({ name: FULL_AFTER, value: Math.round((nowMs - startMs) * 1e6), unit: "ns" });
        return;
      }
      checkedMs = performance.now();
    }
    if (putLarge(members)) {
      puts++;
      sentMs = nowMs;
    }
    // The fault has ended and the load accepts no more puts, so the store can no longer fill up.
    const isLoadOver = ended.aborted && nowMs - sentMs > LOAD_IDLE_MS;
    if (isLoadOver || nowMs - startMs > FILL_TIMEOUT_MS)
      throw new Error(`the store was not full after ${puts} large puts`);
    await delay(FILL_EVERY_MS);
  }
}
