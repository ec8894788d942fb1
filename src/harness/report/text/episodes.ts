/** The values of a run's episodes, whether or not they are large enough to be an impact. */

import { formatCount, formatDuration } from "../../model/format.ts";
import { WHOLE_RUN } from "../../model/metric.ts";
import { hasSeveralHeals, type Samples } from "../../model/samples.ts";

interface EpisodeValue {
  /** At most 8 characters, as in the terminal's other lines. */
  readonly label: string;
  /** What was measured, as a noun. */
  readonly what: string;
  readonly value: string;
  readonly isZero: boolean;
  readonly metric: string;
}

/** Only those that the run could observe. */
export function episodeValues({ leaderOverlap, leaseOverrun, lostLeases, catchUp }: Samples): readonly EpisodeValue[] {
  return [
    leaderOverlap && {
      label: "overlap",
      what: "longest time with two leaders",
      ...durationOf(leaderOverlap.durationNs, leaderOverlap.isCoarse),
      metric: `cluster.${WHOLE_RUN}.leader-overlap`,
    },
    leaseOverrun && {
      label: "overrun",
      what: "longest life of a lease beyond its TTL",
      ...durationOf(leaseOverrun.durationNs, leaseOverrun.isUnended),
      metric: `cluster.${WHOLE_RUN}.lease-overrun`,
    },
    lostLeases && {
      label: "expired",
      what: "leases lost despite keepalives",
      value: formatCount(lostLeases.count),
      isZero: lostLeases.count === 0,
      metric: `cluster.${WHOLE_RUN}.lost-leases`,
    },
    catchUp && {
      label: "behind",
      what: "longest catch-up after a heal",
      ...durationOf(catchUp.durationNs, catchUp.stillBehind !== undefined),
      metric: `member.${WHOLE_RUN}.catch-up`,
    },
  ].filter((one) => one !== undefined);
}

function durationOf(ns: number, isLowerBound = false): Pick<EpisodeValue, "value" | "isZero"> {
  return { value: `${isLowerBound ? "at least " : ""}${ns === 0 ? "0" : formatDuration(ns)}`, isZero: ns === 0 };
}

/** The heal from which a run's recovery counts. */
export function healText(samples: Samples): string {
  const { recoveryFrom } = samples;
  return recoveryFrom !== undefined && hasSeveralHeals(samples) ? `the heal of ${recoveryFrom}` : "the last heal";
}
