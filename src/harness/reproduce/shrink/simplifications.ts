/** The candidate simplifications of a plan. The caller checks whether a result is still valid and still fails. */

import { isDeepStrictEqual } from "node:util";
import type { App } from "../../apps/model/app.ts";
import { maxValueBytes } from "../../model/data-set.ts";
import { DEFAULT_KEYS, type Phase, type Plan, type PlannedFault } from "../../model/plan.ts";
import { spansPhase } from "./schedule.ts";

/** A numeric setting of a plan that shrinking can reduce. */
export interface Amount {
  readonly name: string;
  /** Set for a fault's start time and the duration of a phase or fault. Reducing these makes each run shorter. */
  readonly time?: "start" | "phase" | "fault";
  /** The smallest useful value, or the setting's default. */
  readonly min: number;
  read(plan: Plan): number;
  write(plan: Plan, value: number): Plan;
}

/** A list in a plan from which shrinking can remove items. */
export interface List {
  readonly name: string;
  readonly items: readonly unknown[];
  write(plan: Plan, items: readonly unknown[]): Plan;
}

/** What the plan's registry knows. */
export interface PlanBasics {
  /** A plan that sets nothing but what is required. */
  readonly defaults: Plan;
  /** The keys under which a plan holds the workloads' settings. */
  readonly workloads: readonly string[];
}

/** Removes or resets one feature of a plan or phase. */
interface Simplification<Owner = Plan> {
  /** The feature, as it reads after "without". */
  readonly name: string;
  apply(owner: Owner): Owner;
}

interface WithMix {
  readonly mix: Readonly<Record<string, number | undefined>>;
}

/** The keys that are never reset: they say what is tested and where, or other steps reduce them. */
const KEPT_KEYS = [
  "name",
  "target",
  "runtime",
  "plugins",
  "seed",
  "members",
  "phases",
  "faults",
  "checks",
  "thresholds",
];
const SECTIONS = ["keys", "clients", "resources", "flags", "env"];
/** The settings that say how large a workload is. */
const WORKLOAD_SIZES = ["count", "clients", "ratePerSecond", "keys"];
/** The settings that turn on a part of a workload, and are absent by default. */
const WORKLOAD_OPTIONS = ["permissions", "edgeValues"];
/** The time that is left after the last fault for a failure to show. */
const AFTERWARDS_MS = 1000;
const PHASE_MIN_MS = 1000;
const FAULT_MIN_MS = 500;

/**
 * Removes what does not affect the cluster: other checks, the description, and thresholds (which may name removed
 * faults).
 */
export function withOnlyCheck(plan: Plan, check: string | null): Plan {
  return { ...plan, description: "", thresholds: [], checks: check === null ? [] : [check] };
}

/**
 * The simplifications that apply to this plan. Related ones are adjacent, which delta debugging handles best. All can
 * be applied together, in this order.
 */
export function simplificationsOf(plan: Plan, basics: PlanBasics): readonly Simplification[] {
  const all = everySimplification(plan, basics);
  const simplest = simplified(plan, all);
  // Keep a simplification if it changes the plan either on its own or after all the others have been applied.
  return all.filter((each) => {
    const others = all.filter((other) => other !== each);
    return !isDeepStrictEqual(each.apply(plan), plan) || !isDeepStrictEqual(simplified(plan, others), simplest);
  });
}

export function simplified(plan: Plan, simplifications: readonly Simplification[]): Plan {
  return simplifications.reduce((from, { apply }) => apply(from), plan);
}

/** Lists all simplifications. One whose feature the plan does not use leaves the plan unchanged. */
function everySimplification(plan: Plan, { defaults, workloads }: PlanBasics): readonly Simplification[] {
  return [
    ...Object.keys(plan).flatMap((key) => (KEPT_KEYS.includes(key) ? [] : resets(plan, key, defaults))),
    ...workloads.flatMap((name) => fewerOptions(plan, name)),
    ...workloads.flatMap((name) => simplerMixes(plan, name)),
    ...singleOccurrences(plan),
    {
      name: "slices and waits for a steady state",
      apply: (from) => ({
        ...from,
        phases: from.phases.map(({ slices: _, untilSteadyMs: __, untilRequests: ___, ...phase }) => phase),
      }),
    },
    ...plan.phases.flatMap((phase, i) =>
      simplerPhases(phase).map(({ name, apply }) => ({
        name: `${name} in ${phase.name}`,
        apply: (from: Plan) => withPhase(from, i, apply(from.phases[i] as Phase)),
      })),
    ),
  ];
}

