/**
 * Decides whether a plan is possible with its target, runtime and proxy. Everything that validates, runs, draws or
 * shrinks a plan asks here, so that none of them accepts what another refuses.
 */

import type { ClusterBuilds } from "../../cluster/cluster.ts";
import { type DiskFaultType, whyNotInContainers, whyNotInPods, whyUnsupported } from "../../cluster/disk-faults.ts";
import { whyNotOffered } from "../../faults/catalogue.ts";
import type { FaultKind } from "../../faults/fault.ts";
import { whyNoChain } from "../../faults/members/upgrades.ts";
import { NEWEST_ETCD } from "../../model/newest-etcd.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";
import {
  type Fault,
  type FileTarget,
  isDeclaredDisposable,
  isExternal,
  isFileTarget,
  type LaunchedTarget,
  type Plan,
  roleOf,
} from "../../model/plan.ts";
import { firstMissing, offers, traitsOf } from "../../model/store-traits.ts";
import { checkErrors } from "../../plan/checks.ts";
import { PlanError } from "../../plan/error.ts";
import { whyInvalidOnTarget, whyMisplaced } from "../../plan/overrides.ts";
import { whyNotOnRoles } from "../../plan/roles.ts";
import { formatTarget } from "../../plan/target.ts";
import { descriptionOf } from "../../targets/file/kind.ts";
import { uses } from "../../targets/file/parse.ts";
import { whyRolesDiffer } from "../../targets/file/upgrade.ts";
import { describeTarget } from "../../targets/resolve.ts";
import type { ServerBuild } from "../../targets/target.ts";
import { RunError } from "../error.ts";
import { whyTooLong } from "../history-size.ts";
import type { LoadedPlan } from "../plan-file.ts";
import { kindOf, otherTargets } from "./extra-targets.ts";
import { networkNeedOf, whyNotInPrivateNetwork } from "./private-network.ts";
import { loadParts } from "./requirements.ts";
import { whyEndpointsInsecure, whyNotSecured } from "./security.ts";

export const FILES_UPGRADE_AS_PROCESSES = "target files are upgraded only with --runtime process";

/** A plan, and how it is to be used. */
interface PlanUse extends LoadedPlan {
  /**
   * The builds, once their programs or images have been found. They add their versions, and what this host's disks
   * allow. Without them, the answer is the same on every machine.
   */
  readonly found?: ClusterBuilds;
  /** Whether the members must serve CPU profiles. Default: false. */
  readonly profile?: boolean | undefined;
  /** Only the cluster and its faults matter, as for `faultline up`, which sends no load. */
  readonly withoutLoad?: true;
}

/**
 * Returns why the plan can never run, in one line, or null if nothing rules it out. It starts and contacts nothing.
 * Throws `TargetError` if a target file has changed since the plan was loaded.
 */
export function whyImpossible(use: PlanUse): string | null {
  return refusalOf(use)?.message ?? null;
}

/** Throws the reason of `whyImpossible` as a `PlanError` or `RunError`. */
export function refuseImpossible(use: PlanUse): void {
  const refusal = refusalOf(use);
  if (refusal !== null) throw refusal;
}

/** The error that `refuseImpossible` throws, or null. Programs and scripts rely on its class and exit code. */
export function refusalOf(use: PlanUse): PlanError | RunError | null {
  const { plan } = use;
  const { target } = plan;
  const invalid = whyMisplaced(plan) ?? whyNotOnExternal(use) ?? whyEndpointsInsecure(plan);
  if (invalid !== null) return new PlanError(invalid);
  const unfitLoad = use.withoutLoad ? null : (whyOutsideProfile(use) ?? whyTooLong(plan, use.registry));
  if (unfitLoad !== null) return new RunError(unfitLoad, "usage");
  if (isExternal(target)) return refusalOfRules(use);
  const targets = [target, ...otherTargets(plan, use.registry).values()];
  const unsupported =
    whyNotOnRoles(plan, use.registry.faults) ??
    whyNoFault(target, use) ??
    firstReason(targets.slice(1), (other) => whyNoUpgradeTo(other, use)) ??
    firstReason(targets, (launched) => whyNoCapability(launched, use) ?? whyNotSecured(launched, use));
  if (unsupported !== null) return new RunError(unsupported, "usage");
  const need = networkNeedOf([use]);
  const conflict = need === null ? null : whyNotInPrivateNetwork(plan, need);
  if (conflict !== null) return new RunError(conflict, "usage");
  const unavailable = whyNotInRuntime(plan) ?? firstReason(targets, (launched) => whyNoImage(launched, use));
  return unavailable === null ? refusalOfRules(use) : new RunError(unavailable, "environment");
}

