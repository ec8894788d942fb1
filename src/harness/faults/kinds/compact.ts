import { z } from "zod";
import { duration } from "../../plan/duration.ts";
import type { FaultKind } from "../fault.ts";
import { compareHashes } from "../members/hashes.ts";
import { Operator } from "../members/operator.ts";

interface Compact {
  readonly everyMs: number;
  readonly keep: number;
}

const settings: z.ZodType<Compact> = z
  .strictObject({
    every: duration.prefault("1s"),
    keep: z
      .int()
      .min(0)
      .max(1_000_000)
      .default(100)
      .meta({
        examples: [0, 10, 100],
        description: "So many revisions stay behind the newest.",
      }),
  })
  .transform(({ every, keep }) => ({ everyMs: every, keep }));

/** Watchers that are further behind are cancelled, which is their right. */
export const COMPACT: FaultKind<Compact> = {
  name: "compact",
  description: "Throws away the history again and again, and compares the members' hashes each time.",
  settings,
  compacts: true,
  minMembers: () => 1,
  async inject({ everyMs, keep }, context) {
    const { cluster } = context;
    const operator = new Operator(context);
    let compacted = 0;
    const description = `the history is compacted every ${everyMs} ms, up to ${keep} revisions behind the newest`;
    return operator.keepDoing("compaction", everyMs, description, async (member) => {
      const revisions = Object.values(await cluster.revisions()).filter((revision) => revision !== null);
      const revision = Math.max(0, ...revisions) - keep;
      if (revision <= compacted) throw new Error("there was nothing to compact");
      // Physical: it is answered when the data is gone.
      await operator.at(member).kv.compact({ revision, physical: true });
      compacted = revision;
      await compareHashes(context);
    });
  },
};
