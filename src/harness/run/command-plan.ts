/** What `up --plan FILE` takes of a plan: its cluster and its faults, with any command after `--` as the only load. */
import { measureOf } from "../metrics/measures.ts";
import { readThresholds } from "../metrics/thresholds.ts";
import { groupDurationMs, phaseGroups } from "../model/alternation.ts";
import { droppedWarning } from "../model/fit.ts";
import { splitMetricName } from "../model/metric.ts";
import type { Evidence } from "../model/outcome.ts";
import type { Plan } from "../model/plan.ts";
import type { Threshold } from "../model/threshold.ts";
import { PlanError } from "../plan/error.ts";
import { planText } from "../plan/plan.ts";
import { settingTexts } from "../plan/settings.ts";
import { droppedChecks, droppedThresholds } from "./left-out.ts";
import { type LoadedPlan, loadPlanText } from "./plan-file.ts";

const APP = "app";
const START_PHASE = "app-start";

interface CommandOptions {
  readonly command: readonly string[];
  /** The time from the command's start to the plan's first phase. */
  readonly delayMs: number;
  /** How long the command may go on after the last phase. */
  readonly timeoutMs: number;
}

/**
 * As without a command, the plan's load and users are left out, and with them their checks and thresholds, which
 * `dropped` names. The other thresholds stay. Rejects with `PlanError`.
 */
export async function commandPlan(
  whole: LoadedPlan,
  { command, delayMs, timeoutMs }: CommandOptions,
): Promise<LoadedPlan & { readonly dropped: readonly Evidence[] }> {
  const { plan, registry } = whole;
  const [declared, ...others] = plan.apps ?? [];
  if (declared?.command !== undefined || others.length > 0)
    throw new PlanError(`plan ${plan.name} has applications of its own: use faultline run`);
  // The plan's faults may name the application. Its other keys, such as `env`, have had no consent.
  const { name = APP } = declared ?? {};
  const phases = phaseGroups(plan.phases).map((group) => ({
    name: group[0].name,
    duration: `${groupDurationMs(group)}ms`,
  }));
  const set = settingTexts({
    ...Object.fromEntries(registry.workloads.map(({ name }) => [name, null])),
    clients: null,
    checks: null,
    thresholds: null,
    description: `The faults of this plan, with ${command[0]?.slice(0, 200)} as the load.`,
    phases: [...(delayMs === 0 ? [] : [{ name: START_PHASE, duration: `${delayMs}ms` }]), ...phases],
    apps: [{ name, command, restart: "never", exits: [0], finishWithin: `${timeoutMs}ms` }],
  });
  // The user has consented to the plan, and has named the command.
  const loaded = await loadPlanText(planText(plan, registry), `plan ${plan.name}`, ".", { registry, trust: true, set });
  const thresholds = (plan.thresholds ?? [])
    .map((text) => text.trim())
    .filter((text) => isMeasurableAlone(text, loaded.plan));
  const dropped = [
    ...droppedThresholds(plan, thresholds, "they cannot be measured with the command as the only load"),
    ...droppedChecks(whole, loaded.plan.checks, "they examine faultline's own load, which up does not send"),
  ];
  return { ...loaded, plan: { ...loaded.plan, thresholds }, dropped };
}

/** The warnings about all that the plan asks to have checked, for `up` without a command. Throws `PlanError`. */
export function droppedWithoutCommand(whole: LoadedPlan): readonly Evidence[] {
  const { plan } = whole;
  if (plan.apps !== undefined)
    throw new PlanError(`plan ${plan.name} has applications: use faultline run, or add a command after --`);
  const reason = "without a command after --, up gives no verdict";
  return [
    ...droppedThresholds(plan, [], reason),
    ...droppedChecks(whole, [], reason),
    ...droppedWarning("failures on log patterns", plan.failOnLog ?? [], `a match is printed, but ${reason}`),
  ];
}

/** Whether a run of `plan`, in which faultline sends no requests, can decide the threshold. */
function isMeasurableAlone(text: string, plan: Plan): boolean {
  const { thresholds, errors } = readThresholds({ ...plan, thresholds: [text] });
  // A growth is fitted only over a constant load.
  const needsLoad = ({ figure }: Threshold): boolean =>
    splitMetricName(figure)?.what === "request" || measureOf(figure)?.isGrowth === true;
  return errors.length === 0 && !thresholds.some(needsLoad);
}
