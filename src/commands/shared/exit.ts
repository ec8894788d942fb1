/** Maps the errors of commands to exit codes. */
import { EXIT, isFullDisk } from "../../harness/model/exit.ts";
import { exitCodeOfError } from "../../harness/run/error.ts";

/** An error that the user can fix. Its message, one line per problem, is printed without a stack trace. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: number;
  constructor(message: string, exitCode: number = EXIT.usage) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** The error for an output file that the user named. Its path is at fault, unless the disk is full. */
export function cannotWrite(file: string, error: unknown): CommandError {
  return new CommandError(
    `cannot write ${file}: ${(error as Error).message}`,
    isFullDisk(error) ? EXIT.environment : EXIT.usage,
  );
}

/** Returns the exit code of an expected error, or null if the error indicates a bug in faultline. */
export function exitCodeOf(error: unknown): number | null {
  return error instanceof CommandError ? error.exitCode : exitCodeOfError(error);
}
