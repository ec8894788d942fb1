/** The plan of `up --plan FILE -- COMMAND`: a plan's cluster and faults, with the command as its only load. */
import { groupDurationMs, phaseGroups } from "../model/alternation.ts";
import { PlanError } from "../plan/error.ts";
import { planText } from "../plan/plan.ts";
import { settingTexts } from "../plan/settings.ts";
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

/** As without a command, the plan's load, users, checks and thresholds are left out. Rejects with `PlanError`. */
export async function commandPlan(
  { plan, registry }: LoadedPlan,
  { command, delayMs, timeoutMs }: CommandOptions,
): Promise<LoadedPlan> {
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
  return await loadPlanText(planText(plan, registry), `plan ${plan.name}`, ".", { registry, trust: true, set });
}
