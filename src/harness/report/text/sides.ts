/** Names the two sides of a fault where metrics are listed or compared. */
import type { SideSummary } from "../../model/samples.ts";
import type { Side } from "../../model/sides.ts";

export const SIDE_NAMES: Readonly<Record<Side, string>> = { hit: "the hit members", others: "the others" };

/** More names than this would not fit the terminal's table. */
const NAMED_MAX = 2;

/** The label of one of `sides` in a table of metrics, such as "hit: n1". Its members need not have fared alike. */
export function sideLabel(side: Side, sides: readonly SideSummary[]): string {
  if (side === "others") return SIDE_NAMES.others;
  const membersOf = (name: Side): readonly string[] => sides.find((one) => one.name === name)?.members ?? [];
  const hit = membersOf("hit");
  if (hit.length > NAMED_MAX || hit.some((member) => membersOf("others").includes(member))) return "hit members";
  return `hit: ${hit.join(", ")}${hit.length > 1 ? " pooled" : ""}`;
}
