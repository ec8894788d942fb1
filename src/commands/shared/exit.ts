import { EXIT, SIGNAL_EXITS } from "../../harness/model/exit.ts";
import { PlanError } from "../../harness/plan/text.ts";
import { RunError } from "../../harness/run/error.ts";

/** Something the person who called can mend: printed as it is, one line for each mistake, without a stack. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: number;
  constructor(message: string, exitCode: number = EXIT.usage) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** The exit code of an error that says all a person needs; null for one that is a bug. */
export function exitCodeOf(error: unknown): number | null {
  if (error instanceof CommandError) return error.exitCode;
  if (error instanceof PlanError) return EXIT.usage;
  if (!(error instanceof RunError)) return null;
  return error.kind in EXIT
    ? EXIT[error.kind as keyof typeof EXIT]
    : SIGNAL_EXITS[error.kind as keyof typeof SIGNAL_EXITS];
}
