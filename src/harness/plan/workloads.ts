import type { z } from "zod";
import type { Plan } from "../model/plan.ts";
import type { ValidationError } from "./text.ts";

/** How a plan asks for one kind of load beside its operations: all that a plan's reader knows of it. */
export interface WorkloadSpec<Settings = unknown> {
  /** Its key in a plan. */
  readonly name: string;
  /** One sentence for docs, schema and editors. */
  readonly description: string;
  /**
   * Of an object. What it reads from a `duration` gets a name that ends in Ms, so that a run's plan can be written as people write it.
   */
  readonly settings: z.ZodType<Settings>;
  /** What the settings alone do not show: what does not go with the rest of the plan. */
  validate?(settings: Settings, plan: Plan): readonly ValidationError[];
}

/** What a plan asks of this kind; null: nothing. */
export function settingsOf<Settings>(
  plan: Readonly<Record<string, unknown>>,
  { name }: WorkloadSpec<Settings>,
): Settings | null {
  return (plan[name] as Settings | null | undefined) ?? null;
}

/** A key for each kind. */
export function workloadFields(kinds: readonly WorkloadSpec[]): Readonly<Record<string, z.ZodType>> {
  return Object.fromEntries(
    kinds.map(({ name, description: about, settings }) => [name, settings.nullable().default(null).describe(about)]),
  );
}

/** What one kind alone does not show. */
export function workloadErrors(plan: Plan, kinds: readonly WorkloadSpec[]): readonly ValidationError[] {
  return kinds.flatMap((kind) => {
    const settings = settingsOf(plan, kind);
    return settings === null ? [] : (kind.validate?.(settings, plan) ?? []);
  });
}
