/**
 * Tells one odd error from a call that the store lacks, once all rows have run. An unsupported row is suggested for
 * `lacks`, which takes its call and the checks of it out of every plan.
 */
import type { ApiRow } from "../model/api-rows.ts";
import { isGatewayRow, originalId } from "./gateway.ts";
import type { RowObservation } from "./result.ts";
import type { Row } from "./row.ts";

/** These rows test a kind of key, value or revision, which a store may lack although it serves the request's form. */
const ROWS_ABOUT_VALUES: readonly ApiRow[] = [
  "range.interval",
  "range.from-key",
  "range.pages",
  "range.revision",
  "key.binary-value",
  "key.large-value",
  "txn.compaction-key",
  "watch.history",
  "watch.future",
];

/** A refused request makes its row wrong if the store has served one with all of its options. Removes `forms`. */
export function withOddErrors(observations: ReadonlyMap<Row, RowObservation>): ReadonlyMap<Row, RowObservation> {
  const all = [...observations];
  const decided = all.map(([row, { forms, ...observation }]): [Row, RowObservation] => {
    const refused = forms?.refused;
    const method = observation.exchanges.at(-1)?.method;
    if (refused === undefined || method === undefined) return [row, observation];
    const served = all.flatMap(([other, seen]) => (speaksFor(other, row) ? (seen.forms?.served ?? []) : []));
    const works = served.some((form) => refused.every((option) => form.includes(option)));
    if (!works) return [row, observation];
    return [row, { ...observation, status: "wrong", difference: { method, kind: "odd-error" }, isCutShort: true }];
  });
  return new Map(decided);
}

/** Whether a request that was served in `other` shows that the store has what `row` tests. */
function speaksFor(other: Row, row: Row): boolean {
  if (other === row) return true;
  if (row.security !== undefined || ROWS_ABOUT_VALUES.some((id) => id === originalId(row))) return false;
  return isGatewayRow(other) === isGatewayRow(row);
}
