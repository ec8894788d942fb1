/** What a server does with an unexpected exception: it is logged, and costs one call or one connection. */
import { AssertionError } from "../base/assert.ts";
import type { Trace } from "../env/trace.ts";

export class Bugs {
  readonly #trace: Trace;
  readonly #survivesAssertions: boolean;

  constructor(trace: Trace, survivesAssertions: boolean) {
    this.#trace = trace;
    this.#survivesAssertions = survivesAssertions;
  }

  /** Logs `error` with its stack. Throws it again if it is a failed assertion that this server must not survive. */
  report(message: string, error: unknown, fields: Readonly<Record<string, string>>): void {
    if (error instanceof AssertionError && !this.#survivesAssertions) throw error;
    const stack = error instanceof Error ? (error.stack ?? "") : "";
    this.#trace.error(message, { ...fields, error: String(error), stack });
  }
}
