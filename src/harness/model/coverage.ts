/** How much of a run with faults was held to the limit on errors, and so how much its verdict says of availability. */
import type { Wording } from "./wording.ts";

/** The coverage of several runs is the sum of their counts. */
export interface AvailabilityCoverage {
  readonly runs: number;
  /** The requests of the measured phases, and those of them that neither a fault nor the plan allowed to time out. */
  readonly requests: number;
  readonly checkedRequests: number;
  /** The runs in which a quorum had to serve without its former leader. */
  readonly runsWithFailover: number;
  /** The runs with checked requests after their last fault. */
  readonly runsWithLoadAfterFaults: number;
  /** Absent for several runs, and if only the recovery time and the absence of a minority excused requests. */
  readonly excusedBy?: ExcusingFaults;
  /** A fault excused every error, because the target file does not say what its store may lose. */
  readonly lacksPromise?: true;
}

export interface ExcusingFaults {
  /** The one that excused timeouts for the longest time. */
  readonly fault: string;
  readonly otherFaults: number;
  /** Whether the floor applied for long enough that an outage would have missed it. */
  readonly isFloorChecked: boolean;
}

export function addCoverage(a: AvailabilityCoverage, b: AvailabilityCoverage): AvailabilityCoverage {
  return {
    runs: a.runs + b.runs,
    requests: a.requests + b.requests,
    checkedRequests: a.checkedRequests + b.checkedRequests,
    runsWithFailover: a.runsWithFailover + b.runsWithFailover,
    runsWithLoadAfterFaults: a.runsWithLoadAfterFaults + b.runsWithLoadAfterFaults,
    ...((a.lacksPromise ?? b.lacksPromise) && { lacksPromise: true }),
  };
}

/** One sentence. The share is rounded down, so that 100 % means every request. */
export function coverageText(coverage: AvailabilityCoverage, wording: Wording = "stored"): string {
  const { runs, requests, checkedRequests, runsWithFailover, runsWithLoadAfterFaults } = coverage;
  const percent = Math.floor((100 * checkedRequests) / requests);
  const amount = percent === 0 && wording === "shown" ? "less than 1" : percent;
  const share = `Availability was checked on ${amount} % of the requests`;
  if (runs > 1)
    return `${share} of ${runs} runs with faults: after a failover in ${runsWithFailover}, and after the last fault in ${runsWithLoadAfterFaults}`;
  if (runsWithFailover > 0)
    return `${share}, including a failover${runsWithLoadAfterFaults > 0 ? " and load" : ", but not"} after the last fault`;
  return runsWithLoadAfterFaults > 0
    ? `${share}, including load after the last fault, but no failover`
    : `${share}, but not across a failover or after the last fault`;
}

/** `coverageText` as people are shown it. JSON keeps the released "checked on 0 %". */
export function shownCoverage(coverage: AvailabilityCoverage): string {
  const { runs, checkedRequests } = coverage;
  if (checkedRequests > 0) return coverageText(coverage, "shown");
  return `Availability was not checked${runs > 1 ? ` in ${runs} runs with faults` : ""}`;
}
