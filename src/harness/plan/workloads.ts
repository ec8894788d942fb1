/** The plan's side of workloads: their keys in the schema, and their validation. */

import type { z } from "zod";
import type { Plan } from "../model/plan.ts";
import type { Ranges } from "./ranges.ts";
import type { ValidationError } from "./text.ts";

/** What the plan parser needs to know about a kind of workload. */
export interface WorkloadSpec<Settings = unknown> {
  /** The workload's top-level key in a plan. */
  readonly name: string;
  /** One sentence for docs, schema and editors. */
  readonly description: string;
  /**
   * An object schema. Its output is stored in plan.json and must parse back, so avoid `.transform`, except to rename a
   * `duration` setting to end in `Ms`.
   */
  readonly settings: z.ZodType<Settings>;
  /** How `faultline hunt` uses the workload. Default: with any settings that the schema allows. */
  readonly ranges?: Ranges<Settings>;
  /** Checks the settings against the rest of the plan. Error paths start at the plan's top level. */
  validate?(settings: Settings, plan: Plan): readonly ValidationError[];
  /** The names of checks that apply to a plan because it has this workload, whatever its phases send. */
  exercises?(settings: Settings): readonly string[];
}

/** The plan's settings for this workload, or null if it is off. */
export function settingsOf<Settings>(
  plan: Readonly<Record<string, unknown>>,
  { name }: WorkloadSpec<Settings>,
): Settings | null {
  return (plan[name] as Settings | null | undefined) ?? null;
}

/** The workloads' part of the plan schema: one optional key per kind. */
export function workloadFields(kinds: readonly WorkloadSpec[]): Readonly<Record<string, z.ZodType>> {
  return Object.fromEntries(
    kinds.map(({ name, description, settings }) => [name, settings.nullable().prefault(null).describe(description)]),
  );
}

/** Runs `validate` for each workload that the plan enables. */
export function workloadErrors(plan: Plan, kinds: readonly WorkloadSpec[]): readonly ValidationError[] {
  return kinds.flatMap((kind) => {
    const settings = settingsOf(plan, kind);
    return settings === null ? [] : (kind.validate?.(settings, plan) ?? []);
  });
}
