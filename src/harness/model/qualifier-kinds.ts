/**
 * The table of qualifiers: how each kind is worded, and what it does to a threshold in one run and over several. A new
 * reason to doubt a value needs its name in qualifiers.ts, a row here, and the code that detects it.
 */
import { cpuLimitText } from "./cores.ts";
import { CUT_SHORT_ADVICE, type DoubtCause, KILLED } from "./doubts.ts";
import { formatDuration, plural } from "./format.ts";
import type { OfKind, Qualified, Qualifier } from "./qualifiers.ts";

interface Row {
  /** The clause that follows the value. Absent if the result's own `reason` or `summary` says it, with more facts. */
  readonly text?: string;
  /** For the line of caveats: what it means for the result, and the clause that follows "because". */
  readonly effect?: string;
  readonly because?: string;
  /** The cause of doubt of a result that it leaves undecided, and what replaces the general advice of that cause. */
  readonly cause?: DoubtCause;
  readonly advice?: string;
  /** Which results of a threshold it leaves undecided. `upper-pass` is a met upper limit. Default: none. */
  readonly voids?: "upper-pass" | "all-but-miss" | "all";
  /**
   * `blocks`: the run may have been the worst, so other runs cannot pass in its place. `excuses`: its miss is no
   * failure unless the other runs miss the limit too. Default: a run counts if it has decided the threshold.
   */
  readonly overRuns?: "blocks" | "excuses";
  /** What is displayed in place of a warning that has it. */
  readonly shownAs?: "caveat" | "remark";
}

export const SLOWED = "The store may be faster than measured";
const BEFORE_FAULTS = "A threshold covers only the time before the first fault";
const NO_METRICS_ADVICE =
  "The metric is read from each member's `/metrics`, which k3s and RKE2, for example, do not serve on the client port. Make the store serve it, or remove the threshold.";
const BOUND = { cause: "lower-bound", voids: "upper-pass", overRuns: "blocks" } as const;

