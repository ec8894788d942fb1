/** What the read-modes benchmark has made of a user's plan, as data and in words. */
import { formatCount, formatPercent, plural } from "../../model/format.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass, readClasses } from "../../model/operations.ts";
import type { Phase } from "../../model/plan.ts";
import { FLOOR_PERCENTS, type Floor, hasDeletes, type Mix, percentOf } from "./mix.ts";
import type { Workload } from "./workload.ts";

/** Stored in read-modes.json, so its names are fixed. */
export interface PlanUse {
  readonly name: string;
  /** The phase whose load is sent. Null if no phase sends requests. */
  readonly phase: string | null;
  readonly differences: readonly Difference[];
}

export type Part = "phase" | "operation" | "workload" | "application" | "fault" | "threshold" | "check" | "setting";

export type Difference =
  | { readonly kind: "left-out"; readonly part: Part; readonly names: readonly string[] }
  /** `planned` is the plan's mix, in percent and split between the read modes. */
  | { readonly kind: "mix"; readonly planned: Mix; readonly raised: readonly Floor[] }
  | { readonly kind: "no-mix" | "via" | "preload" }
  | { readonly kind: "loop"; readonly planned: Phase["loop"] }
  /** Classes of reads that are sent, but have no serializable form to be compared with. */
  | { readonly kind: "unmeasured"; readonly names: readonly OperationClass[] }
  | { readonly kind: "watchers" | "members"; readonly planned: number }
  | { readonly kind: "leader"; readonly site: string }
  | { readonly kind: "round-trips"; readonly rttsMs: readonly number[] }
  | { readonly kind: "added-checks"; readonly names: readonly string[] };

const LIST = new Intl.ListFormat("en-GB");

/** One sentence for each difference. */
export function differenceTexts({ differences }: PlanUse): readonly string[] {
  return differences.map(differenceText);
}

function differenceText(difference: Difference): string {
  switch (difference.kind) {
    case "left-out":
      return leftOutText(difference.part, difference.names);
    case "mix": {
      const floors = difference.raised.map((floor) => `${floor} to ${FLOOR_PERCENTS[floor]} %`);
      const deletes = difference.raised.includes("writes") && hasDeletes(difference.planned);
      const rule = deletes ? " Deletes do not count towards that share, because they create no keys." : "";
      return `Raised the ${floors.join(" and the ")}, the least that the benchmark needs. The plan has ${mixText(difference.planned)}.${rule}`;
    }
    case "no-mix":
      return "Used the benchmark's own mix and rate, because no phase of the plan sends requests.";
    case "loop":
      return `Replaced the plan's ${loopText(difference.planned)}.`;
    case "via":
      return "Sent the requests to all members, and not only to those that the phase's via names.";
    case "unmeasured":
      return `Counted the operation ${LIST.format(difference.names)} only as load, because it has no serializable form.`;
    case "watchers":
      return `Counted the measured watcher among the plan's ${formatCount(difference.planned)} on each member, instead of adding it.`;
    case "members":
      return `Changed the cluster size, which is ${plural(difference.planned, "member")} in the plan.`;
    case "preload":
      return "Created all keys before the load, which the plan does not ask for.";
    case "leader":
      return `Placed the leader in ${difference.site}, because the plan has no topology.leader.`;
    case "round-trips":
      return `Assumed round trips of ${LIST.format(difference.rttsMs.map(String))} ms between the members, because the plan has no topology.`;
    case "added-checks":
      return `Added ${namedText("check", difference.names)}, which the plan does not list.`;
  }
}

function leftOutText(part: Part, names: readonly string[]): string {
  const reasons: Record<Part, string> = {
    phase: "the load comes from one phase",
    operation: "the load comes from one phase",
    workload: "only the mix and the watchers are load",
    application: "only the mix and the watchers are load",
    fault: "the benchmark injects its own partitions",
    threshold: "the benchmark has its own phases and faults",
    check: "the benchmark does not exercise that",
    setting: "that does not apply to the benchmark's runs",
  };
  return `Left out ${namedText(part, names)} (${reasons[part]}).`;
}

function namedText(noun: string, names: readonly string[]): string {
  return `the ${noun}${names.length > 1 ? "s" : ""} ${LIST.format(names)}`;
}

function loopText(loop: Phase["loop"]): string {
  if (loop.kind === "closed")
    return `closed loop of ${plural(loop.concurrency, "request")} in flight with a fixed rate`;
  const from = formatCount(loop.ratePerSecond);
  if (loop.to === undefined) return `${from} requests/s with the rate of --rate`;
  return `ramp from ${from} to ${formatCount(loop.to)} requests/s with a fixed rate`;
}

/** For example "55 % gets, 40 % lists of 50 keys, 5 % puts". The two modes of a read count together. */
export function mixText(mix: Mix, keysPerList?: number): string {
  const bound = hasDeletes(mix) ? "up to " : "";
  const lists = keysPerList === undefined ? "lists" : `lists of ${bound}${plural(keysPerList, "key")}`;
  const others = OPERATION_CLASSES.filter((name) => OPERATIONS[name].read === null);
  const groups: readonly (readonly [string, readonly OperationClass[]])[] = [
    ["gets", readClasses("get")],
    [lists, readClasses("range")],
    ...others.map((name) => [`${name}s`, [name]] as const),
  ];
  return groups
    .filter(([, classes]) => percentOf(mix, classes) > 0)
    .map(([name, classes]) => `${formatPercent(percentOf(mix, classes) / 100)} ${name}`)
    .join(", ");
}

/** Says where the load comes from, and what the benchmark always does with it. */
export function planLoadText(
  { name, phase }: PlanUse,
  load: Pick<Workload, "mix" | "keysPerList" | "watchersPerMember">,
): string {
  const source = phase === null ? "is the benchmark's own" : `comes from the phase "${phase}" of the plan "${name}"`;
  const watchers = `${plural(load.watchersPerMember, "watcher")} on each member`;
  return `The load ${source}: ${mixText(load.mix, load.keysPerList)}, and ${watchers}. Each kind of read is split equally between the two modes, and watches are measured on one extra watcher of all keys on each member.`;
}
