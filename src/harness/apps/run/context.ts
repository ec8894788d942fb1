/** What the observers of one application share. */
import type { Clock } from "../../../env/clock.ts";
import type { Journal } from "../../run/journal.ts";
import type { Applications } from "../cluster/applications.ts";
import type { AppRecorder } from "../history/recorder.ts";
import type { App } from "../model/app.ts";

export interface AppContext {
  readonly app: App;
  readonly recorder: AppRecorder;
  readonly apps: Pick<Applications, "run">;
  readonly journal: Pick<Journal, "nowNs" | "note" | "events" | "endEarly">;
  readonly clock: Clock;
  /** Aborts when the run is interrupted or over. */
  readonly signal: AbortSignal;
}
