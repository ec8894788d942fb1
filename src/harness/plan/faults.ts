/** The plan's side of faults: the schema of the `faults` list, its defaults, and its validation. */

import { z } from "zod";
import { sum } from "../../base/sum.ts";
import type { ApiRow } from "../model/api-rows.ts";
import type { RunEvent } from "../model/events.ts";
import { type MaybeNamed, withNames } from "../model/fault-names.ts";
import { formatCount } from "../model/format.ts";
import {
  EVENT_TRIGGERS,
  FAULT_CONDITIONS,
  FAULT_TRIGGERS,
  type Fault,
  LEADER_CHANGE,
  LEASE_EXPIRED,
  MEMBER_REMOVED,
  MEMBERSHIP_TRIGGERS,
  NEEDS_SNAPSHOT,
  OCCURRENCES_MAX,
  occurrencesOf,
  type Phase,
  type Plan,
  type PlannedFault,
  roleOf,
  SNAPSHOT,
} from "../model/plan.ts";
import type { Action, Role } from "../model/roles.ts";
import { suggestion } from "./advice.ts";
import { duration, durationOrZero } from "./duration.ts";
import { beginsAfter } from "./fault-order.ts";
import type { FaultRanges } from "./ranges.ts";
import type { ValidationError } from "./text.ts";

/** What a fault can need of the members that it affects, beyond processes behind proxies. */
export const CLUSTER_NEEDS = [
  // They have etcd's flags and files, which a target file does not describe.
  "etcd-server",
  // They serve etcd's API, as a database behind the store does not.
  "api",
  // The store accepts the requests that kube-apiserver does not send.
  "etcd-profile",
  "leader",
  // They connect to each other.
  "peers",
] as const;

/** The fault whose target `--upgrade-to` sets. */
export const UPGRADE_KIND = "upgrade";

/** What the plan parser needs to know about a kind of fault. */
export interface FaultSpec<Settings = unknown> {
  /** The fault's key in a plan, and its label in reports. */
  readonly name: string;
  /** One sentence for docs, schema and editors. */
  readonly description: string;
  /**
   * An object schema without a key `kind`. Its output is stored in plan.json and must parse back, so avoid
   * `.transform`, except to rename a `duration` setting to end in `Ms`.
   */
  readonly settings: z.ZodType<Settings>;
  /** How `faultline hunt` uses the fault. Default: with any settings that the schema allows. */
  readonly ranges?: FaultRanges<Settings>;
  /**
   * What the affected members must have: "api" (etcd's API), "etcd-profile" (all of it), "leader", "peers" or
   * "etcd-server" (etcd's flags and files). A plan is refused on a target that lacks one of these, and no nemesis or
   * hunt draws the fault. Default: none.
   */
  readonly clusterNeeds?: readonly (typeof CLUSTER_NEEDS)[number][];
  /** @internal The requests that the fault sends. It is refused on a store that lacks one of them. Default: none. */
  requiresWith?(settings: Settings): readonly ApiRow[];
  /**
   * The commands of a target file that the fault uses on a cluster that is already running; empty if it only sends
   * requests. Default: it needs a cluster that faultline launches.
   */
  readonly targetCommands?: readonly Action[];
  /** The fault slows links down, but stops no member and cuts none off. */
  readonly onlyDelays?: true;
  /** The fault holds up a member, or one of its threads, while its clock keeps running. */
  readonly pauses?: true;
  /** On an application's instance, the fault makes its leases end, so it can last `until: lease-expired`. */
  readonly endsLeases?: true;
  /** For needs that depend on the settings: returns why they are impossible on a target file's role, or null. */
  refuseRole?(settings: Settings, role: Role): string | null;
  /** The smallest cluster that the fault can be injected into. Default: 1. */
  minMembers?(settings: Settings): number;
  /** Checks the settings against the rest of the plan. Error paths start at the fault's settings. */
  validate?(settings: Settings, plan: Plan): readonly ValidationError[];
  /** @internal Those of `MEMBERSHIP_TRIGGERS` that the fault fires. Default: none. */
  membershipTriggers?(settings: Settings): readonly string[];
  /** @internal Whether none of the initial members is left when the fault has ended. Default: false. */
  replacesAllMembers?(settings: Settings): boolean;
  /** Other targets that the fault starts members with, as plans write them. They are found or built before the run. */
  programs?(settings: Settings): readonly string[];
}

