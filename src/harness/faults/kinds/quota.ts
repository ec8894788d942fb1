import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { AlarmAction, AlarmType } from "../../../proto/gen/etcdserverpb.ts";
import type { FaultContext, FaultKind } from "../fault.ts";
import { compareHashes } from "../members/hashes.ts";
import { Operator } from "../members/operator.ts";

interface Quota {
  readonly megabytes: number;
}

const MEGABYTES = 16;
const FILL_EVERY_MS = 5;
const LOOK_EVERY_MS = 200;
const FILL_LIMIT_MS = 60_000;
const LEFT_MS = 3000;

const settings: z.ZodType<Quota> = z.strictObject({
  megabytes: z
    .int()
    .min(4)
    .max(2048)
    .default(MEGABYTES)
    .meta({
      examples: [4, 8],
      description:
        "Of each member's store, during the whole run (1 MB is 1,048,576 bytes). What the load writes by itself has to fit in.",
    }),
});

/**
 * The store grows until it is at its quota, and members refuse what takes room. Then the recipe of etcd's maintenance guide ("Space quota"):
 * compact, defragment every member, disarm the alarm.
 */
export const QUOTA: FaultKind<Quota> = {
  name: "quota",
  description:
    "Fills the store up to its quota, so that writes are refused; at the end of its time it is compacted and defragmented, and the alarm disarmed.",
  settings,
  compacts: true,
  minMembers: () => 1,
  memberFlags: ({ megabytes = MEGABYTES }) => ({ "--quota-backend-bytes": megabytes * 1024 * 1024 }),
  async inject({ megabytes }, context) {
    const recipe = new Recipe(context);
    context.undo(() => recipe.follow());
    return {
      members: context.cluster.members.map(({ name }) => name),
      description: `the store is filled up to its quota of ${megabytes} MB: writes are refused until there is room again`,
      async sustain(ended) {
        await fill(recipe, context, ended);
        await compareHashes(context);
        await delay(2 ** 31 - 1, undefined, { signal: ended }).catch(() => undefined);
      },
      verifyAtEnd: async () => ((await recipe.isFull()) ? null : "no member says that its store is full"),
    };
  },
};

/** Resolves when a member has raised the alarm, or nothing is owed any more. */
async function fill(
  recipe: Recipe,
  { putLarge, interrupted, metric: figure }: FaultContext,
  ended: AbortSignal,
): Promise<void> {
  const startMs = performance.now();
  let lookedMs = startMs;
  let sentMs = startMs;
  for (let puts = 0; !interrupted.aborted; ) {
    const nowMs = performance.now();
    if (nowMs - lookedMs >= LOOK_EVERY_MS) {
      if (await recipe.isFull()) {
        figure({ name: "full after", value: Math.round((nowMs - startMs) * 1e6), unit: "ns" });
        return;
      }
      lookedMs = nowMs;
    }
    if (putLarge()) {
      puts++;
      sentMs = nowMs;
    }
    // Its time is over, and so is the load by which alone it would get full.
    const isLeft = ended.aborted && nowMs - sentMs > LEFT_MS;
    if (isLeft || nowMs - startMs > FILL_LIMIT_MS)
      throw new Error(`the store did not get full by ${puts} large values`);
    await delay(FILL_EVERY_MS);
  }
}

class Recipe {
  readonly #context: FaultContext;
  readonly #operator: Operator;

  constructor(context: FaultContext) {
    this.#context = context;
    this.#operator = new Operator(context);
  }

  /** Whether any member knows of the alarm. Asks no quorum: under a load that it cannot take, a cluster is slow to agree. */
  async isFull(): Promise<boolean> {
    const statuses = this.#running().map((member) =>
      this.#operator
        .at(member)
        .maintenance.status()
        .catch(() => null),
    );
    return (await Promise.all(statuses)).some((status) => status?.errors.some((text) => text.includes("NOSPACE")));
  }

  /** Rejects when members do not do what it takes, or raise the alarm anew. */
  async follow(): Promise<void> {
    const { cluster, metric: figure } = this.#context;
    if (!(await this.isFull())) return;
    const startMs = performance.now();
    const [first = ""] = this.#running();
    const revisions = Object.values(await cluster.revisions()).map((revision) => revision ?? 0);
    const revision = Math.max(...revisions);
    await this.#operator.at(first).kv.compact({ revision, physical: true }).catch(isCompacted);
    await compareHashes(this.#context);
    let freed = 0;
    for (const { name: member } of cluster.members) {
      const { maintenance } = this.#operator.at(member);
      const before = await maintenance.status();
      await maintenance.defragment({ timeoutMs: 60_000 });
      freed += Number(before.dbSize) - Number((await maintenance.status()).dbSize);
    }
    for (const { memberId, alarm } of await this.#alarms())
      await this.#operator.at(first).maintenance.alarm({ action: AlarmAction.DEACTIVATE, memberId, alarm });
    if (await this.isFull()) throw new Error("a member's store is full again");
    await compareHashes(this.#context);
    figure({ name: "freed", value: Math.max(0, freed), unit: "bytes" });
    figure({ name: "room again after", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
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

/** Somebody else was there first: that is as good. */
function isCompacted(error: Error): void {
  if (!/has been compacted/.test(error.message)) throw error;
}
