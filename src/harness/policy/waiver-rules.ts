/**
 * The condition and the limits of each waiver, as Markdown for docs/reference/causes.md. The code that calls `waive`
 * enforces them, so change both together.
 */

import { STEP_DOWN_MS } from "../apps/model/checks.ts";
import type { WaiverName } from "../model/outcome.ts";
import { UNTHROTTLED_SHARE_MIN } from "../model/starvation.ts";
import { WAIVER_LIMITS } from "./waivers.ts";

interface WaiverRule {
  /** The observed fact that must be present. */
  readonly condition: string;
  /** The list that `condition` introduces. */
  readonly cases?: readonly string[];
  /** Where the waiver stops. Each item states one rule. */
  readonly limits: readonly string[];
}

const { recovery, inconclusiveRuns } = WAIVER_LIMITS;

function percent(share: number): string {
  return `${share * 100} %`;
}

function inconclusiveShare({ oneIn }: { readonly oneIn: number }): string {
  return `At most 1 run in ${oneIn} may be inconclusive, for example 4 runs of ${4 * oneIn}. If more runs are inconclusive, the waiver applies to none of them.`;
}

export const WAIVER_RULES: Readonly<Record<WaiverName, WaiverRule>> = {
  deviation: {
    condition:
      "The violation is one of the [named deviations of Go etcd](checks.md#deviations-of-go-etcd), which are common defects that faultline tolerates. The store is Go etcd, or faultline could not identify the store.",
    limits: [
      "The same behaviour fails the run on any other store.",
      "Each deviation also has a limit, which the table of deviations states.",
    ],
  },
  "declared-deviation": {
    condition:
      "The target [declares a deviation](target-files.md#deviations): a rule of etcd that the store does not follow. faultline then does not check that rule, and counts the waiver once in every run.",
    limits: ["faultline still checks every rule that the target has not declared as a deviation."],
  },
  "failed-store": {
    condition:
      "An [application](../guide/applications.md) failed one of its checks, but the store had a violation, a crash or a liveness failure in the same run. The store's failure may have caused the application's failure.",
    limits: ["The waiver applies only to the checks of an application. The store's failure still counts."],
  },
  "step-down": {
    condition:
      "An instance of an application kept acting as the holder of a lock after another instance took over, or acted with an outdated fencing token. The waiver applies in any of these cases:",
    cases: [
      "The instance had lost its lease or its key, and may not have noticed yet.",
      "A fault had affected the instance or the store.",
      "The plan sets `leads.stepDown`, which allows time to step down without any further reason.",
    ],
    limits: [
      `By default, the instance must step down within ${STEP_DOWN_MS / 1000} s. If its lease was revoked, the instance has one TTL from the revocation.`,
      "If the plan sets `leads.stepDown`, the instance must step down within that time instead.",
    ],
  },
  "stalled-host": {
    condition:
      "Requests failed during a [stall of the host](../guide/verdicts.md#stalls-of-the-host): a measured period in which the host withheld the CPU or the disk. Neither the store's own work nor the plan caused the stall.",
    limits: [
      `If the host froze or the processes were stopped, the waiver ends one recovery time (${recovery.elections} election timeouts) after the stall.`,
      `After any other stall, the waiver lasts for ${WAIVER_LIMITS.stallBacklogFactor} times the length of the stall, but at most for the recovery time. For example, it ends ${WAIVER_LIMITS.stallBacklogFactor} s after a stall of 1 s.`,
      "An error that a delay cannot cause still fails the run.",
      `A host that was only slow does not explain why one kind of request hangs while another kind is fast. The run still fails if at least ${percent(WAIVER_LIMITS.hangingShare)} of the requests of one [shape](checks.md#error-rate) fail, while the same members serve another shape, mostly within ${percent(WAIVER_LIMITS.promptShare)} of the request deadline.`,
      `On a host that was only slow, even a brief hang of single-key requests in the operation mix still counts, if their member served all other writes within ${percent(WAIVER_LIMITS.promptShare)} of the request deadline at that time.`,
    ],
  },
  "assumed-timing": {
    condition:
      "A fault made the leader of an external cluster unavailable, and the cluster did not elect a new leader in the time that etcd's default election timeout allows. The target file does not state `availability.electionTimeout`, so the cluster may be configured to fail over slowly.",
    limits: [
      `The waiver ends one recovery time (${recovery.elections} election timeouts) after the election.`,
      "An error that a delay cannot cause still fails the run.",
      "The requests with which faultline probes the cluster after the load must still succeed.",
    ],
  },
  "explained-by-fault": {
    condition:
      'A fault that faultline injected [explains](checks.md#what-a-fault-explains) why a request failed, or why its member was down. This waiver has no `Waived` line. Instead, the line "Availability was checked…" lists the situations in which requests had to succeed.',
    limits: [
      `After each change, such as the loss of a member, the cluster has a recovery time of ${recovery.elections} election timeouts. After that time, a connected quorum must serve requests, even if the fault is still active.`,
      `While a member is down or unreachable, the recovery time is at least ${recovery.whileAway.seconds} s plus ${recovery.whileAway.elections} election timeouts. For example, with an election timeout of 500 ms, it is ${recovery.whileAway.seconds + recovery.whileAway.elections / 2} s instead of ${recovery.elections / 2} s.`,
      `A member may take up to ${WAIVER_LIMITS.restart.seconds} s to restart, even if the election timeout is short.`,
      "Even if a fault can explain every single error, a majority whose members can reach each other must still commit some write. This rule is called [the floor](checks.md#the-floor).",
    ],
  },
  "planned-errors": {
    condition: "The plan provokes or allows errors in one of these ways:",
    cases: [
      "The plan sets a storage quota. A run that ended at the quota of an external cluster is treated the same way.",
      "The plan has a threshold on `errors`.",
      "The plan sets `clients.mayOverload`, which is the default for a target with the suffix `+race`.",
      "The plan deliberately overloads the store, and the store still responds.",
    ],
    limits: [
      "The waiver covers the errors that a full or overloaded store returns. It covers other errors only up to the plan's threshold on `errors`.",
      "If faultline measures that the store is far below its quota, the store does not count as full.",
    ],
  },
  "default-check": {
    condition:
      "A check that runs by default needs a request that an external cluster refused before the load began. Either the cluster denied the user permission, or every member reported that it does not implement the call. faultline skips that check.",
    limits: [
      "If the plan lists the check under `checks`, the check stays INCONCLUSIVE.",
      "If the store is Go etcd or etcd-ts and should implement the call, the check also stays INCONCLUSIVE.",
    ],
  },
  "damaged-member": {
    condition:
      "A fault damaged a member's data, and the member then refused to start, or started and exited later. A later exit also produces a warning.",
    limits: ["The remaining members must keep serving requests if they form a quorum."],
  },
  "explained-health": {
    condition:
      "After the load, faultline compares each member's health endpoint with a read from that member. The waiver applies in either of these cases:",
    cases: [
      "The health endpoint fails while the member lists an alarm.",
      "The member refuses the login that the read needs.",
    ],
    limits: [
      "An alarm explains only an HTTP status of 500 or above. It does not explain a timeout, a refused connection or a missing endpoint.",
    ],
  },
  "stalled-metric": {
    condition:
      "A threshold was missed or could not be decided, and faultline measured a [stall of the host](../guide/verdicts.md#stalls-of-the-host). The waiver applies to these thresholds:",
    cases: [
      "A threshold on a latency, on `degradation` or on `elections-without-fault`.",
      "A lower limit on `throughput`, but only if the stall was throttling by the host's CPU quota.",
    ],
    limits: [
      "A latency threshold still fails if the requests outside the stalls, and outside the backlog that follows a stall, also exceed the limit.",
      `A throughput threshold still fails if at least ${percent(UNTHROTTLED_SHARE_MIN)} of the load ran without throttling, and the store served that part too slowly as well. Time in which the members themselves used up the CPU quota counts as time without throttling.`,
      "A throughput threshold still fails if an open-loop phase schedules too few requests to reach the limit.",
      "A throughput threshold still fails if the store rejects too many requests for a reason other than overload.",
      "A throughput threshold still fails if the plan itself limits the CPU with `resources.cpus`.",
      "Elections still count if they happen outside the stall and the recovery time that follows it. Degradation still counts if it lasts beyond that recovery time.",
      "`degradation` compares the period before the first fault with the period after the load. If it could not be measured, the waiver applies only if the stall took up one of those two periods.",
    ],
  },
  "race-detector": {
    condition:
      "The target has the suffix `+race`, so Go's race detector slows it down. The missed threshold is on a metric that slowness makes worse, such as a latency.",
    limits: ["Thresholds on sizes and on stale reads still count.", "Errors that slowness cannot cause still count."],
  },
  "unsettled-cluster": {
    condition:
      "The cluster did not serve requests after the load had ended, but a fault had not been healed, or the members were still catching up (their revisions were still advancing).",
    limits: [
      "The waiver applies only to the requests with which faultline probes the cluster after the load, and not to the load itself.",
    ],
  },

  "known-failure": {
    condition:
      "An entry under the suite's key [`known`](suite-files.md#known-failures) matches the plan, the target and the failure.",
    limits: [
      "Every other failure of the same run still counts.",
      "To match a liveness failure of a plan, the `known` entry must name the stuck requests in `stuck`.",
      "A `known` entry cannot match a missed threshold of a plan. The only failure of the kind `threshold` that it can match is an unsupported row of `conformance`.",
      "The only regression that a `known` entry can match is an increase of one cost, up to the entry's `limit`.",
    ],
  },
  "known-bug": {
    condition: "The failure matches a bug in faultline's catalogue of Go etcd's bugs, in one of these cases:",
    cases: [
      "A run of a hunt shows the trigger and a symptom of one of Go etcd's frequent bugs, and the release under test has that bug.",
      "A plan under a suite's key `bugs` shows the trigger and a symptom of any catalogued bug, and both the target and the previous build have that bug.",
    ],
    limits: [
      "The waiver covers only the symptoms that the catalogue lists for the bug.",
      "In a hunt, if the bug made the members' data diverge and raised a CORRUPT alarm, the waiver also covers each kind of request whose first outage that alarm explains.",
      "If the liveness failure is named `all writes`, faultline examines only the error that is most frequent across all members.",
      "In a hunt, the waiver does not apply to a build from source, or if you pass `--include-known-bugs`.",
    ],
  },
  "after-known-crash": {
    condition:
      "A member crashed with a known failure. faultline could therefore neither inject faults into that member nor check it.",
    limits: [
      "Every crash in the run must be a known failure.",
      "A fault that was already unverified before the first crash still makes the run INCONCLUSIVE.",
      "A check that had nothing to examine still makes the run INCONCLUSIVE if the load had ended before the first crash.",
      "Data that is missing from another member still makes the run INCONCLUSIVE if the cluster had a quorum.",
    ],
  },
  "after-known-failure": {
    condition:
      "A known failure ended the run or one of its faults early. A warning names the parts of the plan that did not run. The waiver applies in either of these cases:",
    cases: [
      "`stopEarly` ended the run at a known failure.",
      "A fault ended early after it had itself detected a known failure. That failure is a request that the store did not serve, or a wrong alarm or authentication status that lasted until the end of the run.",
    ],
    limits: [
      "If the run ended early, the waiver does not cover an unverified fault.",
      "If a fault ended early, the waiver covers only the doubts about that fault.",
      "A member that does not come back after a restart still counts.",
    ],
  },
  "drawn-seed": {
    condition:
      "The differential test sends the same random requests to two builds: first with a fixed seed, and then, with `drawnSeed`, with a new seed in each suite run. The new seed found a difference in a call and field that `known` already lists, or that the fixed seed also reports.",
    limits: ["A crash still counts.", "Every difference that the fixed seed finds still counts."],
  },
  "after-known-row": {
    condition:
      "A conformance row could not be tested, because its setup failed in the same way as another row: in the same call, and with the same error or the same wrong field.",
    limits: [
      "`known` must list every row that fails in that way.",
      "A row that was not tested for any other reason still makes the result INCONCLUSIVE.",
    ],
  },

  "unlucky-seeds": {
    condition:
      "A run was inconclusive, but the same plan was conclusive with other seeds. The waiver applies where faultline chooses the number of runs: in a suite's `search`, in `fixed`, and for the thresholds of `compare`. It does not apply to `run --repeat` or `run --vary`, where every run that you ask for must be conclusive.",
    limits: [inconclusiveShare(inconclusiveRuns["unlucky-seeds"])],
  },
  "generated-plans": {
    condition:
      "The plan of the inconclusive run was generated by `hunt` or `shrink`. Generated plans run in parallel and are not tuned, so they may overload the host, or leave the store no time to serve requests between faults.",
    limits: [inconclusiveShare(inconclusiveRuns["generated-plans"])],
  },
  "partial-run": {
    condition: "A run left a fault unverified, or gave a check nothing to examine, in one of these cases:",
    cases: [
      "The run used a random plan of a hunt, and the store served the load. The faults of a random plan overlap, and its load may not exercise every check.",
      "`compare` or `bisect --limit` ran only one phase of a plan, so a check had nothing to examine.",
    ],
    limits: [
      `In a hunt, at most ${percent(WAIVER_LIMITS.partialShare)} of a run's faults may be unverified.`,
      `In a hunt, a check may have nothing to examine in at most ${percent(WAIVER_LIMITS.partialShare)} of the runs that include it. This limit does not apply to a check that only one run included.`,
      "In a hunt, at least one run must pass without this waiver.",
      "In `compare` and `bisect --limit`, every fault must be verified, and the store must have served the load.",
    ],
  },
  "failed-control": {
    condition:
      "An application's `verify` command failed on a plan that `hunt` or `shrink` generated. faultline ran the same plan without faults, and `verify` did not pass then either. The generated plan, and not a fault, may therefore be the cause.",
    limits: [
      "The waiver covers only the failure of `verify`.",
      "If `verify` also fails on your original plan without faults, the failure counts.",
    ],
  },
  "ended-early": {
    condition:
      "`hunt`, `shrink` or `fixed` ended a run at a crash or a signal. The run therefore skipped the reads and probes that follow the load, and some checks could not finish.",
    limits: ["The crash or the signal still counts, and so does every failure that happened before it."],
  },
  "measured-again": {
    condition: `A run of a suite missed a threshold, so the suite repeated the plan, for ${WAIVER_LIMITS.measurements} runs in all. For an entry of \`search\`, the repeats use the same seed, so that they have the same faults.`,
    limits: [`The suite fails if a majority of the ${WAIVER_LIMITS.measurements} runs miss the threshold.`],
  },
  "replaced-runs": {
    condition:
      "`compare` discarded an inconclusive pair of runs (one run of each build), or an inconclusive run of its safety plan. It based its verdict on other runs instead.",
    limits: [
      `\`compare\` discards at most ${inconclusiveRuns["replaced-runs"].count} pairs, and at most one safety run of each build. Discarding more runs could conceal a build that is slow whenever the host is busy.`,
    ],
  },
  "rate-probe": {
    condition:
      "`bench capacity` or `compare` used the run only to find the highest request rate that the store can serve. That search overloads the store on purpose, so some of its runs are inconclusive.",
    limits: [
      "In `bench capacity`, the checks must pass at the highest sustainable rate, and at the rate just above it.",
      "In `compare`, at least one request of the run must succeed.",
    ],
  },
  "unrelated-result": {
    condition:
      "`bisect` searches for one particular failure, and the result comes from another check, from a threshold, or from a different failure in a member's log. Such a result cannot have masked the failure that `bisect` searches for, so the run can still count as good.",
    limits: [
      "A run does not count as good if a member crashed. A failure that a member only logged is not a crash here.",
      "A run does not count as good if it has a liveness failure, if the run as a whole is inconclusive, or if a check threw an error.",
      "A run does not count as good if the check that `bisect` follows reports any other violation, or is inconclusive.",
    ],
  },
  "discarded-run": {
    condition:
      "During `bisect`, a revision failed to build, or a run neither showed nor ruled out the problem that `bisect` searches for. Whatever the reason, that run counts as neither good nor bad.",
    limits: [
      `\`bisect\` skips a build after ${WAIVER_LIMITS.discardedRuns} discarded runs, plus ${WAIVER_LIMITS.discardedRuns} more for each conclusive run of that build. For example, a build with one conclusive run is skipped after ${2 * WAIVER_LIMITS.discardedRuns} discarded runs.`,
      "The bisection cannot pass if it skips the `--good` build, the `--bad` build, or a build next to the change that it finds.",
    ],
  },
  "retried-run": {
    condition: "A run of a suite was inconclusive with the cause `host-stall`, and the suite ran the plan again.",
    limits: [
      `A suite retries a run at most ${WAIVER_LIMITS.retries} times, and only within the suite's time budget.`,
      "A suite never retries a run that failed, or that was inconclusive for a cause that this waiver does not cover.",
      "The waiver does not apply to the last attempt.",
    ],
  },
  "optional-entry": {
    condition: "A suite skipped an entry because too little of its time budget remained, in one of these cases:",
    cases: [
      "The entry has `optional: true`.",
      "The entry is not one of the core entries, which the suite lists under `core`. You passed a `--budget` below the suite's own budget, and the suite announced at the start that it may skip the entry.",
    ],
    limits: [
      "If the entry does run, its result counts like that of any other entry.",
      "Each target needs at least one entry that is not optional.",
    ],
  },
  "bug-plan": {
    condition:
      "The inconclusive run used a plan under the suite's key `bugs`, which reproduces an old bug of Go etcd. These plans are tuned for another build, and the suite could pass without running them at all.",
    limits: [
      "The run does not count as passed.",
      "The waiver does not cover a failure, a cluster that failed to launch, or a store that did not serve requests.",
    ],
  },
  "unfit-entry": {
    condition: "A suite skipped an entry because the target cannot run it, in one of these cases:",
    cases: [
      'The suite adapted ("fitted") the plan to a target file, and that removed all of the plan\'s faults, or the workload that the plan tests.',
      "The entry has `skipIfUnsupported`, and the build does not support one of the plan's faults.",
      "The suite has `fitSettings`, and the entry would upgrade a store that a target file describes and that runs in containers.",
      "The entry is a plan under the suite's key `bugs`, and faultline refused to run it, for example because a fault needs privileges.",
    ],
    limits: [
      "A skipped entry never counts as passed.",
      "If the suite skips more than half of a target's entries, the suite run is INCONCLUSIVE (`mostly-skipped`).",
    ],
  },
  "previous-build": {
    condition:
      "During a suite's comparison or upgrade, a cluster failed that had run only the previous build, which you name with `--against`. The failure therefore says nothing about the target.",
    limits: [
      "The entry cannot pass, and regressions from earlier suite runs remain unresolved.",
      "A failure of the target's cluster still counts.",
      "Once an upgrade has begun, every failure of that run counts.",
    ],
  },

  "exempt-row": {
    condition: "A row of `conformance` does not pass, for one of these reasons:",
    cases: [
      "The release of etcd under test has a known bug that the row detects.",
      "The target declares a deviation that the row detects.",
      "The row tests a call that the target file lists under `lacks`.",
      "The row tests a call that was added in a later release of etcd.",
      "The row tests that the store has a JSON gateway, and the store is not etcd.",
    ],
    limits: [
      "A wrong response or a crash is waived only if it matches the symptom of the known bug or the declared deviation.",
      "For a row under `lacks`, the store must refuse the call. A wrong response still fails.",
      "With `--against`, the waiver does not apply if the previous build passes the row.",
    ],
  },
  "unchanged-row": {
    condition:
      "With `conformance --against`, a row that the target does not pass is no worse than on the previous build, in one of these cases:",
    cases: [
      "The row also ran on the previous build, and its result there was at least as harmful.",
      "The row is not applicable to the previous build. On the target, the row is unsupported, or it is a row that goes through the JSON gateway.",
    ],
    limits: [
      "A crash still fails.",
      "A wrong response still fails if the previous build only refused the call, or only worded its error differently.",
      "At least one row must pass.",
    ],
  },
  "different-stores": {
    condition:
      "`conformance --differential` found different responses, but it compared two different stores, such as etcd-ts and Go etcd, and not two builds of the same store.",
    limits: [
      "Two target files with the same `name` count as the same store, so the waiver does not apply to them.",
      "Failed conformance rows and crashes still count.",
    ],
  },
  "outside-profile": {
    condition:
      "A row of `conformance` is outside the store's [profile](../guide/targets.md#profiles-and-deviations), which is the part of etcd's API that the store offers. With the profile `kubernetes`, the waiver also applies if a response differs only in what Kubernetes does not read.",
    limits: ["A crash still fails.", "At least one of the rows that ran must be part of the profile."],
  },

  "ungated-metric": {
    condition:
      "A metric became worse or could not be decided, but you have not made the verdict depend on it. This is so in these cases:",
    cases: [
      "A suite tracks the metric, but does not set `regressions: fail`.",
      "`compare` could not decide one of its optional default limits.",
      "`run --vary` only displays the metric.",
    ],
    limits: [
      "Thresholds, and limits that you pass with `--limit`, still count.",
      "A regression that `compare` proves still counts, even against a default limit.",
      "`run --vary` must measure at least one metric.",
    ],
  },
  "stalled-cost": {
    condition:
      "In a comparison of costs (`compare --plan costs`), a latency or a duration exceeded its limit, and the time budget ran out before further pairs of runs could confirm that. faultline measured a stall of the host in every pair that exceeded the limit.",
    limits: [
      `The value may be at most ${WAIVER_LIMITS.stalledCostFactor} times that of the baseline.`,
      "The waiver does not cover a regression that further pairs have confirmed.",
    ],
  },
  "changed-conditions": {
    condition: "A suite found a regression, but the store may not be the cause, for one of these reasons:",
    cases: [
      "faultline measured that the host became slower when the metric became worse.",
      "The plan, the host or the way in which the metric is measured changed while the regression was unresolved.",
    ],
    limits: [
      "The suite keeps reporting the regression until the metric recovers, or until you [accept the regression](suite-files.md#accepted-regressions).",
    ],
  },
  "noisy-node": {
    condition:
      "A run whose timings are measured shared its Kubernetes node with other work, as `suite --shared-nodes` allows. Its timings are therefore unreliable.",
    limits: [
      "A missed threshold still fails if a slow host cannot explain it.",
      "A missed threshold on `degradation` or `elections-without-fault` still fails.",
      "A stall of the host is waived only where it left a threshold undecided.",
      "The run's metrics do not become part of any baseline.",
    ],
  },
};
