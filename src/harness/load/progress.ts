/** The load's counters and current rate, for a progress display. */

import type { OutcomeCounts } from "./calls.ts";
import type { PhaseRunner } from "./phase-runner.ts";
import type { Senders } from "./senders.ts";

export interface LoadProgress extends Readonly<OutcomeCounts> {
  /** The running phase, or null between phases. */
  readonly phase: string | null;
  readonly elapsedMs: number;
  readonly durationMs: number;
  readonly inFlight: number;
  /** Successful operations per second since the previous call of `progress`. */
  readonly perSecond: number;
}

export class ProgressMeter {
  readonly #senders: Senders;
  readonly #phases: PhaseRunner;
  #last = { atNs: 0, ok: 0 };

  constructor(senders: Senders, phases: PhaseRunner) {
    this.#senders = senders;
    this.#phases = phases;
  }

  /** Forgets the requests so far, such as those of a preload. */
  reset(): void {
    Object.assign(this.#senders.calls.tally, { ok: 0, failed: 0, unknown: 0 });
    this.#last = { atNs: 0, ok: 0 };
  }

  /** Each call starts a new interval for `perSecond`. */
  read(): LoadProgress {
    const senders = this.#senders;
    const { running } = this.#phases;
    const atNs = senders.nowNs();
    const ok = senders.total("ok");
    // The first interval starts with the first phase, not with the connections before it.
    const firstNs = this.#last.ok === 0 ? (running?.startNs ?? 0) : 0;
    const seconds = (atNs - Math.max(this.#last.atNs, firstNs)) / 1e9;
    const perSecond = seconds > 0 ? (ok - this.#last.ok) / seconds : 0;
    this.#last = { atNs, ok };
    return {
      phase: running?.name ?? null,
      elapsedMs: running === null ? 0 : (atNs - running.startNs) / 1e6,
      durationMs: running?.durationMs ?? 0,
      ok,
      failed: senders.total("failed"),
      unknown: senders.total("unknown"),
      inFlight: senders.calls.inFlight + (senders.pool?.tally.inFlight ?? 0),
      perSecond,
    };
  }
}
