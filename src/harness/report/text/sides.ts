/** Names the two sides of a fault in tables and sentences. */
import type { SideSummary } from "../../model/samples.ts";
import type { Side } from "../../model/sides.ts";

export const SIDE_NAMES: Readonly<Record<Side, string>> = { hit: "the hit members", others: "the others" };

export const SIDES_LEGEND =
  "Each side has its members' share of the load. A row is unavailable if its requests failed or had to wait for the heal";

/** More names than this would not fit the terminal's table. */
const NAMED_MAX = 2;

/** Such as "n1, n2". Null if they are too many, or if the faults hit different members. */
function hitMembersText(sides: readonly SideSummary[]): string | null {
  const membersOf = (side: Side): readonly string[] => sides.find(({ name }) => name === side)?.members ?? [];
  const hit = membersOf("hit");
  const changedSides = hit.some((member) => membersOf("others").includes(member));
  return changedSides || hit.length > NAMED_MAX ? null : hit.join(", ");
}

/** Such as "n1 (hit by the fault)", for a sentence or a legend, whose reader may not know the term "hit" yet. */
export function hitName(sides: readonly SideSummary[], faults: number): string {
  const members = hitMembersText(sides);
  const hit = `hit by ${faults === 1 ? "the" : "a"} fault`;
  return members === null ? `the members ${hit}` : `${members} (${hit})`;
}

/** The label of one of `sides` in a table, such as "hit: n1" or "the others". */
export function sideLabel(side: Side, sides: readonly SideSummary[]): string {
  if (side === "others") return SIDE_NAMES.others;
  const members = hitMembersText(sides);
  return members === null ? "hit members" : `hit: ${members}`;
}
