/** The fault `quota`: fills the backend until the NOSPACE alarm is raised, then recovers from it. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { AlarmAction, AlarmType } from "../../../proto/gen/etcdserverpb.ts";
import { RECEIVING_SNAPSHOT, SENDING_SNAPSHOT } from "../../model/activities.ts";
import { ADMIN_ATTEMPTS } from "../../model/admin.ts";
import { MAINTENANCE } from "../../model/consequence.ts";
import { hasNoSpaceAlarm, isCompacted } from "../../model/etcd-errors.ts";
import { bytesPerSecond } from "../../plan/ranges.ts";
import { Maintenance } from "../admin/maintenance.ts";
import type { BuiltInFault, FaultContext } from "../fault.ts";
import { compareHashes } from "../members/hashes.ts";
import { Operator } from "../members/operator.ts";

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

/**
 * Fills the backend, then recovers as etcd's maintenance guide ("Space quota") prescribes: compact, defragment every
 * member, disarm the alarm.
 */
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
    const recovery = new QuotaRecovery(context);
    context.undo(() => context.maintain(() => recovery.recover()));
    return {
      members: context.cluster.members.map(({ name }) => name),
      description: `the store is filled up to its quota of ${megabytes} MB: writes are rejected until space is freed`,
      consequence: { ...MAINTENANCE, errors: ["no-space"] },
      async sustain(ended) {
        // The large puts come as fast as the store takes them, and so hold up the plan's load as maintenance does.
        await context.maintain(() => fill(recovery, context, ended));
        await context.maintain(() => compareHashes(context));
        await delay(2 ** 31 - 1, undefined, { signal: ended }).catch(() => undefined);
      },
      verifyAtEnd: async () => ((await recovery.isFull()) ? null : "no member reports the NOSPACE alarm"),
    };
  },
};

/**
 * Sends large puts until a member raises the alarm or the run is interrupted. Rejects if the store does not fill up.
 */
async function fill(
  recovery: QuotaRecovery,
  { putLarge, interrupted, metric }: FaultContext,
  ended: AbortSignal,
): Promise<void> {
  const startMs = performance.now();
  let checkedMs = startMs;
  let sentMs = startMs;
  for (let puts = 0; !interrupted.aborted; ) {
    const nowMs = performance.now();
    if (nowMs - checkedMs >= ALARM_CHECK_EVERY_MS) {
      if (await recovery.isFull()) {
        metric({ name: FULL_AFTER, value: Math.round((nowMs - startMs) * 1e6), unit: "ns" });
        return;
      }
      checkedMs = nowMs;
    }
    if (putLarge()) {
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

class QuotaRecovery {
  readonly #context: FaultContext;
  readonly #operator: Operator;

  constructor(context: FaultContext) {
    this.#context = context;
    this.#operator = new Operator(context);
  }

  /**
   * Whether any member reports the NOSPACE alarm. Uses Status, which needs no quorum: an overloaded cluster is slow to
   * commit.
   */
  async isFull(): Promise<boolean> {
    const statuses = this.#running().map((member) =>
      this.#operator
        .at(member)
        .maintenance.status()
        .catch(() => null),
    );
    return (await Promise.all(statuses)).some((status) => hasNoSpaceAlarm(status?.errors ?? []));
  }

  /** Compacts, defragments and disarms the alarm. Rejects if a step fails or the alarm is raised again. */
  async recover(): Promise<void> {
    const { cluster, metric } = this.#context;
    if (!(await this.isFull())) return;
    const startMs = performance.now();
    const [first = ""] = this.#running();
    const maintenance = new Maintenance(this.#context, this.#operator);
    const newest = await maintenance.newestRevision();
    // A full store may create no more revisions, so the first compaction leaves one for each further attempt.
    for (const revision of [newest - (ADMIN_ATTEMPTS - 1), newest])
      await maintenance.compact(first, revision).catch(ignoreCompacted);
    await compareHashes(this.#context);
    let freed = 0;
    for (const { name } of cluster.members) freed += await maintenance.defragment(name);
    for (const { memberId, alarm } of await this.#alarms())
      await this.#operator.at(first).maintenance.alarm({ action: AlarmAction.DEACTIVATE, memberId, alarm });
    if (await this.isFull()) throw new Error("a member's store is full again");
    await compareHashes(this.#context);
    metric({ name: "freed", value: Math.max(0, freed), unit: "bytes" });
    metric({ name: "room again after", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
  }

  async #alarms(): Promise<readonly { readonly memberId: bigint; readonly alarm: AlarmType }[]> {
    const [first = ""] = this.#running();
    const { alarms } = await this.#operator.at(first).maintenance.alarm({ action: AlarmAction.GET });
    return alarms.filter(({ alarm }) => alarm === AlarmType.NOSPACE);
  }

  #running(): readonly string[] {
    return this.#context.cluster.members.filter(({ pid }) => pid !== null).map(({ name }) => name);
  }
}

/** Ignores the error that this revision has been compacted already. */
function ignoreCompacted(error: Error): void {
  if (!isCompacted(error.message)) throw error;
}
