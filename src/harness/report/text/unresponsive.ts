/** The warning for a phase in which almost no request succeeded. */

import { formatCount } from "../../model/format.ts";
import type { UnresponsivePhase } from "../../model/verdict.ts";

/** For example: 'Only 3 of 900 requests succeeded in phase "steady"; most frequent error: deadline exceeded'. */
export function unresponsiveText({ phase, requests, answered, reason }: UnresponsivePhase): string {
  // A history from another tool may have no phases.
  const where = phase === "" ? "" : ` in phase "${phase}"`;
  if (requests === 0) return `No requests were sent${where}`;
  const succeeded = answered === 0 ? "None" : `Only ${formatCount(answered)}`;
  return `${succeeded} of ${formatCount(requests)} requests succeeded${where}; most frequent error: ${reason}`;
}
