/** Finds the `--set` options with which a plan that was written for etcd runs on a store that refuses it. */
import { shellWord } from "../../base/shell-word.ts";
import { knownMetrics } from "../metrics/known.ts";
import { measureOf } from "../metrics/measures.ts";
import { parseThreshold, readThresholds } from "../metrics/thresholds.ts";
import { EXIT } from "../model/exit.ts";
import { withNames } from "../model/fault-names.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../model/operations.ts";
import { isFileTarget, type Phase, type Plan, type PlannedFault, roleOf } from "../model/plan.ts";
import { offers } from "../model/store-traits.ts";
import { workloadKey } from "../model/workload-keys.ts";
import { checkErrors, idleChecks } from "../plan/checks.ts";
import { faultErrors } from "../plan/faults.ts";
import { withTarget } from "../plan/overrides.ts";
import { whyNotOnRoles } from "../plan/roles.ts";
import { settingTexts } from "../plan/settings.ts";
import { readTarget } from "../plan/target.ts";
import { settingsOf } from "../plan/workloads.ts";
import type { Registry } from "../registry.ts";
import { exitCodeOfError } from "./error.ts";
import { kindOf } from "./launch/extra-targets.ts";
import { refusalOf, whyImpossible, whyOutsideProfile } from "./launch/possible.ts";
import { requirementsOf } from "./launch/requirements.ts";
import { type LoadedPlan, loadPlanFile, type PlanFileOptions } from "./plan-file.ts";

/** What kube-apiserver sends in place of each type of request. */
const KUBERNETES_CLASSES = { get: "get-linearizable", put: "update", delete: "remove" } as const;

/**
 * Like `loadPlanFile`, but if other settings would make the overriding target accept a plan that it refuses, rejects
 * with that refusal and a further line that gives them. A plan from a pipe needs `options.text`.
 */
export async function loadPlanOrAdvise(argument: string, options: PlanFileOptions): Promise<LoadedPlan> {
  const throwWithRemedy = async (refusal: Error): Promise<void> => {
    const remedy = await findRemedy(argument, options);
    if (remedy === null) return;
    refusal.message += `\n${remedy}`;
    throw refusal;
  };
  const loaded = await loadPlanFile(argument, options).catch(async (error: Error) => {
    if (exitCodeOfError(error) === EXIT.usage) await throwWithRemedy(error);
    throw error;
  });
  const refusal = refusalOf(loaded);
  if (refusal !== null) await throwWithRemedy(refusal);
  return loaded;
}

/** Null if the target is not the problem, or the settings do not solve it. They are tried by loading the plan. */
async function findRemedy(argument: string, options: PlanFileOptions): Promise<string | null> {
  const { target: given, set = [] } = options;
  if (given == null) return null;
  // The file of thresholds may be a pipe, which has been read.
  const common = { ...options, thresholdFile: undefined };
  try {
    const { plan, registry } = await loadPlanFile(argument, { ...common, target: "ts", thresholds: [] });
    if (whyImpossible({ plan, registry }) !== null) return null;
    const target = typeof given === "string" ? readTarget(given, registry.targets, "--target") : given;
    const { settings, omitted } = new Adaptation(withTarget(plan, target, registry), registry);
    if (whyImpossible(await loadPlanFile(argument, { ...common, set: [...set, ...settings] })) !== null) return null;
    const without = omitted.length === 0 ? "" : ` without ${new Intl.ListFormat("en-GB").format(omitted)}`;
    return `To run it on this target${without}, add:\n  ${settings.map((text) => `--set ${shellWord(text)}`).join(" ")}`;
  } catch (error) {
    if (exitCodeOfError(error) === EXIT.usage) return null;
    throw error;
  }
}

/** The changes that fit a plan to the profile and the roles of its target. */
class Adaptation {
  /** Values of `--set`, which must be applied in this order. */
  readonly settings: string[] = [];
  /** What the plan no longer tests. */
  readonly omitted: string[] = [];
  readonly #original: Plan;
  readonly #registry: Registry;
  #plan: Plan;

  constructor(plan: Plan, registry: Registry) {
    this.#original = plan;
    this.#plan = plan;
    this.#registry = registry;
    if (whyOutsideProfile({ plan, registry }) !== null) this.#fitLoad();
    this.#fitFaults();
    // A role without a leader is no member of etcd, and would not start with etcd's flags.
    const isEtcd = roleOf(plan.target)?.hasLeader !== false;
    if (!isEtcd && Object.keys(plan.flags ?? {}).length > 0) this.#set("flags", null);
    this.#fitThresholds(isEtcd);
  }

