/** The causes of INCONCLUSIVE. Code decides by these names and never by the text of a summary. */

export type DoubtCause =
  | "check-threw"
  | "nothing-to-check"
  | "missing-data"
  | "log-unchecked"
  | "slow-pattern"
  | "watch-refused"
  | "checker-budget"
  | "history-released"
  | "other-clients"
  | "member-replaced"
  | "store-failed"
  | "fault-unverified"
  | "fault-unhealed"
  | "no-failover"
  | "harness-failed"
  | "ended-early"
  | "near-quota"
  | "flag-refused"
  | "request-limit"
  | "missing-right"
  | "missing-call"
  | "host-stall"
  | "outside-kill"
  | "unknown-timing"
  | "generator-behind"
  | "unresponsive"
  | "preload-failed"
  | "unsettled"
  | "too-few-samples"
  | "lower-bound"
  | "too-few-runs"
  | "not-comparable"
  | "previous-failed"
  | "bug-undetected"
  | "no-result"
  | "partial-suite"
  | "mostly-skipped"
  | "unrecorded";

/** A reason why something cannot pass. `text` is for display. */
export interface Doubt {
  /** The fault that could not be verified or healed, if that is the doubt. */
  readonly fault?: string;
  readonly cause: DoubtCause;
  readonly text: string;
  readonly details?: readonly string[];
}

/** Begins the sentence that blames a doubt on a stall. */
export const HOST_STALLED = "The host stalled";

/** The text of the doubt `slow-pattern`. */
export function slowPatternText({ app, key, pattern }: Readonly<Record<"app" | "key" | "pattern", string>>): string {
  return `the pattern ${pattern} of ${app}'s \`${key}\` is too slow, so the output was not searched in full`;
}

/** Why a run that left no verdict cannot pass. */
export const KILLED = "the run was killed or did not finish";

/** The advice for a lower bound of anything but an outage. */
export const CUT_SHORT_ADVICE =
  "For a watch latency, remove whatever cancels watches, such as compactions. Otherwise, let the load go on for longer after the last fault.";

export const REFUSED_FLAG_ADVICE =
  "Change the plan's `flags` to ones that every build of the run accepts. If the build should accept the flag, fix the build.";

