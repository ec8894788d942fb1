/** How much of a run with faults was held to the limit on errors, and so how much its verdict says of availability. */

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
  /** Likewise before their first fault, and during one. Both are absent up to 0.5.0. */
  readonly runsWithLoadBeforeFaults?: number;
  readonly runsWithLoadInFaults?: number;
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
    runsWithLoadBeforeFaults: (a.runsWithLoadBeforeFaults ?? 0) + (b.runsWithLoadBeforeFaults ?? 0),
    runsWithLoadInFaults: (a.runsWithLoadInFaults ?? 0) + (b.runsWithLoadInFaults ?? 0),
    ...((a.lacksPromise ?? b.lacksPromise) && { lacksPromise: true }),
  };
}

const ALL_OF = new Intl.ListFormat("en-GB");
const ANY_OF = new Intl.ListFormat("en-GB", { type: "disjunction" });

/**
 * The situations that were checked, and those that were not. The text has no share of the requests, because a few
 * seconds of a closed loop outweigh all the rest. Nor does it have the numbers of runs, which include retries and the
 * runs within one entry of a suite, and so would contradict the result's own count.
 */
export function coverageText(coverage: AvailabilityCoverage): string {
  const { runs, checkedRequests, runsWithFailover, runsWithLoadAfterFaults } = coverage;
  if (checkedRequests === 0) return `Availability was not checked${runs > 1 ? " in the runs with faults" : ""}`;
  const { runsWithLoadBeforeFaults = 0, runsWithLoadInFaults = 0 } = coverage;
  const expected = [
    { name: "across a failover", count: runsWithFailover },
    { name: "after the last fault", count: runsWithLoadAfterFaults },
  ];
  const situations = [
    { name: "before the faults", count: runsWithLoadBeforeFaults },
    // A failover already is a part of a fault.
    ...(runsWithLoadInFaults > runsWithFailover
      ? [{ name: "during part of a fault", count: runsWithLoadInFaults }]
      : []),
    ...expected,
  ];
  const checked = situations
    .filter(({ count }) => count > 0)
    .map(({ name, count }) => (count === runs ? name : `${name} (in some runs)`));
  const unchecked = expected.filter(({ count }) => count === 0).map(({ name }) => name);
  const when = checked.length === 0 ? "on part of the load" : ALL_OF.format(checked);
  const exceptions = unchecked.length > 0 ? unchecked : excusedSituations(coverage);
  return `Availability was checked ${when}${exceptions.length === 0 ? "" : `, but not ${ANY_OF.format(exceptions)}`}`;
}

/** What even a run with a failover leaves out. A fault that excused more is named in a clause of its own. */
function excusedSituations({ runs, requests, checkedRequests, excusedBy }: AvailabilityCoverage): readonly string[] {
  if (checkedRequests === requests || excusedBy !== undefined) return [];
  return runs === 1 ? ["on the hit members", "in the time allowed for recovery"] : ["where a fault allowed errors"];
}
