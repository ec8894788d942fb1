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
  /** Tells apart the bugs of one class: "peer URLs of member after MemberUpdate". Absent up to 0.6.0. */
  readonly variant?: string | undefined;
}

/** The `check` of a conformance row that fails. Its `rule` is the row's ID, and its `class` one of `ROW_CLASSES`. */
export const ROW_CHECK = "row";
export const ROW_CLASSES = ["wrong", "unsupported", "hang"] as const;
/** The `shape` of a row that is wrong because a call that otherwise works returned an error. */
export const ODD_ERROR_SHAPE = "refusal";

/** A `known` entry narrows the class `wrong` of a row by its shape: "wrong error", "wrong kvs.version". */
export function shapeInRowClass(name: string): string | undefined {
  return /^wrong ([\w.]+)$/.exec(name)?.[1];
}

/** A `known` entry narrows a class by its variant: "wrong member list (member is voter after MemberUpdate)". */
export function splitClass(written: string): { readonly class: string; readonly variant: string | undefined } {
  const [, name = written, variant] = /^([^(]+) \((.+)\)$/.exec(written) ?? [];
  return { class: name, variant };
}

/** The narrowest `class` with which a `known` entry can name the violation. */
export function narrowestClass({ check, class: name, shape, variant }: Violation): string | undefined {
  if (variant !== undefined) return `${name} (${variant})`;
  return check === ROW_CHECK && shape !== undefined ? `${name} ${shape}` : name;
}

/** The checks of the conformance test. No registry lists their rules. */
export const CONFORMANCE_CHECKS: readonly string[] = [ROW_CHECK, "differential"];

/** `unavailable` is any failure of the liveness check. The others are faults that waited in vain for the cluster. */
export const LIVENESS_CAUSES = ["restart-timeout", "membership-timeout", "unavailable"] as const;
export type LivenessCause = (typeof LIVENESS_CAUSES)[number];

interface LivenessFailure {
  readonly kind: "liveness";
  readonly cause: LivenessCause;
  /**
   * For `unavailable`: a shape of request ("put"), a fault's method ("MemberPromote"), one of `DUTIES`, or one of
   * `SERVICES`. Absent up to 0.4.0, and the failure then stands for any.
   */
  readonly stuck?: string | undefined;
}

export const ALL_WRITES = "all writes";
/** What is stuck whatever the shape of request, the widest first: in the whole cluster, or on some of its members. */
export const SERVICES: readonly string[] = [ALL_WRITES, "reads", "writes"];

export const LEASE_EXPIRY = "lease expiry";
export const LOCK_HANDOVER = "lock handover";
export const PROGRESS_REQUESTS = "progress requests";
export const HEALTH_ENDPOINT = "health endpoint";
/** What a cluster must do in time, although no request fails if it does not. */
export const DUTIES: readonly string[] = [LEASE_EXPIRY, LOCK_HANDOVER, PROGRESS_REQUESTS, HEALTH_ENDPOINT];

/** The shapes under which the recovery probe and the account record a duty. */
const DUTY_OF_SHAPE: ReadonlyMap<string, string> = new Map([
  ["lease-expiry", LEASE_EXPIRY],
  ["watch-progress", PROGRESS_REQUESTS],
]);

/** What is stuck if requests of this shape fail. It does not matter which workload or probe has sent them. */
export function stuckOfShape(shape: string): string {
  return DUTY_OF_SHAPE.get(shape) ?? shape;
}

/** Releases up to 0.4.0 stored a shape with its workload: "put (api)". */
export function stuckOfLabel(label: string): string {
  return stuckOfShape(label.replace(/ \(.*\)$/, ""));
}

/** Stands for every failure of the liveness check. Releases up to 0.4.0 knew no other. */
export const ANY_OUTAGE: LivenessFailure = { kind: "liveness", cause: "unavailable" };

/** The failure of the liveness check in which this is stuck. */
export function unavailable(stuck: string): LivenessFailure {
  return { ...ANY_OUTAGE, stuck };
}

export type Failure =
  | Violation
  /**
   * `site` is the result of `siteOf`; null if the member logged no crash signature. With `isLogged`, the member has
   * only logged a failure, such as a data race, and kept running.
   */
  | { readonly kind: "crash"; readonly site: string | null; readonly isLogged?: true }
  | LivenessFailure;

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

/** The name in JSON and for `--check`: "linearizable", "watch (Ordered)", "crash (out of range)", "logged (leak)". */
export function failureName(failure: Failure): string {
  if (failure.kind === "liveness") return LIVENESS_NAMES[failure.cause];
  if (failure.kind === "crash") {
    const name = failure.isLogged ? "logged" : "crash";
    return failure.site === null ? name : `${name} (${failure.site})`;
  }
  return failure.rule === undefined ? failure.check : `${failure.check} (${failure.rule})`;
}

/** The whole identity as a string. The findings of hunts are stored by it. */
export function failureKey(failure: Failure): string {
  const name = failureName(failure);
  if (failure.kind === "liveness" && failure.stuck !== undefined) return `${name}/${failure.stuck}`;
  if (failure.kind !== "violation") return name;
  return [name, failure.class ?? "", failure.shape ?? "", failure.variant ?? []].flat().join("/");
}

/** The name as it is shown to the user, with a violation's class and shape, or with what is stuck. */
export function failureText(failure: Failure): string {
  if (failure.kind === "liveness" && failure.stuck !== undefined) return `${failureName(failure)} of ${failure.stuck}`;
  if (failure.kind === "violation" && failure.check === ROW_CHECK && failure.shape !== undefined)
    return `${failureName(failure)}, ${narrowestClass(failure)}`;
  if (failure.kind === "violation" && failure.class !== undefined)
    return `${failureName(failure)}, ${failure.class}${failure.shape === undefined ? "" : ` in a ${failure.shape}`}`;
  return failure.kind === "liveness" && failure.cause === "membership-timeout"
    ? "a membership change timed out"
    : failureName(failure);
}

/** What `shrink` and `fixed` call the failure that they follow. All failures of the liveness check have one name. */
export function followedName(failure: Failure): string {
  return failure.kind === "liveness" ? failureText(failure) : failureName(failure);
}

/** Whether a member has logged this failure without crashing. */
export function isLogged(failure: Failure): boolean {
  return failure.kind === "crash" && failure.isLogged === true;
}

/** The signature of a race whose report has no stack. Those of other races start with it. */
export const DATA_RACE = "data race";

/** Whether a report of the race with the signature `whole` can have the signature `part` if it lacks a stack. */
export function isPartOfRace(part: string, whole: string): boolean {
  const [, ...accesses] = /^data race between (.+) and (.+)$/.exec(whole) ?? [];
  return accesses.some((name) => part === DATA_RACE || part === `${DATA_RACE} in ${name}`);
}

/** What is stuck; undefined for any other failure. */
export function stuckOf(failure: Failure): string | undefined {
  return failure.kind === "liveness" ? failure.stuck : undefined;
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
