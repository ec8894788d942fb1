/** Summarizes the read-modes benchmark in prose. */
import { formatDuration } from "../../model/format.ts";
import type { ModeMetrics } from "./metrics.ts";
import { READ_MODES } from "./options.ts";

/**
 * One paragraph for each target, about its largest cluster at the longest delay. It describes reads through a follower,
 * since that is what most clients are connected to.
 */
export function conclusionsOf(metrics: readonly ModeMetrics[]): readonly string[] {
  return [...new Set(metrics.map(({ target }) => target))].flatMap((target) => {
    const own = metrics.filter((one) => one.target === target);
    const members = Math.max(...own.map((one) => one.members));
    const delayMs = Math.max(...own.filter((one) => one.members === members).map((one) => one.delayMs));
    const there = own.filter((one) => one.members === members && one.delayMs === delayMs);
    const [serializable, linearizable] = READ_MODES.map((mode) =>
      there.find((one) => one.mode === mode && !one.cut && one.asked === (members === 1 ? "leader" : "follower")),
    );
    if (serializable?.p50Ns == null || linearizable?.p50Ns == null) return [];
    const where =
      members === 1
        ? "one member"
        : `${members} members${delayMs === 0 ? "" : ` ${delayMs} ms apart`}, through a follower`;
    const cpu =
      serializable.cpuMicros === null || linearizable.cpuMicros === null || linearizable.cpuMicros === 0
        ? ""
        : ` and ${Math.round((100 * serializable.cpuMicros) / linearizable.cpuMicros)} % of the CPU`;
    const age =
      serializable.staleNs === null || serializable.staleNs === 0
        ? "was never stale"
        : `was stale by up to ${formatDuration(serializable.staleNs)}`;
    const took = `${formatDuration(serializable.p50Ns)} instead of ${formatDuration(linearizable.p50Ns)}`;
    return [`${target}, ${where}: a serializable read takes ${took}${cpu}, and ${age}.${partitionText(there)}`];
  });
}

/** The sentence about reads through the partitioned leader. Empty if there was no partition. */
function partitionText(there: readonly ModeMetrics[]): string {
  const [serializable, linearizable] = READ_MODES.map((mode) =>
    there.find((one) => one.mode === mode && one.cut && one.asked === "leader"),
  );
  if (serializable?.answered == null || linearizable?.answered == null) return "";
  const share = ({ answered }: ModeMetrics): string => `${Math.round(100 * (answered ?? 0))} %`;
  return ` Partitioned from its peers, a member serves ${share(serializable)} of serializable reads, stale by up to ${formatDuration(serializable.staleNs)}, and ${share(linearizable)} of linearizable ones.`;
}
