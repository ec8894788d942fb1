import { formatDuration } from "../../report/format.ts";
import type { ModeFigures } from "./metrics.ts";
import { READ_MODES } from "./options.ts";

/**
 * What it comes to, a sentence for each target: where most members are furthest apart, and what is asked is a follower, as most clients'
 * member is.
 */
export function answers(figures: readonly ModeFigures[]): readonly string[] {
  return [...new Set(figures.map(({ target }) => target))].flatMap((target) => {
    const own = figures.filter((one) => one.target === target);
    const members = Math.max(...own.map((one) => one.members));
    const delayMs = Math.max(...own.filter((one) => one.members === members).map((one) => one.delayMs));
    const there = own.filter((one) => one.members === members && one.delayMs === delayMs);
    const [fast, sure] = READ_MODES.map((mode) =>
      there.find((one) => one.mode === mode && !one.cut && one.asked === (members === 1 ? "leader" : "follower")),
    );
    if (fast?.p50Ns == null || sure?.p50Ns == null) return [];
    const where =
      members === 1
        ? "one member"
        : `${members} members${delayMs === 0 ? "" : ` ${delayMs} ms apart`}, through a follower`;
    const cpu =
      fast.cpuMicros === null || sure.cpuMicros === null || sure.cpuMicros === 0
        ? ""
        : ` and ${Math.round((100 * fast.cpuMicros) / sure.cpuMicros)} % of the CPU`;
    const age =
      fast.staleNs === null || fast.staleNs === 0
        ? "was never stale"
        : `was stale by up to ${formatDuration(fast.staleNs)}`;
    const took = `${formatDuration(fast.p50Ns)} instead of ${formatDuration(sure.p50Ns)}`;
    return [`${target}, ${where}: a serializable read takes ${took}${cpu}, and ${age}.${cutText(there)}`];
  });
}

/** Of the member that was cut off. */
function cutText(there: readonly ModeFigures[]): string {
  const [fast, sure] = READ_MODES.map((mode) =>
    there.find((one) => one.mode === mode && one.cut && one.asked === "leader"),
  );
  if (fast?.answered == null || sure?.answered == null) return "";
  const share = ({ answered }: ModeFigures): string => `${Math.round(100 * (answered ?? 0))} %`;
  return ` Cut off from its peers, a member answers ${share(fast)} of serializable reads, up to ${formatDuration(fast.staleNs)} old, and ${share(sure)} of linearizable ones.`;
}
