/** Finds the fault that ended an overlap of two holders before it showed whether the stale one steps down in time. */

import type { Span } from "../../metrics/intervals.ts";
import { type ClaimedHold, lossNs } from "../metrics/claims.ts";
import { faultTimes, isOpen } from "../metrics/holds.ts";
import { type AppRecordOf, recordsOfKind } from "../model/checks.ts";
import type { AppHistory } from "./kind.ts";

type Fault = ReturnType<typeof faultTimes>[number];

export class Interruptions {
  readonly #faults: readonly Fault[];
  /** The pauses and exits that faults caused. */
  readonly #halts: readonly AppRecordOf<"paused" | "exited">[];

  constructor({ records, events }: AppHistory) {
    const predatesRule = recordsOfKind(records, "ended").some(({ revision }) => revision === undefined);
    const exits = recordsOfKind(records, "exited").filter(({ planned }) => planned);
    this.#faults = predatesRule ? [] : faultTimes(events);
    this.#halts = [...recordsOfKind(records, "paused"), ...exits];
  }

  /**
   * The name of the fault that cut the overlap short, or null. Only a fault that began during the overlap counts, since
   * an earlier one is what the instances were reacting to. `dueNs` is when the time to step down ends.
   */
  find(overlap: Span, former: ClaimedHold, next: ClaimedHold, dueNs: number): string | null {
    const faultsOn = ({ acquired }: ClaimedHold): readonly Fault[] =>
      this.#faults.filter(
        ({ members, startNs }) =>
          members.includes(acquired.instance) && overlap.startNs < startNs && startNs <= overlap.endNs,
      );
    // An instance that was frozen may announce a hold that it has lost already.
    const isNextStale = hasLost(next, overlap.startNs) && !hasLost(former, overlap.startNs);
    const [stale, rightful] = isNextStale ? [next, former] : [former, next];
    const halting = faultsOn(stale).find((fault) => this.#halted(fault, stale));
    if (halting !== undefined) return halting.name;
    const hasSteppedDown = !isOpen(stale) && stale.endNs <= dueNs;
    return hasSteppedDown ? null : (faultsOn(rightful)[0]?.name ?? null);
  }

  /** A holder that is told to stop may print its last line first, so its hold need not end with the exit. */
  #halted({ startNs, endNs }: Fault, { acquired }: ClaimedHold): boolean {
    return this.#halts.some(({ instance, atNs }) => instance === acquired.instance && startNs <= atNs && atNs <= endNs);
  }
}

/** Whether the hold's lease or key was gone by `atNs`. */
export function hasLost({ losses }: ClaimedHold, atNs: number): boolean {
  return losses.some((loss) => lossNs(loss) <= atNs);
}
