/** The causes of INCONCLUSIVE. Code decides by these names and never by the text of a summary. */

export type DoubtCause =
  | "check-threw"
  | "nothing-to-check"
  | "missing-data"
  | "log-unchecked"
  | "watch-refused"
  | "checker-budget"
  | "history-released"
  | "other-clients"
  | "store-failed"
  | "fault-unverified"
  | "no-failover"
  | "harness-failed"
  | "ended-early"
  | "near-quota"
  | "missing-right"
  | "missing-call"
  | "host-stall"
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
  /** The fault that could not be verified, if that is the doubt. */
  readonly fault?: string;
  readonly cause: DoubtCause;
  readonly text: string;
  /** The text to display in place of the stored one; see model/wording.ts. */
  readonly shown?: { readonly text?: string };
  readonly details?: readonly string[];
}

/** What each cause means and what the user can do about it, as Markdown for the guide to verdicts. */
export const DOUBTS: Readonly<Record<DoubtCause, { readonly meaning: string; readonly advice: string }>> = {
  "check-threw": {
    meaning: "A check threw an error or returned an invalid result, so it may have missed a violation.",
    advice: "Fix the plugin, or report the bug in faultline. Then run `faultline check reports/RUN`.",
  },
  "nothing-to-check": {
    meaning: "The run recorded nothing of the kind that a check examines.",
    advice: "Add load that exercises the check, or remove the check from the plan.",
  },
  "missing-data": {
    meaning: "A check lacked part of its input, such as a member's hash or the final read of a key.",
    advice: "The summary names what is missing. If a member did not respond, read its log.",
  },
  "log-unchecked": {
    meaning:
      "The members' logs were not searched in full: one could not be read or grew faster than it was searched, a pattern was too slow, or there were too many different failures.",
    advice:
      "The summary says which. Simplify a pattern of `failOnLog`, or make it match only the part of a line that stays the same. If a sanitizer has too many reports, fix or suppress some.",
  },
  "watch-refused": {
    meaning: "A member refused or cancelled a watch until the end, so the last events could not be checked.",
    advice: "The summary quotes the member's reason. Look at the user's permissions and the store's limits on watches.",
  },
  "checker-budget": {
    meaning: "The search for a valid order of the operations ended with neither an order nor a counterexample.",
    advice: "Use more keys or fewer clients, so that fewer writes of unknown outcome overlap.",
  },
  "history-released": {
    meaning: "A run that was checked in epochs had released the records that would decide a later response.",
    advice: "Add watchers, or repeat the run at a length that is checked whole.",
  },
  "other-clients": {
    meaning:
      "Requests that the history does not contain, from other clients or from before it began, may explain what the store returned.",
    advice:
      "If the store was not empty, begin your history with a read of all its keys. If it has other clients, use keys that they do not write, or record their requests too.",
  },
  "store-failed": {
    meaning: "An application broke its rules in a run in which the store failed too.",
    advice: "Run the same plan on a store that passes it.",
  },
  "fault-unverified": {
    meaning: "A fault was not injected or had no visible effect, so surviving it proves nothing.",
    advice:
      "If the fault never began, make the load longer or check its trigger. If its site was not reached, add the load or fault that leads there. Otherwise make the fault longer, or move it away from other faults.",
  },
  "no-failover": {
    meaning:
      "A target file promises to survive a loss, but a suite's entry `failover` checked too few requests after one. The run alone passes, and says how much it checked.",
    advice:
      "Look at the entry's `duration` and `set`. A fault must take the leader or a process that the store may lose away for longer than the recovery time, under a load whose errors count.",
  },
  "harness-failed": {
    meaning: "faultline, its runtime or a plugin failed during the run, or the run was killed.",
    advice: "Remove the cause that the summary names, and run again.",
  },
  "ended-early": {
    meaning: "The run ended before its plan did, at a limit of its history or because of `stopEarly`.",
    advice: "The summary names the limit. Add `epochs: {}` and regular compaction to the plan, or lower the load.",
  },
  "near-quota": {
    meaning: "The load was ended, because it could have filled the quota of an external cluster.",
    advice: "Use smaller values, a lower rate or a shorter run, or make room in the cluster as the summary says.",
  },
  "missing-right": {
    meaning: "The user of an external cluster lacks a right that one of the plan's checks needs.",
    advice: "Pass a `--user` who has that right, or remove the check from the plan's `checks`.",
  },
  "missing-call": {
    meaning: "The store does not implement a call that one of the plan's checks needs.",
    advice:
      "In etcd and etcd-ts, that is a defect. For another store, list the call under `lacks` in its target file, and remove the check from the plan's `checks`.",
  },
  "host-stall": {
    meaning: "The store or an application was late while the host stalled.",
    advice:
      "Run again. If it recurs, try a lower rate and a longer run, or a runner with dedicated cores and a faster disk.",
  },
  "unknown-timing": {
    meaning: "A running cluster took longer to replace its leader than etcd's default election timeout allows.",
    advice: "State the cluster's election timeout as `availability.electionTimeout` in its target file, and run again.",
  },
  "generator-behind": {
    meaning: "The load generator could not send the planned load.",
    advice: "Lower the rate, or give faultline more cores.",
  },
  unresponsive: {
    meaning: "Most requests failed, but the errors do not prove a liveness failure.",
    advice: "Suspect the store: read its errors in the report, and run for longer without faults.",
  },
  "preload-failed": {
    meaning: "The data set could not be written to every member, so no phase ran.",
    advice: "The summary has the last error. If the store is full, raise its quota or preload less.",
  },
  unsettled: {
    meaning: "The run ended while a fault was still active or members were still catching up.",
    advice: "Heal the faults earlier, or lower the load.",
  },
  "too-few-samples": {
    meaning: "A metric was not measured, or not precisely enough to compare it with its limit.",
    advice:
      "Collect more samples, with a longer run, a higher rate or, for a series, more `--budget`. If the metric is a percentile, a lower one needs fewer.",
  },
  "lower-bound": {
    meaning:
      "A metric may be worse than measured: a side's outage lasted until the heal, watch events never arrived, or the slowest list, keepalive or handover was cut short.",
    advice:
      "For an outage, hold the fault for longer than the limit. For a watch latency, leave out what cancels watches, such as compactions. Otherwise, lengthen the phase.",
  },
  "too-few-runs": {
    meaning: "A series has too few conclusive runs for its conclusion.",
    advice: "Deal with the causes of any inconclusive runs. If there were none, raise the budget.",
  },
  "not-comparable": {
    meaning: "There is no baseline, or the results to combine come from different builds, plans, loads or hosts.",
    advice:
      "If a suite had no baseline yet, keep its reports folder and run it again. If its previous build cannot run a plan, remove `comparePrevious` from that entry. Otherwise, repeat the runs under the same conditions.",
  },
  "previous-failed": {
    meaning:
      "The previous build failed on its own, so a suite could neither compare its target with it nor upgrade from it.",
    advice: "Pass another build to `--against`, or give the entry a plan that the previous build passes.",
  },
  "bug-undetected": {
    meaning: "A build that is known to be broken did not show the expected failure, so a pass would prove nothing.",
    advice: "Allow more runs, or use a plan that provokes the bug more often.",
  },
  "no-result": {
    meaning: "A planned check, run, row or shard gave no result.",
    advice: "Look for an earlier error or an exhausted budget, and run the missing part.",
  },
  "partial-suite": {
    meaning: "Only chosen entries of a suite were run.",
    advice: "Run the suite without `--only` for its verdict.",
  },
  "mostly-skipped": {
    meaning: "Most entries of a suite test what the target does not have, so they were skipped.",
    advice: "Write a suite of plans that suit the store. `--list` shows which entries do.",
  },
  unrecorded: {
    meaning: "The result was stored by an earlier release, and its text does not tell the cause.",
    advice: "Run `faultline check reports/RUN`, or run again.",
  },
};

/** Replaces the advice of `too-few-samples` if the samples would have come from /metrics. */
export const NO_METRICS_ADVICE =
  "The metric is read from each member's `/metrics`, which k3s and RKE2, for example, do not serve on the client port. Make the store serve it, or remove the threshold.";

export const DOUBT_CAUSES: readonly DoubtCause[] = Object.keys(DOUBTS) as DoubtCause[];
