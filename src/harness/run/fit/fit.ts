/**
 * Fits a plan that was written for etcd to stores that offer less. The result is a list of `--set` values, so that a
 * command line can repeat it, and the fitted plan is validated like any other.
 */

import { isDeepStrictEqual } from "node:util";
import { knownBeside, knownMetrics } from "../../metrics/known.ts";
import { measureOf } from "../../metrics/measures.ts";
import { parseThreshold, readThresholds } from "../../metrics/thresholds.ts";
import { withNames } from "../../model/fault-names.ts";
import type { PlanChange } from "../../model/fit.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass, readClass } from "../../model/operations.ts";
import {
  type Fault,
  isFileTarget,
  memberCount,
  memberNames,
  type Phase,
  type Plan,
  type PlannedFault,
  roleOf,
  type Target,
} from "../../model/plan.ts";
import { hasStatusLeader, promisedLoss, toleratedLosses } from "../../model/roles.ts";
import { firstMissing, type HasTraits, offers, traitsOf } from "../../model/store-traits.ts";
import { checkErrors, defaultChecks, idleChecks } from "../../plan/checks.ts";
import { faultErrors } from "../../plan/faults.ts";
import { isRaftRole, whyNotOnRoles } from "../../plan/roles.ts";
import { settingTexts } from "../../plan/settings.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";
import { kindOf } from "../launch/extra-targets.ts";
import { whyImpossible } from "../launch/possible.ts";
import { loadParts, requirementsOf } from "../launch/requirements.ts";
import type { LoadedPlan } from "../plan-file.ts";

/** The classes that can stand in for another of the same request type, with what kube-apiserver sends first. */
const SUBSTITUTES: Readonly<Record<string, readonly OperationClass[]>> = {
  get: ["get-linearizable"],
  put: ["update", "put"],
  delete: ["remove", "delete"],
};
/** Stores for Kubernetes list and watch only below a leading slash. */
const KUBERNETES_ROOT = "/registry/";
/** With many more writes in flight, some wait for a store on SQLite until they time out. */
const GENTLE_CONCURRENCY = 8;
/** How a parsed plan says that a setting of `clients` is switched off, by the setting's path. */
const CLIENTS_WITHOUT: Readonly<Record<string, object>> = {
  "clients.users": { users: undefined },
  "clients.watchersPerMember": { watchersPerMember: 0 },
  "clients.progressEvery": { progressEveryMs: undefined },
  "clients.rewatchEvery": { rewatchEveryMs: undefined },
  "clients.watchFrom": { watchFrom: undefined },
};

/** A fault's `role`. Undefined stands for the role that serves the clients. */
type RoleName = PlannedFault["role"];

export interface Fit {
  /** Values of `--set`, which must be applied in this order. */
  readonly settings: readonly string[];
  readonly changes: readonly PlanChange[];
  /** Why each fault that was left out is impossible, by its name. */
  readonly lostFaults: ReadonlyMap<string, string>;
  /** Why each workload that was left out is impossible, by its name. */
  readonly lostWorkloads: ReadonlyMap<string, string>;
}

/**
 * The changes with which all of `targets` accept one and the same plan. `foreignFlags` are those of the plan's flags
 * that their programs would not know. Returns null if a target refuses the plan even without its load and faults.
 */
export function fitPlan(loaded: LoadedPlan, targets: readonly Target[], foreignFlags: readonly string[]): Fit | null {
  return new Fitter(loaded, targets).fit(foreignFlags);
}

/** Whether the plan's store reports the metric at all. `knownMetrics` answers the same for the plan's load. */
export function isMeasurable(metric: string, { target }: Plan): boolean {
  const measure = measureOf(metric);
  if (measure === undefined || !isFileTarget(target)) return true;
  if (measure.isEtcdGauge) return target.roles.some(hasStatusLeader);
  return target.roles.slice(-1).every(hasStatusLeader) || !measure.subjects.includes("cluster");
}

/** Whether a run of `plan` can decide the threshold. */
export function isDecidable(text: string, plan: Plan): boolean {
  const threshold = parseThreshold(text, knownMetrics(plan));
  return typeof threshold !== "string" && isMeasurable(threshold.figure, plan);
}

