/** How a kind of fault or workload declares the settings with which `faultline hunt` uses it. */

import type { Prng } from "../../base/prng.ts";
import type { TrafficKind } from "../apps/model/traffic.ts";
import { maxValueBytes } from "../model/data-set.ts";
import type { FaultCondition, Plan, PlanFlags } from "../model/plan.ts";
import type { KnownIssue } from "../policy/known-issues.ts";

export interface Ranges<Settings = unknown> {
  /**
   * Draws settings in plan syntax. Returns null if the kind does not apply to `draw.plan`. Settings that the kind's own
   * validation or the target rejects are drawn again. Default: any settings that the schema allows.
   */
  settings?(draw: Draw): object | null;
  /** How often plans take this kind, relative to the others; 0 is never, and `kill` has 5. Default: 1. */
  readonly weight?: number;
  /** The activities and states that the kind brings about. Hunts aim crashes and pairs at them. Default: none. */
  readonly activities?: readonly Activity<Settings>[];
}

/** Work that a member does for a while, such as a compaction, or a state that it is in, such as a full disk. */
export interface Activity<Settings = unknown> {
  /** Kinds that use the same name bring about the same activity. */
  readonly name: string;
  /** It is a state, which lasts for as long as its fault does. */
  readonly isState?: true;
  /**
   * Draws settings with which the kind brings it about on `member`, a name or a role, and often if it repeats. Returns
   * null if `draw.plan` rules that out. Default: as the kind's own `settings`.
   */
  settings?(draw: Draw, member: string): object | null;
  /** Whether the kind brings it about with these parsed settings. Default: with any. */
  isIn?(settings: Settings): boolean;
  /** The events that show when it is under way. Default: it lasts as long as the fault or the workload. */
  readonly shownBy?: ActivitySign;
  /** The name of the fault's metric that says how long it took to set in. Default: it sets in at once. */
  readonly setsInAfter?: string;
  /** The condition that the fault must last until. */
  readonly until?: FaultCondition;
  /** Flags that prolong or hasten it. They apply to a build whose hunts vary them, also as `experimental-` flags. */
  readonly flags?: PlanFlags;
  /** It waits for peers, so a slow link holds it open. */
  readonly usesLinks?: true;
  /** It is slow already, and needs no other fault to hold it open. */
  readonly holdsItself?: true;
  /** It changes stored data in a way that puts and deletes do not, so it follows every crash. */
  readonly changesData?: true;
  /** @internal It creates, renames or removes files, so the sweep of the file sites begins with it. */
  readonly changesDirectory?: true;
  /** @internal It is the first start of a member that takes the name of an old one, whose disk is wiped. */
  readonly replacesMember?: true;
  /** A leader does not repeat it soon. */
  readonly isOncePerLeader?: true;
  /** The activities that cannot run while it lasts. */
  readonly excludes?: readonly string[];
}

/** `calls` are a fault's maintenance calls. The other signs count whichever fault has caused them. */
export const ACTIVITY_SIGNS = [
  "calls",
  "start",
  "snapshot-sent",
  "snapshot-received",
  "leader-change",
  "learner",
] as const;
export type ActivitySign = (typeof ACTIVITY_SIGNS)[number];

/** How a fault holds a member's activity open. */
export interface Hold<Settings = unknown> {
  /** Draws settings that slow `member` down. */
  settings(draw: Draw, member: string): object;
  /** Whether the fault holds with these parsed settings. Default: with any. */
  isIn?(settings: Settings): boolean;
}

export type MemberPool = "voters" | "spares";

export interface FaultRanges<Settings = unknown> extends Ranges<Settings> {
  /**
   * The range of one injection's duration, or "phase" for one injection that runs in the background. A plan that aims
   * at an activity chooses the duration itself. Default: 100 to 5,000.
   */
  readonly durationMs?: readonly [low: number, high: number] | "phase";
  /** The most injections in a row. Default: 8. */
  readonly repeats?: number;
  /** The conditions that an injection can last until, because it brings them about. Default: none. */
  until?(settings: Settings): readonly FaultCondition[];
  /** The trigger that the fault fires, for which other faults may then wait. Default: none. */
  readonly fires?: "leader-change" | "snapshot" | "member-added";
  /** The fault ends the process of its `member`. */
  readonly takesDown?: true;
  /** When the fault needs its `member` to be running. No fault that `takesDown` that member is drawn for that time. */
  readonly needsRunning?: "at-start" | "at-start-and-end" | "throughout";
  /** What the fault takes away for good. No fault that `countsOn` that is drawn to start after it. */
  usesUp?(settings: Settings): readonly MemberPool[];
  /** The members among which the fault has chosen before it acts on them. */
  readonly countsOn?: MemberPool;
  /** What the fault needs for itself for an unknown time. A plan has at most one injection with each claim. */
  claim?(settings: Settings): string;
  /** For a fault that acts at one site: the settings to add so that it tries these sites first. */
  sweep?(untried: readonly string[]): object;
  /** For a fault at sites: the settings to add so that it restarts its member, and acts during the start. */
  readonly atStart?: object;
  /** The fault crashes its `member`, and needs no other setting. */
  readonly crashes?: true;
  /** The fault can hold an activity open. If it `onlyDelays`, then only one that `usesLinks`. */
  readonly hold?: Hold<Settings>;
  /** The fault is the only one of its plan. */
  readonly isAlone?: true;
}

