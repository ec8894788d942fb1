/** The ways in which a run failed, as values by which suites, `hunt`, `shrink` and `fixed` recognize a failure. */
import type { Unverified } from "../../model/events.ts";
import type { CheckResult, Finding, Verdict } from "../../model/verdict.ts";

/** A failure that can be reproduced and shrunk. `kind` is that of its evidence. */
export type Failure =
  | {
      readonly kind: "violation";
      readonly check: string;
      /** Absent if the check is a single rule, or the verdict is too old to name one. */
      readonly rule?: string | undefined;
      /** The class of anomaly: "stale read". Absent if the check has none, or the verdict is too old. */
      readonly class?: string | undefined;
      /** The kind of response that is wrong, such as "txn". Absent if the finding names none. */
      readonly shape?: string | undefined;
    }
  /** `site` is the crash signature without what differs from run to run; null if the member logged none. */
  | { readonly kind: "crash"; readonly site: string | null };

export type Violation = Extract<Failure, { kind: "violation" }>;

/** Anything else that needs attention: a stuck cluster, or a run that proves too little. */
export type Anomaly =
  | { readonly kind: "liveness"; readonly cause: "restart-timeout" | "membership-timeout" | "unavailable" }
  /** `unresponsive`: too few requests succeeded to check anything, because the store hung or the host is overloaded. */
  | { readonly kind: "inconclusive"; readonly cause: "unresponsive" | "no-verdict" | "harness-failed" }
  | { readonly kind: "inconclusive"; readonly cause: "undecided"; readonly check: string };

const SITE_MAX_CHARACTERS = 160;
/** The few requests of a quiet phase may all fall into one restart. */
const SILENT_REQUESTS_MIN = 5;

/** A run's distinct failures: its violations in the order of the verdict, then its crashes. */
export function failuresOf(verdict: Pick<Verdict, "checks" | "crashed" | "crashReasons">): readonly Failure[] {
  const { checks, crashed = [], crashReasons = [] } = verdict;
  const sites = crashed.length > 0 && crashReasons.length === 0 ? [null] : crashReasons.map(siteOf);
  const all = [
    ...checks.filter(({ verdict }) => verdict === "invalid").flatMap(violationsOf),
    ...sites.map((site): Failure => ({ kind: "crash", site })),
  ];
  return [...new Map(all.map((one) => [failureKey(one), one])).values()];
}

function violationsOf(result: CheckResult): readonly Failure[] {
  const { check, rules, findings, unlisted = [] } = result;
  const kinds: Pick<Finding, "rule" | "class" | "shape">[] = [...findings, ...unlisted];
  // A rule has no class if another check's finding explains it, or if a plugin lists no finding for it.
  for (const rule of rules ?? []) if (!kinds.some((kind) => kind.rule === rule)) kinds.push({ rule });
  if (kinds.length === 0) return [{ kind: "violation", check }];
  return kinds.map((kind) => violationOf(result, kind));
}

/** The violation that one finding of a check shows. */
export function violationOf(
  { check, rules }: Pick<CheckResult, "check" | "rules">,
  { rule, class: name, shape }: Pick<Finding, "rule" | "class" | "shape">,
): Violation {
  // A single-rule check names the step of its reasoning in `rule`, which differs between runs with the same bug.
  const listed = rules === undefined ? undefined : rule;
  return { kind: "violation", check, rule: listed, class: name, shape };
}

/** A crash signature, or a part of one, without what differs from run to run. */
export function siteOf(signature: string): string {
  const site = signature.replace(/(?:\/[^\s/]+)+/g, "PATH").replace(/\b(?:0x)?[0-9a-f]*\d[0-9a-f]*\b/g, "N");
  return site.length > SITE_MAX_CHARACTERS ? `${site.slice(0, SITE_MAX_CHARACTERS)}...` : site;
}

/** Identifies a failure: those with the same key are one of a hunt's `kinds`. Files of findings store it. */
export function failureKey(one: Failure | Anomaly): string {
  return one.kind === "violation" ? [failureName(one), one.class ?? "", one.shape ?? ""].join("/") : failureName(one);
}

