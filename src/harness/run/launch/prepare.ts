/** Resolves everything needed to launch a plan's cluster, including the member settings that its faults require. */
import { makeLogins } from "../../cluster/credentials.ts";
import { hasProxies } from "../../model/proxies.ts";
import type { LoadedPlan } from "../plan-file.ts";
import {
  diskNeeds,
  memberFlags,
  otherTargets,
  restoresBackup,
  spareCount,
  usesFailpoints,
  usesInstruments,
} from "./extra-targets.ts";
import { findRuntime } from "./find-runtime.ts";
import type { Runtime, RuntimeOptions } from "./model.ts";
import { refuseImpossible } from "./possible.ts";

/** The flags with which a member serves CPU profiles. */
const PROFILE_FLAGS = { "--enable-pprof": true } as const;

export interface PlanRuntimeOptions
  extends LoadedPlan,
    Pick<RuntimeOptions, "target" | "port" | "keep" | "environment" | "log" | "signal" | "measuresSyncs"> {
  /** The parent of the run folders. Leftovers of killed runs in it are cleaned up first. */
  readonly reportsDir: string;
  /** Makes the members serve CPU profiles. Default: false. */
  readonly profile?: boolean | undefined;
  /** Supplies the runtime where the members' places exist already, as in a run's pods. */
  readonly findRuntime?: typeof findRuntime | undefined;
}

/**
 * Resolves the runtime of a plan that `refuseImpossible` has accepted, without launching anything. Rejects with
 * `RunError` if the builds that it finds or this host rule out one of the faults, and with the errors of `findRuntime`.
 */
export async function runtimeOfPlan(options: PlanRuntimeOptions): Promise<Runtime> {
  const wanted = runtimeOptionsOf(options);
  const runtime = await (options.findRuntime ?? findRuntime)(wanted, options.reportsDir);
  refuseImpossible({ ...options, found: runtime.builds, withoutLoad: true });
  if (options.plan.apps === undefined) return runtime;
  // Imported lazily, because most plans have no applications.
  const { withApps } = await import("../../apps/run/launch.ts");
  return await withApps(runtime, options.plan, wanted);
}

/** What the plan asks of its runtime. */
export function runtimeOptionsOf(options: PlanRuntimeOptions): RuntimeOptions {
  const { plan, registry, target, keep, environment, log, signal, profile = false } = options;
  const { users = 0 } = plan.clients;
  return {
    ...plan,
    hasProxies: hasProxies(plan),
    registry,
    target,
    others: otherTargets(plan, registry),
    flags: { ...memberFlags(plan, registry), ...(profile && PROFILE_FLAGS) },
    profile,
    disks: diskNeeds(plan, registry),
    failpoints: usesFailpoints(plan, registry),
    instruments: usesInstruments(plan, registry),
    restoresBackup: restoresBackup(plan, registry),
    spares: spareCount(plan, registry),
    logins: users > 0 ? makeLogins(users) : undefined,
    port: options.port,
    keep,
    measuresSyncs: options.measuresSyncs,
    environment,
    log,
    signal,
  };
}