/** What an application's proxies saw in a run without faults. */
export interface SeenTraffic {
  /** Which instances sent each kind of request. A kind that none sent is absent. */
  readonly senders: Readonly<Partial<Record<TrafficKind, "all" | "holder" | "some">>>;
  /** The longest TTL of its leases, or 0 if it had none. */
  readonly ttlMs: number;
}

interface DrawContext {
  /** The plan so far, without faults. */
  readonly plan: Plan;
  /** The number of members that the fault can choose from. */
  readonly members: number;
  /** The size of the plan's load, from 0 for the lightest to 1 for the heaviest. */
  readonly scale: number;
  readonly avoided: readonly KnownIssue[];
  /** The part of `avoided` that the hunt cannot waive. Default: none. */
  readonly excluded?: readonly KnownIssue[];
  readonly traffic?: ReadonlyMap<string, SeenTraffic> | undefined;
  /** The store must keep up with the plan's load, so no count is near its maximum. Default: false. */
  readonly isLightLoad?: boolean | undefined;
  /** The capabilities that any of the hunt's builds has. Default: none. */
  readonly capabilities?: readonly string[];
}

/** How far the position of a scaled number may be from the plan's scale. */
const SCALE_SPREAD = 0.2;
/** How often a count is near its maximum. */
const NEAR_MAX_SHARE = 0.08;

/**
 * The seeded choices for one plan. Numbers are log-uniform, so that a range that spans a server's timeouts and
 * thresholds has values on both sides of each.
 */
export class Draw {
  readonly plan: Plan;
  readonly members: number;
  readonly #prng: Prng;
  readonly #context: DrawContext;

  constructor(prng: Prng, context: DrawContext) {
    this.plan = context.plan;
    this.members = context.members;
    this.#prng = prng;
    this.#context = context;
  }

  /** An integer from `low` to `high`, which must both be at least 1. */
  integer(low: number, high: number): number {
    return onLogScale(low, high, this.#prng.float());
  }

  /** Like `integer`, but sometimes within a tenth of `max`, where queues and limits overflow. */
  count(low: number, high: number, max: number): number {
    const position = this.#prng.float();
    const isNearMax = position >= 1 - NEAR_MAX_SHARE && this.#context.isLightLoad !== true;
    if (!isNearMax) return onLogScale(low, high, (position / (1 - NEAR_MAX_SHARE)) % 1);
    return max - Math.floor(((1 - position) / NEAR_MAX_SHARE) * (max / 10));
  }

  /** A duration such as "120ms". */
  duration(lowMs: number, highMs: number): string {
    return `${this.integer(lowMs, highMs)}ms`;
  }

  /** Like `integer`, for a rate or a size: those of one plan are low or high together, so that some plans are quiet. */
  scaled(low: number, high: number): number {
    return onLogScale(low, high, this.#nearScale());
  }

  /** One of `items`, which are ordered from what suits the lightest load to what suits the heaviest. */
  scaledPick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#nearScale() * items.length)] as Item;
  }

  /** A lease's TTL in whole seconds: shorter than many faults, unless the plan avoids the bug that revokes those. */
  leaseTtl(): string {
    return `${this.avoids("deposed-leader-revokes") ? 30 : this.integer(1, 4)}s`;
  }

  pick<const Item>(items: readonly Item[]): Item {
    return this.#prng.pick(items);
  }

  /** At least one of `items` and at most `max`, in random order. Few are more likely than many. */
  some<Item>(items: readonly Item[], max: number = items.length): readonly Item[] {
    const left = [...items];
    const length = this.integer(1, Math.min(max, items.length));
    return Array.from({ length }, () => left.splice(this.#prng.below(left.length), 1)[0] as Item);
  }

  /** True with this probability, from 0 to 1. */
  chance(probability: number): boolean {
    return this.#prng.float() < probability;
  }

  /** `settings` with this probability, and otherwise none of them. */
  sometimes<Settings extends object>(settings: Settings, probability = 0.5): Partial<Settings> {
    return this.chance(probability) ? settings : {};
  }

  /** Whether this plan must leave out what triggers this bug of the target. */
  avoids(issue: KnownIssue): boolean {
    return this.#context.avoided.includes(issue);
  }

  /** Like `avoids`, for a trigger that finds too much else to be drawn rarely: only if the bug would fail the hunt. */
  excludes(issue: KnownIssue): boolean {
    return this.#context.excluded?.includes(issue) ?? false;
  }

  /** @internal Whether a member of this plan may run a build with this `ServerCapability`. */
  mayMeet(capability: string): boolean {
    return this.#context.capabilities?.includes(capability) ?? false;
  }

  /** Undefined if the traffic of this application is unknown. */
  trafficOf(app: string): SeenTraffic | undefined {
    return this.#context.traffic?.get(app);
  }

  /** Mirrored at the ends, so that positions stay uniform over all plans. Below 1. */
  #nearScale(): number {
    const position = Math.abs(this.#context.scale + (2 * this.#prng.float() - 1) * SCALE_SPREAD);
    return Math.min(position, 2 - position, 1 - Number.EPSILON);
  }
}

/** The integer at `position`, from 0 to below 1, between `low` and `high` inclusive. */
function onLogScale(low: number, high: number, position: number): number {
  return Math.min(high, Math.floor(low * ((high + 1) / low) ** position));
}

/** The highest rate at which the plan's open-loop phases can write values, in bytes per second. */
export function bytesPerSecond({ keys: { valueBytes }, phases }: Plan): number {
  const largest = maxValueBytes({ valueBytes });
  return largest * Math.max(1, ...phases.map(({ loop }) => (loop.kind === "open" ? loop.ratePerSecond : 0)));
}
