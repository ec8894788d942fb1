/** Finds what the read-modes benchmark leaves out of a user's plan, or changes in it. */
import { routesByRole } from "../../load/clients.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../../model/operations.ts";
import type { KeySpace, Phase, Plan } from "../../model/plan.ts";
import { settingsOf } from "../../plan/workloads.ts";
import { askedChecks } from "../../run/left-out.ts";
import type { LoadedPlan } from "../../run/plan-file.ts";
import { splitMix, withFloors } from "./mix.ts";
import type { BenchmarkConfig } from "./options.ts";
import type { Difference, Part, PlanUse } from "./plan-use.ts";
import { loadPhaseOf, type Workload } from "./workload.ts";

/** Compares the plan with the benchmark's `config`, and with the plans of its `runs`. */
export function planUseOf(whole: LoadedPlan, config: BenchmarkConfig, runs: readonly LoadedPlan[]): PlanUse {
  const { plan, hasDefaultChecks = false } = whole;
  const phase = loadPhaseOf(plan);
  const checks = [...new Set(runs.flatMap((run) => run.plan.checks))];
  const added = hasDefaultChecks ? [] : checks.filter((name) => !plan.checks.includes(name));
  const differences: readonly Difference[] = [
    ...leftOut(whole, phase, config, checks),
    ...loadDifferences(phase, config.workload),
    ...clusterDifferences(plan, config),
    ...(added.length === 0 ? [] : [{ kind: "added-checks", names: added } as const]),
  ];
  return { name: plan.name, phase: phase?.name ?? null, differences };
}

function leftOut(
  whole: LoadedPlan,
  phase: Phase | undefined,
  { workload, members }: BenchmarkConfig,
  checks: readonly string[],
): readonly Difference[] {
  const { plan, registry } = whole;
  const namesOf = (all: readonly { readonly name: string }[]): readonly string[] => all.map(({ name }) => name);
  const isMeasured = (name: OperationClass): boolean =>
    plan.phases.some(({ measured, mix }) => measured && (mix[name] ?? 0) > 0);
  const isUnused: Readonly<Record<string, boolean>> = {
    topology: plan.topology !== undefined && members.every((size) => size === 1),
    epochs: plan.epochs !== undefined,
    stopEarly: (plan.stopEarly ?? []).length > 0,
  };
  const parts: Record<Part, readonly string[]> = {
    phase: namesOf(plan.phases.filter((other) => other !== phase)),
    operation: OPERATION_CLASSES.filter((name) => isMeasured(name) && !(name in workload.mix)),
    workload: namesOf(registry.workloads.filter((kind) => settingsOf(plan, kind) !== null)),
    application: namesOf(plan.apps ?? []),
    fault: namesOf(plan.faults),
    threshold: (plan.thresholds ?? []).map((text) => text.trim()),
    check: askedChecks(whole).filter((name) => !checks.includes(name)),
    setting: Object.keys(isUnused).filter((name) => isUnused[name]),
  };
  return Object.entries(parts).flatMap(([part, names]) =>
    names.length === 0 ? [] : { kind: "left-out", part: part as Part, names },
  );
}

function loadDifferences(phase: Phase | undefined, workload: Workload): readonly Difference[] {
  if (phase === undefined) return [{ kind: "no-mix" }];
  const { loop } = phase;
  const planned = splitMix(phase.mix);
  const { raised } = withFloors(planned);
  const isSameLoop =
    loop.kind === "open" &&
    [loop.ratePerSecond, loop.to ?? loop.ratePerSecond].every((rate) => rate === workload.ratePerSecond);
  const names = OPERATION_CLASSES.filter(
    (name) => name in planned && OPERATIONS[name].request === "get" && OPERATIONS[name].read === null,
  );
  const differences: readonly (Difference | false)[] = [
    raised.length > 0 && { kind: "mix", planned, raised },
    !isSameLoop && { kind: "loop", planned: loop },
    routesByRole(phase) && { kind: "via" },
    names.length > 0 && { kind: "unmeasured", names },
  ];
  return differences.filter((one) => one !== false);
}

function clusterDifferences(plan: Plan, { workload, members, delaysMs }: BenchmarkConfig): readonly Difference[] {
  const hasLinks = members.some((size) => size > 1);
  const site = plan.topology?.leader === undefined ? workload.topology?.leader : undefined;
  const { watchersPerMember } = plan.clients;
  const differences: readonly (Difference | false)[] = [
    members.some((size) => size !== plan.members) && { kind: "members", planned: plan.members },
    hasLinks &&
      plan.topology === undefined &&
      delaysMs.some((ms) => ms > 0) && { kind: "round-trips", rttsMs: delaysMs.map((ms) => 2 * ms) },
    hasLinks && site !== undefined && { kind: "leader", site },
    plan.keys.preload === undefined && (workload.settings["keys"] as KeySpace).preload === true && { kind: "preload" },
    workload.watchersPerMember < watchersPerMember && { kind: "watchers", planned: watchersPerMember },
  ];
  return differences.filter((one) => one !== false);
}