const ROWS: { readonly [Kind in Qualifier["kind"]]: Row | ((facts: OfKind<Kind>) => Row) } = {
  "lower-bound": { ...BOUND, text: "a lower bound", effect: "A value is only a lower bound", advice: CUT_SHORT_ADVICE },
  "unended-outage": {
    ...BOUND,
    advice:
      "Make the fault last longer than the threshold's limit, and the load outlast the fault. If those members cannot serve during the fault, as an isolated one cannot, set the threshold on the other side, or limit the time after the heal with `request.run.recovery`.",
  },
  "unreported-member": { ...BOUND, advice: NO_METRICS_ADVICE },
  "idle-gap": {
    ...BOUND,
    cause: "too-few-samples",
    advice: "Send such requests more often, with a higher `--rate` or more of the `mix`, or raise the limit.",
  },
  "unseen-calls": {
    cause: "lower-bound",
    voids: "all-but-miss",
    advice:
      "Name an interval in which every instance was connected to members with a leader, or limit `call-outage` to more than the unseen time. To fail a run in which calls go missing, set a lower limit on `call-rate`.",
  },
  "hidden-calls": {
    cause: "lower-bound",
    voids: "all",
    advice:
      "Make every instance use gRPC, or JSON over HTTP/1.1, at the endpoints that it is given. Otherwise, remove this threshold.",
  },
  "no-metrics": { cause: "too-few-samples", advice: NO_METRICS_ADVICE },
  // It has no cause of its own, because it only excuses a miss, and the waiver that does so states the cause.
  "only-in-stalls": { overRuns: "excuses" },
  "cpu-limit": (limit) => ({
    ...slowed(`the run reached ${cpuLimitText(limit)}`, `${cpuLimitText(limit)} throttled the run`),
    advice: `Raise ${limit.isHidden ? "the CPU limit of the task or cgroup that contains this container" : cpuLimitText(limit)}, or send less load.`,
    overRuns: "excuses",
  }),
  "host-stall": ({ isMostOfInterval }) => ({
    ...slowed("the host stalled", "its interval also had a stall of the host, which need not be the cause"),
    ...(isMostOfInterval && { text: "stalls of the host affected most of its interval" }),
    cause: "host-stall",
  }),
  "generator-late": slowed(
    "the load generator was late",
    "the load generator's scheduling delay may be 10 % or more of it",
  ),
  "generator-saturated": ({ phase, busyPercent }) => ({
    ...slowed("the load generator was saturated", "a lower bound, because the load generator was saturated"),
    ...(phase !== undefined && {
      text: `${phase}: the load generator was the bottleneck (${busyPercent} % busy); the cluster may be faster than measured`,
    }),
  }),
  "generator-lacked-cpu": slowed(
    "the load generator waited for a core",
    "a lower bound, because the load generator waited for a core",
  ),
  "all-cores": slowed("the run used all cores", "the run used all cores, so requests waited for one"),
  "warming-up": ({ interval, cpuRatio }) => ({
    ...slowed("the members were warming up", "the members were still warming up"),
    ...(cpuRatio !== undefined && {
      text: `${interval} was still warming up: a request took ${cpuRatio.toFixed(1)} times as much CPU in its first half as in its second`,
    }),
  }),
  "before-faults": ({ coveredNs, phaseNs, instead }) => ({
    text: `it covers only the first ${formatDuration(coveredNs)} of its phase's ${formatDuration(phaseNs)}, up to the first fault: for more, use ${instead}`,
    effect: BEFORE_FAULTS,
  }),
  "unlike-leaders": {
    text: "the builds did unlike work, because their leaders were in different sites or only one changed its leader",
    effect: "The builds did not do the same work",
    because: "the leaders differed",
  },
  profiled: {
    ...caveat(SLOWED, "the members were profiled"),
    text: "the members ran under a CPU profiler, which adds to their CPU time and latency",
  },
  "in-memory": ({ filesystem }) => ({
    ...caveat("A disk would be slower", "the data was in memory"),
    text: `the data is in memory (${filesystem}): syncs cost nothing, so metrics are not comparable with runs on a disk`,
  }),
  "sync-unmeasured": ({ container, error }) => ({ text: `cannot measure sync latency in ${container}: ${error}` }),
  "too-few-nodes": ({ members, nodes }) => ({
    text: `the ${members} members had only ${plural(nodes, "node")}, so some shared CPUs and disks`,
  }),
  killed: { text: `${KILLED}: the metrics end with its stored history, and requests in flight count as errors` },
  "host-speed": caveat("The metrics may be distorted", "the host's speed changed"),
  "shared-node": caveat("Some timings do not affect the verdict", "other work shared their node"),
  "limited-by-harness": caveat("The store may sustain more", "the load generator or the proxy was saturated"),
  "limited-by-host": { ...caveat("The store may sustain more", "the host stalled"), cause: "host-stall" },
  "limited-by-cpu": caveat(SLOWED, "the run reached the host's CPU limit"),
  "steps-disagree": caveat("The capacity is imprecise", "the steps disagree"),
  "unconfirmed-capacity": caveat("The capacity is imprecise", "--budget was too short to confirm it"),
  remark: { shownAs: "remark" },
  legacy: ({ text, of }) => ({ text, ...(of === "before-faults" && { effect: BEFORE_FAULTS }) }),
};

export const QUALIFIER_KINDS: readonly string[] = Object.keys(ROWS);

function slowed(because: string, text: string): Row {
  return { text, effect: SLOWED, because };
}

function caveat(effect: string, because: string): Row {
  return { effect, because, shownAs: "caveat" };
}

/** The row of a qualifier's kind, worded with its facts. */
export function rowOf(qualifier: Qualifier): Row {
  const row = ROWS[qualifier.kind] as Row | ((facts: Qualifier) => Row);
  return typeof row === "function" ? row(qualifier) : row;
}

/** Whether any qualifier of the value has this rule in its row. */
export function hasRule<Rule extends keyof Row>({ qualifiers = [] }: Qualified, rule: Rule, is: Row[Rule]): boolean {
  return qualifiers.some((one) => rowOf(one)[rule] === is);
}

export function qualifierTexts(qualifiers: readonly Qualifier[] = []): readonly string[] {
  return qualifiers.flatMap((one) => rowOf(one).text ?? []);
}

/** A sentence about a value, followed by what qualifies that value. */
export function qualifiedText(text: string, qualifiers?: readonly Qualifier[]): string {
  return [text, ...new Set(qualifierTexts(qualifiers))].join("; ");
}