/** The simplifications that remove a workload, an application or a fault's repetition, and change no other setting. */
export function removableParts(plan: Plan, { defaults, workloads }: PlanBasics): readonly Simplification[] {
  const apps = (plan.apps ?? []).map(({ name }) => ({ name, apply: (from: Plan) => withoutApp(from, name) }));
  return [...workloads.flatMap((key) => resets(plan, key, defaults)), ...apps, ...singleOccurrences(plan)].filter(
    ({ apply }) => !isDeepStrictEqual(apply(plan), plan),
  );
}

function withoutApp(plan: Plan, name: string): Plan {
  const others = (plan.apps ?? []).filter((app) => app.name !== name);
  return withValue(plan, "apps", others.length === 0 ? undefined : others);
}

function singleOccurrences({ faults }: Plan): readonly Simplification[] {
  return faults.map(({ name }, i) => ({
    name: `the repetition of ${name}`,
    apply: (from) => withoutRepetition(from, i),
  }));
}

function withoutRepetition(plan: Plan, index: number): Plan {
  const { everyMs: _, ...once } = plan.faults[index] as PlannedFault;
  return { ...plan, faults: plan.faults.with(index, once) };
}

/** Resets a key of the plan to its default. The settings in a section are reset one by one. */
function resets(plan: Plan, key: string, defaults: Plan): readonly Simplification[] {
  if (!SECTIONS.includes(key)) return [{ name: key, apply: (from) => withValue(from, key, defaults[key]) }];
  const sectionOf = (from: Plan) => (from[key] ?? {}) as Readonly<Record<string, unknown>>;
  // A plan without checks may follow a liveness failure, and a correct store's overload must not pass for that.
  const names = Object.keys(sectionOf(plan)).filter((name) => name !== "mayOverload" || plan.checks.length > 0);
  return names.map((name) => ({
    name: `${key}.${name}`,
    apply: (from) => ({ ...from, [key]: withValue(sectionOf(from), name, sectionOf(defaults)[name]) }),
  }));
}

function withValue<Owner extends object>(owner: Owner, key: string, value: unknown): Owner {
  const entries = Object.entries({ ...owner, [key]: value }).filter(([name]) => name !== key || value !== undefined);
  return Object.fromEntries(entries) as Owner;
}

/** The lists that may be longer than the failure needs: in the plan, in its faults, and the kinds of a nemesis. */
export function listsOf(plan: Plan): readonly List[] {
  const ofPlan = Object.entries(plan).flatMap(([name, items]): List[] =>
    Array.isArray(items) && !KEPT_KEYS.includes(name)
      ? [{ name, items, write: (from, kept) => withValue(from, name, kept.length === 0 ? undefined : kept) }]
      : [],
  );
  return [...ofPlan.filter(({ items }) => items.length > 1), ...listsOfFaults(plan)];
}

export function listsOfFaults(plan: Plan): readonly List[] {
  const lists = plan.faults.flatMap(({ name, fault }, index) =>
    Object.entries(fault).flatMap(([key, value]): List[] => {
      const isWeights = key === "kinds" && typeof value === "object" && value !== null && !Array.isArray(value);
      const items = isWeights ? Object.entries(value) : value;
      const write: List["write"] = (from, kept) => {
        const planned = from.faults[index] as PlannedFault;
        const setting = isWeights ? Object.fromEntries(kept as [string, number][]) : kept;
        return {
          ...from,
          faults: from.faults.with(index, { ...planned, fault: { ...planned.fault, [key]: setting } }),
        };
      };
      return Array.isArray(items) ? [{ name: `${key} of ${name}`, items, write }] : [];
    }),
  );
  return lists.filter(({ items }) => items.length > 1);
}