/** A threshold, a limit or a metric's name, moved to the operation that `changes` have put in place of its own. */
export function withSubstitutes(text: string, changes: readonly PlanChange[]): string {
  return text.replace(
    /(?<=^\s*)[^\s.@]+(?=[.@])/,
    (subject) => changes.find(({ kind, name }) => kind === "operation" && name === subject)?.becomes ?? subject,
  );
}

/** Whether the threshold is valid only because an external cluster may have a member of the name that it uses. */
export function namesOwnMember(text: string, plan: Plan): boolean {
  const planned = knownBeside("", knownMetrics(plan));
  return isDecidable(text, plan) && typeof parseThreshold(text, planned) === "string";
}

/** The setting with which the fault selects one member. Null if it has none. */
function memberKeyOf(fault: Fault): string | null {
  if (fault["member"] !== undefined) return "member";
  return isRaftRole(fault["isolate"]) ? "isolate" : null;
}

/** Whether both faults are scheduled for the same time. One that waits for a trigger has no such time. */
function overlap(a: PlannedFault, b: PlannedFault): boolean {
  if (a.phase !== b.phase || a.after !== undefined || b.after !== undefined) return false;
  return a.atMs < b.atMs + b.durationMs && b.atMs < a.atMs + a.durationMs;
}

/** The roles that faults may disrupt, and of which the store promises to survive the loss of a process. */
export function redundantRoles({ target, members }: Plan): readonly RoleName[] {
  if (!isFileTarget(target)) return [undefined];
  return target.roles.toReversed().flatMap((role, index) => {
    const isServing = index === 0;
    const tolerated = toleratedLosses(promisedLoss(role, target.roles) ?? 0, role.count ?? members, isServing);
    if (tolerated === 0 || role.isManaged === true) return [];
    return [isServing ? undefined : role.name];
  });
}

function onRole(planned: PlannedFault, role: RoleName): PlannedFault {
  return role === undefined ? planned : { ...planned, role };
}

class Fitter {
  readonly #settings: string[] = [];
  readonly #changes: PlanChange[] = [];
  readonly #lostFaults = new Map<string, string>();
  readonly #lostWorkloads = new Map<string, string>();
  readonly #original: LoadedPlan;
  readonly #registry: Registry;
  readonly #targets: readonly Target[];
  /** What all targets offer. */
  readonly #store: HasTraits;
  #plan: Plan;

  constructor(original: LoadedPlan, targets: readonly Target[]) {
    const traits = targets.map(traitsOf);
    const profile = traits.find((each) => each.profile !== "etcd")?.profile ?? "etcd";
    this.#store = { traits: { profile, deviations: [], lacks: traits.flatMap(({ lacks = [] }) => lacks) } };
    this.#original = original;
    this.#plan = original.plan;
    this.#registry = original.registry;
    this.#targets = targets;
  }

  /** Each step may take away what a later one depends on. */
  fit(foreignFlags: readonly string[]): Fit | null {
    this.#fitRaftRoles();
    if (this.#whyNotInjected([]) !== null) return null;
    this.#fitKeys();
    this.#plan = { ...this.#plan, phases: this.#plan.phases.map((phase) => this.#fitMix(this.#fitAging(phase))) };
    this.#fitClients();
    for (const kind of this.#registry.workloads) this.#fitWorkload(kind);
    this.#fitFaults();
    for (const name of foreignFlags) this.#change({ kind: "flag", name }, `flags.${name}`, null);
    this.#fitChecks();
    this.#fitThresholds();
    return {
      settings: this.#settings,
      changes: this.#changes,
      lostFaults: this.#lostFaults,
      lostWorkloads: this.#lostWorkloads,
    };
  }

  /** The plan so far, on each of the targets. */
  get #plans(): readonly Plan[] {
    return this.#targets.map((target) => ({ ...this.#plan, target, members: memberCount(target, this.#plan.members) }));
  }

  #set(path: string, value: unknown): void {
    this.#settings.push(...settingTexts({ [path]: value }));
  }

