/** The exit codes of Go's etcdctl, the error that carries one, and the texts of failed requests. */
import { GrpcError, StatusCode } from "../grpc/status.ts";

export const ExitCode = {
  SUCCESS: 0,
  ERROR: 1,
  BAD_CONNECTION: 2,
  INVALID_INPUT: 3,
  BAD_FEATURE: 4,
  INTERRUPTED: 5,
  BAD_ARGUMENTS: 128,
} as const;

/** Ends the command with a message and an exit code. Use an empty message if the errors were already printed. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: number;

  constructor(exitCode: number, message: string) {
    super(message);
    this.exitCode = exitCode;
  }
}

export function badArguments(message: string): CommandError {
  return new CommandError(ExitCode.BAD_ARGUMENTS, message);
}

/** The text of a failed request. Scripts match on Go's words for a timeout, which is also how a failed dial ends. */
export function errorText(error: Error): string {
  if (!(error instanceof GrpcError)) return error.message;
  if (error.code === StatusCode.DEADLINE_EXCEEDED) return "context deadline exceeded";
  const isUnsent = error.code === StatusCode.UNAVAILABLE && !error.reached;
  return isUnsent ? `context deadline exceeded: ${error.message}` : error.message;
}