/** Removes a phase's choice of member, its rate ramp, or one of its operations. The last operation is never removed. */
function simplerPhases({ mix }: Phase): readonly Simplification<Phase>[] {
  return [
    { name: "the choice of member", apply: ({ via: _, ...phase }) => phase },
    {
      name: "the ramp",
      apply: (phase) => (phase.loop.kind === "open" ? { ...phase, loop: withoutRamp(phase.loop) } : phase),
    },
    ...putLast(mix).map((name) => ({ name, apply: (phase: Phase) => withoutWeight(phase, name) })),
  ];
}

function fewerOptions(plan: Plan, workload: string): readonly Simplification[] {
  const settingsIn = (from: Plan): object | null => (from[workload] ?? null) as object | null;
  return WORKLOAD_OPTIONS.filter((name) => Object.hasOwn(settingsIn(plan) ?? {}, name)).map((name) => ({
    name: `${workload}.${name}`,
    apply(from) {
      const settings = settingsIn(from);
      return settings === null ? from : { ...from, [workload]: withValue(settings, name, undefined) };
    },
  }));
}

/** Removes one kind of step from the `mix` of a workload that has one. */
function simplerMixes(plan: Plan, workload: string): readonly Simplification[] {
  const settingsIn = (from: Plan): WithMix | null => (from[workload] ?? null) as WithMix | null;
  const mix = settingsIn(plan)?.mix;
  return putLast(typeof mix === "object" && mix !== null ? mix : {}).map((name) => ({
    name: `${name} in ${workload}`,
    apply(from) {
      const settings = settingsIn(from);
      return settings === null ? from : { ...from, [workload]: withoutWeight(settings, name) };
    },
  }));
}

/** The names in a mix. Few failures occur without a put, so it is removed last. */
function putLast(mix: WithMix["mix"]): readonly string[] {
  const names = Object.keys(mix).filter((name) => mix[name]);
  return names.toSorted((one, other) => Number(one === "put") - Number(other === "put"));
}

function withoutWeight<Owner extends WithMix>(owner: Owner, name: string): Owner {
  const left = Object.entries(owner.mix).filter(([other, weight = 0]) => other !== name && weight > 0);
  return left.length === 0 ? owner : { ...owner, mix: Object.fromEntries(left) };
}

/** A constant rate: that of the ramp's start, or of its end if it starts at 0. */
function withoutRamp({ to = 0, steps: _, ...loop }: Extract<Phase["loop"], { kind: "open" }>): Phase["loop"] {
  return { ...loop, ratePerSecond: loop.ratePerSecond || to };
}

/** Every number that can be reduced. Faults come first, because a phase's minimum duration depends on them. */
export function amountsOf(plan: Plan, workloads: readonly string[]): readonly Amount[] {
  const ofPhases = plan.phases.flatMap((phase, i): Amount[] => [
    {
      name: `duration of ${phase.name}`,
      time: "phase",
      min: Math.max(PHASE_MIN_MS, endOfFaults(plan, phase) + AFTERWARDS_MS),
      read: ({ phases }) => (phases[i] as Phase).durationMs,
      write: (from, value) => withDuration(from, i, value),
    },
    {
      name: `load of ${phase.name}`,
      min: 1,
      read: ({ phases }) => loadOf(phases[i] as Phase),
      write: (from, value) => withPhase(from, i, { loop: withLoad((from.phases[i] as Phase).loop, value) }),
    },
  ]);
  // A fault that spans its phase becomes shorter with it.
  const ofFaults = plan.faults.flatMap((fault, i): Amount[] =>
    spansPhase(fault, plan)
      ? []
      : [
          { ...ofFault(`start of ${fault.name}`, i, "atMs"), time: "start", min: 0 },
          { ...ofFault(`duration of ${fault.name}`, i, "durationMs"), time: "fault", min: FAULT_MIN_MS },
        ],
  );
  return [
    ...ofFaults,
    ...ofPhases,
    ...workloads.flatMap((name) =>
      WORKLOAD_SIZES.flatMap((setting) => (sizeOf(plan, name, setting) === null ? [] : [ofLoad(name, setting)])),
    ),
    ...instancesOf(plan),
    ofClients("connections", "connectionsPerMember", 1),
    // Watchers and keys are reduced only to their defaults: a smaller value would add a line to the plan file.
    ofClients("watchers", "watchersPerMember", 1),
    {
      name: "keys",
      min: DEFAULT_KEYS.count,
      read: ({ keys }) => keys.count,
      write: (from, count) => ({ ...from, keys: { ...from.keys, count } }),
    },
    {
      name: "value size",
      min: DEFAULT_KEYS.valueBytes,
      read: ({ keys: { valueBytes } }) => maxValueBytes({ valueBytes }),
      write: (from, valueBytes) => ({ ...from, keys: { ...from.keys, valueBytes } }),
    },
  ];
}

