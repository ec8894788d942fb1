/** Finds the longest time that a member took to catch up after a heal, from a run's `caught-up` events. */
import type { CatchUp } from "../model/episodes.ts";
import type { RunEvent } from "../model/events.ts";
import { Availability } from "../policy/availability.ts";

/**
 * Only the time without any fault counts, because another fault may hold the member back. Undefined if no member was
 * ever seen to catch up, as in a store that does not report its position. `endNs` is when the load ended.
 */
export function catchUpOf(members: readonly string[], events: readonly RunEvent[], endNs: number): CatchUp | undefined {
  if (!events.some(({ kind }) => kind === "caught-up")) return undefined;
  const availability = new Availability(members);
  const during = events.filter(({ atNs }) => atNs < endNs);
  let heal: Extract<RunEvent, { kind: "fault-healed" }> | undefined;
  let sinceNs: number | undefined;
  let longest: CatchUp | undefined;
  for (const [i, event] of during.entries()) {
    const hadFault = availability.hasFault;
    availability.advance(event);
    if (hadFault && event.kind === "fault-healed") heal = event;
    if (availability.hasFault) sinceNs = undefined;
    else if (hadFault) sinceNs = event.atNs;
    const [member] = availability.behind;
    if (member === undefined || heal === undefined || sinceNs === undefined) continue;
    const durationNs = (during[i + 1]?.atNs ?? endNs) - sinceNs;
    if (durationNs > (longest?.durationNs ?? 0))
      longest = { durationNs, member, fault: heal.fault, silenceNs: heal.silenceNs ?? 0 };
  }
  const [stillBehind] = availability.behind;
  return longest && { ...longest, ...(stillBehind !== undefined && { stillBehind }) };
}