/**
 * Whether one of `failures` reproduces `wanted`. A violation without a rule or a class stands for any. Shapes are not
 * compared, because a simpler plan may expose the same bug through another request.
 */
export function includesFailure(failures: readonly Failure[], wanted: Failure): boolean {
  return failures.some((one) =>
    wanted.kind === "crash"
      ? one.kind === "crash" && one.site === wanted.site
      : one.kind === "violation" &&
        one.check === wanted.check &&
        (wanted.rule ?? one.rule) === one.rule &&
        (wanted.class ?? one.class) === one.class,
  );
}

/** What needs attention besides violations and crashes: first a stuck cluster, then inconclusive checks. */
export function anomaliesOf(
  { checks, silentPhases = [], outcome }: Pick<Verdict, "checks" | "silentPhases"> & Partial<Pick<Verdict, "outcome">>,
  unverified: readonly Unverified[] = [],
): readonly Anomaly[] {
  const anomalies: Anomaly[] = [];
  const doubts = outcome?.reasons.filter(({ source }) => source?.type === "run").map(({ cause }) => cause) ?? [];
  const hasHostStalledFaults = doubts.includes("host-stall") && !doubts.includes("fault-unverified");
  for (const cause of ["restart-timeout", "membership-timeout"] as const)
    if (!hasHostStalledFaults && unverified.some((one) => one.cause === cause))
      anomalies.push({ kind: "liveness", cause });
  if (outcome?.reasons.some(({ kind }) => kind === "liveness"))
    anomalies.push({ kind: "liveness", cause: "unavailable" });
  if (outcome?.reasons.some(({ cause }) => cause === "harness-failed"))
    anomalies.push({ kind: "inconclusive", cause: "harness-failed" });
  for (const { check, verdict, judged } of checks)
    if (verdict === "unknown" && judged !== 0) anomalies.push({ kind: "inconclusive", cause: "undecided", check });
  const idle = idleChecksOf({ checks }).length;
  if (idle > 0 && (idle === checks.length || silentPhases.some(({ requests }) => requests >= SILENT_REQUESTS_MIN)))
    anomalies.push({ kind: "inconclusive", cause: "unresponsive" });
  return anomalies;
}

/** The checks that had nothing to check. That is normal for a short random plan, which may not exercise every check. */
export function idleChecksOf({ checks }: Pick<Verdict, "checks">): readonly string[] {
  return checks.filter(({ verdict, judged }) => verdict === "unknown" && judged === 0).map(({ check }) => check);
}

/** These names are values in `hunt --json`, and must stay as they are. */
const ANOMALY_NAMES = {
  "restart-timeout": "a member did not come back",
  "membership-timeout": "a change of members did not come about",
  unavailable: "liveness failure",
  unresponsive: "too little was answered",
  "no-verdict": "no verdict",
  "harness-failed": "faultline or a plugin failed",
} as const;

/** The name in JSON and for `--check`: "linearizable", "watch (Ordered)", "crash (index out of range)". */
export function failureName(one: Failure | Anomaly): string {
  if (one.kind === "violation") return one.rule === undefined ? one.check : `${one.check} (${one.rule})`;
  if (one.kind === "crash") return one.site === null ? "crash" : `crash (${one.site})`;
  return one.cause === "undecided" ? `${one.check} undecided` : ANOMALY_NAMES[one.cause];
}

/** The name as it is shown to the user, with a violation's class and shape. It is clearer for two anomalies. */
export function failureText(one: Failure | Anomaly): string {
  if (one.kind === "violation" && one.class !== undefined)
    return `${failureName(one)}, ${one.class}${one.shape === undefined ? "" : ` in a ${one.shape}`}`;
  if (one.kind === "inconclusive" && one.cause === "unresponsive") return "too few successful requests";
  return one.kind === "liveness" && one.cause === "membership-timeout"
    ? "a membership change timed out"
    : failureName(one);
}
