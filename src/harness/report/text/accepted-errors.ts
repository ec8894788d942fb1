/** Says why a run has passed although some of its requests failed. */

import { formatShare } from "../../model/format.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { errorsOf, OUTSIDE_FAULTS, requestsOf } from "./requests.ts";

/** For a run that had errors. Null unless it has passed. */
export function acceptedErrorsText({ healthy, stretches = [] }: Samples, { outcome }: Verdict): string | null {
  if (outcome.status !== "PASS") return null;
  if (outcome.notes.some(({ waived }) => waived?.kind === "liveness" && waived.by !== "explained-by-fault"))
    return "Accepted in part because of a waiver";
  const faulted = stretches.filter(({ faults }) => faults.length > 0);
  const withinLimit = "the limit on errors was not exceeded";
  if (faulted.length === 0) return `Acceptable, because ${withinLimit}`;
  const calm = healthy?.classes ?? stretches.flatMap((one) => (faulted.includes(one) ? [] : one.classes));
  if (errorsOf(calm) === 0) return "Acceptable, because all errors came during a fault or the recovery from it";
  const share = formatShare(errorsOf(calm), requestsOf(calm));
  const when = healthy === undefined ? "outside faults" : OUTSIDE_FAULTS;
  return `Acceptable, because ${withinLimit} where no fault excused them; ${when}, ${share} failed`;
}
