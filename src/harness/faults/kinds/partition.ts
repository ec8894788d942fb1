/** The fault `partition`: isolates one member or a group from the other members. */

import { z } from "zod";
import { optionalApp } from "../../apps/faults/instances.ts";
import { drawInstance, hasProcess, PAST_A_LEASE, withSettings } from "../../apps/faults/ranges.ts";
import { MEMBERS_MAX, memberNames, NEEDS_SNAPSHOT } from "../../model/plan.ts";
import type { Role } from "../../model/roles.ts";
import { isSiteChoice, membersAt } from "../../model/topology.ts";
import type { Draw } from "../../plan/ranges.ts";
import { whyNoLinks } from "../../plan/roles.ts";
import type { BuiltInFault } from "../fault.ts";
import { snapshotActivities } from "../members/behind.ts";
import { conditionsWithout, membersText, unknownMember, wordMemberOrSite } from "../members/choose.ts";
import { cutMode, isBlackhole } from "../network/cut.ts";
import { drawCut, every, withEvery } from "../network/flap.ts";
import type { Isolation } from "../network/isolate.ts";
import { GROUP_CHOICES, type GroupChoice, isolate } from "../network/isolate.ts";
import { isolateByCommand } from "../network/isolator.ts";
import { injectPartition, type PartitionSettings } from "../network/separation.ts";

interface Partition extends PartitionSettings {
  readonly isolate: GroupChoice;
}

const group = z
  .array(z.enum(memberNames(MEMBERS_MAX)))
  .min(1)
  .refine((names) => new Set(names).size === names.length, "must not list a member twice");

const settings: z.ZodType<Partition> = z
  .strictObject({
    app: optionalApp,
    isolate: z.union([group, wordMemberOrSite(GROUP_CHOICES, true)]).meta({
      examples: [...GROUP_CHOICES],
      description:
        "A role, a member's name, or a group. A `minority`, a list such as `[n1, n2]` or `{ site: NAME }` stays connected internally. Each member of a `majority` is isolated alone, so that no quorum remains.",
    }),
    as: cutMode,
    direction: z
      .enum(["in", "out"])
      .optional()
      .describe("Block only the traffic to (`in`) or from (`out`) the isolated members. Default: both directions."),
    every,
  })
  .transform((read, context) => {
    if (read.direction !== undefined && (read.as ?? "drop") !== "drop")
      context.addIssue({ code: "custom", path: ["direction"], message: "a one-way partition requires `as: drop`" });
    return withEvery(read);
  });

/**
 * Cuts members off from their peers. By default connections stay open and all data on them is dropped, as when a cable
 * is pulled.
 */
export const PARTITION: BuiltInFault<Partition> = {
  name: "partition",
  description: "Partitions members from their peers. Clients still reach all members.",
  explains:
    "If it is steady and cuts both directions, the errors and waits of the smaller side, and everything if no quorum remains. Otherwise, what [its links](checks.md#network-faults) explain. A target file's `isolate` command leaves the floor.",
  losesMembers: true,
  flaps: true,
  settings,
  dropsPackets: isBlackhole,
  targetCommands: ["isolate"],
  refuseRole,
  endsLeases: true,
  appRanges: {
    weight: 40,
    durationMs: PAST_A_LEASE,
    settings: (draw) =>
      withSettings(drawInstance(draw, hasProcess, "isolate"), { as: draw.pick(["drop", "drop", "reject"]) }),
  },
  ranges: {
    weight: 7,
    settings: (draw) => ({
      isolate: draw.pick(["leader", "leader", "follower", "follower", "minority", "majority"]),
      ...(draw.chance(0.25) ? { direction: draw.pick(["in", "out"]) } : drawCut(draw)),
    }),
    until: (partition) => (isSteady(partition) ? conditionsWithout(partition.isolate) : []),
    activities: [
      {
        name: "isolated member",
        isState: true,
        settings: drawIsolation,
        isIn: (partition) => isSteady(partition) && partition.isolate !== "majority",
      },
      ...snapshotActivities({ settings: drawIsolation, until: NEEDS_SNAPSHOT }),
    ],
  },
  // The remaining members must have a quorum.
  minMembers: () => 3,
  validate({ isolate: choice }, plan) {
    if (typeof choice === "string") return unknownMember(choice, plan, "isolate");
    const [unknown, inside] = isSiteChoice(choice)
      ? [unknownMember(choice, plan, "isolate"), membersAt(choice.site, memberNames(plan.members), plan.topology)]
      : [choice.flatMap((name, i) => unknownMember(name, plan, "isolate", i)), choice];
    if (unknown.length > 0 || inside.length < plan.members) return unknown;
    return [{ path: ["isolate"], message: "must leave at least one member on the other side" }];
  },
  async inject({ isolate: choice, ...how }, context) {
    const isolation = await isolate(choice, how.direction ?? null, context);
    const { members } = isolation;
    const blocked =
      how.direction === undefined ? "both directions" : how.direction === "in" ? "inbound only" : "outbound only";
    const apart = choice === "majority" ? "each cut off" : "cut off";
    const { linkedMembers = [], builds } = context.cluster;
    const peers = builds.initial.role?.hasPeers === false ? [] : [members.length === 1 ? "its peers" : "the others"];
    const others = [...peers, ...linkedMembers].join(", ");
    const who = typeof choice === "string" || isSiteChoice(choice) ? membersText(choice, members) : choice.join(", ");
    const { isolator } = context.cluster;
    if (isolator !== undefined) return await isolateByCommand(isolator, members, `${who} ${apart}`, context);
    const effect = await injectPartition(isolation, how, `${who} ${apart} from ${others}, ${blocked}`, context);
    if (!isSteady(how)) return effect;
    const takenOut = choice === "majority" ? members : smallerSide(isolation, context.cluster.members.length);
    return { ...effect, consequence: { members: takenOut } };
  },
};

function drawIsolation(draw: Draw, member: string): object {
  return { isolate: member, as: draw.pick(["drop", "reject"]) };
}

/** Whether no message crosses the cut. Any that does can depose the leader on the other side, again and again. */
function isSteady({ direction, everyMs, as }: PartitionSettings): boolean {
  return (direction ?? everyMs) === undefined && as !== "truncate";
}

/** The side of a partition that has no quorum, including the spares that would join there. */
function smallerSide({ members, pairs }: Isolation, clusterSize: number): readonly string[] {
  const across = (member: string | undefined): string[] => pairs.flatMap(([from, to]) => (from === member ? to : []));
  const outside = across(members[0]);
  return members.length > clusterSize / 2 ? outside : across(outside[0]);
}

function refuseRole({ isolate: choice, as = "drop", direction, everyMs }: Partition, role: Role): string | null {
  if (role.actions === undefined) return whyNoLinks(role);
  if (as !== "drop" || direction !== undefined || everyMs !== undefined)
    return "the `isolate` command decides how a member is cut off; remove `as`, `direction` and `every`";
  const isGroup = Array.isArray(choice) ? choice.length > 1 : choice === "minority" && (role.count ?? 0) > 4;
  return isGroup ? "the `isolate` command cuts off one member alone, and cannot keep a group connected" : null;
}
