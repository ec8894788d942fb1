/** Builds a directed plan around given activities. Whatever they leave open is drawn, as in a swarm plan. */

import type { FaultKind } from "../../../../faults/fault.ts";
import { KILL } from "../../../../faults/kinds/kill.ts";
import type { WorkloadKind } from "../../../../load/kind.ts";
import { OPERATIONS, type OperationClass } from "../../../../model/operations.ts";
import {
  LEADER_CHANGE,
  loadDurationMs,
  MEMBER_ADDED,
  memberCount,
  type Plan,
  type PlanFlags,
  type PlannedFault,
  roleOf,
  SNAPSHOT,
} from "../../../../model/plan.ts";
import type { Role } from "../../../../model/roles.ts";
import { effectiveSettings } from "../../../../plan/effective-settings.ts";
import { PlanError } from "../../../../plan/error.ts";
import type { Draw } from "../../../../plan/ranges.ts";
import { workloadErrors } from "../../../../plan/workloads.ts";
import { refuseImpossible } from "../../../../run/launch/possible.ts";
import { withoutInitialCheck } from "../../../../targets/variations.ts";
import {
  acceptedFault,
  CATCH_UP_MS,
  drawFactory,
  drawSettings,
  type GeneratorContext,
  parseGenerated,
  withOverrides,
} from "../context.ts";
import {
  acceptsWorkload,
  LISTED_BYTES_MAX,
  type LoadSize,
  type Mix,
  quietPhase,
  randomBytes,
  randomClients,
  randomKeys,
  randomMix,
  randomWorkloads,
  usableClasses,
  WRITTEN_BYTES_MAX,
} from "../random-load.ts";
import { FAULT_PHASE, PHASE_MS, type PlanFragment, QUIET_PHASE, type SearchSpace } from "../search-space.ts";
import { randomSetup, variedOnly, withoutCostlyAssertions } from "../server-setup.ts";
import { type ActivitySource, activitiesOf, drawSource } from "./activities.ts";

/** Enough writes for each activity to have work. */
const RATE_MIN = 20;
/** A load that any store serves on a small host. */
const LIGHT_LOAD = { scale: 0.3, rate: [40, 150], bytesMax: 1000 } as const;
/** How long a member is down when only its start matters. */
const RESTART_MS = 100;

interface ScenarioConstraints {
  /** The sizes of the cluster to choose from, unless the target or the base plan fixes it. */
  readonly members: readonly number[];
  readonly sources: readonly ActivitySource[];
  /** What the load must include. Default: nothing. */
  readonly classes?: readonly OperationClass[];
  readonly workloads?: readonly WorkloadKind[];
  /** Flags in place of the drawn ones, if the build's hunts vary them. Default: none. */
  readonly flags?: PlanFlags;
  /** Settings in place of the drawn ones. Default: none. */
  readonly clients?: PlanFragment;
  /** The load is light, and no other flag or workload is drawn. Default: false. */
  readonly isLightLoad?: boolean;
}

/** A time in a phase: from its start, or from a trigger. */
export interface PhaseTime {
  readonly after?: string | undefined;
  readonly atMs: number;
}

export interface Window extends PhaseTime {
  readonly phase: string;
  readonly durationMs: number;
}

/** When an induced activity will be under way, and on which member. */
export interface ActivityTiming {
  readonly member: string;
  /** The last time before it at which a fault can be put in place. */
  readonly before: PhaseTime;
  readonly during: PhaseTime;
}

/** The activity at whose sites a fault of a scenario is meant to act. Null for any other fault. */
export function activityOf({ name, fault }: PlannedFault, space: SearchSpace): string | null {
  const stem = name.replace(/-\d+$/, "");
  return activitiesOf(space).find((activity) => directedName(fault.kind, activity) === stem) ?? null;
}

function directedName(kind: string, activity: string): string {
  return `${kind}-in-${activity.toLowerCase().replace(/[^a-z0-9]+/g, "-")}`.slice(0, 55);
}

/** The constructor and every method throw `PlanError` or `RunError` if the choices so far rule the scenario out. */
export class Scenario {
  /** The choices for the plan with its load, but without faults. */
  readonly draw: Draw;
  readonly electionTimeoutMs: number;
  readonly #context: GeneratorContext;
  readonly #written: PlanFragment;
  readonly #load: { readonly open: PlanFragment; readonly mix: Mix };
  readonly #phases: PlanFragment[] = [];
  readonly #faults: PlanFragment[] = [];

