/** The fault `defragment`: defragments the members' backends repeatedly. */

import { z } from "zod";
import { DEFRAGMENTATION } from "../../model/activities.ts";
import { FLOOR, MAINTENANCE, QUEUED_MAINTENANCE } from "../../model/consequence.ts";
import { duration } from "../../plan/duration.ts";
import { allOf, Maintenance } from "../admin/maintenance.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { compareHashes } from "../members/hashes.ts";
import { interruptDefragmentation } from "../members/interrupt-defragmentation.ts";
import { isOften, OFTEN_MS, Operator, type RepeatSettings } from "../members/operator.ts";

interface Defragment extends RepeatSettings {
  readonly concurrency?: number | undefined;
  readonly interrupt?: boolean | undefined;
}

const settings: z.ZodType<Defragment> = z
  .strictObject({
    every: duration.prefault("1s").describe("Interval between defragmentations."),
    concurrency: z
      .int()
      .min(1)
      .max(64)
      .meta({
        examples: [1, 3],
        description:
          "Defragment all members at once, with this many concurrent requests each, as uncoordinated jobs would. Default: one member at a time.",
      })
      .optional(),
    interrupt: z
      .boolean()
      .meta({
        "x-random": false,
        description:
          "Kill the member while it writes the new file, restart it, and defragment it again. Needs the runtime `process`, and a store of several megabytes.",
      })
      .optional(),
  })
  .transform(({ every, ...rest }) => ({ everyMs: every, ...rest }));

/** Go etcd blocks all requests while it rewrites its database file. */
export const DEFRAGMENT: BuiltInFault<Defragment> = {
  name: "defragment",
  description: "Defragments each member in turn, and compares the members' hashes after each defragmentation.",
  explains: `${EXPLAINS.calls} With \`interrupt\`, any error above it.`,
  settings,
  clusterNeeds: ["api", "etcd-profile"],
  requiresWith: () => ["maintenance.status", "maintenance.defragment"],
  targetCommands: [],
  ranges: {
    weight: 2.5,
    durationMs: "phase",
    settings: (draw) => ({ every: draw.duration(20, 2000), ...draw.sometimes({ concurrency: draw.integer(1, 64) }) }),
    activities: [
      {
        name: DEFRAGMENTATION,
        shownBy: "calls",
        settings: (draw) => ({ every: draw.duration(5, OFTEN_MS), ...draw.sometimes({ concurrency: 1 }) }),
        isIn: isOften,
        changesDirectory: true,
      },
    ],
  },
  minMembers: () => 1,
  refuse({ interrupt }, { initial, whyNoDiskFault }) {
    if (interrupt !== true) return null;
    const why = initial.role === undefined ? (whyNoDiskFault?.("inspect") ?? null) : "a target file does not name them";
    return why === null ? null : `\`interrupt\` must see the members' files, but ${why}`;
  },
  async inject({ everyMs, concurrency, interrupt }, context) {
    const operator = new Operator(context);
    const maintenance = new Maintenance(context, operator);
    let freedBytes = 0;
    const defragment = async (member: string): Promise<void> => {
      const freed = await maintenance.defragment(member, concurrency);
      freedBytes += Math.max(0, freed);
      context.metric({ name: "freed", value: freedBytes, unit: "bytes" });
    };
    const description =
      concurrency === undefined
        ? `a member is defragmented every ${everyMs} ms, round-robin`
        : `all members are defragmented concurrently every ${everyMs} ms`;
    const rotation = operator.rotation("response");
    const effect = operator.repeating({ what: "defragmentation", everyMs, description, rotation }, async (member) => {
      if (interrupt === true) await interruptDefragmentation(member, operator, context);
      const members = concurrency === undefined ? [member] : await rotation.serving();
      await context.maintain(() => allOf(members.map(defragment)));
      await context.maintain(() => compareHashes(context, { skipsSilent: true }));
    });
    if (interrupt === true) return { ...effect, consequence: FLOOR };
    return { ...effect, consequence: (concurrency ?? 1) > 1 ? QUEUED_MAINTENANCE : MAINTENANCE };
  },
};
