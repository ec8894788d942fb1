import { z } from "zod";
import type { FaultKind } from "../fault.ts";
import { cutWay } from "../network/cut.ts";
import { every, withEvery } from "../network/flap.ts";
import { ring } from "../network/isolate.ts";
import { keepApart, type Separation } from "../network/separation.ts";

const settings: z.ZodType<Separation> = z.strictObject({ as: cutWay, every }).transform(withEvery);

export const RING: FaultKind<Separation> = {
  name: "ring",
  description: "Each member reaches only its neighbours in a ring: everybody has a majority, and no two have the same.",
  settings,
  // Of three, everybody is everybody's neighbour.
  minMembers: () => 4,
  async inject(how, context) {
    const { cluster, prng: chance } = context;
    const isolation = ring(
      cluster.members.map(({ name }) => name),
      chance,
    );
    return await keepApart(
      isolation,
      how,
      `members reach only their neighbours: ${isolation.members.join(", ")}`,
      context,
    );
  },
};
