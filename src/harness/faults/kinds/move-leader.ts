/** The fault `move-leader`: repeated leadership transfers. */

import { FLOOR } from "../../model/consequence.ts";
import { ELECTION_TIMEOUT_MS } from "../../plan/effective-settings.ts";
import { Maintenance } from "../admin/maintenance.ts";
import { FLOOR_TEXT } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { votersOf } from "../members/learners.ts";
import { Operator, type RepeatSettings, repeatRanges, repeatSettings, TaskError } from "../members/operator.ts";

export const MOVE_LEADER: BuiltInFault<RepeatSettings> = {
  name: "move-leader",
  description: "Repeatedly transfers leadership to a random other member.",
  explains: `${FLOOR_TEXT}. Everything if \`every\` is below half the election timeout, because a leader drops proposals during a transfer, and those may then leave no pause.`,
  settings: repeatSettings,
  clusterNeeds: ["leader", "etcd-profile"],
  requiresWith: () => ["maintenance.status-raft", "maintenance.move-leader"],
  targetCommands: [],
  ranges: {
    ...repeatRanges(4, 100, 3000),
    fires: "leader-change",
    activities: [
      {
        name: "leader change",
        shownBy: "leader-change",
        settings: (draw) => ({ every: draw.duration(200, 1000) }),
        usesLinks: true,
      },
    ],
  },
  minMembers: () => 2,
  async inject({ everyMs }, context) {
    const { cluster, prng } = context;
    const operator = new Operator(context);
    const maintenance = new Maintenance(context, operator);
    const description = `leadership is transferred every ${everyMs} ms`;
    const effect = operator.repeating("handover", everyMs, description, async () => {
      const leader = await cluster.leader();
      if (leader === null) throw new TaskError("there is no leader");
      const candidates = votersOf(cluster).filter(({ name, pid }) => name !== leader.member && pid !== null);
      if (candidates.length === 0) throw new TaskError("no other member is running");
      await maintenance.moveLeader(leader.member, prng.pick(candidates).name);
      const now = await cluster.leader();
      if (now === null || now.term === leader.term) throw new TaskError(`${leader.member} is still the leader`);
    });
    const leavesPauses = everyMs >= (context.storeSettings?.electionTimeoutMs ?? ELECTION_TIMEOUT_MS) / 2;
    return { ...effect, consequence: leavesPauses ? FLOOR : "everything" };
  },
};
