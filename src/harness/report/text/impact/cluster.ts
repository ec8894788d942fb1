/** The impacts on the cluster as a whole: two leaders, and leases that lived too long or were lost. */

import { formatDuration, plural } from "../../../model/format.ts";
import { WHOLE_RUN } from "../../../model/metric.ts";
import type { Samples } from "../../../model/samples.ts";
import { failoverNs, overlapText, whenText } from "./context.ts";
import type { Impact } from "./impact.ts";

export function clusterImpacts(samples: Samples): readonly Impact[] {
  return [leaderImpact(samples), overrunImpact(samples), lossImpact(samples)].filter((one) => one !== null);
}

/** A leader that is cut off steps down within two election timeouts, which is less than half a failover. */
function leaderImpact(samples: Samples): Impact | null {
  const { leaderOverlap: overlap } = samples;
  if (overlap === undefined || overlap.durationNs < failoverNs(samples) / 2) return null;
  return {
    label: "leaders",
    text: `${overlap.members.join(" and ")} both claimed to lead for ${formatDuration(overlap.durationNs)}${overlapText(overlap.interval, overlap.durationNs, samples)}`,
    metric: `cluster.${WHOLE_RUN}.leader-overlap`,
  };
}

/** A new leader starts every TTL anew, adds an election timeout, and looks for expired leases only periodically. */
function overrunImpact(samples: Samples): Impact | null {
  if (samples.leaseOverrun === undefined) return null;
  const { durationNs, ttlSeconds, withoutQuorumNs, interval } = samples.leaseOverrun;
  const ttlNs = ttlSeconds * 1e9;
  if (durationNs - withoutQuorumNs < ttlNs + 1.5 * failoverNs(samples)) return null;
  return {
    label: "leases",
    text: `a lease of ${ttlSeconds} s that was never renewed lived for ${formatDuration(ttlNs + durationNs)}${overlapText(interval, ttlNs + durationNs, samples)}, and so ${formatDuration(durationNs)} beyond its TTL`,
    metric: `cluster.${WHOLE_RUN}.lease-overrun`,
  };
}

function lossImpact(samples: Samples): Impact | null {
  const { count = 0, unexpected } = samples.lostLeases ?? {};
  if (unexpected === undefined) return null;
  const which = count === 1 ? "" : ", one of them";
  return {
    label: "leases",
    text: `${plural(count, "lease")} expired despite keepalives${which} through ${unexpected.member}${whenText(unexpected.interval, samples)}`,
    metric: `cluster.${WHOLE_RUN}.lost-leases`,
  };
}
