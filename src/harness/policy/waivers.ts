/**
 * The policy on what a verdict may forgive. Evidence is never dropped: `waive` lowers it under the name of a row of
 * `WAIVERS`, and every output counts it. The caller establishes the waiver's condition and enforces its limits, which
 * test/docs/waiver-rules.ts states for the reference.
 */

import { DOUBT_CAUSES, type DoubtCause } from "../model/doubts.ts";
import type { Evidence, FailureKind, WaiverName } from "../model/outcome.ts";
import { RECOVERY_ELECTIONS } from "../model/plan.ts";

/**
 * The doubts that no waiver covers. A check that threw may have missed anything. `harness-failed` includes a check
 * whose `observe` threw, and `unrecorded` may stand for any cause.
 */
const NEVER_WAIVED = ["check-threw", "harness-failed", "unrecorded"] as const;

type WaivableCause = Exclude<DoubtCause, (typeof NEVER_WAIVED)[number]>;
type Waivable = FailureKind | WaivableCause;

const WAIVABLE_CAUSES = DOUBT_CAUSES.filter((cause): cause is WaivableCause =>
  NEVER_WAIVED.every((name) => name !== cause),
);

export interface Waiver {
  /** What it forgives, as the phrase that follows "Waived:" or "Undecided:" in a result. */
  readonly shown: string;
  /** Set if a result names what was waived by its summary, because its subject says too little. */
  readonly isQuoted?: true;
  /**
   * Set if healthy stores need the waiver regularly, and other results stand in for the doubts that it lowers. Only a
   * result's details then list it, unless it has lowered a failure.
   */
  readonly isRoutine?: true;
  /** Where it applies. The reference has a section for each scope. */
  readonly scope: "run" | "known" | "series" | "conformance" | "metrics";
  /** The kinds of failure and the causes of doubt that it can lower. */
  readonly covers: readonly Waivable[];
  /** What the evidence turns into: a note, which allows a pass, or a doubt of this cause, which does not. */
  readonly becomes: "pass" | "known" | "warning" | DoubtCause;
}

/** The numbers in the waivers' limits. The code that applies a waiver reads them here. */
export const WAIVER_LIMITS = {
  /**
   * The recovery time after a fault, in election timeouts. It has a minimum while a member is away, because Go etcd
   * forwards a keepalive to a silent leader, and waits for it for a whole request timeout after the election.
   */
  recovery: { elections: RECOVERY_ELECTIONS as number, whileAway: { seconds: 5, elections: 4 } },
  /**
   * A restart takes the same time whatever the election timeout. It lasts until the member has caught up and the load
   * has redialled (`load/link.ts`), but at most `seconds`.
   */
  restart: { seconds: 5, redialSeconds: 1 },
  /** A delay explains nothing if this many round trips fit into both the deadline and the election timeout. */
  harmlessRoundTrips: 10,
  /** A backlog may outlast the stall that caused it by this multiple of its length, up to the recovery time. */
  stallBacklogFactor: 5,
  /** How much longer a stalled host can make one burst or job of a comparison of costs take. */
  stalledCostFactor: 6,
  /** The share of failed requests from which a shape counts as hanging. */
  hangingShare: 0.9,
  /** The share of the deadline within which a success shows that a slow host did not hold up its member. */
  promptShare: 0.2,
  /** The share of a random plan's faults that may be unverified, and of a check's runs that may not exercise it. */
  partialShare: 0.5,
  /** The runs of a suite's plan that has missed a threshold. The majority decides. */
  measurements: 3,
  /** An outage, a recovery or a lag that reaches this multiple of its limit fails without a repeat. */
  remeasuredFactor: 2,
  /** The inconclusive runs that a series may contain: a share of all its runs, or a number. */
  inconclusiveRuns: {
    "unlucky-seeds": { oneIn: 3 },
    "generated-plans": { oneIn: 2 },
    // Discarding more pairs could conceal a build that is slow whenever the host is busy.
    "replaced-runs": { count: 2 },
  },
  /** `bisect` skips a build after this many inconclusive runs, plus as many again for each conclusive one. */
  discardedRuns: 4,
  /** How often a suite repeats a run that the host made inconclusive. */
  retries: 2,
} as const;

/** The doubts of a run that proved too little, although the store served its load. */
const TOO_LITTLE_PROVEN: readonly Waivable[] = [
  "fault-unverified",
  "nothing-to-check",
  "missing-data",
  "checker-budget",
  "too-few-samples",
];

/** The doubts of a run whose load was more than the host or the store could serve. */
const OVERLOADED: readonly Waivable[] = ["host-stall", "generator-behind", "unresponsive", "unsettled"];

