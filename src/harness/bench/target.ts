/** The stores that a benchmark measures. */
import { isExternal } from "../model/plan.ts";
import { unlessInterrupted } from "../run/hooks.ts";
import type { Access } from "../run/launch/launch.ts";
import { refuseImpossible } from "../run/launch/possible.ts";
import { runtimeOfPlan } from "../run/launch/prepare.ts";
import type { LoadedPlan } from "../run/plan-file.ts";
import type { SeriesContext } from "../run/series/series.ts";

/** A plan that is bound to the target, and the credentials to reach it. */
export interface BenchTarget extends LoadedPlan {
  /** The target as the user wrote it, such as "etcd@3.7.3". */
  readonly name: string;
  readonly access: Access;
}

/** Finds or builds the local targets before the budget starts, so that a missing one is reported at once. */
export async function findTargets(
  plans: readonly LoadedPlan[],
  reportsDir: string,
  context: SeriesContext,
): Promise<void> {
  const { environment, progress, interruption } = context;
  const log = (text: string): void => progress.log(text);
  for (const { plan, registry } of plans) {
    const { target } = plan;
    refuseImpossible({ plan, registry, withoutLoad: true });
    if (isExternal(target) || plan.runtime === "kubernetes") continue;
    const options = { plan, registry, target, reportsDir, keep: false, environment, log, signal: interruption.signal };
    await unlessInterrupted(runtimeOfPlan(options), interruption, "the load started");
  }
}
