/** Tells a cluster that is still recovering from one that stays slow, by continuing the load while it is slow. */
import type { Clock } from "../../../env/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { LoadDriver } from "../../load/driver.ts";
import { broadestSlowdowns, type HealthyPeriod, healthyPeriodOf, recentSlowdowns } from "../../metrics/degradation.ts";
import { readThresholds } from "../../metrics/thresholds.ts";
import type { LatencyAfterFaults } from "../../model/account.ts";
import { DEGRADATION_METRIC } from "../../model/metric.ts";
import type { Plan } from "../../model/plan.ts";
import type { Journal } from "../journal.ts";

/** Long enough for a queue to build up in a cluster that no longer keeps up with the load. */
const CHECK_EVERY_MS = 1000;

export interface DegradationContext {
  readonly plan: Plan;
  readonly journal: Journal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** How long the load may continue. */
  readonly recoveryMs: number;
  readonly isTrial?: boolean;
  /** The period before the first fault, if the recorder has released it. */
  readonly healthyPeriod?: (() => HealthyPeriod | null | undefined) | undefined;
}

/**
 * Finds the slowdowns on `members` that outlast the recovery time. Resolves with null if that cannot be measured: if
 * there was no fault, one is still active, or too few requests came before or after the faults.
 */
export async function measureDegradation(
  { plan, journal, clock, signal, recoveryMs, isTrial = false, healthyPeriod }: DegradationContext,
  driver: Pick<LoadDriver, "recorder" | "continueLoad">,
  members: readonly string[],
): Promise<LatencyAfterFaults | null> {
  const injections = journal.events.filter(({ kind }) => kind === "fault-injected");
  const heals = journal.events.filter(({ kind }) => kind === "fault-healed");
  const faultNs = injections[0]?.atNs;
  const healedNs = heals.at(-1)?.atNs;
  if (faultNs === undefined || healedNs === undefined || heals.length < injections.length) return null;
  const isRequired = readThresholds(plan).thresholds.some(({ figure }) => figure === DEGRADATION_METRIC);
  // A trial only asks whether the plan fails, which a warning does not change.
  if (isTrial && !isRequired) return null;
  const healthy = healthyPeriod?.() ?? healthyPeriodOf(driver.recorder.operations, faultNs, plan);
  if (healthy === null) return null;

  let checked = recentSlowdowns(driver.recorder.operations, healedNs, members, healthy);
  const slowdowns = (): LatencyAfterFaults["slowdowns"] =>
    [...checked.values()].filter((slowdown) => slowdown !== null);
  const unchecked = isRequired ? [...healthy.mediansNs.keys()].filter((name) => !checked.has(name)) : [];
  const earlier = slowdowns();
  const doubted = [...earlier.map(({ subject }) => subject), ...unchecked];
  const isComplete = (): boolean => checked.size > 0 && doubted.every((subject) => checked.has(subject));
  const startNs = journal.nowNs();
  if (doubted.length > 0) {
    journal.note(`continuing the load, unmeasured, for up to ${recoveryMs / 1000} s until its latency is as before`);
    await driver.continueLoad({ ...healthy.phase, durationMs: recoveryMs }, async (operations) => {
      const hasRecovered = (): boolean => {
        checked = recentSlowdowns(operations, startNs, members, healthy);
        return slowdowns().length === 0 && isComplete();
      };
      await pollUntil(hasRecovered, { clock, intervalMs: CHECK_EVERY_MS, timeoutMs: recoveryMs, signal });
      // A store can be too slow to yield enough samples. Its earlier slowdown stands unless the few contradict it.
      const sparse = recentSlowdowns(operations, startNs, members, healthy, 1);
      const standing = broadestSlowdowns(earlier, members, healthy).filter(
        ({ subject }) => sparse.get(subject) !== null,
      );
      checked = new Map([...standing.map((slowdown) => [slowdown.subject, slowdown] as const), ...checked]);
    });
  }
  if (slowdowns().length === 0 && !isComplete()) return null;
  return {
    continuedNs: doubted.length > 0 ? journal.nowNs() - startNs : 0,
    slowdowns: broadestSlowdowns(slowdowns(), members, healthy),
  };
}
