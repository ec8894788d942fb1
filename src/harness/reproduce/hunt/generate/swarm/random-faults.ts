/** Schedules the faults of a swarm plan: a few kinds, each repeated throughout the load, so that they overlap. */
import type { Prng } from "../../../../../base/prng.ts";
import { hasExpiringLease, leads } from "../../../../apps/faults/ranges.ts";
import type { FaultKind } from "../../../../faults/fault.ts";
import { KILL } from "../../../../faults/kinds/kill.ts";
import { PARTITION } from "../../../../faults/kinds/partition.ts";
import { byName } from "../../../../faults/random-settings.ts";
import {
  isFileTarget,
  LEASE_EXPIRED,
  NEEDS_SNAPSHOT,
  type Plan,
  roleOf,
  SNAPSHOT,
  TRIGGER_MEMBER,
} from "../../../../model/plan.ts";
import type { Role } from "../../../../model/roles.ts";
import { effectiveSettings } from "../../../../plan/effective-settings.ts";
import { NEEDS_TRIGGER } from "../../../../plan/faults.ts";
import type { Draw } from "../../../../plan/ranges.ts";
import { isRaftRole } from "../../../../plan/roles.ts";
import { type AcceptedFault, acceptedFault, canLastUntil, drawSettings, type FaultEnvironment } from "../context.ts";
import { FAULT_PHASE, type PlanFragment, QUIET_PHASE, type SearchSpace } from "../search-space.ts";
import type { Upgrade } from "../server-setup.ts";
import { areInConflict, type ExpectedTrigger, mayConflictAfter, type Placement } from "./conflicts.ts";

const DURATION_MS = [100, 5000] as const;
const REPEATS = 8;
/** The share of plans that have a background fault of weight 1, and the highest share that any has. */
const BACKGROUND_SHARE = { each: 0.07, max: 0.8 } as const;
/** How often a fault that can outlast a lease does so. The shorter ones test that the holder stays. */
const LEASE_EXPIRY_SHARE = 0.7;
/** How many of a hunt's first plans cut off the holder of each application, so that even a short hunt tests that. */
const HOLDER_PARTITIONS = 3;
/** How often a triggered fault acts on the member that its trigger concerns. */
const TRIGGER_MEMBER_SHARE = 0.7;
/** How often a partition drops packets, in a hunt that asks for that. */
const BLACKHOLE_SHARE = 0.5;
/** How often settings are drawn before a kind is taken not to apply. */
const ATTEMPTS_MAX = 10;

interface ScheduleOptions extends FaultEnvironment {
  readonly prng: Prng;
  readonly drawFor: (plan: Plan, members?: number) => Draw;
  readonly phaseMs: number;
  readonly upgrade: Upgrade | undefined;
}

/** A partition of an application's holder that lasts until its lease has expired. */
interface HolderPartition {
  readonly kind: FaultKind;
  readonly written: PlanFragment;
  /** Whether it is the hunt's first for this application. */
  readonly isFirst: boolean;
}

/** The plan's `faults`, and the kinds among them. */
export function randomFaults(options: ScheduleOptions): {
  readonly faults: readonly PlanFragment[];
  readonly kinds: readonly FaultKind[];
} {
  const { space, plan, prng, upgrade } = options;
  const schedule = new Schedule(options);
  const draw = options.drawFor(plan);
  // Half of the plans have one kind: a kill erases what a pause left in memory, and several kinds deny the quorum.
  const wanted = draw.pick([0, 1, 1, 1, 1, 1, 2, 2, 2, 3]);
  const kinds: FaultKind[] = [];
  const upgrades = upgrade === undefined ? [] : [upgrade.fault];
  const partition = holderPartitionOf(space, draw);
  if (partition !== null && schedule.addHolderPartition(partition)) {
    kinds.push(partition.kind);
    // Another fault could end the hold or keep the successor away, and so hide a holder that never steps down.
    if (partition.isFirst) return { faults: [...upgrades, ...schedule.faults], kinds };
  }
  const disruptions = space.faults.filter((kind) => !isBackground(kind) && !kinds.includes(kind));
  for (const kind of weightedOrder(disruptions, prng)) {
    if (kinds.length >= wanted) break;
    const isAlone = kind.ranges?.isAlone === true;
    if ((isAlone && (kinds.length > 0 || upgrade !== undefined)) || !schedule.addSeries(kind)) continue;
    kinds.push(kind);
    if (isAlone) return { faults: schedule.faults, kinds };
  }
  // Maintenance and monitoring go on whatever else happens, so they do not compete with the disruptions for a place.
  for (const kind of space.faults.filter(isBackground))
    if (draw.chance(backgroundShareOf(kind)) && schedule.addSeries(kind)) kinds.push(kind);
  if (kinds.length > 0 && draw.chance(0.6)) schedule.addTriggered(draw.pick(kinds));
  if (draw.chance(0.5)) schedule.addRestart();
  return { faults: [...upgrades, ...schedule.faults], kinds };
}

