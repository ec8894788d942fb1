/** A run's clock and event log. */
import { nodeClock } from "../../env/node/clock.ts";
import { type EarlyEnd, isBookkeeping, type RunEvent } from "../model/events.ts";
import { formatCount } from "../model/format.ts";
import { eventText } from "../report/text/event.ts";
import type { Progress } from "./hooks.ts";

/** Room for the most faults that a plan can list. A nemesis, or a store that keeps electing, has no such limit. */
const EVENTS_MAX = 750_000;

/** Records a run's events and prints them as progress lines. */
export class Journal {
  /** The time 0 of the run, on the wall clock and on the monotonic one. */
  startedAt: Date = new Date();
  originMs: number = nodeClock.monotonicMs();
  #events: RunEvent[] = [];
  readonly #endedEarly = new AbortController();
  readonly #progress: Progress;
  readonly #onRecord: (event: RunEvent) => void;

  constructor(progress: Progress, onRecord: (event: RunEvent) => void = () => undefined) {
    this.#progress = progress;
    this.#onRecord = onRecord;
  }

  /** Restarts the clock, so that building and launching the target are not on it. Earlier events move to the time 0. */
  startLoad(): void {
    [this.startedAt, this.originMs] = [new Date(), nodeClock.monotonicMs()];
    this.#events = this.events.map((event) => ({ ...event, atNs: 0 }));
    this.#progress.setClock?.(0);
  }

  /** Nanoseconds since the time 0. */
  readonly nowNs = (): number => Math.round((nodeClock.monotonicMs() - this.originMs) * 1e6);

  readonly record = (event: RunEvent): void => {
    this.#events.push(event);
    this.#onRecord(event);
    if (this.#events.length === EVENTS_MAX)
      this.endEarly(
        "limit",
        `the run reached its limit of ${formatCount(EVENTS_MAX)} faults, elections and other events`,
      );
    if (event.kind === "member-started" && event.atNs === 0) return;
    if (event.kind === "phase-ended" || event.kind === "interrupted" || isBookkeeping(event)) return;
    this.#progress.log(eventText(event), event.atNs);
  };

  note(text: string): void {
    this.record({ atNs: this.nowNs(), kind: "note", text });
  }

  /** Aborted by `endEarly`. */
  get endedEarly(): AbortSignal {
    return this.#endedEarly.signal;
  }

  /** Ends the load as an interrupt would, and records why. The run cannot pass then. Only the first call counts. */
  endEarly(cause: EarlyEnd, reason: string): void {
    if (this.endedEarly.aborted) return;
    this.record({ atNs: this.nowNs(), kind: "ended-early", cause, reason });
    this.#endedEarly.abort();
  }

  /** The recorded events, sorted by time. */
  get events(): readonly RunEvent[] {
    return [...this.#events].sort((a, b) => a.atNs - b.atNs);
  }
}
