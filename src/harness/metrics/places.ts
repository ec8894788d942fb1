/** Measures the requests to each member and to each site, because pooled metrics hide one that is cut off. */
import { OPERATION_CLASSES } from "../model/operations.ts";
import { memberCount, type Plan } from "../model/plan.ts";
import type { PlaceSummary } from "../model/samples.ts";
import { siteOf } from "../model/topology.ts";
import type { Interval } from "./intervals.ts";
import { Acknowledgements } from "./outages.ts";
import { ClassTallies } from "./tally.ts";

/** The places in which a request to `member` counts. A cluster of one member has none, since they would add nothing. */
export function placesOf(plan: Pick<Plan, "target" | "members" | "topology">, member: string): readonly string[] {
  if (memberCount(plan.target, plan.members) === 1) return [];
  return plan.topology === undefined ? [member] : [siteOf(plan.topology, member), member];
}

/** The requests to one member, or to the members of one site. */
export class Place {
  readonly name: string;
  readonly members: string[] = [];
  readonly acknowledged: Acknowledgements = new Acknowledgements();
  readonly #tallies = new Map<Interval, ClassTallies>();

  constructor(name: string) {
    this.name = name;
  }

  during(interval: Interval): ClassTallies {
    let tallies = this.#tallies.get(interval);
    if (tallies === undefined) {
      tallies = new ClassTallies();
      this.#tallies.set(interval, tallies);
    }
    return tallies;
  }

  /** Returns null if the place had no request in the intervals. */
  summary(intervals: readonly Interval[], percentiles: readonly number[]): PlaceSummary | null {
    const sum = new ClassTallies();
    for (const tallies of intervals.flatMap((interval) => this.#tallies.get(interval) ?? [])) sum.merge(tallies);
    const summaries = sum.summariesIn(intervals, percentiles);
    if (summaries.classes.length === 0) return null;
    // An interval in which the load went to other members is no outage of this place.
    const loaded = [...this.#tallies.keys()]
      .filter(({ phase }) => phase.loop.kind === "open")
      .sort((a, b) => a.startNs - b.startNs);
    const open = loaded.filter((interval) => intervals.includes(interval));
    const outage = this.acknowledged.outage(OPERATION_CLASSES, open, loaded);
    return {
      name: this.name,
      members: this.members.toSorted(),
      ...summaries,
      outagesNs: this.acknowledged.outagesIn(open, loaded),
      ...(outage === null ? {} : { outageNs: outage.endNs - outage.startNs }),
    };
  }
}