/** Whether a result of `randomFaults` may act on several members at once, or with several kinds of fault. */
export function mayDisruptSeveral(
  faults: readonly PlanFragment[],
  kinds: readonly FaultKind[],
  upgrade: Upgrade | undefined,
): boolean {
  const series = kinds.filter((kind) => !isBackground(kind)).length + (upgrade === undefined ? 0 : 1);
  if (series > 1 || kinds.some(({ ranges }) => ranges?.isAlone === true)) return true;
  const isOnAll = (settings: unknown): boolean => (settings as PlanFragment | undefined)?.["member"] === "all";
  return faults.some((fault) => fault["after"] !== undefined || Object.values(fault).some(isOnAll));
}

/** The applications with `leads` and leases take turns in the first plans of a hunt. Null for any other plan. */
function holderPartitionOf({ faults, planIndex = Infinity }: SearchSpace, draw: Draw): HolderPartition | null {
  const kind = faults.find(({ ranges }) => ranges === PARTITION.appRanges);
  const holders = (draw.plan.apps ?? [])
    .filter(leads)
    .map(({ name }) => ({ app: name, isolate: "holder" }))
    .filter((written) => hasExpiringLease(draw, written));
  if (kind === undefined || planIndex >= HOLDER_PARTITIONS * holders.length) return null;
  return { kind, written: holders[planIndex % holders.length] as PlanFragment, isFirst: planIndex < holders.length };
}

export function isBackground({ ranges }: FaultKind): boolean {
  return ranges?.durationMs === "phase" && ranges.isAlone !== true;
}

/** The share of plans that have this background fault. */
export function backgroundShareOf({ ranges }: FaultKind): number {
  return Math.min(BACKGROUND_SHARE.each * (ranges?.weight ?? 1), BACKGROUND_SHARE.max);
}

/** A random order in which each next kind is chosen in proportion to its weight. */
function weightedOrder(kinds: readonly FaultKind[], prng: Prng): readonly FaultKind[] {
  return kinds
    .map((kind) => ({ kind, rank: prng.exponential(1 / (kind.ranges?.weight ?? 1)) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ kind }) => kind);
}

function placementOf(
  { ranges = {} }: FaultKind,
  { entry, settings }: AcceptedFault,
  atMs: number,
  durationMs: number,
): Placement {
  const { member } = settings as PlanFragment;
  const usesUp = ranges.usesUp?.(settings) ?? [];
  const claim = ranges.claim?.(settings);
  return { ranges, usesUp, claim, role: entry["role"], member, startMs: atMs, endMs: atMs + durationMs };
}

class Schedule {
  readonly faults: PlanFragment[] = [];
  readonly #options: ScheduleOptions;
  readonly #draw: Draw;
  /** The triggers that the faults so far will fire. */
  readonly #triggers: ExpectedTrigger[] = [];
  readonly #placements: Placement[] = [];

  constructor(options: ScheduleOptions) {
    this.#options = options;
    this.#draw = options.drawFor(options.plan);
  }