  constructor(context: GeneratorContext, constraints: ScenarioConstraints) {
    const { name, space, prng } = context;
    const { isLightLoad = false } = constraints;
    const drawFor = drawFactory(context, prng.float() ** 1.5 * (isLightLoad ? LIGHT_LOAD.scale : 0.8), isLightLoad);
    const members = space.base?.members ?? memberCount(space.target, prng.pick(constraints.members));
    const draw = drawFor(space.template, members);
    const size = drawSize(draw, constraints);
    const clients = randomClients(draw, draw, size);
    const load = {
      // Values of several sizes would write less than an activity may need.
      keys: { ...randomKeys(draw, size.count, size.bytes), valueBytes: size.bytes },
      clients: { ...clients, ...constraints.clients },
    };
    this.#context = context;
    this.#load = { open: { ratePerSecond: size.ratePerSecond }, mix: drawMix(draw, constraints) };
    const phases = [{ name: FAULT_PHASE, ...this.#load, duration: `${PHASE_MS.high}ms` }];
    const bare = withOverrides(
      { name, members, ...drawSetup(draw, context, constraints), ...load, phases },
      space.overrides,
    );
    this.#written = { ...drawWorkloads(drawFor(parseGenerated(bare, context)), context, constraints), ...bare };
    this.draw = drawFor(parseGenerated(this.#written, context));
    this.electionTimeoutMs = effectiveSettings(this.draw.plan).electionTimeoutMs;
  }

  /** The first phase is at least as long as the base plan. */
  addPhase(name: string, durationMs: number, mix: Mix = this.#load.mix): void {
    const baseMs = this.#phases.length === 0 ? Math.min(loadDurationMs(this.#context.space.template), PHASE_MS.max) : 0;
    this.#phases.push({ name, ...this.#load, mix, duration: `${Math.max(durationMs, baseMs)}ms` });
  }

  /** A fault with a condition may outlast its phase, and what it did shows only once its member is back at work. */
  addCatchUp(): void {
    const hasCondition = ({ phase, until }: PlanFragment): boolean =>
      phase === this.#phases.at(-1)?.["name"] && until !== undefined;
    if (this.#faults.some(hasCondition)) this.addPhase(`catch-up-${this.#phases.length}`, CATCH_UP_MS);
  }

  /** The classes of operation that a further phase can have beside the plan's workloads. */
  get classes(): readonly OperationClass[] {
    const { plan } = this.draw;
    return usableClasses(this.draw).filter((name) => {
      const phases = plan.phases.map((phase) => ({ ...phase, mix: { ...phase.mix, [name]: 1 } }));
      return workloadErrors({ ...plan, phases }, this.#context.space.workloads).length === 0;
    });
  }

  /** Whether the plan can have this fault. */
  accepts(kind: FaultKind, written: object | null, role?: Role): boolean {
    return this.#entryOf(kind, written, role) !== null;
  }

  /** `keys` are further keys of the plan's entry. */
  add(kind: FaultKind, written: object | null, window: Window, keys: PlanFragment = {}, role?: Role): void {
    const entry = this.#entryOf(kind, written, role);
    if (entry === null) throw new PlanError(`the fault ${kind.name} does not fit the plan`);
    const { phase, after, atMs, durationMs } = window;
    this.#faults.push({ ...entry, ...keys, phase, after, at: `${atMs}ms`, duration: `${durationMs}ms` });
  }

  /** Adds a fault that is meant to act during an activity, and names it so that `activityOf` knows that. */
  addDuring({ name: activity }: ActivitySource, kind: FaultKind, written: object, window: Window, role?: Role): void {
    this.add(kind, written, window, { name: `${directedName(kind.name, activity)}-${this.#faults.length}` }, role);
  }

  /** Induces an activity or a state on `member`, if that takes a fault. The leader is the sender of a snapshot. */
  induce(source: ActivitySource, member: string, window: Window): ActivityTiming {
    const { fault, activity } = source;
    const { shownBy, until } = activity;
    const start = { after: window.after, atMs: window.atMs };
    if (fault === undefined) return { member, before: start, during: start };
    const name = `${fault.name}-cause-${this.#faults.length}`;
    const written = drawSource(
      source,
      this.draw,
      shownBy === "snapshot-sent" ? "follower" : member,
      this.#context.prng,
    );
    this.add(fault, written, shownBy === "start" ? { ...window, durationMs: RESTART_MS } : window, { name, until });
    const at = (after: string): PhaseTime => ({ after, atMs: 0 });
    switch (shownBy) {
      case "start":
        return { member, before: at(name), during: at(name) };
      case "snapshot-sent":
      case "snapshot-received":
        return {
          member: shownBy === "snapshot-sent" ? "leader" : member,
          before: at(until === undefined ? SNAPSHOT : name),
          during: at(SNAPSHOT),
        };
      case "leader-change":
        return { member, before: start, during: at(LEADER_CHANGE) };
      case "learner":
        return { member, before: start, during: at(MEMBER_ADDED) };
      default:
        return { member, before: start, during: start };
    }
  }

  /** Ends with a quiet phase. With `restarts`, all members must then recover from what is on their disks. */
  finish(restarts: boolean): Plan {
    const { registry, builds } = this.#context.space;
    const all = { member: "all" };
    if (restarts && this.accepts(KILL, all))
      this.add(KILL, all, { phase: QUIET_PHASE, atMs: this.draw.integer(100, 800), durationMs: 10 });
    const phases = [...this.#phases, quietPhase(this.#load.mix)];
    const plan = parseGenerated({ ...this.#written, phases, faults: this.#faults }, this.#context);
    refuseImpossible({ plan, registry, found: builds });
    return withoutCostlyAssertions(plan, this.#context.space);
  }

  #entryOf(kind: FaultKind, written: object | null, role: Role | undefined): PlanFragment | null {
    const { space } = this.#context;
    const environment = { space, plan: this.draw.plan, found: space.builds };
    return written && (acceptedFault(kind, written, role ?? roleOf(space.target), environment)?.entry ?? null);
  }
}

function drawSize(draw: Draw, { sources, isLightLoad }: ScenarioConstraints): LoadSize {
  const neededBytes = Math.max(0, ...sources.map(({ automatic }) => automatic?.bytesPerSecond ?? 0));
  if (neededBytes * draw.members > WRITTEN_BYTES_MAX) throw new PlanError("the members would write too much");
  const count = draw.scaled(1, 300);
  if (neededBytes > 0) {
    const ratePerSecond = draw.integer(50, 200);
    const bytes = Math.ceil(neededBytes / ratePerSecond);
    return { ratePerSecond, count: Math.min(count, Math.floor(LISTED_BYTES_MAX / bytes)), bytes };
  }
  if (isLightLoad)
    return { ratePerSecond: draw.integer(...LIGHT_LOAD.rate), count, bytes: draw.integer(16, LIGHT_LOAD.bytesMax) };
  const ratePerSecond = draw.scaled(RATE_MIN, 1000);
  return { ratePerSecond, count, bytes: randomBytes(draw, ratePerSecond, count) };
}

function drawMix(draw: Draw, { sources, classes = [] }: ScenarioConstraints): Mix {
  const usable = usableClasses(draw);
  if (!classes.every((name) => usable.includes(name))) throw new PlanError("the plan avoids one of its operations");
  const mix = { ...Object.fromEntries(classes.map((name) => [name, 1])), ...randomMix(draw) };
  const put = usable.find((name) => OPERATIONS[name].request === "put");
  // An activity that needs a number of bytes gets them only if nearly all operations write a value.
  return put !== undefined && sources.some(({ automatic }) => automatic?.bytesPerSecond !== undefined)
    ? { ...mix, [put]: 100 }
    : mix;
}

function drawSetup(draw: Draw, { space, seed }: GeneratorContext, constraints: ScenarioConstraints): PlanFragment {
  const build = space.builds.initial;
  const { flags: drawn, env } = randomSetup(draw, [build], seed);
  const wanted = Object.assign({}, constraints.flags, ...constraints.sources.map(({ activity }) => activity.flags));
  const automatic = constraints.sources.flatMap((source) => source.automatic ?? []);
  // In its initial corruption check, Go etcd waits a request timeout for each silent peer, and is silent itself.
  const flags = { ...(!constraints.isLightLoad && withoutInitialCheck(drawn)), ...variedOnly(wanted, build) };
  const variables = Object.assign({}, env, ...automatic.map((activity) => activity.env));
  return {
    flags: Object.assign(flags, ...automatic.map((activity) => activity.flags)),
    ...(Object.keys(variables).length > 0 && { env: variables }),
  };
}

function drawWorkloads(draw: Draw, { space, prng }: GeneratorContext, constraints: ScenarioConstraints): PlanFragment {
  const { sources, workloads = [], isLightLoad = false } = constraints;
  const needed = [
    ...workloads.map((kind) => ({ kind, written: drawSettings(kind, draw, prng) })),
    ...sources.flatMap((source) =>
      source.workload === undefined ? [] : { kind: source.workload, written: drawSource(source, draw, "all", prng) },
    ),
  ];
  for (const { kind, written } of needed)
    if (!acceptsWorkload(kind, written, draw.plan))
      throw new PlanError(`the workload ${kind.name} does not fit the plan`);
  const entries = needed.map(({ kind, written }) => [kind.name, written]);
  return { ...(!isLightLoad && randomWorkloads(draw, space, prng)), ...Object.fromEntries(entries) };
}