/**
 * The error for a setting named `kind`. That key is reserved, because a parsed fault stores the name of its kind there.
 */
export const KIND_IS_RESERVED = "a fault cannot have a setting named `kind`";

/**
 * The error of a kind's `validate` for the member `trigger`. A kind sees only its settings, so it always reports this,
 * and the caller that knows the fault's `after` drops it.
 */
export const NEEDS_TRIGGER = "`trigger` requires `after` with an event that concerns a current member";

/** A fault as parsed, before its default name and times are filled in. */
export interface WrittenFault extends Omit<MaybeNamed, "phase" | "atMs" | "durationMs"> {
  readonly phase: string | undefined;
  readonly atMs: number | undefined;
  readonly durationMs: number | undefined;
}

/** The keys that a fault of any kind has. None takes a map, which is how a kind of the same name is told apart. */
const commonKeys = z.strictObject({
  name: z
    .string()
    // Metric names use `run` for the whole run, and `after-NAME` for the interval after a fault.
    .regex(
      /^(?!run$|after-)[a-z0-9][a-z0-9-]{0,59}$/,
      "must be at most 60 lower-case letters, digits and dashes, and must not be `run` or start with `after-`",
    )
    .describe(
      "Names the fault in reports and metrics. Default: its kind, target and mode, such as `partition-leader` or `cut-clients-follower-silence`. In these names, `drop` is `silence`, `reject` is `refusal`, `truncate` is `break`, and `lossy` is `forgetful`.",
    )
    .optional(),
  phase: z
    .string()
    .describe("The name of the phase in which the fault is injected. Default: the only measured phase.")
    .optional(),
  role: z
    .string()
    .max(30)
    .describe("The role of a target file that the fault affects. Default: the one that serves the clients.")
    .optional(),
  after: z
    .string()
    .describe(
      `Wait for a trigger, from which \`at\` counts: \`${LEADER_CHANGE}\`, \`${SNAPSHOT}\` (a member starts sending one to a peer), ${EVENT_TRIGGERS.map((name) => `\`${name}\``).join(", ")}, or the name of a fault that must heal first. \`member: trigger\` selects the member that it concerns.`,
    )
    .optional(),
  at: durationOrZero.describe("Delay from the start of the phase, or from the trigger. Default: 0s.").optional(),
  duration: duration.describe("How long the fault lasts. Default: until the phase ends.").optional(),
  every: duration
    .describe("Repeat the fault until the phase ends, with this time from one start to the next. Default: once.")
    .optional(),
  until: z
    .enum(FAULT_CONDITIONS)
    .describe(
      `Heal as soon as this happens, which it must within \`duration\`. For \`${NEEDS_SNAPSHOT}\`, the other members append entries until they have compacted those that the affected ones lack, even beyond \`duration\`. \`${LEASE_EXPIRED}\` also outlasts \`duration\`: it waits until the lease of an application's instance has ended, a successor has had time to appear, and the time to step down has passed.`,
    )
    .optional(),
});

/** The schema of a list of faults, each of exactly one of these kinds. */
export function faultsSchema(kinds: readonly FaultSpec[]): z.ZodType<readonly WrittenFault[]> {
  const shape: Record<string, z.ZodType> = Object.fromEntries(
    kinds.map(({ name, description, settings }) => [name, settings.describe(description).optional()]),
  );
  const fault = z.strictObject({ ...shape, ...commonKeys.shape }).transform((written, context): WrittenFault => {
    const given = Object.entries<unknown>(written).filter(([, value]) => typeof value === "object" && value !== null);
    const [first] = given;
    if (first === undefined || given.length > 1) {
      const names = kinds.map((kind) => `\`${kind.name}\``).join(", ");
      context.addIssue({ code: "custom", message: `requires exactly one of ${names}` });
      return z.NEVER;
    }
    const [kind, settings] = first;
    if (Object.hasOwn(settings as object, "kind")) {
      context.addIssue({ code: "custom", path: [kind], message: KIND_IS_RESERVED });
      return z.NEVER;
    }
    const { name, phase, role, after, at, duration, every, until } = written;
    const times = { atMs: at, durationMs: duration, ...(after === undefined ? {} : { after }) };
    return {
      name,
      fault: { kind, ...(settings as object) },
      phase,
      ...times,
      ...(every === undefined ? {} : { everyMs: every }),
      ...(until === undefined ? {} : { until }),
      ...(role === undefined ? {} : { role }),
    };
  });
  return z.array(fault).max(100).prefault([]);
}