  /** Adds injections of one kind, one after the other. Returns false if the kind does not apply, or has no room. */
  addSeries(kind: FaultKind): boolean {
    const firstIndex = this.#placements.length;
    if (!this.#addInjections(kind)) return false;
    const fires = kind.ranges?.fires;
    if (fires !== undefined && roleOf(this.#options.plan.target)?.hasLeader !== false)
      this.#triggers.push({ name: fires, cause: this.#placements[firstIndex] });
    return true;
  }

  #addInjections(kind: FaultKind): boolean {
    const [draw, { phaseMs, upgrade }] = [this.#draw, this.#options];
    const { durationMs: range = DURATION_MS, repeats = REPEATS } = kind.ranges ?? {};
    const first = this.#drawFault(kind);
    if (first === null) return false;
    if (range === "phase") {
      this.faults.push({ ...first.entry, phase: FAULT_PHASE });
      return true;
    }
    if (this.#mayOutlastLease(kind, first) && draw.chance(LEASE_EXPIRY_SHARE)) {
      this.#addUntilExpiry(first);
      return true;
    }
    const countBefore = this.faults.length;
    const isSame = draw.chance(0.3);
    let atMs = (upgrade?.mixedFromMs ?? 0) + draw.integer(200, 1500);
    for (let turn = 0; turn < repeats && atMs + (turn === 0 ? 0 : range[0]) < phaseMs; turn++) {
      const { entry, settings } = turn === 0 || isSame ? first : (this.#drawFault(kind) ?? first);
      const until = this.#conditionOf(kind, settings);
      // A fault with a condition needs a generous duration, and the next one must not count on its end.
      const durationMs = Math.min(phaseMs - atMs, until === undefined ? draw.integer(...range) : phaseMs);
      const placement = placementOf(kind, { entry, settings }, atMs, durationMs);
      if (this.#placements.some((other) => areInConflict(placement, other, draw.members))) {
        atMs += draw.integer(200, 2000);
        continue;
      }
      this.#placements.push(placement);
      if (until === NEEDS_SNAPSHOT) this.#triggers.push({ name: SNAPSHOT, cause: placement });
      this.faults.push({ phase: FAULT_PHASE, at: `${atMs}ms`, duration: `${durationMs}ms`, until, ...entry });
      atMs += (until === undefined ? durationMs : phaseMs / 2) + draw.integer(200, 2000);
      // Every other injection may hit a recovery. If all did, the store would serve nothing that could be checked.
      if (turn % 2 === 0) atMs += this.#leaderlessMsAfter(placement);
    }
    return this.faults.length > countBefore;
  }

  /** Members that have all been down elect a leader within two election timeouts. */
  #leaderlessMsAfter({ ranges, member }: Placement): number {
    const isTotal = ranges.takesDown === true && (member === "all" || this.#draw.members === 1);
    return isTotal ? 2 * effectiveSettings(this.#options.plan).electionTimeoutMs : 0;
  }

  /** Adds an injection that hits an election, a snapshot transfer or a new member, if another fault causes one. */
  addTriggered(wanted: FaultKind): void {
    // A kind that is too slow to repeat cannot hit its own event.
    const kind = (wanted.ranges?.repeats ?? REPEATS) < REPEATS ? KILL : wanted;
    const draw = this.#draw;
    const { durationMs: range = DURATION_MS } = kind.ranges ?? {};
    // A second leadership transfer, for example, would only lose the race against the fault that triggered it.
    const triggers = this.#triggers.filter(({ name }) => name !== kind.ranges?.fires);
    const drawn = triggers.length === 0 ? null : this.#drawFault(kind);
    if (drawn === null) return;
    const durationMs = Math.min(range === "phase" ? 1000 : draw.integer(...range), this.#options.phaseMs / 2);
    const after = draw.pick(triggers).name;
    const atMs = draw.integer(1, 100) - 1;
    const chosen = draw.chance(TRIGGER_MEMBER_SHARE) ? this.#retargeted(kind, drawn) : drawn;
    const placement = placementOf(kind, chosen, atMs, durationMs);
    const firings = triggers.filter(({ name }) => name === after);
    if (firings.some((trigger) => mayConflictAfter(trigger, placement, this.#placements, draw.members))) return;
    this.faults.push({ ...chosen.entry, phase: FAULT_PHASE, after, at: `${atMs}ms`, duration: `${durationMs}ms` });
  }

  /** Selects the trigger's member in place of a role, if the kind's validation shows that it knows that choice. */
  #retargeted(kind: FaultKind, drawn: AcceptedFault): AcceptedFault {
    const { entry } = drawn;
    const written = Object.entries(entry[kind.name] as object);
    const retargeted = Object.fromEntries(
      written.map(([key, value]) => [key, isRaftRole(value) ? TRIGGER_MEMBER : value]),
    );
    const { success, data } = kind.settings.safeParse(retargeted);
    const errors = success ? (kind.validate?.(data, this.#options.plan) ?? []) : [];
    // Events concern only the role that serves the clients.
    const canRetarget = errors.length === 1 && errors[0]?.message === NEEDS_TRIGGER && entry["role"] === undefined;
    return canRetarget ? { entry: { ...entry, [kind.name]: retargeted }, settings: data } : drawn;
  }

  /** Restarts all members after the other faults have healed, so that they must recover from what those left. */
  addRestart(): void {
    const drawn = this.#accept(KILL, { member: "all" }, roleOf(this.#options.plan.target));
    if (drawn !== null)
      this.faults.push({ ...drawn.entry, phase: QUIET_PHASE, at: this.#draw.duration(100, 800), duration: "10ms" });
  }

  /** Returns false if the partition is impossible in the plan. */
  addHolderPartition({ kind, written }: HolderPartition): boolean {
    const drawn = this.#accept(kind, written, undefined);
    if (drawn !== null) this.#addUntilExpiry(drawn);
    return drawn !== null;
  }

  #addUntilExpiry({ entry }: AcceptedFault): void {
    const { phaseMs } = this.#options;
    // By then the instances have their leases, and the successors are waiting.
    const at = this.#draw.duration(Math.ceil(phaseMs / 2), phaseMs - 500);
    this.faults.push({ ...entry, phase: FAULT_PHASE, at, until: LEASE_EXPIRED });
  }

  /** A plan has at most one such fault, since a second could keep the successor away for just as long. */
  #mayOutlastLease({ endsLeases }: FaultKind, { settings }: AcceptedFault): boolean {
    const isFirst = this.faults.every(({ until }) => until !== LEASE_EXPIRED);
    return endsLeases === true && isFirst && hasExpiringLease(this.#draw, settings as object);
  }

  #conditionOf(kind: FaultKind, settings: unknown): string | undefined {
    const conditions = (kind.ranges?.until?.(settings) ?? []).filter((one) => canLastUntil(one, this.#draw));
    // A leader does not compact its log for a while after it has sent a snapshot, so one such fault is enough.
    const allowsSnapshot = this.#triggers.every(({ name }) => name !== SNAPSHOT);
    const fresh = conditions.filter((one) => one !== NEEDS_SNAPSHOT || allowsSnapshot);
    if (fresh.length === 0 || !this.#draw.chance(0.4)) return undefined;
    return this.#draw.pick(fresh);
  }

  #drawFault(kind: FaultKind): AcceptedFault | null {
    const { plan, prng, drawFor } = this.#options;
    const { target } = plan;
    for (let tries = 0; tries < ATTEMPTS_MAX; tries++) {
      const role = isFileTarget(target)
        ? prng.pick(target.roles.filter(({ isManaged }) => isManaged !== true))
        : undefined;
      const draw = drawFor(plan, role?.count ?? plan.members);
      const written = drawSettings(kind, draw, prng);
      const own = written !== null && "app" in written && plan.apps !== undefined ? undefined : role;
      const drawn =
        written && this.#accept(kind, own?.hasLeader === false ? byName(written, draw.members, prng) : written, own);
      if (drawn !== null) return drawn;
    }
    return null;
  }

  /** Returns null if these settings are invalid, or impossible in the plan. */
  #accept(kind: FaultKind, drawn: object, role: Role | undefined): AcceptedFault | null {
    const mayDrop =
      this.#options.space.drawsBlackholes === true && kind.dropsPackets !== undefined && !("direction" in drawn);
    const written = mayDrop && this.#draw.chance(BLACKHOLE_SHARE) ? { ...drawn, as: "blackhole" } : drawn;
    return acceptedFault(kind, written, role, this.#options);
  }
}
