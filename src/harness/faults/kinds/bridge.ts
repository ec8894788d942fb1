import { z } from "zod";
import { allMemberNames, isMember } from "../../cluster/cluster.ts";
import type { FaultKind } from "../fault.ts";
import { soonLeader } from "../members/leaders.ts";
import { cutWay } from "../network/cut.ts";
import { every, withEvery } from "../network/flap.ts";
import { bridge } from "../network/isolate.ts";
import { keepApart, type Separation } from "../network/separation.ts";

const settings: z.ZodType<Separation> = z.strictObject({ as: cutWay, every }).transform(withEvery);

/** The half without the leader can call elections that disturb the other through the member in the middle. */
export const BRIDGE: FaultKind<Separation> = {
  name: "bridge",
  description: "Splits the members into halves that reach each other only through one member, a follower.",
  settings,
  minMembers: () => 3,
  async inject(how, context) {
    const { cluster, prng: chance, interrupted } = context;
    const leader = (await soonLeader(cluster, interrupted))?.member ?? "";
    const names = cluster.members.map(({ name }) => name);
    const later = allMemberNames(cluster).filter((name) => !isMember(cluster, name));
    const isolation = bridge(names, leader, chance, later);
    return await keepApart(isolation, how, `the halves of the cluster meet only in ${isolation.members[0]}`, context);
  },
};