  #report(change: PlanChange): void {
    const isReported = this.#changes.some(({ kind, name }) => kind === change.kind && name === change.name);
    if (!isReported) this.#changes.push(change);
  }

  #change(change: PlanChange, path: string, value: unknown): void {
    this.#report(change);
    this.#set(path, value);
  }

  /** Without a leader and followers, requests go to any member, and leadership is not moved to a site. */
  #fitRaftRoles(): void {
    const hasLeader = this.#targets.every((target) => roleOf(target)?.hasLeader !== false);
    const hasFollowers = hasLeader && this.#plans.every(({ members }) => members > 1);
    const phases = this.#plan.phases.map((phase) => {
      const { via, ...rest } = phase;
      const recipients = typeof via === "object" ? Object.values(via) : [via];
      const isPossible = hasLeader ? hasFollowers || !recipients.includes("follower") : !recipients.some(isRaftRole);
      if (isPossible) return phase;
      const path = `phases.${phase.name}.via`;
      this.#change({ kind: "setting", name: path }, path, null);
      return rest;
    });
    this.#plan = { ...this.#plan, phases };
    if (hasLeader || this.#plan.topology?.leader === undefined) return;
    const { leader: _, ...topology } = this.#plan.topology;
    this.#change({ kind: "setting", name: "topology.leader" }, "topology.leader", null);
    this.#plan = { ...this.#plan, topology };
  }

  #fitKeys(): void {
    const { keys } = this.#plan;
    if (traitsOf(this.#store).profile !== "kubernetes" || keys.prefix.startsWith("/")) return;
    const prefix = KUBERNETES_ROOT + keys.prefix;
    this.#change({ kind: "setting", name: `the key prefix ${keys.prefix}`, becomes: prefix }, "keys.prefix", prefix);
    this.#plan = { ...this.#plan, keys: { ...keys, prefix } };
  }

  /** Stores for Kubernetes commit their writes one by one, and would not reach a count that was chosen for etcd. */
  #fitAging(phase: Phase): Phase {
    const { untilRequests, ...rest } = phase;
    if (untilRequests === undefined || phase.loop.kind !== "closed") return phase;
    if (traitsOf(this.#store).profile !== "kubernetes") return phase;
    const path = `phases.${phase.name}`;
    this.#change({ kind: "setting", name: `${path}.untilRequests` }, `${path}.untilRequests`, null);
    if (phase.loop.concurrency <= GENTLE_CONCURRENCY) return rest;
    const name = `the concurrency ${phase.loop.concurrency}`;
    const becomes = String(GENTLE_CONCURRENCY);
    this.#change({ kind: "setting", name, becomes }, `${path}.closed.concurrency`, GENTLE_CONCURRENCY);
    return { ...rest, loop: { ...phase.loop, concurrency: GENTLE_CONCURRENCY } };
  }

  /** A class without a substitute stays, and so does the plan's refusal: a load without writes would prove nothing. */
  #fitMix(phase: Phase): Phase {
    const sent = OPERATION_CLASSES.filter((name) => (phase.mix[name] ?? 0) > 0);
    const isOffered = (name: OperationClass): boolean => offers(this.#store, OPERATIONS[name].requires);
    if (sent.every(isOffered)) return phase;
    const mix: Partial<Record<OperationClass, number>> = {};
    for (const name of sent) {
      const { read, request } = OPERATIONS[name];
      const substitutes = [
        ...(read === null ? [] : [readClass(read, "linearizable")]),
        ...(SUBSTITUTES[request] ?? []),
      ];
      const becomes = isOffered(name) ? name : (substitutes.find(isOffered) ?? name);
      mix[becomes] = (mix[becomes] ?? 0) + (phase.mix[name] ?? 0);
      if (becomes !== name) this.#report({ kind: "operation", name, becomes });
    }
    this.#set(`phases.${phase.name}.mix`, mix);
    return { ...phase, mix };
  }

  #fitClients(): void {
    for (const { name, requires } of loadParts(this.#plan, this.#registry)) {
      const without = CLIENTS_WITHOUT[name];
      if (without === undefined || offers(this.#store, requires)) continue;
      // The default of every other one is "off".
      this.#change({ kind: "setting", name }, name, "watchersPerMember" in without ? 0 : null);
      this.#plan = { ...this.#plan, clients: { ...this.#plan.clients, ...without } };
    }
  }

  /** Narrows the workload to the requests that the stores offer, or else leaves it out. */
  #fitWorkload(kind: Registry["workloads"][number]): void {
    const { name } = kind;
    const written = settingsOf(this.#plan, kind);
    if (written === null) return;
    const isOffered = offers(this.#store, requirementsOf(kind, written));
    const narrowing = (isOffered ? null : kind.narrowedTo?.(written, this.#store)) ?? {};
    const settings = { ...(written as object), ...narrowing };
    const missing = firstMissing(this.#store, requirementsOf(kind, settings));
    const [invalid] = this.#plans.flatMap((plan) => kind.validate?.(settings, plan) ?? []);
    const isLost = missing !== null || invalid !== undefined;
    this.#plan = { ...this.#plan, [name]: isLost ? null : settings };
    if (isLost) {
      const need = missing === "etcd-api" ? "outside the profile kubernetes" : `the store lacks ${missing}`;
      this.#lostWorkloads.set(name, missing === null ? String(invalid?.message) : need);
      this.#change({ kind: "workload", name }, name, null);
      return;
    }
    for (const [key, value] of Object.entries(narrowing)) {
      if (value === false) this.#report({ kind: "setting", name: `${name}.${key}` });
      const before = Object.keys((written as Record<string, object>)[key] ?? {});
      for (const lost of before.filter((each) => !Object.hasOwn(value as object, each)))
        this.#report({ kind: "setting", name: `${name}.${key}.${lost}` });
      this.#set(`${name}.${key}`, value);
    }
  }

  /** Faults are addressed by index, because a generated name changes with the settings. */
  #fitFaults(): void {
    const { faults, phases } = this.#plan;
    const kept = new Map<number, PlannedFault>();
    for (const [index, planned] of faults.entries()) {
      const whyNot = (variant: PlannedFault): string | null => this.#whyNotInjected([...kept.values(), variant]);
      const variants = this.#variantsOf(planned, [...kept.values()]);
      const fitted = variants.find((variant) => whyNot(variant) === null);
      if (fitted !== undefined) kept.set(index, fitted);
      else this.#lostFaults.set(planned.name, String(whyNot(variants.at(-1) ?? planned)));
    }
    const unnamed = (planned: PlannedFault) => ({ ...planned, name: undefined });
    const generated = withNames(faults.map(unnamed), phases).map(({ name }) => name);
    const renamed = withNames(
      [...kept].map(([index, fitted]) => (fitted.name === generated[index] ? unnamed(fitted) : fitted)),
      phases,
    );
    const newNames = new Map([...kept.values()].map(({ name }, position) => [name, renamed[position]?.name ?? name]));
    for (const [index, fitted] of kept) this.#changeFault(index, faults[index] as PlannedFault, fitted, newNames);
    for (const name of this.#lostFaults.keys()) this.#report({ kind: "fault", name });
    // A removal shifts the indexes after it.
    for (const index of [...faults.keys()].toReversed()) if (!kept.has(index)) this.#set(`faults.${index}`, null);
    const fitted = renamed.map((one) => (one.after ? { ...one, after: newNames.get(one.after) ?? one.after } : one));
    this.#plan = { ...this.#plan, faults: fitted };
  }

  #changeFault(index: number, before: PlannedFault, fitted: PlannedFault, names: ReadonlyMap<string, string>): void {
    const path = `faults.${index}`;
    const { name, after = "", role, fault } = fitted;
    const newName = names.get(name) ?? name;
    if (role !== before.role) this.#set(`${path}.role`, role);
    const key = memberKeyOf(before.fault) ?? "";
    if (fault !== before.fault) this.#set(`${path}.${fault.kind}.${key}`, fault[key]);
    if ((names.get(after) ?? after) !== after) this.#set(`${path}.after`, names.get(after));
    if (newName !== name) this.#report({ kind: "fault", name, becomes: newName });
    else if (fitted !== before) this.#report({ kind: "fault", name, becomes: `${name} on ${role ?? fault[key]}` });
  }

  /**
   * The fault as it is, on other roles, and on a member that is selected by name. If some roles may lose a process, a
   * loss prefers them, and selects a name in no other: there it would excuse every error, and so pass a store that
   * never fails over.
   */
  #variantsOf(planned: PlannedFault, kept: readonly PlannedFault[]): readonly PlannedFault[] {
    const isLoss = kindOf(planned.fault.kind, this.#registry)?.losesMembers === true;
    const [first = [], ...others] = isLoss ? this.#plans.map(redundantRoles) : [];
    const redundant = first.filter((role) => others.every((roles) => roles.includes(role)));
    const onElecting = this.#targets
      .flatMap((target) => (isFileTarget(target) ? target.roles : []))
      .filter(({ hasLeader, isManaged }) => hasLeader && !isManaged)
      .map(({ name }) => onRole(planned, name));
    const byName = (variant: PlannedFault) => this.#onFreeMember(variant, kept) ?? [];
    if (redundant.length === 0) return [planned, ...onElecting, ...[planned].flatMap(byName)];
    const onRedundant = redundant.map((role) => onRole(planned, role));
    return [planned, ...onRedundant, ...onRedundant.flatMap(byName), ...onElecting];
  }

  /** The fault on the first member of its role that `kept` spare. Null if it cannot move there. */
  #onFreeMember(planned: PlannedFault, kept: readonly PlannedFault[]): PlannedFault | null {
    const { fault, role } = planned;
    const { thresholds } = readThresholds(this.#original.plan);
    // A growth is fitted between restarts of the serving role, whose first member may be the only one.
    const hidesGrowth =
      role === undefined &&
      kindOf(fault.kind, this.#registry)?.pauses !== true &&
      thresholds.some(({ figure }) => measureOf(figure)?.isGrowth);
    const key = memberKeyOf(fault);
    if (key === null || hidesGrowth) return null;
    const taken = kept
      .filter((other) => other.role === role && overlap(planned, other))
      .flatMap((other) => Object.values(other.fault));
    const counts = this.#plans.map(({ target, members }) => roleOf(target, role)?.count ?? members);
    const member = memberNames(Math.min(...counts)).find((name) => !taken.includes(name));
    return member === undefined ? null : { ...planned, fault: { ...fault, [key]: member } };
  }

  #whyNotInjected(faults: readonly PlannedFault[]): string | null {
    const registry = this.#registry;
    const reasons = this.#plans.map((onTarget) => {
      const plan = { ...onTarget, faults };
      return (
        whyNotOnRoles(plan, registry.faults) ??
        faultErrors(plan, registry.faults)[0]?.message ??
        whyImpossible({ plan, registry, withoutLoad: true })
      );
    });
    return reasons.find((reason) => reason !== null) ?? null;
  }

  /** Default checks follow the plan automatically, so only a list needs a setting. */
  #fitChecks(): void {
    const registry = this.#registry;
    const { plan, hasDefaultChecks } = this.#original;
    const isLostOn = (fitted: Plan, name: string): boolean => {
      const probe = { ...fitted, checks: [name] };
      if (hasDefaultChecks) return !defaultChecks(fitted, registry).includes(name);
      return checkErrors(probe, registry).length + idleChecks(probe, registry).length > 0;
    };
    const lost = plan.checks.filter((name) => this.#plans.some((fitted) => isLostOn(fitted, name)));
    const checks = plan.checks.filter((name) => !lost.includes(name));
    for (const name of lost) this.#report({ kind: "check", name });
    if (lost.length > 0 && !hasDefaultChecks) this.#set("checks", checks.length === 0 ? null : checks);
  }

  #fitThresholds(): void {
    const { thresholds = [] } = this.#plan;
    const plans = this.#plans;
    const kept = thresholds.flatMap((name) => {
      const becomes = withSubstitutes(name, this.#changes);
      const isKept = plans.every((plan) => isDecidable(becomes, plan));
      if (!isKept || becomes !== name) this.#report({ kind: "threshold", name, ...(isKept && { becomes }) });
      return isKept ? becomes : [];
    });
    if (!isDeepStrictEqual(kept, thresholds)) this.#set("thresholds", [...new Set(kept)]);
  }
}
