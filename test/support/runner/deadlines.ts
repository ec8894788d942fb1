/** How long a test file may run. A deadline catches hangs, not slowness, so it leaves room for a busy host. */
import type { Tier } from "../tiers.ts";
import { hasNightlyCases } from "./sources.ts";

/**
 * Each is below the limit of the tier's step in .ci/run, so that the step can still name the file and run the others.
 * The files of `kubernetes` run in one program, and share their deadline.
 */
const MINUTES: Readonly<Record<Tier, number>> = {
  unit: 5,
  smoke: 4,
  thorough: 10,
  integration: 15,
  e2e: 15,
  gate: 10,
  docker: 15,
  package: 8,
  kubernetes: 60,
};

/** More than the `timeout` options of any file's nightly cases add up to, and less than the limit of their step. */
const NIGHTLY_MINUTES = 35;

/** Node fires a timer with a longer delay at once. */
const DELAY_MAX_MS = 2 ** 31 - 1;

/** The deadline of a file that runs with these variables and options of Node, which decide how much work it does. */
export function deadlineMsOf(file: string, tier: Tier, env: NodeJS.ProcessEnv, nodeOptions: readonly string[]): number {
  if (nodeOptions.some((option) => option.startsWith("--inspect"))) return DELAY_MAX_MS;
  const usual = MINUTES[tier === "unit" && env["FAULTLINE_TEST_QUICK"] !== "1" ? "thorough" : tier];
  const runsNightlyCases = env["FAULTLINE_TEST_NIGHTLY"] !== "0" && hasNightlyCases(file);
  const seedFactor = Number(env["FAULTLINE_SEED"]?.split("x")[1]) || 1;
  return Math.min(Math.max(usual, runsNightlyCases ? NIGHTLY_MINUTES : 0) * seedFactor * 60_000, DELAY_MAX_MS);
}