/** Stands for a `phase` that is neither written nor has a default, which `faultErrors` reports. */
const NO_PHASE = "";

/** Fills in the defaults: names, the only measured phase, and the times from the start of the phase to its end. */
export function plannedFaults(written: readonly WrittenFault[], phases: readonly Phase[]): readonly PlannedFault[] {
  const [first, ...others] = phases.filter(({ measured }) => measured);
  const defaultPhase = first === undefined || others.length > 0 ? NO_PHASE : first.name;
  const timed = written.map((fault) => {
    const { phase = defaultPhase, atMs = 0, durationMs } = fault;
    const phaseMs = phases.find(({ name }) => name === phase)?.durationMs ?? 0;
    return { ...fault, phase, atMs, durationMs: durationMs ?? Math.max(0, phaseMs - atMs) };
  });
  return withNames(timed, phases);
}

/** Replaces the target that each `upgrade` fault leads to. */
export function withUpgradeTargets(
  faults: readonly PlannedFault[],
  replace: (named: string) => string,
): readonly PlannedFault[] {
  return faults.map((planned) => {
    const { fault } = planned;
    return fault.kind === UPGRADE_KIND
      ? { ...planned, fault: { ...fault, to: replace(String(fault["to"])) } }
      : planned;
  });
}

/** Whether the plan has an upgrade that has not begun, so that its members have only run the previous build. */
export function isBeforeUpgrade(faults: readonly PlannedFault[], events: readonly RunEvent[]): boolean {
  const upgrades = faults.filter(({ fault }) => fault.kind === UPGRADE_KIND).map(({ name }) => name);
  const hasBegun = events.some((event) => event.kind === "fault-injected" && upgrades.includes(event.fault));
  return upgrades.length > 0 && !hasBegun;
}

/** The plan as one of its faults finds it. */
export interface PlanAtFault extends Plan {
  /** The name of a fault that has replaced all initial members by then. */
  readonly replacedBy?: string | undefined;
}

/** Checks each fault against the phases, the other faults and the cluster size. */
export function faultErrors(plan: Plan, kinds: readonly FaultSpec[]): readonly ValidationError[] {
  const { faults, phases } = plan;
  const names = faults.map(({ name }) => name);
  const replacements = faults.filter(({ fault }) =>
    kinds.find(({ name }) => name === fault.kind)?.replacesAllMembers?.(fault),
  );
  return faults.flatMap((planned, i) => {
    const { name, fault } = planned;
    const errors: ValidationError[] = [];
    if (names.indexOf(name) !== i)
      errors.push({ path: ["faults", i, "name"], message: `duplicate fault name "${name}"` });
    const misplaced = scheduleError(phases, planned);
    if (misplaced !== null) errors.push({ path: ["faults", i, misplaced.setting], message: misplaced.message });
    const unrepeatable = repetitionError(planned, plan);
    if (unrepeatable !== null) errors.push({ path: ["faults", i, "every"], message: unrepeatable });
    const unknown = triggerError(planned, faults, kinds);
    if (unknown !== null) errors.push({ path: ["faults", i, "after"], message: unknown });
    const kind = kinds.find((each) => each.name === fault.kind);
    const endless = planned.until === LEASE_EXPIRED ? leaseExpiryError(fault, plan, kinds) : null;
    if (endless !== null) errors.push({ path: ["faults", i, "until"], message: endless });
    const role = roleOf(plan.target, planned.role);
    const members = role?.count ?? plan.members;
    const fewest = Math.max(fewestMembers(kind, fault, role), planned.until === NEEDS_SNAPSHOT ? 3 : 1);
    if (members < fewest)
      errors.push({ path: ["members"], message: `the fault ${name} needs at least ${fewest} members` });
    const hasTriggerMember = planned.after !== undefined && planned.after !== MEMBER_REMOVED;
    const replacedBy = replacements.find((earlier) => beginsAfter(planned, earlier, plan))?.name;
    const found: PlanAtFault = { ...plan, members, replacedBy };
    for (const { path, message } of kind?.validate?.(fault, found) ?? [])
      if (message !== NEEDS_TRIGGER || !hasTriggerMember)
        errors.push({ path: ["faults", i, fault.kind, ...path], message });
    return errors;
  });
}

