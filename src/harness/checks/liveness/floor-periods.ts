/** Collects when the floor applies, from the states and the changes of a cluster in order of time. */
import { assert } from "../../../base/assert.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { Availability } from "../../policy/availability.ts";
import { SpansByKey } from "./spans-by-key.ts";

const ALWAYS: Span = { startNs: Number.NEGATIVE_INFINITY, endNs: Number.POSITIVE_INFINITY };

export interface FloorPeriods {
  /** How long after a change the floor begins, and how long an outage must then last. */
  readonly recoveryNs: number;
  /** The periods in which some write must succeed. */
  readonly periods: SpanSet;
  /** For each member, when the writes that it was sent count. */
  readonly members: ReadonlyMap<string, SpanSet>;
  /** When an outage deserves a warning: the time of faults, less the loss of the quorum and its recovery. */
  readonly warnedPeriods: SpanSet;
}

export class FloorTimeline {
  readonly #recoveryNs: number;
  readonly #lapses = new SpansByKey<"no-floor" | "no-quorum">();
  readonly #members = new SpansByKey<string>();

  constructor(recoveryNs: number) {
    this.#recoveryNs = recoveryNs;
    this.#lapses.set("no-floor", true, ALWAYS.startNs);
  }

  /** Suspends the floor during a change, and for the recovery time after it. */
  recordChange({ startNs, endNs }: Span): void {
    this.#lapses.add("no-floor", { startNs, endNs: endNs + this.#recoveryNs });
  }

  recordState({ floorMembers, lacksQuorum }: Availability, atNs: number): void {
    assert(floorMembers === null || !lacksQuorum, "the floor needs a quorum", { floorMembers, atNs });
    const lapses: ("no-floor" | "no-quorum")[] = [];
    if (floorMembers === null) lapses.push("no-floor");
    if (lacksQuorum) lapses.push("no-quorum");
    this.#lapses.setAll(lapses, atNs, this.#recoveryNs);
    this.#members.setAll(floorMembers ?? [], atNs);
  }

  /** `disrupted` is all time in faults and in the recovery from them. */
  periods(disrupted: SpanSet): FloorPeriods {
    const withoutQuorum = new SpanSet(this.#lapses.spansOf("no-quorum"));
    return {
      recoveryNs: this.#recoveryNs,
      periods: new SpanSet(new SpanSet(this.#lapses.spansOf("no-floor")).gapsIn(ALWAYS)),
      members: SpansByKey.union(this.#members),
      warnedPeriods: new SpanSet(disrupted.spans.flatMap((span) => withoutQuorum.gapsIn(span))),
    };
  }
}
