/** Collects what a plan's faults need from the cluster at launch, and refuses faults that the target cannot support. */

import type { ClusterBuilds } from "../../cluster/cluster.ts";
import type { DiskNeeds } from "../../cluster/disk-faults.ts";
import type { FaultKind } from "../../faults/fault.ts";
import { SHORT_LOG_FLAGS } from "../../faults/members/behind.ts";
import { mergeDiskNeeds, mergeFlags } from "../../faults/members/requirements.ts";
import { type CommandFailure, runCommand } from "../../host/exec.ts";
import { isExternal, type LaunchedTarget, NEEDS_SNAPSHOT, type Plan, roleOf } from "../../model/plan.ts";
import { whyNotOnRoles } from "../../plan/roles.ts";
import { formatTarget, readLaunchedTarget } from "../../plan/target.ts";
import type { Registry } from "../../registry.ts";
import { formatFlags } from "../../targets/command-line.ts";
import { refusedFlag } from "../../targets/crash-signature.ts";
import { describeTarget } from "../../targets/resolve.ts";
import type { MemberFlags } from "../../targets/target.ts";
import { RunError } from "../error.ts";

const FLAG_CHECK_TIMEOUT_MS = 20_000;

/** The targets that the plan's faults switch members to, keyed as the plan writes them. */
export function otherTargets({ faults }: Plan, registry: Registry): ReadonlyMap<string, LaunchedTarget> {
  const names = faults.flatMap(({ fault }) => kindOf(fault.kind, registry)?.programs?.(fault) ?? []);
  return new Map(names.map((name) => [name, readLaunchedTarget(name, registry.targets, "faults")]));
}

/** The plan's `flags` and those that its faults need. A fault's value overrides the plan's. */
export function memberFlags({ faults, flags = {}, peerTls }: Plan, registry: Registry): MemberFlags {
  const own = Object.entries(flags).map(([name, value]) => [`--${name}`, value] as const);
  const needed = mergeFlags([
    ...faults.map(({ fault }) => kindOf(fault.kind, registry)?.memberFlags?.(fault) ?? {}),
    faults.some(({ until }) => until === NEEDS_SNAPSHOT) ? SHORT_LOG_FLAGS : {},
  ]);
  return { ...Object.fromEntries(own), ...needed, ...(peerTls === true && { "--peer-auto-tls": true }) };
}

/** The disk setup that the plan's faults need. */
export function diskNeeds({ faults }: Plan, registry: Registry): DiskNeeds {
  return mergeDiskNeeds(faults.map(({ fault }) => kindOf(fault.kind, registry)?.diskNeeds?.(fault) ?? {}));
}

/**
 * The number of spare members. Membership faults run one at a time, so this is the maximum that any one of them needs.
 */
export function spareCount({ faults }: Plan, registry: Registry): number {
  return Math.max(0, ...faults.map(({ fault }) => kindOf(fault.kind, registry)?.spares?.(fault) ?? 0));
}

/** Whether one of the plan's faults needs the members' failpoints. */
export function usesFailpoints({ faults }: Plan, registry: Registry): boolean {
  return faults.some(({ fault }) => kindOf(fault.kind, registry)?.usesFailpoints?.(fault) === true);
}

/** Whether one of the plan's faults controls the members' clocks or lock sites. */
export function usesInstruments({ faults }: Plan, registry: Registry): boolean {
  return faults.some(({ fault }) => kindOf(fault.kind, registry)?.usesInstruments?.(fault) === true);
}

/** Throws `RunError` if the runtime or a build lacks the failpoints, instruments or peer TLS that the plan needs. */
export function refuseSetup(plan: Plan, registry: Registry, target: LaunchedTarget): void {
  if (plan.runtime !== "process" && usesFailpoints(plan, registry))
    throw new RunError("failpoints are served on 127.0.0.1 only: run this plan with --runtime process", "usage");
  if (plan.runtime !== "process" && usesInstruments(plan, registry))
    throw new RunError("faults on clocks and lock sites need --runtime process", "usage");
  if (plan.peerTls !== true) return;
  if (plan.runtime !== "process") throw new RunError("peerTls: run this plan with --runtime process", "usage");
  for (const one of [target, ...otherTargets(plan, registry).values()])
    if (!describeTarget(one, registry.targets).capabilities.includes("peer-tls"))
      throw new RunError(`peerTls: ${formatTarget(one, registry.targets)} does not support it`, "usage");
}

/** Applies `refuseBuilds` to what is known of the targets before anything is found or built. */
export function refuseTargets(plan: Plan, registry: Registry, target: LaunchedTarget): void {
  const others = new Map(
    [...otherTargets(plan, registry)].map(([name, one]) => [name, describeTarget(one, registry.targets)]),
  );
  refuseBuilds(plan, registry, { initial: describeTarget(target, registry.targets), others });
}

/** Rejects with `RunError` if the target can tell without a cluster that it lacks one of the plan's flags. */
export async function refuseFlags(plan: Plan, registry: Registry): Promise<void> {
  if (isExternal(plan.target) || Object.keys(plan.flags ?? {}).length === 0) return;
  const build = describeTarget(plan.target, registry.targets);
  if (build.flagCheck === undefined) return;
  const options = { environment: process.env, signal: new AbortController().signal, timeoutMs: FLAG_CHECK_TIMEOUT_MS };
  await runCommand([...build.flagCheck, ...formatFlags(build, memberFlags(plan, registry))], options).catch(
    ({ stderr, message }: CommandFailure) => {
      throw new RunError(`${plan.name}: flags: ${refusedFlag(stderr) ?? message}`, "usage");
    },
  );
}

/** Throws `RunError` if one of the plan's faults is impossible with these builds. */
export function refuseBuilds(plan: Plan, registry: Registry, builds: ClusterBuilds): void {
  const impossible = whyNotOnRoles(plan, registry.faults);
  if (impossible !== null) throw new RunError(impossible, "usage");
  for (const { name, fault, role: roleName } of plan.faults) {
    const role = roleOf(plan.target, roleName);
    const affected = role === undefined ? builds : { ...builds, initial: { ...builds.initial, role } };
    const reason = kindOf(fault.kind, registry)?.refuse?.(fault, affected) ?? null;
    if (reason !== null) throw new RunError(`fault ${name}: ${reason}`, "usage");
  }
}

/** Throws `RunError` unless every build that the plan runs can be profiled. */
export function refuseProfiling(plan: Plan, registry: Registry, target: LaunchedTarget): void {
  for (const one of [target, ...otherTargets(plan, registry).values()])
    if (!describeTarget(one, registry.targets).capabilities.includes("cpu-profiles"))
      throw new RunError(`--profile: ${formatTarget(one, registry.targets)} does not serve CPU profiles`, "usage");
}

function kindOf(name: string, registry: Registry): FaultKind | undefined {
  return registry.faults.find((kind) => kind.name === name);
}
