/** Finds everything that is needed to launch a plan's cluster, including what its faults need of the members. */
import { makeLogins } from "../cluster/credentials.ts";
import { diskNeeds, memberFlags, otherTargets, refuseBuilds, refuseTargets, spareCount } from "./extra-targets.ts";
import type { LoadedPlan } from "./plan-file.ts";
import { findRuntime, type Runtime, type RuntimeOptions } from "./runtime.ts";

export interface PlanRuntimeOptions
  extends LoadedPlan,
    Pick<RuntimeOptions, "target" | "keep" | "environment" | "say" | "signal"> {
  /** What killed runs have left in this folder is cleaned up first. */
  readonly reportsDir: string;
}

/** Creates nothing yet. Rejects with `RunError` if a fault is impossible on the target, and as `findRuntime` does. */
export async function runtimeOfPlan(options: PlanRuntimeOptions): Promise<Runtime> {
  const { plan, registry, target, keep, environment, say, signal } = options;
  refuseTargets(plan, registry, target);
  const { users = 0 } = plan.clients;
  const runtime = await findRuntime(
    {
      ...plan,
      // Only the embedded proxy reports what it held back, which is how network faults are verified.
      proxy: plan.proxy === "auto" && plan.faults.length > 0 ? "embedded" : plan.proxy,
      registry,
      target,
      others: otherTargets(plan, registry),
      flags: memberFlags(plan, registry),
      disks: diskNeeds(plan, registry),
      spares: spareCount(plan, registry),
      logins: users > 0 ? makeLogins(users) : undefined,
      keep,
      environment,
      say,
      signal,
    },
    options.reportsDir,
  );
  refuseBuilds(plan, registry, runtime.builds);
  return runtime;
}
