/** The fault `move-leader`: repeated leadership transfers. */

import { FLOOR } from "../../model/consequence.ts";
import { ELECTION_TIMEOUT_MS } from "../../plan/effective-settings.ts";
import { Maintenance } from "../admin/maintenance.ts";
import { FLOOR_TEXT } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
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
    const rotation = operator.rotation("quorum");
    const effect = operator.repeating({ what: "handover", everyMs, description, rotation }, async () => {
      const serving = await rotation.serving();
      // With a listener for elections, the query does not wait for a silent minority.
      const leader = (await cluster.leader(() => undefined))?.member;
      if (leader === undefined) throw new TaskError("there is no leader");
      if (!serving.includes(leader)) throw new TaskError(`the leader ${leader} does not serve`);
      const candidates = serving.filter((member) => member !== leader);
      if (candidates.length === 0) throw new TaskError("no other member can take over");
      const successor = prng.pick(candidates);
      await maintenance.moveLeader(leader, successor);
      // The term would not tell: Go etcd reports that of its last applied entry, which lags behind an election.
      const status = await operator.at(successor).maintenance.status();
      if (status.leader !== status.header?.memberId) throw new TaskError(`${successor} has not become the leader`);
    });
    const leavesPauses = everyMs >= (context.storeSettings?.electionTimeoutMs ?? ELECTION_TIMEOUT_MS) / 2;
    return { ...effect, consequence: leavesPauses ? FLOOR : "everything" };
  },
};