export const WAIVERS: Readonly<Record<WaiverName, Waiver>> = {
  deviation: {
    shown: "a known defect of Go etcd",
    isQuoted: true,
    scope: "run",
    covers: ["violation"],
    becomes: "warning",
  },
  "declared-deviation": {
    shown: "a rule of etcd that the target says it does not follow",
    scope: "run",
    covers: ["violation"],
    becomes: "warning",
  },
  "failed-store": {
    shown: "an application's failure on a store that failed too",
    scope: "run",
    covers: ["violation"],
    becomes: "store-failed",
  },
  "step-down": {
    shown: "an application that stepped down late, but within its limit",
    isQuoted: true,
    scope: "run",
    covers: ["violation"],
    becomes: "warning",
  },
  "stalled-host": {
    shown: "unavailability while the host stalled",
    scope: "run",
    covers: ["liveness"],
    becomes: "host-stall",
  },
  // The cluster may simply be configured with a longer election timeout than etcd's default.
  "assumed-timing": {
    shown: "a slow failover of a cluster whose election timeout is not stated",
    scope: "run",
    covers: ["liveness"],
    becomes: "unknown-timing",
  },
  "oversized-requests": {
    shown: "the refusal of requests that exceed a limit of the store",
    scope: "run",
    covers: ["liveness", "threshold"],
    becomes: "request-limit",
  },
  "explained-by-fault": {
    shown: "the availability of requests that a fault could affect",
    scope: "run",
    covers: ["liveness"],
    becomes: "pass",
  },
  "planned-errors": {
    shown: "errors that the plan provokes or allows",
    isQuoted: true,
    scope: "run",
    covers: ["liveness"],
    becomes: "warning",
  },
  "default-check": {
    shown: "a default check whose request the store refuses",
    isQuoted: true,
    scope: "run",
    covers: ["missing-right", "missing-call"],
    becomes: "warning",
  },
  "damaged-member": {
    shown: "a member that exited on damaged data",
    isQuoted: true,
    scope: "run",
    covers: ["liveness"],
    becomes: "warning",
  },
  "explained-health": {
    shown: "a health endpoint during an alarm or a refused login",
    scope: "run",
    covers: ["liveness"],
    becomes: "warning",
  },
  "stalled-metric": {
    shown: "a threshold that was not met while the host stalled",
    scope: "run",
    covers: ["threshold", "too-few-samples"],
    becomes: "host-stall",
  },
  "race-detector": {
    shown: "a threshold that a build with the race detector was too slow for",
    scope: "run",
    covers: ["threshold"],
    becomes: "warning",
  },
  "unsettled-cluster": {
    shown: "unavailability before the cluster had settled",
    scope: "run",
    covers: ["liveness"],
    becomes: "unsettled",
  },

  "known-failure": {
    shown: "a failure that is listed as known",
    isQuoted: true,
    scope: "known",
    covers: ["violation", "crash", "liveness", "threshold", "regression"],
    becomes: "known",
  },
  "known-bug": {
    shown: "a known bug of this etcd release",
    scope: "known",
    covers: ["violation", "crash", "liveness"],
    becomes: "known",
  },
  "after-known-crash": {
    shown: "what a known crash left unchecked",
    scope: "known",
    covers: ["nothing-to-check", "missing-data", "fault-unverified", "fault-unhealed"],
    becomes: "warning",
  },
  "after-known-failure": {
    shown: "what a known failure cut short",
    scope: "known",
    covers: [
      "ended-early",
      "nothing-to-check",
      "missing-data",
      "too-few-samples",
      "fault-unverified",
      "fault-unhealed",
    ],
    becomes: "warning",
  },
  "drawn-seed": {
    shown: "a further difference in a field that is known to have changed",
    scope: "known",
    covers: ["violation"],
    becomes: "warning",
  },
  "after-known-row": {
    shown: "a row whose setup has a known failure",
    scope: "known",
    covers: ["no-result"],
    becomes: "warning",
  },

  "unlucky-seeds": {
    shown: "an inconclusive result where other seeds were conclusive",
    isRoutine: true,
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, "outside-kill"],
    becomes: "warning",
  },
  // Generated plans run in parallel and are not tuned, so they may overload the host, or leave the store no time to
  // serve requests between faults.
  "generated-plans": {
    shown: "an inconclusive result of a generated plan",
    isRoutine: true,
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, ...OVERLOADED, "fault-unhealed", "outside-kill"],
    becomes: "warning",
  },
  // The faults of a random plan overlap, and its load may not exercise every check.
  "partial-run": {
    shown: "a fault or a check that a run did not exercise",
    isRoutine: true,
    scope: "series",
    covers: ["fault-unverified", "nothing-to-check"],
    becomes: "warning",
  },
  "failed-control": {
    shown: "a verify command that fails without faults too",
    scope: "series",
    covers: ["violation"],
    becomes: "missing-data",
  },
  "killed-member": {
    shown: "a missed threshold in a run whose member was killed from outside",
    scope: "series",
    covers: ["threshold"],
    becomes: "outside-kill",
  },
  "ended-early": {
    shown: "what was left unchecked in a run that a crash or a signal ended",
    isRoutine: true,
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, "fault-unhealed", "unsettled", "no-result"],
    becomes: "warning",
  },
  "measured-again": {
    shown: "a missed threshold that was measured again",
    isQuoted: true,
    scope: "series",
    covers: ["threshold"],
    becomes: "warning",
  },
  "replaced-runs": {
    shown: "an inconclusive run that another replaced",
    isRoutine: true,
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, "host-stall", "generator-behind"],
    becomes: "warning",
  },
  // The search for the highest rate overloads the store on purpose.
  "rate-probe": {
    shown: "an inconclusive result while searching for the highest rate",
    isRoutine: true,
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, ...OVERLOADED],
    becomes: "warning",
  },
  // Such a problem cannot have masked the failure that `bisect` searches for, so the run can still count as good.
  "unrelated-result": {
    shown: "a result that is unrelated to the bisected failure",
    isRoutine: true,
    scope: "series",
    covers: ["violation", "crash", "threshold", ...WAIVABLE_CAUSES],
    becomes: "warning",
  },
  "discarded-run": {
    shown: "a build or a run that was neither good nor bad",
    scope: "series",
    covers: ["no-result"],
    becomes: "warning",
  },
  "retried-run": {
    shown: "a run that was retried because the host stalled",
    isRoutine: true,
    scope: "series",
    covers: ["host-stall", "generator-behind", "too-few-samples"],
    becomes: "warning",
  },
  "optional-entry": {
    shown: "an optional entry that did not fit into the budget",
    scope: "series",
    covers: ["no-result"],
    becomes: "warning",
  },
  // The plan of an old bug is tuned for a build that has the bug, and not for the suite's target.
  "bug-plan": {
    shown: "an inconclusive run of an old bug's plan",
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, "host-stall", "generator-behind"],
    becomes: "warning",
  },
  "unfit-entry": {
    shown: "an entry that needs what the target or the host does not have",
    scope: "series",
    covers: ["no-result"],
    becomes: "warning",
  },
  "previous-build": {
    shown: "a failure of the previous build",
    scope: "series",
    covers: ["violation", "crash", "liveness", "threshold"],
    becomes: "previous-failed",
  },

  "exempt-row": {
    shown: "a known bug, a declared difference or a call of a later release",
    scope: "conformance",
    covers: ["violation", "threshold"],
    becomes: "known",
  },
  "unchanged-row": {
    shown: "a row that the previous build does not pass either",
    scope: "conformance",
    covers: ["violation", "liveness", "threshold", "no-result"],
    becomes: "known",
  },
  "different-stores": {
    shown: "a response in which two different stores differ",
    scope: "conformance",
    covers: ["violation"],
    becomes: "warning",
  },
  "outside-profile": {
    shown: "a result outside the store's profile",
    scope: "conformance",
    covers: ["violation", "liveness", "threshold", "no-result"],
    becomes: "warning",
  },

  "ungated-metric": {
    shown: "a worse or undecided metric that is not a gate",
    isRoutine: true,
    scope: "metrics",
    covers: ["regression", "too-few-samples"],
    becomes: "warning",
  },
  "stalled-cost": {
    shown: "an unconfirmed latency or duration while the host stalled",
    scope: "metrics",
    covers: ["too-few-runs"],
    becomes: "warning",
  },
  "changed-conditions": {
    shown: "a regression that a changed host or plan may explain",
    scope: "metrics",
    covers: ["regression"],
    becomes: "not-comparable",
  },
  "noisy-node": {
    shown: "a timing from a shared node",
    isRoutine: true,
    scope: "metrics",
    covers: ["threshold", "regression", "too-few-samples", "host-stall"],
    becomes: "warning",
  },
};

export const WAIVER_NAMES: readonly WaiverName[] = Object.keys(WAIVERS) as WaiverName[];

/** Whether the waiver can lower evidence of this kind or, for a doubt, of this cause. */
export function covers(name: WaiverName, { kind, cause }: Pick<Evidence, "kind" | "cause">): boolean {
  return WAIVERS[name].covers.some((covered) => covered === (kind === "inconclusive" ? cause : kind));
}

/**
 * Lowers evidence under a waiver's name, or returns it unchanged if the waiver does not cover it. `count` is the number
 * of occurrences that the evidence stands for, if there are several.
 */
export function waive(name: WaiverName, evidence: Evidence, count?: number): Evidence {
  if (!covers(name, evidence)) return evidence;
  const { becomes } = WAIVERS[name];
  const waived = { by: name, kind: evidence.kind, ...(count === undefined ? {} : { count }) };
  return becomes === "pass" || becomes === "known" || becomes === "warning"
    ? { ...evidence, kind: becomes, waived }
    : { ...evidence, kind: "inconclusive", cause: becomes, waived };
}
