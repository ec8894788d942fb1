/** Applies a caller's overrides (target, seed, scale, thresholds) to a parsed plan, and validates the result. */

import { isDeepStrictEqual } from "node:util";
import { readThresholds } from "../metrics/thresholds.ts";
import {
  isDeclaredDisposable,
  isExternal,
  memberCount,
  type Plan,
  type ProxyChoice,
  type Runtime,
  roleOf,
  type Target,
} from "../model/plan.ts";
import { traitsOf } from "../model/store-traits.ts";
import { defaultChecks } from "./checks.ts";
import { PlanError } from "./error.ts";
import { UPGRADE_KIND, withUpgradeTargets } from "./faults.ts";
import { whyLogsUnread } from "./log-patterns.ts";
import { validatePlan } from "./plan.ts";
import { type PlanScale, scaled } from "./scale.ts";
import type { PlanKinds } from "./schema.ts";
import { readLaunchedTarget, readTarget } from "./target.ts";
import type { ValidationError } from "./text.ts";

/** A cluster on which no rule about the target rejects a plan. */
const ORDINARY_TARGET: Target = { kind: "ts" };
const ORDINARY_MEMBERS = 3;

/** Settings that override the plan's own. Null or absent keeps the plan's value. */
export interface PlanOverrides {
  /** The target to run against. A string is parsed as for `--target`, with the kinds that the plan was parsed with. */
  readonly target?: Target | string | null | undefined;
  readonly runtime?: Runtime | undefined;
  readonly proxy?: ProxyChoice | undefined;
  readonly seed?: number | null | undefined;
  /** The target that the plan's `upgrade` fault leads to, as written on the command line. */
  readonly upgradeTo?: string | undefined;
  readonly scale?: PlanScale | undefined;
  /** Thresholds to add to the plan's own. */
  readonly thresholds?: readonly string[] | undefined;
}

/** Returns the plan with `overrides` applied. `file` is only named in errors. Throws `PlanError`. */
export function withOverrides(plan: Plan, overrides: PlanOverrides, kinds: PlanKinds, file: string): Plan {
  const wanted = overrides.target ?? plan.target;
  const target = typeof wanted === "string" ? readTarget(wanted, kinds.targets, "faultline: --target") : wanted;
  if (overrides.upgradeTo !== undefined)
    readLaunchedTarget(overrides.upgradeTo, kinds.targets, "faultline: --upgrade-to");
  const runtime = overrides.runtime ?? plan.runtime;
  const proxy = overrides.proxy ?? plan.proxy;
  const misplaced = whyMisplaced({ ...plan, target, runtime });
  if (misplaced !== null) throw new PlanError(`${file}: ${misplaced}`);
  const faults = overrides.upgradeTo === undefined ? plan.faults : upgradingTo(overrides.upgradeTo, plan, file);
  const overridden = {
    ...withTarget(plan, target, kinds),
    faults,
    runtime,
    proxy,
    seed: overrides.seed ?? plan.seed,
  };
  const resized = overrides.scale === undefined ? overridden : withScale(overridden, overrides.scale, file);
  // Another target may lack a member that a threshold names, and a run evaluates only the thresholds that it can read.
  refuseInvalidThresholds(resized, `${file}, with overrides`);
  const errors = errorsOnTarget(resized, kinds);
  if (errors.length > 0)
    throw new PlanError(errors.map((error) => `${file}, with overrides: ${errorText(error)}`).join("\n"));
  return withThresholds(resized, overrides.thresholds ?? [], "--threshold");
}

/**
 * Why a plan that was valid is not on its present target, or null. Only the rules that depend on the target count,
 * because a command may derive a plan that no file could describe.
 */
export function whyInvalidOnTarget(plan: Plan, kinds: PlanKinds): string | null {
  const errors = errorsOnTarget(plan, kinds).map(errorText);
  if (errors.length === 0) return null;
  const ordinary = { ...plan, target: ORDINARY_TARGET, members: Math.max(plan.members, ORDINARY_MEMBERS) };
  const general = validatePlan(ordinary, kinds).map(errorText);
  return errors.find((error) => !general.includes(error)) ?? null;
}

/** Leaves out what is refused later, with a remedy: a check that the store cannot take, and faults without consent. */
function errorsOnTarget(plan: Plan, kinds: PlanKinds): readonly ValidationError[] {
  const takesFaults = !isExternal(plan.target) || isDeclaredDisposable(plan.target);
  // The errors of `members` are about the faults that need more.
  const refusedLater: readonly unknown[] = takesFaults ? ["checks"] : ["checks", "faults", "members"];
  return validatePlan(plan, kinds).filter(({ path }) => !refusedLater.includes(path[0]));
}

function errorText({ path, message }: ValidationError): string {
  return `${path.join(".")}: ${message}`;
}

/** The part of `whyImpossible` that already keeps a plan from loading: keys that its runtime or target cannot have. */
export function whyMisplaced(plan: Plan): string | null {
  const { apps, resources, runtime, target } = plan;
  const unread = whyLogsUnread(plan);
  if (unread !== null) return `${unread}; to run without it, add --set failOnLog=null`;
  if (apps !== undefined && (runtime === "kubernetes" || isExternal(target)))
    return "apps need a cluster that faultline launches with the runtime process or docker";
  const isLimited = Object.values(resources).some((limit) => limit !== null);
  if (isLimited && runtime === "process" && !isExternal(target))
    return "resources are container limits; run this plan with --runtime docker";
  return null;
}

/** Replaces the plan's target. Default checks are replaced by those that the new target's store allows. */
export function withTarget(plan: Plan, target: Target, kinds: PlanKinds): Plan {
  const members = isExternal(target) ? target.endpoints.length : memberCount(target, plan.members);
  const moved = { ...plan, target, members };
  return isDeepStrictEqual(plan.checks, defaultChecks(plan, kinds)) &&
    !isDeepStrictEqual(traitsOf(target), traitsOf(plan.target))
    ? { ...moved, checks: defaultChecks(moved, kinds) }
    : moved;
}

/** Adds thresholds to the plan's own. `source` is only named in errors. Throws `PlanError`. */
export function withThresholds(plan: Plan, thresholds: readonly string[], source: string): Plan {
  if (thresholds.length === 0) return plan;
  refuseInvalidThresholds({ ...plan, thresholds }, source);
  return { ...plan, thresholds: [...(plan.thresholds ?? []), ...thresholds] };
}

function refuseInvalidThresholds(plan: Plan, source: string): void {
  const { errors } = readThresholds(plan);
  if (errors.length > 0) throw new PlanError(errors.map(({ message }) => `${source}: ${message}`).join("\n"));
}

function upgradingTo(to: string, { faults }: Plan, file: string): Plan["faults"] {
  if (!faults.some(({ fault }) => fault.kind === UPGRADE_KIND))
    throw new PlanError(`${file}: --upgrade-to requires a plan with an upgrade fault`);
  return withUpgradeTargets(faults, () => to);
}

function withScale(plan: Plan, scale: PlanScale, file: string): Plan {
  if (scale.members !== undefined && isExternal(plan.target))
    throw new PlanError("--members applies only to clusters that faultline launches, not to endpoints");
  const { name, count = null } = roleOf(plan.target) ?? {};
  if (scale.members !== undefined && count !== null && count !== scale.members)
    throw new PlanError(`--members: the target file sets the count of ${name} to ${count}`);
  const resized = scaled(plan, scale);
  if (resized === null)
    throw new PlanError(`${file}: --rate and --duration apply to open-loop phases, and the plan has none`);
  return resized;
}
