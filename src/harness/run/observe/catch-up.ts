/** Records when the members that are back from a fault have caught up, and so count towards a quorum again. */
import type { Clock } from "../../../env/clock.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { Pauses } from "../../load/pause.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Availability } from "../../policy/availability.ts";

const POLL_MS = 500;

interface CatchUpOptions {
  readonly cluster: Pick<Cluster, "appliedIndexes">;
  /** It must receive what is passed to `record`. */
  readonly availability: Pick<Availability, "behind">;
  readonly record: (event: RunEvent) => void;
  readonly clock: Clock;
  readonly nowNs: () => number;
}

/**
 * Resolves after `ended` aborts. It compares applied indexes, which members tell without a quorum: a store must not
 * excuse itself by failing to elect a leader.
 */
export async function watchCatchUp(options: CatchUpOptions, ended: AbortSignal): Promise<void> {
  const { cluster, availability, record, clock, nowNs } = options;
  const pauses = new Pauses(clock, ended);
  // Under load, a follower always trails. It has caught up once it has what the others had at the previous poll.
  let previous: number | null = null;
  for (await pauses.wait(POLL_MS); !pauses.over; await pauses.wait(POLL_MS)) {
    const { behind } = availability;
    const applied = behind.length === 0 ? {} : await cluster.appliedIndexes();
    const known = Object.values(applied).filter((index) => index !== null);
    const highest = known.length === 0 ? null : Math.max(...known);
    const needed = previous ?? highest ?? 0;
    const members = behind.filter((member) => (applied[member] ?? -1) >= needed);
    if (members.length > 0 && !pauses.over) record({ atNs: nowNs(), kind: "caught-up", members });
    previous = highest;
  }
}