/** The smallest cluster for a fault. The limits keep a quorum, which a role without peers does not have. */
export function fewestMembers(kind: FaultSpec | undefined, settings: unknown, role: Role | undefined): number {
  return role?.hasPeers === false ? 1 : (kind?.minMembers?.(settings) ?? 1);
}

function repetitionError({ everyMs, durationMs, after }: PlannedFault, { faults, phases }: Plan): string | null {
  if (everyMs === undefined) return null;
  if (after !== undefined) return "a fault cannot both repeat and wait for a trigger; remove `every` or `after`";
  if (everyMs <= durationMs) return `must be longer than the fault's \`duration\` (${durationMs} ms)`;
  const count = sum(
    faults.map((fault) => occurrencesOf(fault, phases.find(({ name }) => name === fault.phase)?.durationMs ?? 0)),
  );
  return count > OCCURRENCES_MAX
    ? `the plan would inject ${formatCount(count)} faults, and the limit is ${formatCount(OCCURRENCES_MAX)}`
    : null;
}

function leaseExpiryError({ kind, app }: Fault, { apps = [] }: Plan, kinds: readonly FaultSpec[]): string | null {
  const able = kinds.filter(({ endsLeases }) => endsLeases).map(({ name }) => name);
  if (!able.includes(kind)) return `\`${LEASE_EXPIRED}\` requires a fault that ends a lease: ${able.join(", ")}`;
  if (app === undefined || apps.some(({ name, command }) => name === app && command === undefined))
    return `\`${LEASE_EXPIRED}\` requires the fault's \`app\` to name an application with a \`command\``;
  return null;
}

function triggerError(
  { name, phase, after }: PlannedFault,
  faults: readonly PlannedFault[],
  kinds: readonly FaultSpec[],
): string | null {
  if (after === undefined || after === LEADER_CHANGE || after === SNAPSHOT) return null;
  const earlier = faults.find((fault) => fault.name === after);
  if (earlier === undefined && MEMBERSHIP_TRIGGERS.includes(after)) {
    const fired = faults
      .filter((other) => other.phase === phase && other.after !== after)
      .flatMap(({ fault }) => kinds.find((kind) => kind.name === fault.kind)?.membershipTriggers?.(fault) ?? []);
    return fired.includes(after)
      ? null
      : `no \`reconfigure\` step or upgrade by replacement in the phase ${phase} fires \`${after}\` before this fault`;
  }
  if (earlier === undefined && EVENT_TRIGGERS.includes(after)) return null;
  const names = faults.map((each) => each.name);
  if (earlier === undefined)
    return `must be ${FAULT_TRIGGERS.map((trigger) => `\`${trigger}\``).join(", ")} or a fault's name (${names.join(", ")})${suggestion(after, [...FAULT_TRIGGERS, ...names])}`;
  if (earlier.phase !== phase) return `${after} belongs to another phase`;
  const waits = new Set([name]);
  for (let next: PlannedFault | undefined = earlier; next !== undefined;) {
    if (waits.has(next.name)) return `${next.name} would wait for itself`;
    waits.add(next.name);
    const { after: before }: PlannedFault = next;
    next = faults.find((fault) => fault.name === before);
  }
  return null;
}

function scheduleError(
  phases: readonly Phase[],
  { phase: name, atMs, durationMs, after, until }: PlannedFault,
): { readonly setting: "phase" | "at" | "duration"; readonly message: string } | null {
  const phase = phases.find((candidate) => candidate.name === name);
  const names = phases.map((each) => each.name);
  if (name === NO_PHASE)
    return { setting: "phase", message: `required unless exactly one phase is measured (one of ${names.join(", ")})` };
  if (phase === undefined)
    return { setting: "phase", message: `no phase is named "${name}" (${names.join(", ")})${suggestion(name, names)}` };
  const phaseMs = phase.durationMs;
  if (atMs >= phaseMs) return { setting: "at", message: `the fault starts after its phase has ended (${phaseMs} ms)` };
  if (atMs + durationMs > phaseMs)
    return { setting: "duration", message: `the fault ends after its phase (${phaseMs} ms)` };
  // Only a measured open loop is split into intervals; other phases would mix faulty and healthy time in one metric.
  if ((durationMs < phaseMs || (after ?? until) !== undefined) && (phase.loop.kind !== "open" || !phase.measured))
    return {
      setting: "phase",
      message:
        "a fault that covers only part of a phase requires a measured open-loop phase; omit `at`, `after` and `duration` to cover the whole phase",
    };
  return null;
}