/** A comparison or a bisection gives a plan another target after it has been loaded. */
function refusalOfRules({ plan, registry, withoutLoad }: PlanUse): PlanError | null {
  const reason = withoutLoad ? null : whyInvalidOnTarget(plan, registry);
  return reason === null ? null : new PlanError(`plan ${plan.name}: ${reason}`);
}

/** What the load and the checks need that the store's profile excludes, or that it lacks. Faults declare their own. */
export function whyOutsideProfile({ plan, registry }: LoadedPlan): string | null {
  const { target } = plan;
  const { profile, lacks = [] } = traitsOf(target);
  if (profile === "etcd" && lacks.length === 0) return null;
  const missing = loadParts(plan, registry).map(({ name, requires }) => ({
    name,
    need: firstMissing(target, requires),
  }));
  const checks = checkErrors(plan, registry).map(({ path }) => `the check ${plan.checks[path[1] as number]}`);
  const excluded = missing.filter(({ need }) => need === "etcd-api").map(({ name }) => name);
  if (profile !== "etcd" && excluded.length + checks.length > 0) {
    const offered = OPERATION_CLASSES.filter((name) => offers(target, OPERATIONS[name].requires));
    return `plan ${plan.name} uses ${[...excluded, ...checks].join(", ")}, which the target's profile ${profile} does not offer; use the operations ${offered.join(", ")}, or try the plan objects`;
  }
  const lacked = [...missing.flatMap(({ name, need }) => (need === null ? [] : `${name} (${need})`)), ...checks];
  return lacked.length === 0 ? null : `plan ${plan.name} uses what the target lacks: ${lacked.join(", ")}`;
}

/** Whether an external cluster may be disturbed at all is a matter of consent, which `accessOf` decides. */
function whyNotOnExternal({ plan, registry }: LoadedPlan): string | null {
  if (!isDeclaredDisposable(plan.target)) return null;
  if ((plan.clients.users ?? 0) > 0) return "clients.users needs a cluster that faultline launches; log in with --user";
  const unoffered = firstReason(plan.faults, ({ name, fault }) => {
    const kind = kindOf(fault.kind, registry);
    const reason = kind === undefined ? null : whyNotOffered(kind, fault, plan.target);
    return reason === null ? null : `fault ${name}: ${reason}`;
  });
  return whyNotOnRoles(plan, registry.faults) ?? unoffered;
}

/** What an upgrade between two target files needs. The fault itself refuses a file together with another target. */
function whyNoUpgradeTo(other: LaunchedTarget, use: PlanUse): string | null {
  const { plan } = use;
  if (!isFileTarget(plan.target) || !isFileTarget(other)) return null;
  const reason =
    plan.runtime === "process"
      ? (whyRolesDiffer(plan.target, other) ??
        (use.withoutLoad ? null : whyOutsideProfile({ ...use, plan: { ...plan, target: other, checks: [] } })))
      : FILES_UPGRADE_AS_PROCESSES;
  return reason === null ? null : `upgrade to ${other.source}: ${reason}`;
}

function whyNotInRuntime({ runtime, proxy, target, resources }: Plan): string | null {
  if (runtime === "kubernetes" && proxy === "toxiproxy")
    return "on Kubernetes only the embedded proxy is available: use --proxy embedded";
  if (runtime === "docker" && isFileTarget(target) && resources.dataMegabytes !== null)
    return "resources.dataMegabytes does not apply to a target file, whose data is in the run folder";
  return null;
}

function whyNoCapability(target: LaunchedTarget, { plan, registry, profile }: PlanUse): string | null {
  const name = formatTarget(target, registry.targets);
  const { capabilities, requireGivenImage } = describeTarget(target, registry.targets);
  if (requireGivenImage !== undefined && plan.runtime !== "docker")
    return `${name} is an image, which needs --runtime docker`;
  if (plan.peerTls === true && plan.runtime !== "process") return "peerTls: run this plan with --runtime process";
  if (plan.peerTls === true && !capabilities.includes("peer-tls")) return `peerTls: ${name} does not support it`;
  if (profile === true && !capabilities.includes("cpu-profiles"))
    return `--profile: ${name} does not serve CPU profiles`;
  return null;
}

