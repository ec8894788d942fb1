/** Which plans have the intervals that span their measured open-loop phases. */
import { OPEN_LOOP } from "../model/metric.ts";
import type { Plan } from "../model/plan.ts";
import { slugOf } from "./intervals.ts";

type Schedule = Pick<Plan, "phases" | "faults">;

/** Whether `name` can stand for open-loop time. A measured phase or a fault of that name keeps it for itself. */
export function hasBuiltInInterval(name: string, { phases, faults }: Schedule): boolean {
  const measured = phases.filter((phase) => phase.measured);
  const taken = [...measured.map((phase) => slugOf(phase.name)), ...faults.map((fault) => fault.name)];
  return !taken.includes(name) && measured.some(({ loop }) => loop.kind === "open");
}

export function hasOpenLoopInterval(plan: Schedule): boolean {
  return hasBuiltInInterval(OPEN_LOOP, plan);
}

/** Whether a metric or a threshold names `open-loop`, and a phase or a fault of the plan has taken that name. */
export function namesOwnOpenLoop(text: string, plan: Schedule): boolean {
  return text.includes(`.${OPEN_LOOP}.`) && !hasOpenLoopInterval(plan);
}

/** Leaves out the thresholds on a phase or a fault `open-loop` that `part` lacks, which would change their meaning. */
export function thresholdsForPart(texts: readonly string[], plan: Schedule, part: Schedule): readonly string[] {
  return hasOpenLoopInterval(part) ? texts.filter((text) => !namesOwnOpenLoop(text, plan)) : texts;
}
