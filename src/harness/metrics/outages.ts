/** Finds outages: the longest gaps between successful operations. */
import { partitionPoint } from "../../base/partition-point.ts";
import { IntColumn } from "../history/numbers.ts";
import type { OperationClass } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { Outage } from "../model/samples.ts";
import { idleNs, type Span, type TimedPhase } from "./intervals.ts";

interface ClassAcknowledgements {
  /** The phases in which the class was sent, with or without success. */
  readonly sentIn: Set<Phase>;
  readonly instants: IntColumn;
  count: number;
}

/** The completion times of successful open-loop operations, by class. */
export class Acknowledgements {
  readonly #byClass = new Map<OperationClass, ClassAcknowledgements>();
  /** Cache of sorted completion times, keyed by the list of classes. */
  readonly #sorted = new Map<string, Float64Array>();

  add(name: OperationClass, phase: Phase, isOk: boolean, endNs: number): void {
    let own = this.#byClass.get(name);
    if (own === undefined) {
      own = { sentIn: new Set(), instants: new IntColumn(), count: 0 };
      this.#byClass.set(name, own);
    }
    own.sentIn.add(phase);
    if (isOk) own.instants.set(own.count++, endNs);
  }

  /** The length of the longest outage of each class that was sent. */
  outagesIn(spans: readonly Span[], phases: readonly TimedPhase[]): Partial<Record<OperationClass, number>> {
    const entries = [...this.#byClass.keys()].flatMap((name) => {
      const longest = this.outage([name], spans, phases);
      return longest === null ? [] : [[name, longest.endNs - longest.startNs]];
    });
    return Object.fromEntries(entries);
  }

  /**
   * The longest gap between successful operations of the given classes that overlaps one of the spans. Only the time
   * within phases that sent one of the classes counts. Returns null if no such phase overlaps a span.
   */
  outage(names: readonly OperationClass[], spans: readonly Span[], allPhases: readonly TimedPhase[]): Outage | null {
    const phases = allPhases.filter(({ phase }) => names.some((name) => this.#byClass.get(name)?.sentIn.has(phase)));
    const [first, last] = [phases[0], phases.at(-1)];
    if (first === undefined || last === undefined) return null;
    const instants = this.#instants(names);
    let longest: Outage = { startNs: 0, endNs: 0 };
    for (const span of spans) {
      if (!phases.some(({ startNs, endNs }) => startNs < span.endNs && endNs > span.startNs)) continue;
      // Binary search for the span's start: there are many spans, and millions of timestamps.
      let next = partitionPoint(instants, (instant) => instant <= span.startNs);
      let previousNs = Math.max(first.startNs, instants[next - 1] ?? 0);
      while (previousNs < span.endNs && next <= instants.length) {
        const instant = instants[next++] ?? last.endNs;
        const length = longest.endNs - longest.startNs;
        const startNs =
          instant - previousNs <= length
            ? previousNs
            : previousNs + idleNs(phases, { startNs: previousNs, endNs: instant });
        if (instant - startNs > length && instant > span.startNs) longest = { startNs, endNs: instant };
        previousNs = Math.max(previousNs, instant);
      }
    }
    return longest.endNs === 0 ? null : longest;
  }

  #instants(names: readonly OperationClass[]): Float64Array {
    const name = names.join();
    const known = this.#sorted.get(name);
    if (known !== undefined) return known;
    const all = names.flatMap((each) => this.#byClass.get(each) ?? []);
    const sorted = new Float64Array(all.reduce((sum, { count }) => sum + count, 0));
    let next = 0;
    for (const { instants, count } of all) for (let i = 0; i < count; i++) sorted[next++] = instants.get(i);
    sorted.sort();
    this.#sorted.set(name, sorted);
    return sorted;
  }
}
