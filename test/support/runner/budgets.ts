/**
 * The CPU time that each tier of tests may take in .ci/run, and the report that compares a run with it. A tier over its
 * budget only draws a warning, because the time also depends on the machine.
 */
import type { Tier } from "../tiers.ts";
import type { FileTime } from "./times.ts";

/**
 * In seconds, on the machine that docs/internals/contributing.md names. Each is about a tenth above its tier's time.
 * Before you raise one, make the tier's expensive files cheaper, or leave some of their cases to the night.
 */
export const CPU_BUDGETS: Readonly<Partial<Record<Tier, number>>> = {
  unit: 140,
  smoke: 10,
  thorough: 290,
  integration: 640,
  e2e: 1000,
  gate: 220,
  docker: 40,
  package: 100,
};

const LISTED_FILES = 3;

export interface TierTimes {
  readonly tier: Tier;
  readonly files: readonly FileTime[];
}

const seconds = (value: number): string => `${value.toFixed()} s`;
const totalOf = (files: readonly FileTime[]): number =>
  Math.round(files.reduce((sum, file) => sum + file.cpuSeconds, 0));

function row(tier: string, total: string, budget: string, files: string): string {
  return `${tier.padEnd(12)}${total.padStart(8)}${budget.padStart(8)}  ${files}`.trimEnd();
}

function rowsOf({ tier, files }: TierTimes): readonly string[] {
  const [first = "", ...others] = files
    .toSorted((one, other) => other.cpuSeconds - one.cpuSeconds)
    .slice(0, LISTED_FILES)
    .map(({ path, cpuSeconds }) => `${seconds(cpuSeconds).padStart(5)}  ${path}`);
  const budget = CPU_BUDGETS[tier];
  return [
    row(tier, seconds(totalOf(files)), budget === undefined ? "none" : seconds(budget), first),
    ...others.map((file) => row("", "", "", file)),
  ];
}

function warningsOf({ tier, files }: TierTimes): readonly string[] {
  const excess = totalOf(files) - (CPU_BUDGETS[tier] ?? Number.POSITIVE_INFINITY);
  if (excess <= 0) return [];
  return [`warning: the tier ${tier} exceeds its budget of CPU time by ${seconds(excess)}`];
}

/** The lines of the report. None if no tier has run. */
export function budgetReport(tiers: readonly TierTimes[]): readonly string[] {
  if (tiers.length === 0) return [];
  const head = row("tier", "CPU time", "budget", "most expensive files");
  return [head, ...tiers.flatMap(rowsOf), ...tiers.flatMap(warningsOf)];
}
