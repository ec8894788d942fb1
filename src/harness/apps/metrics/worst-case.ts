/**
 * Finds how long the outages of an instance can have been if calls waited or failed in all of its unseen time. An
 * outage lies in a gap between two successes, where it joins the unseen times to the waits that were seen.
 */
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { Wait } from "../model/calls.ts";
import { RECONNECTION_NS } from "./unseen.ts";
import { FAILING_PAUSE_NS, longest, RETRY_PAUSE_NS } from "./waits.ts";

/** Beyond this number, the shorter half of the gaps is dropped. */
const GAPS_MAX = 10_000;
/** Beyond this number, the last wait of a gap is prolonged. */
const WAITS_MAX = 100;

/** A time in which a call was unanswered, or may have been. */
export interface PossibleWait extends Span {
  readonly mayHaveFailed: boolean;
}

/** A time without a success. */
interface Gap extends Wait {
  readonly waits: readonly PossibleWait[];
}

interface GapCall {
  readonly startNs: number;
  readonly needsLeader: boolean;
}

/** Takes the calls of one instance in order of time. */
export class SuccessGaps {
  /** An outage that `possibleOutages` leaves out was no longer than this. */
  omittedNs: number = RECONNECTION_NS;
  #gaps: Gap[] = [];
  #startNs = 0;
  #waits: PossibleWait[] = [];
  /** Oldest first. */
  readonly #open = new Set<GapCall>();
  #openForLeader = 0;
  #leaderServedNs = 0;
  /** When a call that needs a leader last went unserved. Null if one has succeeded since. */
  #leaderMissedNs: number | null = null;

  began(call: GapCall): void {
    this.#open.add(call);
  }

  /** Call this once for each open call that `needsLeader`. */
  beganForLeader(): void {
    this.#openForLeader++;
  }

  ended(call: GapCall, atNs: number, result: "ok" | "failed" | "cancelled"): void {
    if (call.needsLeader) this.#openForLeader--;
    if (result !== "ok") {
      this.#addWait(call.startNs, atNs, result === "failed");
      if (call.needsLeader) this.#leaderMissedNs = atNs;
    } else if (call.needsLeader || !this.#awaitsLeader(atNs)) {
      this.#close(atNs, false);
      this.#leaderMissedNs = null;
      if (call.needsLeader) this.#leaderServedNs = atNs;
    }
    this.#open.delete(call);
  }

  /** The client has held back calls that need a leader, so no serializable read in that time has ended the gap. */
  held({ startNs, endNs }: Span): void {
    this.#startNs = Math.min(this.#startNs, Math.max(startNs, this.#leaderServedNs));
    this.#leaderMissedNs = endNs;
  }

  /** The instance's process or the observation ends. `goesOn`: the instance may still be trying. */
  stop(atNs: number, goesOn: boolean): void {
    this.#close(atNs, goesOn);
    this.#open.clear();
    this.#openForLeader = 0;
    this.#leaderMissedNs = null;
  }

  /**
   * The outages that overlap an `unseen` time or a silence. An instance that fell silent was calling steadily, so it
   * may have gone on failing until its next success.
   */
  possibleOutages(unseen: readonly PossibleWait[], silences: readonly Span[]): readonly Wait[] {
    const failing = new SpanSet(unseen.filter(({ mayHaveFailed }) => mayHaveFailed));
    const [all, silent] = [new SpanSet([...unseen, ...silences]), new SpanSet(silences)];
    return this.#gaps.flatMap((gap) => {
      const hidden = all.partsIn(gap).map((part) => ({
        startNs: part.startNs,
        endNs: silent.overlaps(part) ? gap.endNs : part.endNs,
        mayHaveFailed: failing.overlaps(part) || silent.overlaps(part),
      }));
      const joined: PossibleWait[] = [];
      for (const wait of [...gap.waits, ...hidden].sort((a, b) => a.startNs - b.startNs)) join(joined, wait);
      return joined
        .filter((wait) => all.overlaps(wait))
        .map(({ startNs, endNs }) => ({
          startNs,
          endNs,
          ...(gap.isUnended && gap.endNs - endNs <= RETRY_PAUSE_NS && { isUnended: true }),
        }));
    });
  }

  #awaitsLeader(atNs: number): boolean {
    return (
      this.#openForLeader > 0 || (this.#leaderMissedNs !== null && atNs - this.#leaderMissedNs <= FAILING_PAUSE_NS)
    );
  }

  #addWait(startNs: number, endNs: number, mayHaveFailed: boolean): void {
    join(this.#waits, { startNs: Math.max(startNs, this.#startNs), endNs, mayHaveFailed });
  }

  #close(endNs: number, isUnended: boolean): void {
    if (endNs - this.#startNs > this.omittedNs) {
      const [oldest] = this.#open;
      if (oldest !== undefined) this.#addWait(oldest.startNs, endNs, false);
      const gap = { startNs: this.#startNs, endNs, waits: this.#waits, ...(isUnended && { isUnended }) };
      if (this.#gaps.push(gap) > GAPS_MAX) {
        this.#gaps = longest(this.#gaps, GAPS_MAX / 2);
        this.omittedNs = Math.min(...this.#gaps.map((kept) => kept.endNs - kept.startNs));
      }
    }
    this.#startNs = endNs;
    this.#waits = [];
  }
}

/** As in an outage that was seen, a pause counts if it is that before a retry, or if it lies between two failures. */
function join(waits: PossibleWait[], next: PossibleWait): void {
  const last = waits.at(-1);
  const pauseMaxNs = last?.mayHaveFailed && next.mayHaveFailed ? FAILING_PAUSE_NS : RETRY_PAUSE_NS;
  if (last === undefined || (next.startNs - last.endNs > pauseMaxNs && waits.length < WAITS_MAX)) waits.push(next);
  else
    waits[waits.length - 1] = {
      startNs: Math.min(last.startNs, next.startNs),
      endNs: Math.max(last.endNs, next.endNs),
      mayHaveFailed: last.mayHaveFailed || next.mayHaveFailed,
    };
}
