/**
 * The condition and the limits of each waiver, as Markdown for docs/reference/causes.md. The code that calls `waive`
 * enforces them, so change both together.
 */

import { STEP_DOWN_MS } from "../../src/harness/apps/model/checks.ts";
import { UNTHROTTLED_SHARE_MIN } from "../../src/harness/model/host-stalls.ts";
import type { WaiverName } from "../../src/harness/model/outcome.ts";
import { UNSEEN_GROWTH_BYTES } from "../../src/harness/model/quota.ts";
import { WAIVER_LIMITS } from "../../src/harness/policy/waivers.ts";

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
  return `${Math.round(share * 100)} %`;
}

function inconclusiveShare({ oneIn }: { readonly oneIn: number }): string {
  return `At most 1 run in ${oneIn} may be inconclusive, for example 4 of ${4 * oneIn} runs. If more runs are inconclusive, the waiver applies to none of them.`;
}

export const WAIVER_RULES: Readonly<Record<WaiverName, WaiverRule>> = {
  deviation: {
    condition:
      "A check found a violation that is one of the [named deviations of Go etcd](checks.md#deviations-of-go-etcd). The store is Go etcd, or faultline could not identify the store.",
    limits: [
      "If faultline has identified the store as something other than Go etcd, the same behaviour fails the run.",
      "For each deviation, the [table of deviations](checks.md#deviations-of-go-etcd) names similar behaviour that still fails the run.",
    ],
  },
  "declared-deviation": {
    condition:
      "The target [declares a deviation](target-files.md#deviations). faultline then does not check that rule of etcd, and reports the waiver once in every run, whether or not the store broke the rule.",
    limits: ["faultline still checks every rule that the target has not declared as a deviation."],
  },
  "failed-store": {
    condition:
      "An [application](../guide/applications.md) failed one of its checks, but the store had a violation, a crash or a liveness failure in the same run.",
    limits: [
      "The waiver applies only to the checks of an application. The store's violation, crash or liveness failure is not waived.",
    ],
  },
  "step-down": {
    condition:
      "An instance of an application kept acting as the holder of a lock after another instance took over, or acted with an outdated fencing token. The waiver applies in any of these cases:",
    cases: [
      "The instance had lost its lease or the key of its lock, and may not have noticed yet.",
      "A fault had affected the instance or the store.",
      "The plan sets `leads.stepDown`, which gives the instance time to step down even without such a loss or fault.",
    ],
    limits: [
      `By default, the instance must step down (stop acting as the holder) within ${STEP_DOWN_MS / 1000} s. If its lease was revoked, the instance may take until one TTL after the revocation, if that is later.`,
      "If the plan sets `leads.stepDown`, the instance must step down within that time instead.",
    ],
  },
  "stalled-host": {
    condition:
      "Requests failed during a [stall of the host](../guide/verdicts.md#stalls-of-the-host) that neither the store's own work nor the plan caused.",
    limits: [
      "If the host froze, or something outside faultline suspended the processes, the waiver also covers errors for one recovery time after the stall.",
      `If the host was only slow, the waiver continues after the stall for ${WAIVER_LIMITS.stallBacklogFactor} times the length of the stall, but at most for the recovery time. For example, the waiver ends ${WAIVER_LIMITS.stallBacklogFactor} s after a stall of 1 s.`,
      "The waiver does not cover errors that a delay cannot cause, such as a request that the store rejects.",
      `If the host was only slow, the run still fails if at least ${percent(WAIVER_LIMITS.hangingShare)} of the requests of one kind ([shape](checks.md#error-rate)) fail, while the same members answer most requests of another kind quickly. Quickly means within ${percent(WAIVER_LIMITS.promptShare)} of the request deadline.`,
      "If the host was only slow, the waiver does not cover even a brief hang of the single-key requests in a phase's `mix`, if the same member answered all other writes quickly at that time.",
    ],
  },
  "assumed-timing": {
    condition:
      "A fault made the leader of an external cluster unavailable, and the cluster did not elect a new leader in the time that etcd's default election timeout allows. The target file does not state `availability.electionTimeout`.",
    limits: [
      `The waiver ends one recovery time (${recovery.elections} of etcd's default election timeouts) after the new leader is elected.`,
      "The waiver does not cover errors that a delay cannot cause, such as a request that the store rejects.",
      "The requests with which faultline probes the cluster after the load must still succeed.",
    ],
  },
  "oversized-requests": {
    condition:
      "The store refused requests with the error of `max-request-bytes`, `max-txn-ops` or `max-txn-read-bytes`. Either those requests [exceed the flag's value](plans.md#flags-that-forbid-requests), or that value is unknown, because the cluster is external or has a configuration file.",
    limits: [
      "The run still fails if the store refuses a class of the mix or a built-in workload whose requests are all within a known limit, or if it refuses a read of the mix.",
      "The run still fails if the requests that the store did not refuse in that way have too many errors.",
      "Of the thresholds, the waiver covers only those on `errors`, `throughput`, `outage` and `recovery`, and only for all requests together or for those that may exceed the limit.",
      "If the refusals are too few for a liveness failure, the waiver covers only a threshold on `errors` that is met without them.",
    ],
  },
  "explained-by-fault": {
    condition:
      "A request failed, and a fault that faultline injected [explains the error](checks.md#what-a-fault-explains).",
    limits: [
      `After each change to the cluster, such as the loss of a member, the cluster has a recovery time of ${recovery.elections} election timeouts. After that time, a connected quorum must serve requests, even if the fault is still active.`,
      `While a member is down or unreachable, the recovery time is at least ${recovery.whileAway.seconds} s plus ${recovery.whileAway.elections} election timeouts. For example, with an election timeout of 500 ms, the recovery time is ${recovery.whileAway.seconds + recovery.whileAway.elections / 2} s instead of ${recovery.elections / 2} s.`,
      `A restarted member may take up to ${WAIVER_LIMITS.restart.seconds} s to catch up, even if the recovery time is shorter.`,
      "Even if a fault can explain every single error, a majority whose members can reach each other must still commit some write. This rule is called [the floor](checks.md#the-floor).",
    ],
  },
  "planned-errors": {
    condition:
      "Requests failed with errors that [the plan provokes or allows](checks.md#errors-that-the-plan-provokes), in one of these cases:",
    cases: [
      'The plan sets a storage quota (`quota-backend-bytes`), and writes failed with "database space exceeded".',
      'Writes to an external cluster failed with "database space exceeded", and faultline stopped the load because that cluster was close to its quota.',
      "The plan has a threshold on `errors`, such as `put.steady.errors < 30%`, and the errors stayed within that threshold.",
      'The plan sets `clients.mayOverload`, and requests failed with errors of overload, such as timeouts or "too many requests". This setting is on by default for a target with the suffix `+race`.',
      'A phase seeks the highest rate of the store, with a closed loop or a rising rate, and requests timed out or failed with "too many requests". The store must have answered other requests in the meantime.',
    ],
    limits: [
      "Errors that come from neither a full nor an overloaded store are waived only under a threshold on `errors`, and only up to that threshold.",
      `"Database space exceeded" is not waived if the database stayed far below the plan's quota. That is so if twice its largest measured size, plus ${UNSEEN_GROWTH_BYTES / 1024 ** 2} MiB, is less than the quota.`,
      'Nor is "database space exceeded" waived once the last fault `quota` of the run has freed the space and disarmed the alarm. The run then [fails or is INCONCLUSIVE](faults.md#a-full-store).',
    ],
  },
  "default-check": {
    condition:
      "Before the load began, an external cluster refused a request that one of the default checks needs, so faultline skipped that check. Either the user lacks the permission for the request, or every member reported that it does not implement the call.",
    limits: [
      "The waiver does not apply if the plan lists the check under `checks`. The run is then INCONCLUSIVE.",
      "Nor does the waiver apply if the store is Go etcd or etcd-ts, and should implement the missing call.",
    ],
  },
  "damaged-member": {
    condition:
      "A fault damaged a member's data, and the member then refused to start, or started and exited later. If the member exited later, faultline also prints a warning about the exit.",
    limits: ["The remaining members must keep serving requests if they form a quorum."],
  },
  "explained-health": {
    condition:
      "After the load, faultline checks that each member's health endpoint succeeds if, and only if, the member serves a linearizable read. The waiver applies in either of these cases:",
    cases: [
      "The health endpoint fails while the member reports an active alarm, such as NOSPACE.",
      "The member refuses the login for the read, so faultline cannot check the health endpoint.",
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
      "A threshold that sets a minimum for `throughput`, but only if the run was throttled: by the host's CPU quota, which may be [hidden from the container](metrics.md#a-cpu-limit), or because other programs or the hypervisor took at least half of the host's CPU.",
    ],
    limits: [
      "A latency threshold still fails if it is also missed without the requests that ran during a stall or in the backlog after a stall.",
      `A throughput threshold still fails if at least ${percent(UNTHROTTLED_SHARE_MIN)} of the load ran without throttling, and the throughput of that part was below the minimum too. Time in which the members themselves used up the CPU quota counts as time without throttling. A hidden quota, or the share of a busy host, is taken to be the CPU that the run received. That does not hold once the run has reached a quota on such a busy host, because even a correct store may take most of the little CPU that the run then receives.`,
      "A throughput threshold still fails if an open-loop phase schedules too few requests to reach the minimum.",
      "A throughput threshold still fails if the store rejects so many requests, for a reason other than overload, that it cannot reach the minimum.",
      "A throughput threshold still fails if the plan itself limits the CPU with `resources.cpus`.",
      "A threshold on `elections-without-fault` still fails if it is also missed without the elections during a stall or in the recovery time after a stall.",
      "A threshold on `degradation` still fails if the store stays slow beyond the recovery time after the stall.",
      "`degradation` compares the latency before the first fault with the latency after the load. If `degradation` could not be measured, the waiver applies only if stalls took up most of one of those two periods, or the host froze in the second half of that period.",
    ],
  },
  "race-detector": {
    condition:
      "The target has the suffix `+race`, and the run missed a threshold on a metric that slowness makes worse, such as a latency.",
    limits: [
      "A missed threshold still fails the run if its metric does not depend on speed, such as a size.",
      "A threshold on `errors` still fails if it is also missed without the timeouts and the backpressure errors.",
    ],
  },
  "unsettled-cluster": {
    condition:
      "After the load, faultline sends requests to see whether the cluster has recovered. Those requests failed, but the cluster may only have needed more time: either a fault had not been healed, or the members were still catching up (their revisions were still advancing).",
    limits: [
      "The waiver applies only to the requests with which faultline probes the cluster after the load, and not to the load itself.",
    ],
  },

  "known-failure": {
    condition:
      "A run of a suite failed, and an entry under the suite's key [`known`](suite-files.md#known-failures) matches the plan, the target and the failure.",
    limits: [
      "A failure of the same run that no `known` entry matches is not waived.",
      "To match a liveness failure of a plan, the `known` entry must name the stuck requests in `stuck`.",
      "A `known` entry cannot match a missed threshold of a plan. It can match a conformance row that the store does not support, which JSON also reports with the kind `threshold`.",
      "The only regression that a `known` entry can match is an increase of one [cost](../guide/benchmarks.md#the-cost-of-each-request), such as the CPU time of a put, up to the entry's `limit`.",
    ],
  },
  "known-bug": {
    condition:
      "A failure matches a bug in faultline's [catalogue of Go etcd's bugs](../results/bugs.md), in one of these cases:",
    cases: [
      "A run of a hunt shows the trigger and a symptom of one of the few bugs that are [frequent enough to fail most hunts](../guide/reproduce.md#known-bugs), and the release under test has that bug.",
      "A plan under a suite's key `bugs` shows the trigger and a symptom of any catalogued bug, and both the target and the previous build (`--against`) have that bug.",
    ],
    limits: [
      "The waiver covers only the symptoms that the catalogue lists for the bug, and the effects of a divergence as described next.",
      "In a hunt, if the bug made the members' data diverge and raised a CORRUPT alarm, the waiver also covers the requests that the alarm blocked. For each kind of request, the alarm must explain the first outage in the run.",
      "In a hunt, if the bug made the members give one revision to different writes, the waiver also covers an outage whose error is a future revision.",
      "A divergence does not explain a kind of request that, after the load, mostly failed with another error on any member.",
      "If the whole cluster committed nothing (the liveness failure `all writes`), it is enough that CORRUPT is the most frequent error across all members. A member that hangs at the same time may therefore go unnoticed.",
      "In a hunt, the waiver does not apply to a build from source, or if you pass `--include-known-bugs`.",
    ],
  },
  "after-known-crash": {
    condition:
      "A member crashed, and the crash is a known failure. faultline could therefore neither inject nor heal faults on that member, and could not check the member's data.",
    limits: [
      "Every crash in the run must be a known failure.",
      "A fault that was already unverified or could not be healed before the first crash still makes the run INCONCLUSIVE.",
      "A check that had nothing to examine still makes the run INCONCLUSIVE if the load had ended before the first crash.",
      "If a member that did not crash fails to respond after the load, although the running members have a quorum, its missing data still makes the run INCONCLUSIVE. The members of a fault that could not be healed do not count as running.",
    ],
  },
  "after-known-failure": {
    condition:
      "A known failure ended the run or one of its faults early. A warning names the parts of the plan that did not run. The waiver applies in either of these cases:",
    cases: [
      "The plan's `stopEarly` ended the run as soon as the known failure occurred.",
      "A fault gave up because it ran into the known failure. Either the store did not serve one of the fault's own requests, or a member had a wrong alarm or authentication status that lasted until the end of the run.",
    ],
    limits: [
      "If `stopEarly` ended the run, the waiver does not cover a fault that was unverified or could not be healed.",
      "If a fault gave up, the waiver covers only the doubts about that fault.",
      "The waiver does not apply if a fault gave up because a member did not come back after a restart.",
    ],
  },
  "drawn-seed": {
    condition:
      "A suite's [differential test](conformance.md#the-differential-test) uses a fixed seed and, if the suite sets `drawnSeed`, also a new seed in each suite run. The waiver applies if the new seed finds a difference in a response field that is already known to differ for that call: the suite lists the field under `known`, or the fixed seed also finds a difference in it.",
    limits: [
      "The waiver does not cover a crash.",
      "The waiver does not cover any difference that the fixed seed finds.",
    ],
  },
  "after-known-row": {
    condition:
      "A conformance row could not run, because a request that prepares the row failed. Another row, which is a known failure, fails in the same way: in the same call, and with the same error or the same wrong field.",
    limits: [
      "If several conformance rows fail with the error that kept the row from running, the suite's key `known` must list all of those rows.",
      "If a row could not run, and no known failure is the cause, the result is still INCONCLUSIVE.",
    ],
  },

  "unlucky-seeds": {
    condition:
      "A run was inconclusive, but the same plan was conclusive with other seeds. The waiver applies where faultline chooses the number of runs: for the plans under a suite's key `search`, in the command `fixed`, and for the thresholds of the command `compare`. It does not apply to `run --repeat` or `run --vary`, where every run that you ask for must be conclusive.",
    limits: [
      inconclusiveShare(inconclusiveRuns["unlucky-seeds"]),
      "The waiver does not cover a threshold on `outage` if a longer outage may hide in an idle gap of that run.",
    ],
  },
  "generated-plans": {
    condition: "A run was inconclusive, and `hunt` or `shrink` had generated its plan.",
    limits: [
      inconclusiveShare(inconclusiveRuns["generated-plans"]),
      "Runs that a known bug has cut short or masked do not count towards the total number of runs.",
    ],
  },
  "partial-run": {
    condition:
      "In a run, a fault was unverified, or a check had nothing to examine. The waiver applies in these cases:",
    cases: [
      "The run used a random plan of a hunt, and the store answered the load's requests.",
      "`compare` or `bisect --limit` ran only one phase of a plan, so a check had nothing to examine.",
    ],
    limits: [
      `In a hunt, at most ${percent(WAIVER_LIMITS.partialShare)} of a run's faults may be unverified.`,
      `In a hunt, a check may have nothing to examine in at most ${percent(WAIVER_LIMITS.partialShare)} of the runs that include it. This limit does not apply to a check that only one run included.`,
      "In a hunt, at least one run must pass without this waiver.",
      "In `compare` and `bisect --limit`, the waiver does not cover an unverified fault, and the store must have answered the load's requests.",
    ],
  },
  "failed-control": {
    condition:
      "An application's `verify` command failed on a plan that `hunt` or `shrink` generated. faultline ran the same plan without faults, and `verify` did not pass then either. The run of the generated plan is then INCONCLUSIVE.",
    limits: [
      "The waiver covers only the failure of `verify`.",
      "If `verify` also fails on your original plan without faults, the waiver does not apply.",
    ],
  },
  "killed-member": {
    condition:
      "A run of `shrink`, `fixed`, `bisect` or `hunt`, or the run that one of them starts from, missed a threshold, and something outside the plan killed or stopped a member in that run.",
    limits: [
      "The waiver covers only thresholds. A violation counts, and so does a kill for exceeding the member's own memory limit, which is a crash.",
      "The run's own verdict stays FAIL.",
    ],
  },
  "ended-early": {
    condition:
      "`hunt`, `shrink`, `fixed` or `bisect` stopped a run early, because a member crashed or because faultline itself was interrupted. Some checks could therefore not finish.",
    limits: [
      "The waiver covers only the unfinished checks. The command still reports the crash or the interruption, and every failure that happened earlier in the run.",
    ],
  },
  "measured-again": {
    condition: `A run of a suite missed a threshold, so the suite repeated the plan, for ${WAIVER_LIMITS.measurements} runs in all. Most of these runs did not miss the threshold. For a plan under the suite's key \`search\`, the repeats use the same seed.`,
    limits: [
      `The suite fails if a majority of the ${WAIVER_LIMITS.measurements} runs miss the threshold.`,
      `The suite fails at once if an outage, a recovery or a lag is at least ${WAIVER_LIMITS.remeasuredFactor} times its limit, unless it would have met the limit without a measured stall of the host. These are the measures \`outage\`, \`call-outage\`, \`downtime\`, \`recovery\`, \`catch-up\`, \`failover\`, \`view-lag\`, \`staleness\` and \`age\`.`,
    ],
  },
  "replaced-runs": {
    condition:
      "`compare` discarded an inconclusive pair of runs or an inconclusive safety run, and based its verdict on other runs instead.",
    limits: [
      `\`compare\` discards at most ${inconclusiveRuns["replaced-runs"].count} pairs, and at most one safety run of each build.`,
    ],
  },
  "rate-probe": {
    condition:
      "`bench capacity` or `compare` used an inconclusive run only to find the highest request rate that the store can serve.",
    limits: [
      "In `bench capacity`, the consistency checks must still pass in two runs: one at the highest rate that the store sustained, and one just above that rate.",
      "In `compare`, at least one request of the run must succeed.",
    ],
  },
  "unrelated-result": {
    condition:
      "`bisect` searches for one particular failure, and a run had an unrelated problem: a violation or a doubt in a different check, a missed or undecided threshold that `bisect` does not follow, or a different failure in a member's log. The run can still count as good.",
    limits: [
      "A run does not count as good if a member crashed. The waiver covers only a [failure that a member logged](checks.md#logged-failures) without exiting, which JSON also reports with the kind `crash`.",
      "A run does not count as good if it has a liveness failure, if it has a doubt that concerns the whole run rather than one check or threshold, or if a check threw an error.",
      "A run does not count as good if the check that detects the bisected failure reports a different violation, or is inconclusive. The same holds if the bisected threshold is undecided.",
    ],
  },
  "discarded-run": {
    condition:
      "During `bisect`, a revision failed to build, or a run neither showed nor ruled out the problem that `bisect` searches for. `bisect` discards such a run, and counts it as neither good nor bad.",
    limits: [
      `\`bisect\` skips a build after ${WAIVER_LIMITS.discardedRuns} discarded runs, plus ${WAIVER_LIMITS.discardedRuns} more for each conclusive run of that build. For example, a build with one conclusive run is skipped after ${2 * WAIVER_LIMITS.discardedRuns} discarded runs.`,
      "The bisection cannot pass if it skips the `--good` build, the `--bad` build, or a build next to the change that it finds.",
    ],
  },
  "retried-run": {
    condition: "A run of a suite was inconclusive with the cause `host-stall`, and the suite ran the plan again.",
    limits: [
      `A suite retries a run at most ${WAIVER_LIMITS.retries} times, and only within the suite's time budget.`,
      "A suite never retries a run that failed, or that also has a doubt other than `host-stall`, `generator-behind` and `too-few-samples`.",
      "The waiver covers only the attempts that a retry has replaced, and never the last attempt.",
    ],
  },
  "optional-entry": {
    condition: "A suite skipped an entry because too little of its time budget remained, in one of these cases:",
    cases: [
      "The entry has `optional: true`.",
      "You passed a `--budget` below the suite's own budget, the entry is not listed under the suite's key `core`, and the suite announced at the start that it may skip the entry.",
    ],
    limits: [
      "If the entry does run, its result counts like that of any other entry.",
      "Each target needs at least one entry that is not optional.",
      "Each threshold and metric that you have set for the whole suite needs another entry that decides it.",
      "With `--against`, a comparison that has `skipWithoutAgainst` is skipped only under a smaller `--budget`.",
    ],
  },
  "bug-plan": {
    condition: "A run of a suite was inconclusive, and its plan is listed under the suite's key `bugs`.",
    limits: [
      "The suite can pass, but its summary does not count this run among the runs that passed.",
      "The waiver does not apply to a run that failed, to a cluster that could not be launched, or to a store that did not serve requests.",
    ],
  },
  "unfit-entry": {
    condition: "A suite skipped an entry because the target cannot run it, in one of these cases:",
    cases: [
      "A built-in suite fitted the plan to a target file, and that removed all of the plan's faults, or the workload that the plan tests.",
      "The entry has `skipIfUnsupported`, and the build does not support one of the plan's faults.",
      "The suite has `fitSettings`, the entry is an upgrade, and the target is a target file whose store runs in containers.",
      "The entry is a plan under the suite's key `bugs`, and faultline refused to run it, for example because a fault needs privileges.",
    ],
    limits: [
      "The suite can pass, but its summary does not count the skipped entry among the entries that passed.",
      "Each threshold and metric that you have set for the whole suite needs another entry that decides it.",
      "If the suite skips more than half of a target's entries, the suite run is INCONCLUSIVE (`mostly-skipped`).",
    ],
  },
  "previous-build": {
    condition:
      "In a suite's comparison or upgrade, a run failed while its cluster had only ever run the previous build (`--against`).",
    limits: [
      "The suite's entry cannot pass, and cannot resolve a regression that an earlier suite run found.",
      "In a comparison, a failure in a run of the target is not waived.",
      "In an upgrade, no failure of the run is waived if the upgrade of the members has begun.",
    ],
  },

  "exempt-row": {
    condition: "A row does not pass, for one of these reasons:",
    cases: [
      "The release of etcd under test has a known bug that the row detects.",
      "The target declares a deviation that the row detects.",
      "The row tests a call that the target file lists under `lacks`.",
      "The row tests a call that was added in a later release of etcd.",
      "The store has no JSON gateway, and is neither Go etcd nor etcd-ts.",
    ],
    limits: [
      "A wrong response or a crash is waived only if it matches the symptom of the known bug or the declared deviation.",
      "For a row under `lacks`, the store must refuse the call. A wrong response still fails.",
      "With `--against`, the waiver does not apply if the previous build passes the row.",
    ],
  },
  "unchanged-row": {
    condition:
      "The target does not pass a row, but does no worse than the previous build (`--against`). The waiver applies in these cases:",
    cases: [
      "The previous build does not pass the row either, and its result is the same or worse. A wrong response is worse than a refusal or a timeout.",
      "The row could not be set up for the previous build, for example because that build has no TLS. In addition, either the target refuses the call as unsupported, or the row uses the JSON gateway.",
    ],
    limits: [
      "A row that crashes a member still fails.",
      "A wrong response of the target still fails if the previous build only refused the call, or only worded an error differently from etcd.",
      "The target must pass at least one row.",
    ],
  },
  "different-stores": {
    condition:
      "`conformance --differential` found different responses, but it compared two different stores, such as etcd-ts and Go etcd, and not two builds of the same store.",
    limits: [
      "Two target files with the same `name` count as the same store, so the waiver does not apply to them.",
      "The waiver does not cover a failed conformance row or a crash.",
    ],
  },
  "outside-profile": {
    condition:
      "A row does not pass, but is outside the store's [profile](../guide/own-store.md#profiles-and-deviations). With the profile `kubernetes`, the waiver also applies if a response differs from etcd's only in parts that Kubernetes does not read.",
    limits: [
      "A row that crashes a member still fails.",
      "At least one of the rows that ran must be part of the profile.",
    ],
  },

  "ungated-metric": {
    condition:
      "A metric became worse, or faultline could not decide whether it did, but the verdict does not depend on that metric. The waiver applies in these cases:",
    cases: [
      "A suite tracks the metric, and its key `regressions` is `warn`.",
      "`compare` could not decide whether a metric is within one of its [default limits](../guide/benchmarks.md#choosing-limits), other than the limit on CPU.",
      "`run --vary` has too few samples of a metric that it only displays.",
    ],
    limits: [
      "The waiver does not cover thresholds, or limits that you pass with `--limit`.",
      "If `compare` proves that a metric exceeds a default limit, the comparison fails.",
      "`run --vary` must measure at least one metric.",
    ],
  },
  "stalled-cost": {
    condition:
      "In a comparison of costs (`compare --plan costs`), a latency or a duration exceeded its limit, and the time budget ran out before further pairs of runs could confirm that. faultline measured a stall of the host in every pair that exceeded the limit.",
    limits: [
      `In each pair, the new build's value may be at most ${WAIVER_LIMITS.stalledCostFactor} times the value of the baseline build.`,
      "The waiver does not cover a regression that further pairs have confirmed.",
    ],
  },
  "changed-conditions": {
    condition:
      "A suite whose key `regressions` is `fail` found a regression, but the store may not be the cause, for one of these reasons:",
    cases: [
      "faultline measured that the host became slower when the metric became worse.",
      "An earlier suite run found the regression, and since then the plan, the host or the way in which the metric is measured has changed.",
    ],
    limits: [
      "The suite keeps reporting the regression until the metric recovers, or until you [accept the regression](suite-files.md#accepted-regressions).",
    ],
  },
  "noisy-node": {
    condition:
      "A suite measured a run's timings on a Kubernetes node that also ran other work, which `suite --shared-nodes` allows.",
    limits: [
      "A missed threshold still fails if a slow host cannot explain it, such as a threshold on a size.",
      "A missed threshold on `degradation` or `elections-without-fault` still fails.",
      "The waiver covers the cause `host-stall` only for a threshold. If requests failed during a stall, the run is still INCONCLUSIVE.",
      "The run's metrics do not become part of any baseline.",
    ],
  },
};
