import type { StopSignal } from "../model/events.ts";
import { EXIT, SIGNAL_EXITS } from "../model/exit.ts";
import { PlanError } from "../plan/text.ts";

/** Why a run ended without its result, in one line for people. A broken promise whose report could not be written stays one. */
export class RunError extends Error {
  override readonly name = "RunError";
  readonly kind: keyof typeof EXIT | StopSignal;
  constructor(message: string, kind: RunError["kind"]) {
    super(message);
    this.kind = kind;
  }
}

/** The exit code of an error that the harness throws on purpose. Returns null for any other error, which is a bug. */
export function exitCodeOfError(error: unknown): number | null {
  if (error instanceof PlanError) return EXIT.usage;
  if (!(error instanceof RunError)) return null;
  return error.kind in EXIT
    ? EXIT[error.kind as keyof typeof EXIT]
    : SIGNAL_EXITS[error.kind as keyof typeof SIGNAL_EXITS];
}
