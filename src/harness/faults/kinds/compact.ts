/** The fault `compact`: compacts the MVCC history repeatedly. */

import { z } from "zod";
import { COMPACTION } from "../../model/activities.ts";
import { MAINTENANCE } from "../../model/consequence.ts";
import { duration } from "../../plan/duration.ts";
import { Maintenance } from "../admin/maintenance.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { compareHashes } from "../members/hashes.ts";
import { Operator, TaskError } from "../members/operator.ts";

/** The longest interval at which a member is taken to be compacting for much of the time. */
const FREQUENT_MS = 300;

interface Compact {
  readonly everyMs: number;
  readonly keep: number;
}

const settings: z.ZodType<Compact> = z
  .strictObject({
    every: duration.prefault("1s").describe("Interval between compactions."),
    keep: z
      .int()
      .min(0)
      .max(1_000_000)
      .default(100)
      .meta({
        examples: [0, 10, 100],
        description: "Number of revisions to keep before the current one.",
      }),
  })
  .transform(({ every, keep }) => ({ everyMs: every, keep }));

/** A watch that lags behind the compaction revision is cancelled, which is correct behaviour. */
export const COMPACT: BuiltInFault<Compact> = {
  name: "compact",
  description: "Compacts the store repeatedly, and compares the members' hashes after each compaction.",
  explains: EXPLAINS.calls,
  settings,
  clusterNeeds: ["api", "etcd-profile"],
  requiresWith: () => ["compact.keeps", "compact.physical"],
  targetCommands: [],
  ranges: {
    weight: 2,
    durationMs: "phase",
    settings: (draw) => ({ every: draw.duration(10, 1000), keep: draw.pick([0, draw.scaled(1, 100) - 1]) }),
    activities: [
      {
        name: COMPACTION,
        shownBy: "calls",
        settings: (draw) => ({ every: draw.duration(20, FREQUENT_MS), keep: 0 }),
        isIn: ({ everyMs }) => everyMs <= FREQUENT_MS,
        // With smaller batches, a compaction would not keep up with the load.
        flags: { "compaction-batch-limit": 10 },
        changesData: true,
      },
    ],
  },
  compacts: true,
  minMembers: () => 1,
  async inject({ everyMs, keep }, context) {
    const operator = new Operator(context);
    const maintenance = new Maintenance(context, operator);
    let compacted = 0;
    let revision = 0;
    const description = `the store is compacted every ${everyMs} ms, keeping ${keep} revisions`;
    const prepare = async (): Promise<void> => {
      revision = (await maintenance.newestRevision({ skipsSilent: true })) - keep;
      if (revision <= compacted)
        throw new TaskError(`there was nothing to compact at revision ${revision + keep}, with keep: ${keep}`);
    };
    const task = { what: "compaction", everyMs, description, rotation: operator.rotation("quorum"), prepare };
    const effect = operator.repeating(task, async (member) => {
      compacted = await context.maintain(() => maintenance.compact(member, revision));
      await maintenance.requireCompacted(member, compacted);
      await context.maintain(() => compareHashes(context, { skipsSilent: true }));
    });
    return { ...effect, consequence: MAINTENANCE };
  },
};
