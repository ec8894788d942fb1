import { EXIT } from "../../harness/model/exit.ts";
import { exitCodeOfError } from "../../harness/run/error.ts";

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
  return error instanceof CommandError ? error.exitCode : exitCodeOfError(error);
}
