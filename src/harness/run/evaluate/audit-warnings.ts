/** Says which parts of the audits a long run has left out, since damage that came and went meanwhile is not found. */
import { AUDIT_PARTS, AUDIT_TIME_SHARE, type RunEvent } from "../../model/events.ts";
import { plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";

export function skippedAuditWarnings(events: readonly RunEvent[]): readonly Evidence[] {
  const skipped = events.filter((event) => event.kind === "audit-skipped");
  return AUDIT_PARTS.flatMap((name): Evidence[] => {
    const count = skipped.filter(({ part }) => part === name).length;
    const summary = `The ${name} of ${plural(count, "audit")} were left out, to keep them to ${100 * AUDIT_TIME_SHARE} % of the load's time`;
    return count === 0 ? [] : [{ subject: `audit ${name}`, kind: "warning", summary }];
  });
}
