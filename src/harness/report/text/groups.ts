/** Names the members that served alike during some faults, in sentences, legends and tables. */
import type { Side } from "../../model/sides.ts";
import { ALL_OF } from "../service/baseline.ts";
import type { ServiceGroup } from "../service/groups.ts";
import type { MemberChange, MemberService } from "../service/members.ts";
import type { FaultPeriod } from "../service/periods.ts";
import { SIDE_NAMES } from "./sides.ts";

export const GROUPS_LEGEND =
  "Members that served alike share their rows, and have their share of the load. A row is unavailable if its requests failed or had to wait for the heal";

/** More names than this would not fit the terminal's table. */
const NAMED_MAX = 3;
/** A run that did not measure its members apart says nothing about any one of them. */
const POOLED_NAME = "the cluster";
/** The last group, if it is not exactly the side `others`. */
const REST_NAME = "the rest";
const CHANGE_NOTES: Readonly<Record<MemberChange, string>> = {
  crashed: "crashed",
  killed: "killed from outside",
  removed: "removed",
  added: "added",
};

/** A member is named with its side if it fared otherwise on the other one, and with how it came or went. */
export function memberNames(members: readonly MemberService[]): readonly string[] {
  return [...Map.groupBy(members, ({ member }) => member)].map(([member, own]) => {
    const side = own.length === 1 ? own[0]?.side : null;
    const change = own[0]?.change;
    const note = change ? CHANGE_NOTES[change] : side ? whileText(side) : null;
    return `${member ?? POOLED_NAME}${note === null ? "" : ` (${note})`}`;
  });
}

function whileText(side: Side): string {
  return side === "hit" ? "while hit" : "while not hit";
}

/** Members that took turns on one side share their note. */
function namesText(members: readonly MemberService[]): string {
  const side = members[0]?.side;
  const haveTurns = side && members.length > 1 && members.every((one) => one.side === side && !one.change);
  if (!haveTurns) return ALL_OF.format(memberNames(members));
  return `${ALL_OF.format(members.map(({ member }) => member ?? POOLED_NAME))} (each ${whileText(side)})`;
}

/** For a sentence or a legend, whose reader may not know the term "hit" yet. `members` may be a part of the group. */
export function groupName(
  group: ServiceGroup,
  period: FaultPeriod,
  members: readonly MemberService[] = group.members,
): string {
  const names = namesText(members);
  if (members.length < group.members.length) return names;
  // After a list of members that were hit in turn, "the others" would seem to be further members.
  if (isRest(group, period) && group.side === "others")
    return haveChangedSides(group) ? "those not hit at the time" : SIDE_NAMES.others;
  if (haveChangedSides(group) || haveComeOrGone(group)) return names;
  if (isRest(group, period)) return REST_NAME;
  return group.side === "hit" ? `${names} (hit by ${period.summary.faults.length === 1 ? "the" : "a"} fault)` : names;
}

/** The label of a group's rows, such as "hit: n1" or "n2, n3". Null if they cover every member that had any load. */
export function groupLabel(group: ServiceGroup, period: FaultPeriod): string | null {
  const names = memberNames(group.members);
  const { sides = [] } = period.summary;
  const isEach = sides.every(({ members }) => members.every((member) => names.includes(member)));
  if (period.groups.length === 1 && (isEach || names.includes(POOLED_NAME))) return null;
  if (isRest(group, period)) return group.side === "others" ? SIDE_NAMES.others : REST_NAME;
  if (group.side !== "hit" || haveComeOrGone(group)) return names.join(", ");
  return haveChangedSides(group) || names.length > NAMED_MAX ? "hit members" : `hit: ${names.join(", ")}`;
}

function haveChangedSides({ members }: ServiceGroup): boolean {
  return members.some(({ side }) => side !== null);
}

function haveComeOrGone({ members }: ServiceGroup): boolean {
  return members.some(({ change }) => change !== undefined);
}

/** Whether one word for the last group is shorter than names, and does not seem to cover a member without load. */
function isRest(group: ServiceGroup, { groups, summary: { sides } }: FaultPeriod): boolean {
  if (groups.length === 1 || group !== groups.at(-1) || sides === undefined || haveComeOrGone(group)) return false;
  const known = groups.flatMap(({ members }) => members.map(({ member }) => member));
  const isComplete = sides.every(({ members }) => members.every((member) => known.includes(member)));
  return isComplete && (group.side === "others" || haveChangedSides(group) || group.members.length > NAMED_MAX);
}
