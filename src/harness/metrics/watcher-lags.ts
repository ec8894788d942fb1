/** Finds the lags of the plan's watchers that the faults of their time do not explain. */
import { getOrAdd } from "../../base/get-or-add.ts";
import type { WatcherLag } from "../model/episodes.ts";
import type { RunEvent } from "../model/events.ts";
import { longestFailoverNs } from "../model/failover.ts";
import { timedInjections } from "../model/fault-spans.ts";
import type { DisabledMembers } from "./disabled.ts";
import { type Interval, lengthOf, mainInterval, overlapNs, type Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";
import { affectedBy } from "./splits.ts";

/** The waits of a member that end within this time of each other are kept as one. */
const SLOT_NS = 1e9;
const WAITS_MAX = 2000;

/** From the acknowledgement of a put until a watcher had its event, or was last known to lack it. */
interface Wait extends Span {
  /** When the watcher came to the member, before which the member is not to blame. */
  readonly attachedNs: number;
}

/** The waits of each member's watchers that are longer than any healthy failover. Of too many, it keeps the longest. */
export class LongWaits {
  readonly byMember: Map<string, Map<number, Wait>> = new Map();

  add(member: string, startNs: number, endNs: number, attachedNs: number): void {
    if (endNs - startNs < longestFailoverNs(0)) return;
    const waits = getOrAdd(this.byMember, member, () => new Map<number, Wait>());
    const slot = Math.floor(endNs / SLOT_NS);
    const rival = waits.get(slot);
    if (rival === undefined || endNs - startNs > lengthOf([rival])) waits.set(slot, { startNs, endNs, attachedNs });
    if (waits.size <= WAITS_MAX) return;
    const longest = [...waits].sort(([, a], [, b]) => lengthOf([b]) - lengthOf([a])).slice(0, WAITS_MAX / 2);
    this.byMember.set(member, new Map(longest));
  }
}

interface WatchedRun {
  /** The members at the start. */
  readonly members: readonly string[];
  /** Sorted by time. */
  readonly events: readonly RunEvent[];
  readonly intervals: readonly Interval[];
  readonly disabled: DisabledMembers;
  readonly waits: LongWaits;
  /** The longest time without an acknowledged write that overlaps a span. */
  readonly writeOutageIn: (span: Span) => Span | null;
  /** The longest that a healthy failover takes. */
  readonly failoverNs: number;
}

export function watcherLagsOf(run: WatchedRun): readonly WatcherLag[] {
  const { waits, failoverNs, writeOutageIn } = run;
  const candidates = [...waits.byMember]
    .flatMap(([member, own]) => {
      const excused = excusesOf(member, run);
      return [...own.values()].flatMap((wait) =>
        excused
          .gapsIn({ startNs: Math.max(wait.startNs, wait.attachedNs), endNs: wait.endNs })
          .filter((part) => lengthOf([part]) >= failoverNs)
          .map((part) => ({ member, wait, part })),
      );
    })
    .sort((a, b) => lengthOf([b.part]) - lengthOf([a.part]));
  const heals = new Map(run.events.flatMap((one) => (one.kind === "fault-healed" ? [[one.atNs, one.fault]] : [])));
  const worst = new Map<boolean, WatcherLag>();
  for (const { member, wait, part } of candidates) {
    const healed = part.startNs > wait.startNs ? heals.get(part.startNs) : undefined;
    if (worst.has(healed !== undefined)) continue;
    // While the cluster commits nothing, its members cannot learn of the last commit.
    const outage = writeOutageIn(part);
    if (lengthOf([part]) - (outage === null ? 0 : overlapNs(outage, part)) < failoverNs) continue;
    const { interval } = mainInterval(wait, run.intervals);
    if (interval === undefined) continue;
    const touched = run.intervals.filter((one) => one.name === interval && overlapNs(one, wait) > 0);
    worst.set(healed !== undefined, {
      members: [member],
      durationNs: lengthOf([wait]),
      unexplainedNs: lengthOf([part]),
      interval,
      ...(healed !== undefined && { healed }),
      ...(touched.every(({ split }) => split?.others.includes(member)) && { isOfOthers: true }),
    });
  }
  return [...worst.values()];
}

/** A fault that has hit the member also explains its lag if the member can still serve, unless it is a mere delay. */
function excusesOf(member: string, { members, events, disabled }: WatchedRun): SpanSet {
  const hits = timedInjections(events).filter(({ injection }) => {
    const affected = affectedBy(injection);
    return affected.includes(member) && !members.every((one) => affected.includes(one)) && !injection.onlyDelays;
  });
  return new SpanSet([...disabled.timeOf(member).spans, ...hits]);
}
