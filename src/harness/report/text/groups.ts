/** Names the members that served alike during some faults, in sentences, legends and tables. */
import { ALL_OF } from "../service/baseline.ts";
import type { ServiceGroup } from "../service/groups.ts";
import type { MemberService } from "../service/members.ts";
import type { FaultPeriod } from "../service/periods.ts";
import { SIDE_NAMES } from "./sides.ts";

export const GROUPS_LEGEND =
  "Members that served alike share their rows, and have their share of the load. A row is unavailable if its requests failed or had to wait for the heal";

/** More names than this would not fit the terminal's table. */
const NAMED_MAX = 3;
/** A run that did not measure its members apart says nothing about any one of them. */
const POOLED_NAME = "the cluster";

/** A member is named with its side if it fared otherwise on the other one. */
export function memberNames(members: readonly MemberService[]): readonly string[] {
  return [...Map.groupBy(members, ({ member }) => member)].map(([member, own]) => {
    const side = own.length === 1 ? own[0]?.side : null;
    return `${member ?? POOLED_NAME}${side ? ` (while ${side === "hit" ? "" : "not "}hit)` : ""}`;
  });
}

/** For a sentence or a legend, whose reader may not know the term "hit" yet. `members` may be a part of the group. */
export function groupName(
  group: ServiceGroup,
  period: FaultPeriod,
  members: readonly MemberService[] = group.members,
): string {
  const names = ALL_OF.format(memberNames(members));
  if (members.length < group.members.length) return names;
  if (isRest(group, period)) return SIDE_NAMES.others;
  if (group.side !== "hit") return names;
  const hit = `hit by ${period.summary.faults.length === 1 ? "the" : "a"} fault`;
  if (!haveChangedSides(group)) return `${names} (${hit})`;
  return group.members.length === 1 ? names : `the members ${hit}`;
}

/** The label of a group's rows, such as "hit: n1" or "n2, n3". Null if they cover every member that had any load. */
export function groupLabel(group: ServiceGroup, period: FaultPeriod): string | null {
  const names = memberNames(group.members);
  const { sides = [] } = period.summary;
  const isEach = sides.every(({ members }) => members.every((member) => names.includes(member)));
  if (period.groups.length === 1 && (isEach || names.includes(POOLED_NAME))) return null;
  if (isRest(group, period)) return SIDE_NAMES.others;
  if (group.side !== "hit") return names.join(", ");
  return haveChangedSides(group) || names.length > NAMED_MAX ? "hit members" : `hit: ${names.join(", ")}`;
}

function haveChangedSides({ members }: ServiceGroup): boolean {
  return members.some(({ side }) => side !== null);
}

/** Whether "the others" is shorter than names, and true: it must not seem to cover a member that had no load. */
function isRest(group: ServiceGroup, { groups, summary: { sides } }: FaultPeriod): boolean {
  if (groups.length === 1 || group !== groups.at(-1) || sides === undefined) return false;
  const known = groups.flatMap(({ members }) => members.map(({ member }) => member));
  const isComplete = sides.every(({ members }) => members.every((member) => known.includes(member)));
  return isComplete && (group.side === "others" || haveChangedSides(group) || group.members.length > NAMED_MAX);
}
