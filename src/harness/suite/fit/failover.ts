/**
 * Makes the shipped plan `failover` test a target file's promise. A fault excuses every error for the recovery time, so
 * one that ends before then would pass a store that never fails over.
 */

import { readFileSync } from "node:fs";
import { assert } from "../../../base/assert.ts";
import { LEASES } from "../../load/kinds/leases/kind.ts";
import { EXIT } from "../../model/exit.ts";
import type { PlanChange } from "../../model/fit.ts";
import type { Evidence } from "../../model/outcome.ts";
import {
  isExternal,
  isFileTarget,
  type Plan,
  type PlannedFault,
  RECOVERY_ELECTIONS,
  roleOf,
} from "../../model/plan.ts";
import { effectiveSettings } from "../../plan/effective-settings.ts";
import { parsePlan } from "../../plan/plan.ts";
import { isSet, settingTexts } from "../../plan/settings.ts";
import { shippedFile } from "../../plan/shipped.ts";
import { settingsOf } from "../../plan/workloads.ts";
import { BUILT_IN } from "../../registry.ts";
import { redundantRoles } from "../../run/fit/fit.ts";
import { findPlan } from "../../run/plan-file.ts";
import type { Attempt } from "../attempt.ts";
import type { EntrySpec, FailoverDemand, PortableEntry } from "../entry.ts";

export interface Adjustment {
  /** Values of `--set`. */
  readonly settings: readonly string[];
  readonly changes: readonly PlanChange[];
}

/**
 * The kinds of evidence of a run that went as planned. Any other kind, such as a crash or a host stall, already
 * explains why no failover was checked.
 */
const COMPLETE_RUN: readonly Evidence["kind"][] = ["violation", "threshold", "known", "warning", "pass"];

/** Whether the entry runs the shipped plan. A user's plan of the same name does not count. */
export function runsShippedFailover({ part, argument }: EntrySpec): boolean {
  const file = shippedFile(argument);
  return (part === "plans" || part === "search") && file === failoverFile() && file === findPlan(argument);
}

/** What a run of the plan must show. Undefined unless its target file promises to survive the loss of a process. */
export function failoverDemandOf(plan: Plan): FailoverDemand | undefined {
  const roles = isFileTarget(plan.target) ? redundantRoles(plan) : [];
  if (roles.length === 0 || plan.faults.length === 0) return undefined;
  return { recoveryMs: recoveryMsOf(plan), acceptsFloor: isExternal(plan.target) };
}

/**
 * Lengthens each fault, the quiet end and the leases' TTL as far as `recoveryMs` exceeds the time that the plan was
 * written for. `plan` has the entry's settings and is fitted. Null if it is long enough.
 */
export function stretchTo(recoveryMs: number, plan: Plan, entry: EntrySpec): Adjustment | null {
  // A TTL has whole seconds.
  const extraMs = Math.ceil((recoveryMs - recoveryMsOf(shippedPlan())) / 1000) * 1000;
  if (extraMs <= 0) return null;

  // The plan limits the median latency under a fault, so a recovery that is in time must take less than half of it.
  const faultExtraMs = 2 * extraMs;
  const { faults, phases } = plan;
  const [[fault], [phase]] = [faults, phases];
  assert(fault !== undefined && phase !== undefined && phases.length === 1, "failover has one phase, with faults");
  const settings = faults.flatMap(({ atMs, durationMs }, index) => {
    const earlier = faults.filter((other) => other.atMs < atMs).length;
    const duration = `faults.${index}.duration=${seconds(durationMs + faultExtraMs)}`;
    return earlier === 0 ? [duration] : [`faults.${index}.at=${seconds(atMs + earlier * faultExtraMs)}`, duration];
  });
  const phaseMs = phase.durationMs + faults.length * faultExtraMs + extraMs;
  settings.push(`phases.${phase.name}.duration=${seconds(phaseMs)}`);
  const changes = [
    lengthened("each fault's", fault.durationMs, fault.durationMs + faultExtraMs, " to outlast the recovery time"),
    lengthened("the load's", phase.durationMs, phaseMs),
  ];

  const leases = settingsOf(plan, LEASES);
  if (leases !== null && !isSet(entry.set, "leases") && !isSet(entry.set, "leases.ttl")) {
    const ttlMs = leases.ttlSeconds * 1000;
    settings.push(`leases.ttl=${seconds(ttlMs + faultExtraMs)}`);
    changes.push(lengthened("the lease TTL of", ttlMs, ttlMs + faultExtraMs));
  }
  return { settings, changes };
}

