/** Logs a server's unexpected exceptions, so that each one fails only a single call or connection. */
import { AssertionError } from "../base/assert.ts";
import type { Trace } from "../env/trace.ts";

export class ErrorReporter {
  readonly #trace: Trace;
  readonly #survivesAssertions: boolean;

  constructor(trace: Trace, survivesAssertions: boolean) {
    this.#trace = trace;
    this.#survivesAssertions = survivesAssertions;
  }

  /** Logs `error` with its stack. Rethrows a failed assertion unless the server is configured to survive those. */
  report(message: string, error: unknown, fields: Readonly<Record<string, string>>): void {
    if (error instanceof AssertionError && !this.#survivesAssertions) throw error;
    const stack = error instanceof Error ? (error.stack ?? "") : "";
    this.#trace.error(message, { ...fields, error: String(error), stack });
  }
}
