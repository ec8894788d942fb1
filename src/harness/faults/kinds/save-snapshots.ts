/** The fault `save-snapshots`: streams backups from the members under load. */

import { BACKUP } from "../../model/activities.ts";
import { MAINTENANCE } from "../../model/consequence.ts";
import { Maintenance } from "../admin/maintenance.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import {
  drawOften,
  isOften,
  Operator,
  type RepeatSettings,
  repeatRanges,
  repeatSettings,
} from "../members/operator.ts";

export const SAVE_SNAPSHOTS: BuiltInFault<RepeatSettings> = {
  name: "save-snapshots",
  description: "Repeatedly streams a snapshot of the store, as a backup job does, from each member in turn.",
  explains: EXPLAINS.calls,
  settings: repeatSettings,
  clusterNeeds: ["api", "etcd-profile"],
  requiresWith: () => ["maintenance.snapshot"],
  targetCommands: [],
  ranges: {
    ...repeatRanges(1.5, 20, 2000),
    activities: [{ name: BACKUP, shownBy: "calls", settings: drawOften, isIn: isOften }],
  },
  minMembers: () => 1,
  async inject({ everyMs }, context) {
    const operator = new Operator(context);
    const maintenance = new Maintenance(context, operator);
    let readBytes = 0;
    const description = `a snapshot is saved every ${everyMs} ms, from each member in turn`;
    const task = { what: "snapshot", everyMs, description, rotation: operator.rotation("response") };
    const effect = operator.repeating(task, async (member) => {
      readBytes += await context.maintain(() => maintenance.backUp(member));
      context.metric({ name: "saved", value: readBytes, unit: "bytes" });
    });
    return { ...effect, consequence: MAINTENANCE };
  },
};