  #set(path: string, value: unknown): void {
    this.settings.push(...settingTexts({ [path]: value }));
  }

  #fitLoad(): void {
    const registry = this.#registry;
    const { target } = this.#plan;
    this.#plan = { ...this.#plan, phases: this.#plan.phases.map((phase) => this.#fitMix(phase)) };
    for (const kind of registry.workloads) {
      const settings = settingsOf(this.#plan, kind);
      if (settings === null || offers(target, requirementsOf(kind, settings))) continue;
      const narrowed = offers(target, kind.requires ?? []) ? (kind.narrowedTo?.(settings, target) ?? null) : null;
      if (narrowed !== null) {
        this.#plan = { ...this.#plan, [workloadKey(kind.name)]: { ...(settings as object), ...narrowed } };
        for (const [key, value] of Object.entries(narrowed)) this.#set(`${kind.name}.${key}`, value);
        this.omitted.push(`a part of the workload ${kind.name}`);
        continue;
      }
      this.#plan = { ...this.#plan, [workloadKey(kind.name)]: null };
      this.#set(kind.name, null);
      this.omitted.push(`the workload ${kind.name}`);
    }
    if (checkErrors(this.#plan, registry).length + idleChecks(this.#plan, registry).length > 0)
      this.#set("checks", null);
  }

  #fitMix(phase: Phase): Phase {
    const sent = OPERATION_CLASSES.filter((name) => (phase.mix[name] ?? 0) > 0);
    const isOffered = (name: OperationClass): boolean => offers(this.#plan.target, OPERATIONS[name].requires);
    if (sent.every(isOffered)) return phase;
    const mix: Partial<Record<OperationClass, number>> = {};
    for (const name of sent) {
      const offered = isOffered(name) ? name : KUBERNETES_CLASSES[OPERATIONS[name].request];
      mix[offered] = (mix[offered] ?? 0) + (phase.mix[name] ?? 0);
    }
    this.#set(`phases.${phase.name}.mix`, mix);
    return { ...phase, mix };
  }

  /** Faults are addressed by index, because a generated name changes with the settings. */
  #fitFaults(): void {
    const kept: PlannedFault[] = [];
    const removed: string[] = [];
    for (const [index, planned] of this.#plan.faults.entries()) {
      const path = `faults.${index}`;
      const fitted = this.#variantsOf(planned).find((variant) => this.#allows([...kept, variant]));
      if (fitted === undefined) {
        removed.push(path);
        this.omitted.push(`the fault ${planned.name}`);
        continue;
      }
      if (fitted.role !== planned.role) this.#set(`${path}.role`, fitted.role);
      if (fitted.fault !== planned.fault) this.#set(`${path}.${fitted.fault.kind}.member`, fitted.fault["member"]);
      kept.push({ ...fitted, name: this.#nameAfterChange(planned, fitted) });
    }
    // A removal shifts the indexes after it.
    for (const path of removed.toReversed()) this.#set(path, null);
    this.#plan = { ...this.#plan, faults: kept };
  }

  #nameAfterChange(before: PlannedFault, after: PlannedFault): string {
    const [old, changed] = [before, after].flatMap((fault) => withNames([{ ...fault, name: undefined }], []));
    return changed !== undefined && before.name === old?.name ? changed.name : before.name;
  }

  /** The fault as it is, on the etcd members behind the serving role, and on the first member. */
  #variantsOf(planned: PlannedFault): readonly PlannedFault[] {
    const { target } = this.#plan;
    const { fault } = planned;
    const roles = isFileTarget(target) ? target.roles.filter(({ hasLeader }) => hasLeader) : [];
    const variants = [planned, ...roles.map(({ name }) => ({ ...planned, role: name }))];
    const { thresholds } = readThresholds(this.#original);
    // A growth is fitted between restarts, and the first member may be the only one.
    const hidesGrowth =
      kindOf(fault.kind, this.#registry)?.pauses !== true &&
      thresholds.some(({ figure }) => measureOf(figure)?.isGrowth);
    if (fault["member"] === undefined || hidesGrowth) return variants;
    return [...variants, { ...planned, fault: { ...fault, member: "n1" } }];
  }

  #allows(faults: readonly PlannedFault[]): boolean {
    const plan = { ...this.#plan, faults };
    const kinds = this.#registry.faults;
    return faultErrors(plan, kinds).length === 0 && whyNotOnRoles(plan, kinds) === null;
  }

  #fitThresholds(isEtcd: boolean): void {
    const known = knownMetrics(this.#plan);
    const { target, thresholds = [] } = this.#plan;
    const hasEtcdRole = !isFileTarget(target) || target.roles.some(({ hasLeader }) => hasLeader);
    const kept = thresholds.filter((text) => {
      const threshold = parseThreshold(text, known);
      const measure = typeof threshold === "string" ? undefined : measureOf(threshold.figure);
      if (measure === undefined) return false;
      if (measure.isEtcdGauge) return hasEtcdRole;
      return isEtcd || !measure.subjects.includes("cluster");
    });
    if (kept.length === thresholds.length) return;
    this.#set("thresholds", kept);
    this.omitted.push("the thresholds that it cannot measure");
  }
}
