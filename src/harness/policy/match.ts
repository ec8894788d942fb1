/**
 * The one matcher of failures. A suite's `known` entry, a bug of the catalogue, `--check` and a failure to reproduce
 * are each written as patterns.
 */
import { DATA_RACE, type Failure, failureName, isLogged, isPartOfRace, type LivenessCause } from "../model/failure.ts";

/** A set of failures. An absent field stands for any value, and null for none. */
export interface FailurePattern {
  readonly kind?: Failure["kind"];
  readonly check?: string;
  readonly rule?: string | undefined;
  readonly class?: string | null | undefined;
  readonly shape?: string | undefined;
  readonly variant?: string | undefined;
  readonly site?: string | null;
  readonly cause?: LivenessCause;
  readonly stuck?: string | undefined;
  /** A substring of a crash's site. */
  readonly crash?: string;
  /** The start of the failure's name. With a space at its end, it matches only whole words. */
  readonly prefix?: string;
}

const EXACT_FIELDS = ["kind", "check", "rule", "class", "shape", "variant", "site", "cause", "stuck"] as const;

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
 * Whether one of `failures` reproduces `wanted`. The race detector loses a stack by chance, so a partial and a complete
 * report of a race reproduce each other. A report without any stack could be of any race, and reproduces only itself.
 */
export function includesFailure(failures: readonly Failure[], wanted: Failure): boolean {
  if (surelyIncludesFailure(failures, wanted)) return true;
  if (wanted.kind !== "crash" || wanted.site === null) return false;
  const wantedSite = wanted.site;
  return candidatesFor(wanted, failures).some((failure) => {
    if (failure.kind !== "crash" || failure.site === null || failure.site === DATA_RACE) return false;
    return isPartOfRace(failure.site, wantedSite) || isPartOfRace(wantedSite, failure.site);
  });
}

/**
 * Whether one of `failures` is `wanted`. A violation without a rule or a class stands for any, and so does a
 * liveness failure without `stuck`. Shapes and variants are not compared, because a simpler plan may expose the
 * same bug through another request.
 */
export function surelyIncludesFailure(failures: readonly Failure[], wanted: Failure): boolean {
  return candidatesFor(wanted, failures).some((failure) =>
    matches(failure, { ...wanted, shape: undefined, variant: undefined }),
  );
}

/** A member that has only logged the signature of a crash does not reproduce it. */
function candidatesFor(wanted: Failure, failures: readonly Failure[]): readonly Failure[] {
  return isLogged(wanted) ? failures : failures.filter((failure) => !isLogged(failure));
}
