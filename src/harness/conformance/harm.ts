/** Places the result of a row in the ranking of model/harm.ts. */
import type { ApiRow } from "../model/api-rows.ts";
import { byHarm, type Harm, worstHarm } from "../model/harm.ts";
import { type Deviation, harmOfDeviation, type Profile } from "../model/store-traits.ts";
import { originalId } from "./gateway.ts";
import { hangs, hasOddError, type RowObservation } from "./result.ts";
import { groupOf } from "./row.ts";

interface RankedRow extends RowObservation {
  readonly id: string;
  readonly profiles: readonly Profile[];
  readonly deviation?: Deviation;
}

/** The groups whose rows show a lost write, a stale read or a lost event, the most harmful first. */
const GUARANTEE_GROUPS: readonly string[] = ["durability", "consistency", "delivery"];

/** The rows that a store fails by accepting more, or by telling more or less, while its data is right. */
const ROWS_BESIDE_DATA: readonly ApiRow[] = [
  "range.empty-key",
  "put.empty-key",
  "key.too-large",
  "txn.duplicate-key",
  "txn.operation-limit",
  "watch.no-prev-kv",
  "watch.empty-range",
  "lease.revoke-unknown",
  "member.list",
];

/** Whether the row's request was rightly rejected, but with another text or code. */
export function hasOtherError({ status, difference }: RowObservation): boolean {
  return status === "wrong" && difference?.kind === "other-error";
}

/** Whether the row is wrong in more than an error, a maintenance call or a field that Kubernetes ignores. */
export function isHarmful(row: RankedRow): boolean {
  if (row.status !== "wrong" || hasOtherError(row) || hasOddError(row)) return false;
  return row.unread !== true && groupOf(row) !== "maintenance";
}

/** Null unless the row is wrong. */
export function harmOfResponses(given: RankedRow): Harm | null {
  const row = { ...given, id: originalId(given) };
  if (row.status !== "wrong") return null;
  if (row.difference?.kind === "exit") return "availability";
  if (row.deviation !== undefined) return harmOfDeviation(row.deviation);
  if (!isHarmful(row) || ROWS_BESIDE_DATA.some((id) => id === row.id)) return "difference";
  return GUARANTEE_GROUPS.includes(groupOf(row)) ? "data" : "response";
}

function harmOfRow(row: RankedRow): Harm | null {
  const isDown = row.crashes !== undefined || hangs(row);
  return worstHarm([harmOfResponses(row), isDown ? "availability" : null]);
}

/** The most harmful rows first. */
export function rowsByHarm<Row extends RankedRow>(rows: readonly Row[]): readonly Row[] {
  const ordered = rows.toSorted((a, b) => rankAmongEquals(a) - rankAmongEquals(b));
  return byHarm(ordered, harmOfRow);
}

function rankAmongEquals(row: RankedRow): number {
  const harms = isHarmful(row);
  const tiers = [
    row.crashes !== undefined,
    ...GUARANTEE_GROUPS.map((name) => harms && groupOf(row) === name),
    harms && row.profiles.includes("kubernetes"),
    harms,
    row.status === "wrong" && row.unread !== true,
    true,
  ];
  return tiers.indexOf(true);
}
