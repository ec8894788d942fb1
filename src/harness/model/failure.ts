/**
 * The identity of a failure: what stays the same in every run that has it. Evidence carries these values, and
 * policy/match.ts compares them. Files store them and their names, so neither may change.
 */

export interface Violation {
  readonly kind: "violation";
  readonly check: string;
  /** Absent if the check is a single rule, or the verdict is too old to name one. */
  readonly rule?: string | undefined;
  /** The class of anomaly: "stale read". Absent if the check has none, or the verdict is too old. */
  readonly class?: string | undefined;
  /** The kind of response that is wrong, such as "txn". Absent if the finding names none. */
  readonly shape?: string | undefined;
}

/** `unavailable` is any failure of the liveness check. The others are faults that waited in vain for the cluster. */
export const LIVENESS_CAUSES = ["restart-timeout", "membership-timeout", "unavailable"] as const;
export type LivenessCause = (typeof LIVENESS_CAUSES)[number];

export type Failure =
  | Violation
  /** `site` is the result of `siteOf`; null if the member logged no crash signature. */
  | { readonly kind: "crash"; readonly site: string | null }
  | { readonly kind: "liveness"; readonly cause: LivenessCause };

const SITE_MAX_CHARACTERS = 160;

const LIVENESS_NAMES: Readonly<Record<LivenessCause, string>> = {
  "restart-timeout": "a member did not come back",
  "membership-timeout": "a change of members did not come about",
  unavailable: "liveness failure",
};

/** A crash signature, or a part of one, without the numbers, ids and paths that differ from run to run. */
export function siteOf(signature: string): string {
  const site = signature.replace(/(?:\/[^\s/]+)+/g, "PATH").replace(/\b(?:0x)?[0-9a-f]*\d[0-9a-f]*\b/g, "N");
  return site.length > SITE_MAX_CHARACTERS ? `${site.slice(0, SITE_MAX_CHARACTERS)}...` : site;
}

/** The name in JSON and for `--check`: "linearizable", "watch (Ordered)", "crash (index out of range)". */
export function failureName(failure: Failure): string {
  if (failure.kind === "liveness") return LIVENESS_NAMES[failure.cause];
  if (failure.kind === "crash") return failure.site === null ? "crash" : `crash (${failure.site})`;
  return failure.rule === undefined ? failure.check : `${failure.check} (${failure.rule})`;
}

/** The whole identity as a string. The findings of hunts are stored by it. */
export function failureKey(failure: Failure): string {
  const name = failureName(failure);
  return failure.kind === "violation" ? [name, failure.class ?? "", failure.shape ?? ""].join("/") : name;
}

/** The name as it is shown to the user, with a violation's class and shape. */
export function failureText(failure: Failure): string {
  if (failure.kind === "violation" && failure.class !== undefined)
    return `${failureName(failure)}, ${failure.class}${failure.shape === undefined ? "" : ` in a ${failure.shape}`}`;
  return failure.kind === "liveness" && failure.cause === "membership-timeout"
    ? "a membership change timed out"
    : failureName(failure);
}

/** Each failure once, in the order of their first occurrences. */
export function distinctFailures(failures: readonly Failure[]): readonly Failure[] {
  return [...new Map(failures.map((failure) => [failureKey(failure), failure])).values()];
}

/** The kind of evidence that these failures are together: that of the most severe. */
export function severestKind(failures: readonly Failure[]): Failure["kind"] {
  const kinds = failures.map(({ kind }) => kind);
  return (["violation", "crash"] as const).find((kind) => kinds.includes(kind)) ?? "liveness";
}
