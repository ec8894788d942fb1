import type { FaultKind } from "../fault.ts";
import { Operator, type Repeated, repeated } from "../members/operator.ts";

export const MOVE_LEADER: FaultKind<Repeated> = {
  name: "move-leader",
  description: "Has the leader hand over to one member after the other.",
  settings: repeated,
  minMembers: () => 2,
  async inject({ everyMs }, context) {
    const { cluster, prng: chance } = context;
    const operator = new Operator(context);
    return operator.keepDoing("handover", everyMs, `the leader hands over every ${everyMs} ms`, async () => {
      const leader = await cluster.leader();
      if (leader === null) throw new Error("there is no leader");
      const next = chance.pick(cluster.members.filter(({ name }) => name !== leader.member));
      const { header } = await operator.at(next.name).maintenance.status();
      await operator.at(leader.member).maintenance.moveLeader(header?.memberId ?? 0n);
      const now = await cluster.leader();
      if (now === null || now.term === leader.term) throw new Error(`${leader.member} still leads`);
    });
  },
};
