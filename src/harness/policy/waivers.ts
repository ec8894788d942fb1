/**
 * The policy on what a verdict may forgive. Evidence is never dropped: `waive` lowers it under the name of a row of
 * `WAIVERS`, and every output counts it. The caller establishes the fact that the row needs.
 */

import { STEP_DOWN_MS } from "../apps/model/checks.ts";
import { DOUBT_CAUSES, type DoubtCause } from "../model/doubts.ts";
import type { Evidence, FailureKind, WaiverName } from "../model/outcome.ts";
import { RECOVERY_ELECTIONS } from "../model/plan.ts";
import { UNTHROTTLED_SHARE_MIN } from "../model/starvation.ts";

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
  /** The observed fact that must be present, as Markdown. */
  readonly needs: string;
  /** Where it stops, as Markdown. */
  readonly limit: string;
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
  /** The inconclusive runs that a series may contain: a share of all its runs, or a number. */
  inconclusiveRuns: {
    "unlucky-seeds": { oneIn: 3 },
    "generated-plans": { oneIn: 2 },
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
    needs: "The violation is one of Go etcd's named deviations, and the store is Go etcd or could not be identified.",
    limit: "The same behaviour fails any other store, and each deviation has a limit of its own.",
  },
  "declared-deviation": {
    shown: "a rule of etcd that the target says it does not follow",
    scope: "run",
    covers: ["violation"],
    becomes: "warning",
    needs:
      "The target declares the deviation. Its rule is then not checked, so the waiver is counted once in every run.",
    limit: "Every other rule still applies.",
  },
  "failed-store": {
    shown: "an application's failure on a store that failed too",
    scope: "run",
    covers: ["violation"],
    becomes: "store-failed",
    needs:
      "An application broke its rules, but the store had a violation, a crash or a liveness failure in the same run, which may be the cause.",
    limit: "It applies only to the checks of an application.",
  },
  "step-down": {
    shown: "an application that stepped down late, but within its limit",
    isQuoted: true,
    scope: "run",
    covers: ["violation"],
    becomes: "warning",
    needs:
      "An application's instance went on acting as the holder beside its successor, or with an outdated token, and may not have known: it had lost its lease or key, or a fault had affected it or the store. A plan that sets `leads.stepDown` allows this without such a reason.",
    limit: `The instance must step down within ${STEP_DOWN_MS / 1000} s, within one TTL of a revocation, or within \`leads.stepDown\` if the plan sets that.`,
  },
  "stalled-host": {
    shown: "unavailability while the host stalled",
    scope: "run",
    covers: ["liveness"],
    becomes: "host-stall",
    needs: "A stall of the host was measured, which neither the store's own work nor the plan caused.",
    limit: `After a freeze or a stop, the waiver lasts for the recovery time. After any other stall, it lasts for at most ${WAIVER_LIMITS.stallBacklogFactor} times the stall's length. Errors that no delay can cause still fail the run. On a host that is only slow, so does a shape of request that fails ${WAIVER_LIMITS.hangingShare * 100} % of its requests while another is served, mostly within ${WAIVER_LIMITS.promptShare * 100} % of the deadline. Nor does such a host excuse a hang of the mix's single-key requests in a part of an interval, while their member serves all other writes that fast.`,
  },
  "assumed-timing": {
    shown: "a slow failover of a cluster whose election timeout is not stated",
    scope: "run",
    covers: ["liveness"],
    becomes: "unknown-timing",
    needs:
      "A fault took away the leader of a running cluster, no other was elected in the usual time, and the target file has no `availability.electionTimeout`.",
    limit:
      "It lasts for the recovery time after the election. Errors that no delay can cause still fail the run, and so do the probes after the load.",
  },
  "explained-by-fault": {
    shown: "the availability of requests that a fault could affect",
    scope: "run",
    covers: ["liveness"],
    becomes: "pass",
    needs:
      "A recorded fault [explains](checks.md#what-a-fault-explains) the request's error or the absence of its member. Outputs show this waiver as the situations in which availability was checked.",
    limit: `A connected quorum must serve ${WAIVER_LIMITS.recovery.elections} election timeouts after the last change, even if the fault lasts. While a member is away, it has at least ${WAIVER_LIMITS.recovery.whileAway.seconds} s plus ${WAIVER_LIMITS.recovery.whileAway.elections} election timeouts. A restart may take ${WAIVER_LIMITS.restart.seconds} s even with a short election timeout. A fault that excuses any single error still leaves [the floor](checks.md#the-floor).`,
  },
  "planned-errors": {
    shown: "errors that the plan provokes or allows",
    isQuoted: true,
    scope: "run",
    covers: ["liveness"],
    becomes: "warning",
    needs:
      "The plan sets a quota, has a threshold on `errors`, sets `clients.mayOverload`, or deliberately overloads a store that still responds. With `+race`, `clients.mayOverload` is the default. A run that ended at the quota of an external cluster counts as having set it.",
    limit:
      "It covers the errors of a full or overloaded store, and other errors only as far as the threshold allows. A store that is measured to be far below its quota is not full.",
  },
  "default-check": {
    shown: "a default check whose request the store refuses",
    isQuoted: true,
    scope: "run",
    covers: ["missing-right", "missing-call"],
    becomes: "warning",
    needs:
      "Before the load, an external cluster denied the user a request that a default check needs, or every member said that it does not implement it.",
    limit:
      "A check that the plan lists in `checks` stays INCONCLUSIVE, and so does one whose call an etcd or etcd-ts should have.",
  },
  "damaged-member": {
    shown: "a member that exited on damaged data",
    isQuoted: true,
    scope: "run",
    covers: ["liveness"],
    becomes: "warning",
    needs:
      "A member refused to start, or exited later, after a fault had damaged its data. A later exit also draws a warning.",
    limit: "The other members must go on serving if they are a quorum.",
  },
  "explained-health": {
    shown: "a health endpoint during an alarm or a refused login",
    scope: "run",
    covers: ["liveness"],
    becomes: "warning",
    needs:
      "A member lists an alarm while its health endpoint fails, or refuses the login for the read that the endpoint is compared with.",
    limit: "An alarm explains only a status of 500 or above: no timeout, refused connection or missing endpoint.",
  },
  "stalled-metric": {
    shown: "a threshold that was not met while the host stalled",
    scope: "run",
    covers: ["threshold", "too-few-samples"],
    becomes: "host-stall",
    needs:
      "A stall of the host was measured, and the threshold is on a latency, `degradation` or `elections-without-fault`. For a lower limit on `throughput`, the stall must be throttling by the host's CPU quota.",
    limit: `A latency still fails if the requests outside stalls and their aftermath miss the limit too. A throughput still fails if at least ${UNTHROTTLED_SHARE_MIN * 100} % of the load was outside that throttling and was served too slowly as well. Time in which the members use up the quota themselves is outside it. A throughput also fails if an open loop plans too few requests, if the store rejects too many for a reason other than overload, or if the plan sets \`resources.cpus\`. Elections outside the stall and its recovery time still count, and so does degradation that outlasts them. If degradation could not be measured, the stall must have taken up one of the two periods that it compares: before the first fault, or after the load.`,
  },
  "race-detector": {
    shown: "a threshold that a build with the race detector was too slow for",
    scope: "run",
    covers: ["threshold"],
    becomes: "warning",
    needs: "The target has the suffix `+race`, and the threshold is on a metric that a slow host makes worse.",
    limit: "Thresholds on sizes and stale reads still count, and so do errors that slowness cannot cause.",
  },
  "unsettled-cluster": {
    shown: "unavailability before the cluster had settled",
    scope: "run",
    covers: ["liveness"],
    becomes: "unsettled",
    needs: "A fault was not healed, or the members' revisions were still advancing.",
    limit: "It applies only to the probes after the load.",
  },

  "known-failure": {
    shown: "a failure that is listed as known",
    isQuoted: true,
    scope: "known",
    covers: ["violation", "crash", "liveness", "threshold", "regression"],
    becomes: "known",
    needs: "An entry under `known` matches the plan, the target and the failure.",
    limit:
      "Every other failure of the same run still counts. A plan's entry for liveness must name what is stuck. The only threshold that an entry can name is an unsupported row of `conformance`, and the only regression is one cost, up to its `limit`.",
  },
  "known-bug": {
    shown: "a known bug of this etcd release",
    scope: "known",
    covers: ["violation", "crash", "liveness"],
    becomes: "known",
    needs:
      "A run of a hunt shows the trigger and a symptom of one of Go etcd's frequent bugs, on a release that has that bug. Or one of a suite's `bugs` shows those of any catalogued bug that both the build and the previous one have.",
    limit:
      "It covers only the symptoms that the catalogue lists for the bug and, in a hunt, the requests whose first outage the CORRUPT alarm of a divergence explains. For `all writes`, only the most frequent error of all members is examined. In a hunt, it applies neither to a build from source nor with `--include-known-bugs`.",
  },
  "after-known-crash": {
    shown: "what a known crash left unchecked",
    scope: "known",
    covers: ["nothing-to-check", "missing-data", "fault-unverified"],
    becomes: "warning",
    needs: "A member crashed, and so could be neither faulted nor checked.",
    limit:
      "Every crash of the run must be known. A doubt that the crash cannot explain still counts: a fault that was unverified before the first crash, a load that had ended by then with nothing to check, or data missing from another member although the cluster had a quorum.",
  },
  "after-known-failure": {
    shown: "what a known failure cut short",
    scope: "known",
    covers: ["ended-early", "nothing-to-check", "missing-data", "too-few-samples", "fault-unverified"],
    becomes: "warning",
    needs:
      "`stopEarly` ended the run at a known failure. Or a fault gave up after one that it had found itself: an unserved request, or a wrong alarm or status of authentication that lasted to the end of the run. A warning names what did not run.",
    limit:
      "The end of a run explains no unverified fault, and the end of a fault explains nothing else. A member that does not come back from a restart still counts.",
  },
  "drawn-seed": {
    shown: "a further difference in a field that is known to have changed",
    scope: "known",
    covers: ["violation"],
    becomes: "warning",
    needs:
      "The differential test's drawn seed found a difference in a call and field that `known` lists, or that the fixed seed reports too.",
    limit: "A crash still counts, and so does every difference of the fixed seed.",
  },
  "after-known-row": {
    shown: "a row whose setup has a known failure",
    scope: "known",
    covers: ["no-result"],
    becomes: "warning",
    needs: "A conformance row's setup failed as another row does: in the same call, with the same error or field.",
    limit: "Every row that fails in that way must be known. A row that is untested for another reason still counts.",
  },

  "unlucky-seeds": {
    shown: "an inconclusive result where other seeds were conclusive",
    isRoutine: true,
    scope: "series",
    covers: TOO_LITTLE_PROVEN,
    becomes: "warning",
    needs:
      "The same plan was conclusive with other seeds. This applies to a suite's `search`, to `fixed`, and to the thresholds of `compare`. These choose how often they run, whereas `--repeat` and `--vary` must deliver every run that was asked for.",
    limit: `At most 1 run in ${WAIVER_LIMITS.inconclusiveRuns["unlucky-seeds"].oneIn} is inconclusive.`,
  },
  "generated-plans": {
    shown: "an inconclusive result of a generated plan",
    isRoutine: true,
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, ...OVERLOADED],
    becomes: "warning",
    needs:
      "`hunt` or `shrink` generated the plan. Such plans run side by side and are not tuned, so they may overload the host or leave the store no time to serve.",
    limit: `At most 1 run in ${WAIVER_LIMITS.inconclusiveRuns["generated-plans"].oneIn} is inconclusive.`,
  },
  "partial-run": {
    shown: "a fault or a check that a run did not exercise",
    isRoutine: true,
    scope: "series",
    covers: ["fault-unverified", "nothing-to-check"],
    becomes: "warning",
    needs:
      "The store served a hunt's random plan, whose faults overlap and whose load may not exercise every check. Or `compare` or `bisect --limit` ran only one phase of a plan, which left a check nothing to examine.",
    limit: `In a hunt, at most ${WAIVER_LIMITS.partialShare * 100} % of the run's faults may be unverified, and each check may have had nothing to examine in at most that share of its runs, unless only one run had that check. Some run must pass without this waiver. In a pair of runs, every fault must be verified, and the store must have served the load.`,
  },
  "failed-control": {
    shown: "a verify command that fails without faults too",
    scope: "series",
    covers: ["violation"],
    becomes: "missing-data",
    needs:
      "An application's `verify` command failed on a plan that `hunt` or `shrink` generated. It did not pass on that plan without faults either, so the plan may be to blame.",
    limit: "It covers only `verify`. If the original plan also fails `verify` without faults, the failure counts.",
  },
  "ended-early": {
    shown: "what was left unchecked in a run that a crash or a signal ended",
    isRoutine: true,
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, "unsettled", "no-result"],
    becomes: "warning",
    needs: "`hunt`, `shrink` or `fixed` ended the run at a crash or a signal, before the final reads and probes.",
    limit: "The crash or the signal still counts, and so does every failure before it.",
  },
  "measured-again": {
    shown: "a missed threshold that was measured again",
    isQuoted: true,
    scope: "series",
    covers: ["threshold"],
    becomes: "warning",
    needs: `A run of a suite missed a threshold, so the suite ran the plan ${WAIVER_LIMITS.measurements} times in all. A search repeats the same seed, so that the faults are the same.`,
    limit: "If most of those runs miss the threshold, the suite fails.",
  },
  "replaced-runs": {
    shown: "an inconclusive run that another replaced",
    isRoutine: true,
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, "host-stall", "generator-behind"],
    becomes: "warning",
    needs: "`compare` discarded a pair of runs or a safety run, and decides on others instead.",
    limit: `At most ${WAIVER_LIMITS.inconclusiveRuns["replaced-runs"].count} pairs, and one safety run of each build, are discarded, because more could hide a build that is slow whenever the host is busy.`,
  },
  "rate-probe": {
    shown: "an inconclusive result while searching for the highest rate",
    isRoutine: true,
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, ...OVERLOADED],
    becomes: "warning",
    needs:
      "`bench capacity` or `compare` used the run only to find the store's highest rate, for which it has to overload the store.",
    limit: "The checks must pass at the capacity and just beyond it. In `compare`, some request must succeed.",
  },
  "unrelated-result": {
    shown: "a result that is unrelated to the bisected failure",
    isRoutine: true,
    scope: "series",
    covers: ["violation", "crash", "threshold", ...WAIVABLE_CAUSES],
    becomes: "warning",
    needs:
      "`bisect` follows one failure, and the result is that of another check or of a threshold, or is another logged failure, so it cannot have hidden that failure.",
    limit:
      "A run is not clean if a member has really crashed, or if it has a liveness failure, a doubt about the run as a whole, a check that threw, or any other violation or doubt in the followed check.",
  },
  "discarded-run": {
    shown: "a build or a run that was neither good nor bad",
    scope: "series",
    covers: ["no-result"],
    becomes: "warning",
    needs:
      "A revision did not build, or its run neither showed nor ruled out what `bisect` follows, for whatever reason. Such a run counts as neither good nor bad.",
    limit: `A build is skipped after ${WAIVER_LIMITS.discardedRuns} such runs, plus as many again for each conclusive one. The bisection cannot pass if it skips an end, or a build next to the change.`,
  },
  "retried-run": {
    shown: "a run that was retried because the host stalled",
    isRoutine: true,
    scope: "series",
    covers: ["host-stall", "generator-behind", "too-few-samples"],
    becomes: "warning",
    needs: "A run of a suite had a `host-stall` doubt, and the suite has run the plan again.",
    limit: `A suite retries a run at most ${WAIVER_LIMITS.retries} times, within its budget, and never after a failure or any other doubt. The last attempt counts in full.`,
  },
  "optional-entry": {
    shown: "an optional entry that did not fit into the budget",
    scope: "series",
    covers: ["no-result"],
    becomes: "warning",
    needs:
      "An entry of a suite did not fit into the budget. It has `optional: true`, or it is outside the suite's `core`, and a smaller `--budget` made the suite name it at the start.",
    limit: "Once it has run, its result counts in full. Each target needs an entry that is not optional.",
  },
  "bug-plan": {
    shown: "an inconclusive run of an old bug's plan",
    scope: "series",
    covers: [...TOO_LITTLE_PROVEN, "host-stall", "generator-behind"],
    becomes: "warning",
    needs:
      "The plan is one of a suite's `bugs`. These are tuned for another build, and the suite would pass without running them.",
    limit: "The run does not count as passed. A failure, a failed launch and a store that did not serve still count.",
  },
  "unfit-entry": {
    shown: "an entry that tests what the target does not have",
    scope: "series",
    covers: ["no-result"],
    becomes: "warning",
    needs:
      "Fitted to a target file, an entry of a suite has lost all its faults, or the workload that it tests. Or it has `skipIfUnsupported`, and the build cannot take one of its faults. Or it would upgrade a target file in containers, in a suite with `fitSettings`. Or it is one of the suite's `bugs`, and its run was refused.",
    limit: "The entry is skipped, and never counts as passed. At most half of a target's entries may be skipped.",
  },
  "previous-build": {
    shown: "a failure of the previous build",
    scope: "series",
    covers: ["violation", "crash", "liveness", "threshold"],
    becomes: "previous-failed",
    needs:
      "In a suite's comparison or upgrade, a cluster failed that had only ever run the build that `--against` names.",
    limit:
      "The entry cannot pass, and closes no open limit. A failure of the target's own cluster still counts, and so does every failure of a run whose upgrade has begun.",
  },

  "exempt-row": {
    shown: "a known bug, a declared difference or a call of a later release",
    scope: "conformance",
    covers: ["violation", "threshold"],
    becomes: "known",
    needs:
      "A row of `conformance` fails because of a known bug of that etcd release or a declared deviation, or tests a call that the target file lists in `lacks` or that only a later release has. Or a store other than etcd has no JSON gateway.",
    limit:
      "A wrong response or a crash must have the symptom of that bug or deviation, and a row in `lacks` must be refused. With `--against`, the previous build must not pass the row.",
  },
  "unchanged-row": {
    shown: "a row that the previous build does not pass either",
    scope: "conformance",
    covers: ["violation", "liveness", "threshold", "no-result"],
    becomes: "known",
    needs:
      "`conformance --against` ran the row on the previous build too, where its result was at least as harmful. Or the row is not applicable to that build, and is unsupported or goes through the gateway.",
    limit:
      "A crash still fails, and so does a wrong response where there was a refusal or only another wording. Some row must pass.",
  },
  "different-stores": {
    shown: "a response in which two different stores differ",
    scope: "conformance",
    covers: ["violation"],
    becomes: "warning",
    needs: "`conformance --differential` compared two stores, such as etcd-ts and Go etcd, and not two builds of one.",
    limit: "Two target files with the same `name` count as one store. The rows and crashes still count.",
  },
  "outside-profile": {
    shown: "a result outside the store's profile",
    scope: "conformance",
    covers: ["violation", "liveness", "threshold", "no-result"],
    becomes: "warning",
    needs:
      "A row of `conformance` is not part of the store's profile, or differs only in what Kubernetes does not read.",
    limit: "A crash still fails, and at least one row must be part of the profile.",
  },

  "ungated-metric": {
    shown: "a worse or undecided metric that is not a gate",
    isRoutine: true,
    scope: "metrics",
    covers: ["regression", "too-few-samples"],
    becomes: "warning",
    needs:
      "The metric is not a gate: its suite lacks `regressions: fail`, it has one of the optional default limits of `compare`, or `--vary` only shows it.",
    limit:
      "Thresholds, `--limit` and regressions that `compare` proves still count. `--vary` must measure some metric.",
  },
  "stalled-cost": {
    shown: "an unconfirmed latency or duration while the host stalled",
    scope: "metrics",
    covers: ["too-few-runs"],
    becomes: "warning",
    needs:
      "A comparison of costs ran out of time to confirm a latency or a duration, and a stall of the host was measured in every pair in which it exceeded its limit.",
    limit: `It covers at most ${WAIVER_LIMITS.stalledCostFactor} times the baseline's value, and no excess that further pairs have confirmed.`,
  },
  "changed-conditions": {
    shown: "a regression that a changed host or plan may explain",
    scope: "metrics",
    covers: ["regression"],
    becomes: "not-comparable",
    needs:
      "The store may not be the cause of a suite's regression. Either the host was measured to slow down along with the metric, or the plan, the host or the measure changed before the regression was resolved.",
    limit: "The regression is reported until the metric recovers or you accept it.",
  },
  "noisy-node": {
    shown: "a timing from a shared node",
    isRoutine: true,
    scope: "metrics",
    covers: ["threshold", "regression", "too-few-samples", "host-stall"],
    becomes: "warning",
    needs: "Other work shared the Kubernetes node of a timed run.",
    limit:
      "Thresholds that a slow host cannot explain still fail, and so do those on `degradation` and `elections-without-fault`. A stall is waived only where it left a threshold undecided. The metrics enter no baseline.",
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
