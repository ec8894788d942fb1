/** Decides from a member's syncs whether a slow disk has had an effect, and whether it had the requested size. */
import type { Regulation, Syncs } from "../../cluster/disk-faults.ts";
import type { FaultMetric } from "../../model/events.ts";
import { formatRoughDuration } from "../../model/format.ts";

/** The share of the requested delay by which the measured one may differ without a warning. */
const TOLERANCE = 1 / 3;
/** Under the lowest limit, which is one write per second, a sync takes much longer than this. */
const BLOCKED_SYNC_MS = 500;

/** What is known of a member at the end of the fault. */
export interface SlowedMember {
  readonly member: string;
  /** The syncs that have ended during the fault. */
  readonly syncs: Syncs;
  /** Null unless a limit on its device writes was regulated. */
  readonly regulation: Regulation | null;
}

/** Returns why the syncs that have ended do not show the delay, or null if they do. */
export function whyNotDelayed({ member, syncs }: SlowedMember, delayMs: number): string | null {
  if (syncs.count === 0) return `${member} made no fsync`;
  // Half the delay is enough, because the mean includes fsyncs that started before the fault.
  return meanMs(syncs) > delayMs / 2 ? null : `the mean fsync took only ${meanMs(syncs).toFixed(1)} ms`;
}

/**
 * Whether the limit holds up the member's first sync, or has kept it waiting for most of the fault. A busy member
 * spends that much time in syncs without any limit too, so they must also have been long.
 */
export function wasBlockedByLimit({ syncs, regulation }: SlowedMember, faultMs: number): boolean {
  if (regulation === null) return false;
  if (syncs.count === 0) return regulation.waitedMs > 0;
  // Quick syncs that ended just before the limit applied must not outweigh one that it has held up ever since.
  if (regulation.waitedMs > Math.max(faultMs / 2, BLOCKED_SYNC_MS)) return true;
  const totalMs = syncs.sumSeconds * 1000 + regulation.waitedMs;
  return totalMs > faultMs / 2 && totalMs / (syncs.count + 1) > BLOCKED_SYNC_MS;
}

/** The shortest of the members' mean syncs. It warns if a limit has missed the requested delay. Null without a mean. */
export function meanSyncMetric(members: readonly SlowedMember[], delayMs: number): FaultMetric | null {
  // The mean says nothing if a sync that has not ended outweighs all that have.
  const measured = members.filter(({ syncs, regulation }) => syncs.sumSeconds * 1000 > (regulation?.waitedMs ?? 0));
  if (measured.length === 0) return null;
  const missed = measured.flatMap(({ member, syncs, regulation }) => {
    if (regulation === null) return [];
    const addedMs = Math.max(0, meanMs(syncs) - regulation.usualSyncMs);
    return Math.abs(addedMs - delayMs) > delayMs * TOLERANCE ? `${durationText(addedMs)} on ${member}` : [];
  });
  const warning = `the mean delay of an fsync was ${missed.join(" and ")} instead of ${durationText(delayMs)}`;
  const value = Math.round(Math.min(...measured.map(({ syncs }) => meanMs(syncs))) * 1e6);
  return { name: "a sync took", value, unit: "ns", ...(missed.length > 0 && { warning }) };
}

function meanMs({ count, sumSeconds }: Syncs): number {
  return (sumSeconds * 1000) / count;
}

function durationText(ms: number): string {
  return formatRoughDuration(ms * 1e6);
}
