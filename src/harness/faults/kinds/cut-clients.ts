/** The fault `cut-clients`: partitions one member from its clients. */

import { z } from "zod";
import { LAGGING_CLIENT } from "../../model/activities.ts";
import type { MemberChoice } from "../../model/plan.ts";
import type { BuiltInFault } from "../fault.ts";
import { chooseMember, memberText, oneMember, validateMember } from "../members/choose.ts";
import { CUT_MODES_TEXT, type CutMode, cutModes, cutModeText, cutOf, isBlackhole } from "../network/cut.ts";
import { drawCut, every, flapText, withEvery } from "../network/flap.ts";
import { clientLinks } from "../network/links.ts";

interface CutClients {
  readonly member: MemberChoice;
  readonly as: CutMode;
  readonly everyMs?: number | undefined;
}

const settings: z.ZodType<CutClients> = z
  .strictObject({
    member: oneMember,
    as: cutModes.prefault("drop").describe(CUT_MODES_TEXT),
    every,
  })
  .transform(withEvery);

/** Peer traffic is unaffected, so a leader stays leader and only the member's clients notice. */
export const CUT_CLIENTS: BuiltInFault<CutClients> = {
  name: "cut-clients",
  description: "Partitions a member from its clients. Its peer links stay up.",
  explains: "The errors and waits of that member's clients.",
  flaps: true,
  settings,
  dropsPackets: isBlackhole,
  ranges: {
    weight: 2,
    needsRunning: "at-start",
    durationMs: [20, 2000],
    settings: (draw) => ({ member: draw.pick(["leader", "follower"]), ...drawCut(draw) }),
    activities: [
      {
        name: LAGGING_CLIENT,
        settings: (_, member) => ({ member }),
        isIn: ({ as }) => as === "drop",
        holdsItself: true,
      },
    ],
  },
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: validateMember,
  async inject({ member: choice, as, everyMs }, context) {
    const member = await chooseMember(choice, context);
    const cut = cutOf(context, as, clientLinks(member));
    await cut.place();
    return {
      members: [member],
      consequence: { clients: [member] },
      description: `${memberText(choice, member)} cut off from its clients${cutModeText(as)}${flapText(everyMs)}; its peers still reach it`,
      ...cut.effect(everyMs),
    };
  },
};