/** What each cause means and what the user can do about it, as Markdown for results and docs/reference/causes.md. */
export const DOUBTS: Readonly<Record<DoubtCause, { readonly meaning: string; readonly advice: string }>> = {
  "check-threw": {
    meaning: "A check threw an error or returned an invalid result, so it may have missed a violation.",
    advice:
      "If the check comes from a plugin, fix the plugin. Otherwise, report the bug in faultline. Then run `faultline check reports/RUN`.",
  },
  "nothing-to-check": {
    meaning: "The run recorded nothing of the kind that a check examines.",
    advice: "Add load that exercises the check, or remove the check from the plan.",
  },
  "missing-data": {
    meaning: "A check lacked part of its input, such as a member's hash or the final read of a key.",
    advice: "The summary names the missing data. If a member did not respond, read that member's log.",
  },
  "log-unchecked": {
    meaning:
      "faultline could not search the members' logs in full. A log was empty, was unreadable or grew too fast, a pattern was too slow or not in JavaScript's syntax, or the logs had too many different failures.",
    advice:
      "The summary names the reason. Simplify a slow pattern in `failOnLog`. If a pattern finds too many different failures, make it match only the constant part of the line. If a sanitizer prints too many reports, fix or suppress some of them.",
  },
  "slow-pattern": {
    meaning:
      "A regular expression in an application's `ready.line`, `leads` or `view` timed out, so the later lines were not searched for it.",
    advice:
      "The summary names the pattern. Begin it with `^` or with literal text, and avoid repetitions that can match the same characters, as in `(\\w+ ?)+` or `.*a.*b`.",
  },
  "watch-refused": {
    meaning:
      "A member kept refusing or cancelling a watch until the run ended, so the last events could not be checked.",
    advice: "The summary quotes the member's reason. Check the user's permissions and the store's limits on watches.",
  },
  "checker-budget": {
    meaning:
      "The checker's search for a valid order of the operations ended without finding either an order or a counterexample.",
    advice: "Use more keys or fewer clients. The search is faster if fewer writes with an unknown outcome overlap.",
  },
  "history-released": {
    meaning:
      "A long run is checked in parts (epochs), and frees old records to save memory. A later response could not be checked without those records.",
    advice: "Add watchers to the plan, or make the run short enough to be checked in one piece.",
  },
  "other-clients": {
    meaning:
      "Requests that are missing from the history may explain what the store returned. They may come from other clients, or from before the history began.",
    advice:
      "If the store was not empty, begin your history with a read of all its keys. If the store has other clients, use keys that they neither write nor delete, or record their requests too.",
  },
  "member-replaced": {
    meaning:
      "Something outside the plan replaced a member of an external cluster with a new one at the same address. The checks assume that an address belongs to one member for the whole run.",
    advice:
      "If the replacement was not intended, find out what made it. Otherwise, run again while the set of members stays the same.",
  },
  "store-failed": {
    meaning:
      "An application failed one of its checks, but the store had a violation, a crash or a liveness failure in the same run, which may be the cause.",
    advice: "Run the same plan on a store that passes the plan's checks.",
  },
  "fault-unverified": {
    meaning: "A fault was not injected or had no visible effect, so the run does not show that the store survives it.",
    advice:
      "If the fault never began, make the load longer or check the fault's trigger. If the fault waits at a place in the server's code, add the load or fault that reaches that place. Otherwise, make the fault longer, or schedule it apart from other faults.",
  },
  "fault-unhealed": {
    meaning:
      "A fault could not be healed, or the store was full again after the fault `quota`. The run therefore does not show that the store recovers from the fault.",
    advice:
      "The result gives the reason. If another fault was in the way, schedule the two apart. If the store stayed full, raise the `megabytes` of the fault `quota`, or lower the load.",
  },
  "no-failover": {
    meaning:
      "The target file promises that the store survives the loss of a process, but the suite's entry `failover` checked too few requests after such a loss. The run itself passes, and reports how much it checked.",
    advice:
      "Check the entry's `duration` and `set`. A fault must keep the leader, or a process that the store may lose, unavailable for longer than the recovery time. The plan must not allow errors in the load during that time.",
  },
  "harness-failed": {
    meaning: "faultline, the runtime of the members or a plugin failed during the run, or the run was killed.",
    advice: "Fix the problem that the summary names, and run again.",
  },
  "ended-early": {
    meaning:
      "The run ended before the end of its plan, because the recorded history reached a limit or because of `stopEarly`.",
    advice:
      "The summary names the limit. For a long run, add `epochs: {}` and regular compaction to the plan, or lower the load.",
  },
  "flag-refused": {
    meaning: "A member refused one of its flags when a fault started it, as after an upgrade, so the run ended early.",
    advice: REFUSED_FLAG_ADVICE,
  },
  "near-quota": {
    meaning: "faultline stopped the load, because it could have filled the storage quota of an external cluster.",
    advice: "Use smaller values, a lower rate or a shorter run, or free space in the cluster as the summary describes.",
  },
  "request-limit": {
    meaning: "The store refused requests that exceed one of its limits, so it was not tested with the plan's load.",
    advice:
      "Raise the limit that the summary names, or make the requests smaller, for example with a lower `keys.valueBytes`.",
  },
  "missing-right": {
    meaning: "The user of an external cluster lacks a permission that one of the plan's checks needs.",
    advice: "Pass a `--user` who has that permission, or remove the check from the plan's `checks`.",
  },
  "missing-call": {
    meaning: "The store does not implement a call that one of the plan's checks needs.",
    advice:
      "In Go etcd and etcd-ts, a missing call is a defect. For another store, list the call under `lacks` in its target file, and remove the check from the plan's `checks`.",
  },
  "host-stall": {
    meaning: "The store or an application responded too late, but the host stalled at that time and may be the cause.",
    advice:
      "Run again. If the host stalls again, try a lower rate and a longer run, or a host with dedicated cores and a faster disk.",
  },
  "outside-kill": {
    meaning:
      "A run missed a threshold, but something outside the plan killed or stopped a member in that run, which may be the cause.",
    advice:
      "Find out what ended the member, and run again. If the host ran out of memory, the kernel's log says so. To make that a failure of the store, run it in containers with `resources.memoryMegabytes`.",
  },
  "unknown-timing": {
    meaning:
      "An external cluster took longer to replace its leader than etcd's default election timeout allows, and its actual timeout is unknown.",
    advice: "State the cluster's election timeout as `availability.electionTimeout` in its target file, and run again.",
  },
  "generator-behind": {
    meaning: "The load generator could not send the planned load.",
    advice: "Lower the rate, or give faultline more cores.",
  },
  unresponsive: {
    meaning: "Most requests failed, but the errors are not enough to prove a liveness failure.",
    advice: "The store may be at fault. Read its errors in the report, and run for longer without faults.",
  },
  "preload-failed": {
    meaning: "faultline could not write the plan's initial data to every member, so no phase ran.",
    advice: "The summary quotes the last error. If the store is full, raise its quota or preload less data.",
  },
  unsettled: {
    meaning: "The run ended while a fault was still active or members were still catching up.",
    advice: "Heal the faults earlier, or lower the load.",
  },
  "too-few-samples": {
    meaning: "A metric was not measured, or was not measured precisely enough to compare it with its limit.",
    advice:
      "Collect more samples with a longer run, a higher rate, or a larger `--budget` for a series. A lower percentile needs fewer samples.",
  },
  "lower-bound": {
    meaning: "A metric may be worse than measured, because the measurement was cut short.",
    advice: `For an outage that lasted until the heal, make the fault last longer than the threshold's limit, but only if those members can serve during it. If they cannot, set the threshold on the other side or on \`request.run.recovery\`. ${CUT_SHORT_ADVICE}`,
  },
  "too-few-runs": {
    meaning: "A series of runs has too few conclusive runs for a verdict.",
    advice: "If some runs were inconclusive, fix their causes. Otherwise, raise the time budget.",
  },
  "not-comparable": {
    meaning: "There is no baseline to compare with, or the results come from different builds, plans, loads or hosts.",
    advice:
      "If a suite has no baseline yet, keep its reports folder and run the suite again. If the previous build cannot run a plan, remove `comparePrevious` from that entry. Otherwise, repeat the runs under the same conditions.",
  },
  "previous-failed": {
    meaning:
      "The previous build itself failed, so the suite could not compare the target with it or test an upgrade from it.",
    advice: "Pass another build to `--against`, or give the entry a plan that the previous build passes.",
  },
  "bug-undetected": {
    meaning:
      "A build that is known to have a bug did not show the expected failure, so a pass of another build would prove nothing.",
    advice: "Allow more runs, or use a plan that provokes the bug more often.",
  },
  "no-result": {
    meaning: "A planned check, run, conformance row or shard produced no result.",
    advice: "Look for an earlier error or an exhausted time budget, and run the missing part.",
  },
  "partial-suite": {
    meaning: "Only the entries that `--only` selects were run, so the suite as a whole has no verdict.",
    advice: "To get a verdict, run the suite without `--only`.",
  },
  "mostly-skipped": {
    meaning: "The suite skipped most of its entries, because they test features that the target does not have.",
    advice: "Write a suite with plans that the store can run. `--list` shows which entries would run.",
  },
  unrecorded: {
    meaning:
      "An earlier release of faultline stored this result without a cause, and its text does not reveal the cause.",
    advice: "Run `faultline check reports/RUN`, or repeat the run.",
  },
};

export const DOUBT_CAUSES: readonly DoubtCause[] = Object.keys(DOUBTS) as DoubtCause[];
