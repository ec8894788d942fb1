/** Collects what a plan's faults need from the cluster at launch, and has the target check the resulting flags. */

import { sum } from "../../../base/sum.ts";
import type { DiskNeeds } from "../../cluster/disk-faults.ts";
import type { FaultKind } from "../../faults/fault.ts";
import { SHORT_LOG_FLAGS } from "../../faults/members/behind.ts";
import { mergeDiskNeeds, mergeFlags } from "../../faults/members/requirements.ts";
import { type CommandFailure, runCommand } from "../../host/exec.ts";
import { isExternal, type LaunchedTarget, NEEDS_SNAPSHOT, type Plan } from "../../model/plan.ts";
import { type EffectiveSettings, effectiveSettings } from "../../plan/effective-settings.ts";
import { readLaunchedTarget } from "../../plan/target.ts";
import type { Registry } from "../../registry.ts";
import { formatFlags } from "../../targets/command-line.ts";
import { refusedFlag } from "../../targets/crash-signature.ts";
import { describeTarget } from "../../targets/resolve.ts";
import type { MemberFlags } from "../../targets/target.ts";
import { RunError } from "../error.ts";

export const FLAG_CHECK_TIMEOUT_MS = 20_000;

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

/** The members' settings, including the flags that the plan's faults need. */
export function launchedSettings(plan: Plan, registry: Registry): EffectiveSettings {
  return effectiveSettings(plan, memberFlags(plan, registry));
}

/** The disk setup that the plan's faults need. */
export function diskNeeds({ faults }: Plan, registry: Registry): DiskNeeds {
  return mergeDiskNeeds(faults.map(({ fault }) => kindOf(fault.kind, registry)?.diskNeeds?.(fault) ?? {}));
}

/**
 * The number of spare members: all that faults add for good, and the most that any one fault borrows, since membership
 * faults run one at a time.
 */
export function spareCount(plan: Plan, registry: Registry): number {
  const { faults } = plan;
  const added = sum(faults.map(({ fault }) => kindOf(fault.kind, registry)?.addsMembers?.(fault, plan) ?? 0));
  return added + Math.max(0, ...faults.map(({ fault }) => kindOf(fault.kind, registry)?.spares?.(fault) ?? 0));
}

/** Whether one of the plan's faults needs the members' failpoints. */
export function usesFailpoints({ faults }: Plan, registry: Registry): boolean {
  return faults.some(({ fault }) => kindOf(fault.kind, registry)?.usesFailpoints?.(fault) === true);
}

/** Whether one of the plan's faults controls the members' clocks or lock sites. */
export function usesInstruments({ faults }: Plan, registry: Registry): boolean {
  return faults.some(({ fault }) => kindOf(fault.kind, registry)?.usesInstruments?.(fault) === true);
}

export function restoresBackup({ faults }: Plan, registry: Registry): boolean {
  return faults.some(({ fault }) => kindOf(fault.kind, registry)?.restoresFrom?.(fault) === "backup");
}

/** Rejects with `RunError` for a plan whose target can tell without a cluster that it lacks one of the flags. */
export async function refuseFlags(
  plans: readonly { readonly plan: Plan; readonly registry: Registry }[],
): Promise<void> {
  const checks = plans.flatMap(({ plan, registry }) => {
    if (isExternal(plan.target) || Object.keys(plan.flags ?? {}).length === 0) return [];
    const build = describeTarget(plan.target, registry.targets);
    const command = build.flagCheck;
    return command ? [{ name: plan.name, command, flags: formatFlags(build, memberFlags(plan, registry)) }] : [];
  });
  for (const same of Map.groupBy(checks, ({ command }) => command.join("\0")).values()) {
    const { command } = same[0] as (typeof same)[number];
    // One process checks the flags of all plans. Only if it refuses one does each plan need a process of its own.
    const together = [...new Set(same.flatMap(({ flags }) => flags))];
    if (same.length > 1 && (await refusalOf([...command, ...together])) === null) continue;
    for (const { name, flags } of same) {
      const refusal = await refusalOf([...command, ...flags]);
      if (refusal !== null) throw new RunError(`${name}: flags: ${refusal}`, "usage");
    }
  }
}

function refusalOf(flagCheck: readonly string[]): Promise<string | null> {
  const options = { environment: process.env, signal: new AbortController().signal, timeoutMs: FLAG_CHECK_TIMEOUT_MS };
  return runCommand(flagCheck, options).then(
    () => null,
    ({ stderr, message }: CommandFailure) => refusedFlag(stderr) ?? message,
  );
}

export function kindOf(name: string, registry: Registry): FaultKind | undefined {
  return registry.faults.find((kind) => kind.name === name);
}
