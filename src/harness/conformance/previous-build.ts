/** `conformance --against`: a store is held to the rows that its previous build passes. */
import { isGatewayRow } from "./gateway.ts";
import { hasOtherError, isHarmful } from "./harm.ts";
import { hangs, hasOddError, statusText } from "./result.ts";
import type { RowResult } from "./verdict.ts";

/** Whether the previous build's result bears on this one. A row that was cut short says nothing of the store. */
export function needsPreviousBuild({ status, cause, crashes }: RowResult): boolean {
  // No build excuses a crash, and that is all that such a row has shown.
  if (status === "not-tested" && crashes !== undefined) return false;
  return status !== "supported" && cause !== "stopped";
}

/** Exempts each row that is no worse than on the build `name`, whose results are `previous`. */
export function exemptUnchanged(
  rows: readonly RowResult[],
  previous: readonly RowResult[],
  name: string,
): readonly RowResult[] {
  return rows.map((row) => {
    const before = previous.find(({ id }) => id === row.id);
    if (before === undefined || !needsPreviousBuild(row)) return row;
    // No exemption covers what the previous build could do, not even a declaration in a target file that both share.
    const { exemption, ...unexcused } = row;
    if (exemption !== undefined) return before.status === "supported" ? unexcused : row;
    if (!isNoWorse(row, before)) return row;
    const then = hangs(row) && before.cause === "no-response" ? "no response" : statusText(before.status);
    return { ...row, exemption: { kind: "previous-build", text: `${then} on ${name}` } };
  });
}

/**
 * Exempts each unsupported row that the build `name` cannot even be set up for. A wrong row still fails: a store that
 * admits the wrong callers is worse than one that offers no TLS. A gateway that no client could use before
 * is not held to its rows at all.
 */
export function exemptNewlyApplicable(
  rows: readonly RowResult[],
  inapplicable: readonly Pick<RowResult, "id">[],
  name: string,
): readonly RowResult[] {
  return rows.map((row) => {
    const isNew = inapplicable.some(({ id }) => id === row.id);
    const isRefused = row.status === "unsupported" || hasOddError(row);
    const isExcusable = isRefused || (isGatewayRow(row) && needsPreviousBuild(row));
    if (!isNew || !isExcusable || row.exemption !== undefined) return row;
    return { ...row, exemption: { kind: "previous-build", text: `not applicable to ${name}` } };
  });
}

/** A harmful response is the worst result, because a client can at least see a refusal or a timeout. */
function isNoWorse(now: RowResult, before: RowResult): boolean {
  if (isHarmful(before)) return true;
  // What was harmless to Kubernetes excuses nothing that harms it.
  if (before.unread) return now.unread === true;
  if (hasOtherError(before)) return hasOtherError(now);
  if (hasOddError(before)) return hasOddError(now);
  // A call that has begun to work, but for one error, is no worse than a missing one.
  if (before.status === "unsupported" && hasOddError(now)) return true;
  return !isHarmful(now) && now.status === before.status && now.cause === before.cause;
}