/**
 * Appends a kill, and another quiet end, if no fault hits a role that may lose a process. The plan's faults hit the
 * serving role's leader wherever there is one, but the promise may be about the role behind it.
 */
export function promisedKill(plan: Plan): Adjustment | null {
  const { faults, phases, target } = plan;
  const roles = redundantRoles(plan);
  const [[role], [phase], last] = [roles, phases, faults.at(-1)];
  if (phase === undefined || last === undefined) return null;
  if (roles.length === 0 || faults.some((fault) => roles.includes(fault.role))) return null;

  const member = roleOf(target, role)?.hasLeader === true ? "leader" : "n1";
  const timing = { phase: phase.name, at: seconds(phase.durationMs), duration: seconds(last.durationMs) };
  const kill = { name: "promised-loss", kill: { member }, ...(role !== undefined && { role }), ...timing };
  const phaseMs = phase.durationMs + (phase.durationMs - last.atMs);
  return {
    settings: settingTexts({ "faults.+": kill, [`phases.${phase.name}.duration`]: seconds(phaseMs) }),
    changes: [lengthened("the load's", phase.durationMs, phaseMs, " to kill a process that the store may lose")],
  };
}

/** Says that the entry takes longer than the budget shows, or that its own timing is too short for a failover. */
export function failoverWarnings({ failoverDemand, stretchMs, target }: PortableEntry): readonly string[] {
  if (stretchMs !== undefined)
    return [`each run on ${target} takes ${seconds(stretchMs)} longer, which does not count against the budget`];
  if (!failoverDemand?.onlyWarns) return [];
  return [
    `it checks no failover on ${target}, because no fault outlasts the recovery time of ${seconds(failoverDemand.recoveryMs)}: lengthen the entry's own timing, or remove it`,
  ];
}

/** Makes a run INCONCLUSIVE if it has checked no failover, unless the demand only warns. */
export function withFailoverRequired(attempt: Attempt, demand: FailoverDemand): Attempt {
  const { recoveryMs, acceptsFloor, onlyWarns } = demand;
  const isChecked = attempt.evidence
    .flatMap(({ coverage }) => coverage ?? [])
    .some(({ runsWithFailover, excusedBy }) => runsWithFailover > 0 || (acceptsFloor && excusedBy?.isFloorChecked));
  if (isChecked || !attempt.evidence.every(({ kind }) => COMPLETE_RUN.includes(kind))) return attempt;

  const summary = `No failover was checked, although the target file promises one within ${seconds(recoveryMs)}`;
  if (onlyWarns)
    return { ...attempt, evidence: [...attempt.evidence, { subject: "failover", kind: "warning", summary }] };
  const doubt: Evidence = { subject: "failover", kind: "inconclusive", cause: "no-failover", summary };
  const evidence = [...attempt.evidence, doubt];
  if (attempt.exitCode !== EXIT.pass) return { ...attempt, evidence };
  return { ...attempt, evidence, exitCode: EXIT.inconclusive, headline: summary };
}

/** Whether the entry leaves the timing to the suite. A fault may have been left out, or moved to another member. */
export function hasShippedTiming(plan: Plan, entry: EntrySpec): boolean {
  if (entry.scale.duration !== undefined) return false;
  const shipped = shippedPlan();
  const scheduleOf = ({ atMs, durationMs, everyMs, after, until }: PlannedFault): string =>
    JSON.stringify([atMs, durationMs, everyMs, after, until]);
  const lengthsOf = ({ phases }: Plan): string => phases.map(({ durationMs }) => durationMs).join();
  const schedules = shipped.faults.map(scheduleOf);
  return lengthsOf(plan) === lengthsOf(shipped) && plan.faults.every((fault) => schedules.includes(scheduleOf(fault)));
}

function shippedPlan(): Plan {
  return parsePlan(readFileSync(failoverFile(), "utf8"), failoverFile(), () => 0, BUILT_IN);
}

function failoverFile(): string {
  const file = shippedFile("failover");
  assert(file !== null, "the plan failover is shipped");
  return file;
}

function recoveryMsOf(plan: Plan): number {
  return Math.round(RECOVERY_ELECTIONS * effectiveSettings(plan).electionTimeoutMs);
}

function lengthened(what: string, fromMs: number, toMs: number, purpose = ""): PlanChange {
  return { kind: "setting", name: `${what} ${seconds(fromMs)}`, becomes: seconds(toMs) + purpose };
}

function seconds(ms: number): string {
  return `${ms / 1000}s`;
}