function whyNoImage(target: LaunchedTarget, { plan, registry, found }: PlanUse): string | null {
  // A load pod is given the images that were found, and cannot read the target file that names them.
  if (plan.runtime === "process" || found !== undefined) return null;
  if (isFileTarget(target)) return whyNoRoleImages(target, plan);
  const name = formatTarget(target, registry.targets);
  const { image, hasLocalImage } = describeTarget(target, registry.targets);
  if (image === undefined) return `${name} has no container image: run it without --runtime ${plan.runtime}`;
  if (plan.runtime === "kubernetes" && hasLocalImage === true)
    return `${name} is a program on this machine, and pods need an image: use a release, such as etcd@${NEWEST_ETCD}, or a target file with an image`;
  return null;
}

function whyNoRoleImages(target: FileTarget, { runtime }: Plan): string | null {
  return firstReason(descriptionOf(target).roles, (role) => {
    if (role.image === undefined)
      return `${target.source}: role ${role.name} has no \`image\`: add one, or run it without --runtime ${runtime}`;
    if (runtime === "kubernetes" && uses(role, "dir"))
      return `role ${role.name} uses {dir}, which pods cannot read: put those files into its image`;
    return null;
  });
}

function whyNoFault(target: LaunchedTarget, use: PlanUse): string | null {
  const { plan, registry, found } = use;
  const { initial, others } = found ?? describeBuilds(target, use);
  const whyNoDiskFault = (type: DiskFaultType): string | null =>
    whyNotOnRuntimeDisks(plan, initial, type) ?? found?.whyNoDiskFault?.(type) ?? null;
  const refused = firstReason(plan.faults, ({ name, fault, role: roleName }) => {
    const kind = kindOf(fault.kind, registry);
    if (kind === undefined) return null;
    const role = roleOf(target, roleName);
    const builds = { initial: { ...initial, ...(role && { role }) }, others, whyNoDiskFault };
    const reason = kind.refuse?.(fault, builds) ?? whyNoSetup(kind, fault, plan);
    return reason === null ? null : `fault ${name}: ${reason}`;
  });
  return refused ?? whyNoChain(plan, { initial, others }, plan.isOfTest === true);
}

/** What is known of the builds before their programs have been found. */
export function describeBuilds(target: LaunchedTarget, { plan, registry }: LoadedPlan): ClusterBuilds {
  const others = [...otherTargets(plan, registry)];
  return {
    initial: describeTarget(target, registry.targets),
    others: new Map(others.map(([name, other]) => [name, describeTarget(other, registry.targets)])),
  };
}

/** Compares what the fault declares that it uses with what the runtime and the proxy have. */
function whyNoSetup(kind: FaultKind, fault: Fault, plan: Plan): string | null {
  if (plan.runtime !== "process" && kind.usesFailpoints?.(fault) === true)
    return "failpoints are served on 127.0.0.1 only: run this plan with --runtime process";
  if (plan.runtime !== "process" && kind.usesInstruments?.(fault) === true)
    return "faults on clocks and lock sites need --runtime process";
  if (plan.runtime === "kubernetes" && kind.restoresFrom !== undefined)
    return "a cluster in pods cannot be restored: use --runtime process or docker";
  if (plan.proxy !== "toxiproxy") return null;
  if (kind.usesEmbeddedProxy?.(fault) === true || kind.dropsPackets?.(fault) === true)
    return "Shopify's Toxiproxy cannot inject it: use --proxy embedded";
  const { megabytes, injectable } = kind.diskNeeds?.(fault) ?? {};
  if (usesVolumes(plan) && (megabytes !== undefined || injectable === true))
    return "disks are controlled from the proxy's container, and Shopify's image cannot do that: use --proxy embedded";
  return null;
}

function whyNotOnRuntimeDisks(plan: Plan, build: ServerBuild, type: DiskFaultType): string | null {
  if (plan.runtime === "kubernetes") return whyNotInPods(build, type);
  return usesVolumes(plan) ? whyNotInContainers(build, type) : whyUnsupported(build, type);
}

/** A target file's containers keep their data in the run folder instead, as processes do. */
export function usesVolumes({ runtime, target }: Plan): boolean {
  return runtime === "docker" && !isFileTarget(target);
}

function firstReason<Item>(items: readonly Item[], whyNot: (item: Item) => string | null): string | null {
  return items.map(whyNot).find((reason) => reason !== null) ?? null;
}
