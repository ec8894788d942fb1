/** Resolves everything needed to launch a plan's cluster, including the member settings that its faults require. */

import { assert } from "../../../base/assert.ts";
import { makeLogins } from "../../cluster/credentials.ts";
import { isExternal, isFileTarget } from "../../model/plan.ts";
import { hasProxies } from "../../model/proxies.ts";
import { type SecurityFeature, securityOf } from "../../model/security.ts";
import { describeTarget, findProgram } from "../../targets/resolve.ts";
import { TargetError } from "../../targets/target.ts";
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
import { redirectsPeers, requirePrivateNetwork } from "./private-network.ts";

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
  /** Default: the features that the plan asks for. */
  readonly security?: readonly SecurityFeature[] | undefined;
  /** No fault will touch a link, so a target that needs a private network for its proxies gets none. Default: false. */
  readonly sparesLinks?: boolean;
}

export interface BuildOptions extends Omit<PlanRuntimeOptions, "target" | "keep"> {
  /** Whether the command also runs plans that it draws or shrinks from this one. Default: false. */
  readonly derivesPlans?: boolean;
}

/**
 * Resolves the runtime of a plan that `refuseImpossible` has accepted, without launching anything. Rejects with
 * `RunError` if the builds that it finds or this host rule out one of the faults, or if the plan needs a private
 * network that this process is not in, and with the errors of `findRuntime`.
 */
export async function runtimeOfPlan(options: PlanRuntimeOptions): Promise<Runtime> {
  if (options.sparesLinks !== true) requirePrivateNetwork(options);
  return await resolveRuntime(options);
}

/** Builds all that the plan's runs will need, while it can still be downloaded. Rejects as `runtimeOfPlan` does. */
export async function buildAhead(options: BuildOptions): Promise<void> {
  const { plan, registry, derivesPlans = false } = options;
  const { target } = plan;
  assert(!isExternal(target), "only a target that is launched is built");
  await resolveRuntime({ ...options, target, keep: false });
  if (!derivesPlans || isFileTarget(target)) return;
  const { stock } = describeTarget(target, registry.targets);
  for (const one of stock === undefined ? [target] : [target, stock])
    await findProgram(one, registry.targets, { ...options, restoresBackup: true }).catch((error: unknown) => {
      // Few plans need the stock build or the restore tool, and their runs report what is missing.
      if (!(error instanceof TargetError)) throw error;
    });
}

async function resolveRuntime(options: PlanRuntimeOptions): Promise<Runtime> {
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
    hasProxies: hasProxies(plan) && !(options.sparesLinks === true && redirectsPeers(plan)),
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
    security: options.security ?? securityOf(plan),
    port: options.port,
    keep,
    measuresSyncs: options.measuresSyncs,
    environment,
    log,
    signal,
  };
}
