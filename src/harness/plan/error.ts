/** `PlanError` has a file of its own, so that mapping errors to exit codes does not load the YAML parser. */

/** An invalid plan or suite. The message has one line per error, with file:line:column where known. Exit code 64. */
export class PlanError extends Error {
  override readonly name = "PlanError";
}
