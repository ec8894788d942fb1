/** A series context for tests: no terminal, no real signals, and a clock that the test advances. */
import type { StopSignal } from "../../../../src/harness/model/events.ts";
import type { Interruption, Progress } from "../../../../src/harness/run/hooks.ts";
import type { SeriesContext } from "../../../../src/harness/run/series/series.ts";

export class FakeContext implements SeriesContext {
  /** The lines that were printed, and the updates of the status line. */
  readonly logged: string[] = [];
  readonly statuses: string[] = [];
  clockMs = 0;
  readonly nowMs = (): number => this.clockMs;
  /** The cores that the host has to spare. */
  spare = 0;
  readonly spareCores = (): number => this.spare;
  readonly environment: NodeJS.ProcessEnv = {};
  readonly progress: Progress = {
    log: (text) => void this.logged.push(text),
    status: (text) => void this.statuses.push(text),
    end: () => undefined,
  };
  #sleepers: { readonly untilMs: number; readonly wake: () => void }[] = [];

  /** Resolves `ms` later. Whenever nothing else is left to do, the clock jumps to the end of the earliest sleep. */
  sleep(ms: number): Promise<void> {
    return new Promise((wake) => {
      this.#sleepers = [...this.#sleepers, { untilMs: this.clockMs + ms, wake }].sort((a, b) => a.untilMs - b.untilMs);
      if (this.#sleepers.length === 1) setImmediate(() => this.#wakeNext());
    });
  }

  #wakeNext(): void {
    const first = this.#sleepers.shift();
    this.clockMs = first?.untilMs ?? this.clockMs;
    first?.wake();
    if (this.#sleepers.length > 0) setImmediate(() => this.#wakeNext());
  }

  /** Set `by` to interrupt the series. */
  readonly interruption: Interruption & { by: StopSignal | null } = {
    by: null,
    signal: new AbortController().signal,
    again: new Promise(() => undefined),
  };
}
