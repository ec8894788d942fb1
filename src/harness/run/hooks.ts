import type { StopSignal } from "../model/events.ts";

/** Where a run says how far it is. */
export interface Progress {
  /** A step begun, a fault, a surprise: a line that stays. */
  say(text: string): void;
  /** The state of things just now; called often. */
  show(text: string): void;
  /** Nothing more is shown for now. */
  end(): void;
}

/** Whoever wants the run to stop. */
export interface Interruption {
  /** Aborted when they first say so: nothing new begins, everything is healed, stopped and written down. */
  readonly signal: AbortSignal;
  readonly by: StopSignal | null;
  /** Resolves when they insist: everything ends at once. */
  readonly again: Promise<StopSignal>;
}
