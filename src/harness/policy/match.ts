/**
 * The one matcher of failures. A suite's `known` entry, a bug of the catalogue, `--check` and a failure to reproduce
 * are each written as patterns.
 */
import { type Failure, failureName, isLogged, type LivenessCause } from "../model/failure.ts";

/** A set of failures. An absent field stands for any value, and null for none. */
export interface FailurePattern {
  readonly kind?: Failure["kind"];
  readonly check?: string;
  readonly rule?: string | undefined;
  readonly class?: string | null | undefined;
  readonly shape?: string | undefined;
  readonly site?: string | null;
  readonly cause?: LivenessCause;
  readonly stuck?: string | undefined;
  /** A substring of a crash's site. */
  readonly crash?: string;
  /** The start of the failure's name. With a space at its end, it matches only whole words. */
  readonly prefix?: string;
}

const EXACT_FIELDS = ["kind", "check", "rule", "class", "shape", "site", "cause", "stuck"] as const;

export function matches(failure: Failure, pattern: FailurePattern): boolean {
  const fields: FailurePattern = failure;
  const { crash, prefix } = pattern;
  if (crash !== undefined && fields.site?.includes(crash) !== true) return false;
  if (prefix !== undefined && !`${failureName(failure)} `.startsWith(prefix)) return false;
  return EXACT_FIELDS.every((field) => pattern[field] === undefined || pattern[field] === (fields[field] ?? null));
}

export function matchesAny(failure: Failure, patterns: readonly FailurePattern[]): boolean {
  return patterns.some((pattern) => matches(failure, pattern));
}

/**
 * Whether one of `failures` reproduces `wanted`. A violation without a rule or a class stands for any, and so does a
 * liveness failure without `stuck`. The shapes of violations are not compared, because a simpler plan may expose the
 * same bug through another request. A member that has only logged the signature of a crash does not reproduce it.
 */
export function includesFailure(failures: readonly Failure[], wanted: Failure): boolean {
  const candidates = isLogged(wanted) ? failures : failures.filter((failure) => !isLogged(failure));
  return candidates.some((failure) => matches(failure, { ...wanted, shape: undefined }));
}
