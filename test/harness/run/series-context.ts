/** A series context for tests: no terminal, no real signals, and a clock that the test advances. */
import type { StopSignal } from "../../../src/harness/model/events.ts";
import type { Interruption, Progress } from "../../../src/harness/run/hooks.ts";
import type { SeriesContext } from "../../../src/harness/run/series.ts";

export class FakeContext implements SeriesContext {
  /** The lines that were printed, and the updates of the status line. */
  readonly logged: string[] = [];
  readonly statuses: string[] = [];
  clockMs = 0;
  readonly nowMs = (): number => this.clockMs;
  readonly environment: NodeJS.ProcessEnv = {};
  readonly progress: Progress = {
    log: (text) => void this.logged.push(text),
    status: (text) => void this.statuses.push(text),
    end: () => undefined,
  };
  /** Set `by` to interrupt the series. */
  readonly interruption: Interruption & { by: StopSignal | null } = {
    by: null,
    signal: new AbortController().signal,
    again: new Promise(() => undefined),
  };
}