/** The number of instances of each application without a `verify` command, which may expect the work of all. */
export function instancesOf({ apps = [] }: Plan): readonly Amount[] {
  return apps.filter(({ verify }) => verify === undefined).map(ofApp);
}

function ofFault(name: string, index: number, setting: "atMs" | "durationMs"): Omit<Amount, "time" | "min"> {
  return {
    name,
    read: ({ faults }) => (faults[index] as PlannedFault)[setting],
    write(from, value) {
      const fault = from.faults[index] as PlannedFault;
      const changed = { ...from, faults: from.faults.with(index, { ...fault, [setting]: value }) };
      // The time after the phase's last fault stays the same.
      const i = from.phases.findIndex((phase) => phase.name === fault.phase);
      const phase = from.phases[i] as Phase;
      const savedMs = endOfFaults(from, phase) - endOfFaults(changed, phase);
      return withDuration(changed, i, Math.max(Math.min(PHASE_MIN_MS, phase.durationMs), phase.durationMs - savedMs));
    },
  };
}

function sizeOf(plan: Plan, load: string, setting: string): number | null {
  const size = ((plan[load] ?? {}) as Readonly<Record<string, unknown>>)[setting];
  return typeof size === "number" ? Math.ceil(size) : null;
}

function ofLoad(name: string, setting: string): Amount {
  return {
    name: setting === "count" ? name : `${setting} of ${name}`,
    min: 1,
    read: (plan) => sizeOf(plan, name, setting) ?? 0,
    write: (from, size) => ({ ...from, [name]: { ...(from[name] as object), [setting]: size } }),
  };
}

function ofApp({ name }: App): Amount {
  return {
    name: `instances of ${name}`,
    min: 1,
    read: ({ apps }) => apps?.find((app) => app.name === name)?.count ?? 0,
    write: (from, count) => ({
      ...from,
      apps: (from.apps ?? []).map((app) => (app.name === name ? { ...app, count } : app)),
    }),
  };
}

function ofClients(name: string, setting: "connectionsPerMember" | "watchersPerMember", min: number): Amount {
  return {
    name,
    min,
    read: ({ clients }) => clients[setting],
    write: (from, value) => ({ ...from, clients: { ...from.clients, [setting]: value } }),
  };
}

function endOfFaults(plan: Plan, phase: Phase): number {
  const parts = plan.faults.filter((fault) => fault.phase === phase.name && !spansPhase(fault, plan));
  return Math.max(0, ...parts.map(({ atMs, durationMs }) => atMs + durationMs));
}

/** Changes a phase's duration. A fault that lasted for the whole phase still does. */
function withDuration(plan: Plan, index: number, durationMs: number): Plan {
  const phase = plan.phases[index] as Phase;
  const faults = plan.faults.map((fault) =>
    fault.phase === phase.name && spansPhase(fault, plan) ? { ...fault, durationMs } : fault,
  );
  return { ...withPhase(plan, index, { durationMs }), faults };
}

function withPhase(plan: Plan, index: number, change: Partial<Phase>): Plan {
  return { ...plan, phases: plan.phases.map((phase, i) => (i === index ? { ...phase, ...change } : phase)) };
}

function loadOf({ loop }: Phase): number {
  return Math.ceil(loop.kind === "closed" ? loop.concurrency : loop.ratePerSecond || (loop.to ?? 0));
}

function withLoad(loop: Phase["loop"], value: number): Phase["loop"] {
  if (loop.kind === "closed") return { ...loop, concurrency: value };
  return loop.ratePerSecond === 0 ? { ...loop, to: value } : { ...loop, ratePerSecond: value };
}
