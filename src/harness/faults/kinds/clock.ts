/** The fault `clock`: changes the rate of a member's monotonic clock, or makes its wall clock jump. */

import { z } from "zod";
import { FAST_CLOCK } from "../../model/activities.ts";
import { CLOCK_RATE_ENTRY, type ClockRate, RATE_MAX, RATE_MIN } from "../../model/clock.ts";
import type { StatedConsequence } from "../../model/consequence.ts";
import { formatRoughDuration } from "../../model/format.ts";
import type { Plan, PlannedFault } from "../../model/plan.ts";
import { duration } from "../../plan/duration.ts";
import type { BuiltInFault, FaultKind } from "../fault.ts";
import { type MembersChoice, someMembers, validateMember } from "../members/choose.ts";
import { chooseInstrumented, whyNotInstrumented } from "../members/instrumented.ts";

const DIRECTIONS = ["forward", "backward"] as const;
/** Above this rate, a follower's election timeout may come close to the time between two heartbeats. */
const DISRUPTIVE_RATE = 2;

interface Settings {
  readonly member: MembersChoice;
  readonly rate?: number | undefined;
  readonly jump?: number | undefined;
  readonly direction?: (typeof DIRECTIONS)[number] | undefined;
}

const settings: z.ZodType<Settings> = z
  .strictObject({
    member: someMembers,
    rate: z
      .number()
      .min(RATE_MIN)
      .max(RATE_MAX)
      .describe("How fast the monotonic clock runs, which drives elections, leases and timeouts.")
      .meta({ examples: [0.1, 0.5, 2, 10] })
      .optional(),
    jump: duration
      .describe("How far the wall clock jumps. It jumps back when the fault ends.")
      .meta({ examples: ["2s", "1h"] })
      .optional(),
    direction: z.enum(DIRECTIONS).describe("The direction of `jump`. Default: forward.").optional(),
  })
  .refine(({ rate = 1, jump }) => rate !== 1 || jump !== undefined, "requires `jump`, or a `rate` other than 1")
  .refine(({ jump, direction }) => jump !== undefined || direction === undefined, "`direction` requires `jump`");

export const CLOCK: BuiltInFault<Settings> = {
  name: "clock",
  description: "Changes a member's [clocks](#clocks-and-lock-sites), also across its restarts.",
  explains: `A jump explains nothing. A rate of up to ${DISRUPTIVE_RATE} leaves [the floor](checks.md#the-floor) while another member leads. Otherwise everything: a leader's clock times its heartbeats, and a fast follower can campaign between any two.`,
  settings,
  ranges: {
    needsRunning: "at-start",
    weight: 2,
    durationMs: [300, 5000],
    repeats: 3,
    settings(draw) {
      const member = draw.pick(["leader", "follower", "all"]);
      const jump = { member, jump: draw.duration(100, 3_600_000), direction: draw.pick(DIRECTIONS) };
      // An application may rely on the store timing its leases as it does.
      if (draw.chance(0.25) || draw.plan.apps !== undefined) return draw.avoids("lease-wall-clock") ? null : jump;
      // A very fast clock would undo the long TTLs that avoid this bug.
      const factor = draw.integer(2, draw.avoids("deposed-leader-revokes") ? 3 : 30);
      return { member, rate: draw.pick([factor, Math.round(100 / factor) / 100]) };
    },
    activities: [
      {
        name: FAST_CLOCK,
        isState: true,
        // Timers of half a minute fire within the fault.
        settings: (draw, member) =>
          draw.avoids("deposed-leader-revokes") ? null : { member, rate: draw.integer(15, 30) },
        isIn: ({ rate = 1 }) => rate > DISRUPTIVE_RATE,
      },
    ],
  },
  usesInstruments: () => true,
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate(fault, plan) {
    const expiring = fault.jump === undefined ? null : whatExpires(plan);
    const jumpErrors = expiring === null ? [] : [{ path: ["jump"], message: `would invalidate ${expiring}` }];
    return [...validateMember(fault, plan), ...jumpErrors];
  },
  refuse: (_, builds) => whyNotInstrumented("clock", builds),
  async inject({ member: choice, rate = 1, jump = 0, direction = "forward" }, context) {
    const { members, who, files } = await chooseInstrumented(choice, context);
    const change = { rate, jumpMs: direction === "forward" ? jump : -jump };
    const set = (isActive: boolean): readonly (() => boolean)[] =>
      [...files].map(([member, file]) =>
        file.changeClock(change, isActive, (now) =>
          context.record(CLOCK_RATE_ENTRY, { member, rate: now } satisfies ClockRate),
        ),
      );
    context.undo(async () => void set(false));
    const readings = set(true);
    const effects = [
      ...(rate === 1 ? [] : [`runs at ${rate} times the rate`]),
      ...(jump === 0 ? [] : [`jumps ${direction} by ${formatRoughDuration(jump * 1e6)}`]),
    ];
    return {
      members,
      consequence: consequenceOf(rate, members),
      description: `the clock of ${who} ${effects.join(" and ")}`,
      verifyAtEnd: async () => (readings.some((hasRead) => hasRead()) ? null : `${who} did not read the changed clock`),
    };
  },
};

function consequenceOf(rate: number, members: readonly string[]): StatedConsequence {
  if (rate === 1) return {};
  return rate > DISRUPTIVE_RATE ? "everything" : { demands: "floor", impaired: members };
}

/** The rate of each `clock` among these faults, by the fault's name. Without `CLOCK` in `kinds`, it was a plugin's. */
export function clockRatesOf(
  faults: readonly PlannedFault[],
  kinds: readonly FaultKind[],
): ReadonlyMap<string, number> {
  const own = kinds.includes(CLOCK) ? faults.filter(({ fault }) => fault.kind === CLOCK.name) : [];
  return new Map(own.map(({ name, fault }) => [name, Number(fault["rate"] ?? 1)]));
}

/** What the members check against their wall clocks, or null. */
function whatExpires({ peerTls, clientTls = false, clients }: Plan): string | null {
  if (peerTls === true) return "the certificates of `peerTls`";
  if (clientTls !== false) return "the certificates of `clientTls`";
  return clients.tokens === "jwt" ? "the tokens of `clients.tokens: jwt`" : null;
}
