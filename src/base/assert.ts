/** Assertions for internal invariants. They stay enabled in production. */

/** A violated invariant. Never catch it in order to continue: the program's entry point exits on it. */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
  readonly evidence: Readonly<Record<string, unknown>>;
  constructor(message: string, evidence: Readonly<Record<string, unknown>>) {
    super(`${message} ${describe(evidence)}`);
    this.evidence = evidence;
  }
}

const NO_EVIDENCE: Readonly<Record<string, unknown>> = Object.freeze({});

/**
 * Throws `AssertionError` unless `condition` holds. Keep `message` static (building a template string on each call
 * costs ten times the check) and put variable data in `evidence`.
 */
export function assert(
  condition: boolean,
  message: string,
  evidence: Readonly<Record<string, unknown>> = NO_EVIDENCE,
): asserts condition {
  if (!condition) throw new AssertionError(message, evidence);
}

/** For the default branch of an exhaustive switch: a missing case is a compile error, and throws at run time. */
export function unreachable(value: never): never {
  throw new AssertionError("unhandled case in a switch", { value });
}

function describe(evidence: Readonly<Record<string, unknown>>): string {
  return JSON.stringify(evidence, (_, value: unknown) => (typeof value === "bigint" ? value.toString(16) : value));
}
