/**
 * Draws a plan in which a member crashes during an activity. What a crash left on disk shows only later, so the data
 * then changes in every way, the activity runs again, and all members restart.
 */

import type { FaultKind } from "../../../../faults/fault.ts";
import { DELAY_LOCKS } from "../../../../faults/kinds/delay-locks.ts";
import { KILL } from "../../../../faults/kinds/kill.ts";
import { OPERATIONS } from "../../../../model/operations.ts";
import { isFileTarget, memberNames, type Plan, roleOf, TRIGGER_MEMBER } from "../../../../model/plan.ts";
import { PlanError } from "../../../../plan/error.ts";
import type { KnownIssue } from "../../../../policy/known-issues.ts";
import { electionFlags } from "../../../../targets/variations.ts";
import type { GeneratorContext } from "../context.ts";
import { FAULT_PHASE } from "../search-space.ts";
import { type ActivitySource, drawSource, repeats, sourcesOf, supportedFeatures } from "./activities.ts";
import { type ActivityTiming, Scenario, type Window } from "./scenario.ts";

const FLAGS = {
  // A snapshot would replace the files of a member that has only been down for a moment, and their damage with them.
  "snapshot-catchup-entries": 5000,
  // The compaction after a crash must be complete before the activity runs again.
  "compaction-batch-limit": 1000,
};
const DRAWN = { members: [1, 3, 3, 3], flags: FLAGS } as const;
/**
 * Flags and workloads decide which sites are reached, and a sweep must reach those of its survey again, so it draws
 * none. Its election timeout is short, because each round waits for a leader.
 */
const SWEPT = {
  members: [3],
  flags: { ...FLAGS, ...electionFlags(300) },
  classes: ["put", "delete"],
  isLightLoad: true,
} as const;
/** The known bugs that need only one class of operation and a compaction. */
const COMPACTION_BUGS: readonly KnownIssue[] = ["compacted-read-in-txn", "compaction-loses-rewrite"];
/** The load runs for this long before the activity, so that there is data to work on. */
const WARM_UP_MS = 800;
/** How long an activity goes on, and so how long a fault at a site waits for it. */
const ACTIVITY_MS = 2000;
/** The time for the entries that leave a member behind the others' logs. */
const FALLING_BEHIND_MS = 7000;
const CHANGES_MS = 1500;
/** A plan that sweeps begins no further round after this time. */
const SWEEP_MS = 35_000;
/** The time for a crashed member to start again. */
const START_MS = 1000;
/** How long `replace-member` may take to keep the old member down itself. */
const REPLACEMENT_DELAY_MS = 700;
/** With these settings, `delay-locks` records every site that its member visits, and delays nothing. */
const SURVEY = { sleep: "0s", percent: 100 };

export interface CrashGoal {
  readonly kind: "crash";
  readonly activity: string;
  /** The number of crashes. Default: a few. */
  readonly rounds?: number;
  /**
   * For a sweep: the number of crashes at sites that it wants, in place of `rounds`. With 0, the plan only surveys the
   * activity. Default: any fault may crash.
   */
  readonly crashesAtSites?: number;
}

/** One crash and the changes to the data that follow it. */
interface CrashRound {
  readonly scenario: Scenario;
  readonly source: ActivitySource;
  readonly member: string;
  /** The members that a fault at a site is put on. They include `member`. */
  readonly victims: readonly string[];
}

/** Throws as `Scenario` does. */
export function crashScenario(context: GeneratorContext, goal: CrashGoal): Plan {
  const { space, prng } = context;
  const { sources, crashes } = supportedFeatures(space);
  const kinds = crashes.filter((kind) => goal.crashesAtSites === undefined || actsAtSite(kind));
  const candidates = sourcesOf(goal.activity, space);
  if (kinds.length === 0 || candidates.length === 0) throw new PlanError(`nothing crashes during ${goal.activity}`);
  const source = prng.pick(candidates);
  const changes = sources.filter(({ name, activity }) => activity.changesData && name !== source.name);
  const changing = changes.filter(({ workload }) => workload !== undefined);
  const isSweep = goal.crashesAtSites !== undefined;
  const constraints = { ...(isSweep ? SWEPT : DRAWN), sources: [...changing, source] };
  const scenario = new Scenario(withoutCompactionBugs(context), constraints);
  const names = memberNames(scenario.draw.members);
  const member = prng.pick(names);
  const roundAt = (number: number): CrashRound => {
    // A further replacement of the same member would wipe what its crash left.
    const index = names.indexOf(member) + (source.activity.replacesMember ? number : 0);
    const [first = member, second = member] = [index, index + 1].map((i) => names[i % names.length]);
    // If all members do the work, a sweep crashes two, each at a site of its own. A third would have no quorum.
    const wantsTwo = (goal.crashesAtSites ?? 0) >= 2 * Math.max(1, number);
    const victims = wantsTwo && isQuick(source) && second !== first ? [first, second] : [first];
    return { scenario, source, member: first, victims };
  };
  const rounds = Math.min(roundsOf(goal, roundAt(0)), source.activity.replacesMember ? names.length - 1 : Infinity);
  // A random time rarely falls between two steps of a change on disk.
  const weighted = kinds.flatMap((kind) => (actsAtSite(kind) ? [kind, kind, kind, kind] : [kind]));
  let elapsedMs = 0;
  for (let number = 1; number <= rounds && (!isSweep || elapsedMs < SWEEP_MS); number++) {
    elapsedMs += addCrash(roundAt(number), prng.pick(weighted), number === 1 ? FAULT_PHASE : `crash-${number}`);
    elapsedMs += addChanges(roundAt(number), changes, `changes-${number}`, context);
  }
  // A survey needs data for the activity to work on.
  if (goal.crashesAtSites === 0) addChanges(roundAt(0), changes, FAULT_PHASE, context);
  // One member is enough to record the sites, and the others keep the cluster serving.
  const last = roundAt(0);
  addRepetition({ ...last, victims: [last.member] });
  return scenario.finish(true);
}

/** Compactions follow every crash, so these bugs would end nearly all such runs before their checks. */
function withoutCompactionBugs(context: GeneratorContext): GeneratorContext {
  const present = context.space.builds.initial.knownIssues.filter((issue) => COMPACTION_BUGS.includes(issue));
  return { ...context, avoided: [...context.avoided, ...present] };
}

/** Whether every member can do the activity at once, and again within seconds. */
export function isQuick(source: ActivitySource): boolean {
  return (repeats(source) && source.automatic?.afterMs === undefined) || source.activity.shownBy === "start";
}

function roundsOf({ rounds, crashesAtSites }: CrashGoal, { scenario, source, victims }: CrashRound): number {
  if (crashesAtSites === undefined) return rounds ?? (isQuick(source) ? scenario.draw.integer(1, 3) : 1);
  return Math.ceil(crashesAtSites / victims.length);
}

function actsAtSite({ ranges }: FaultKind): boolean {
  return ranges?.sweep !== undefined;
}

function isSnapshot({ activity: { shownBy } }: ActivitySource): boolean {
  return shownBy === "snapshot-sent" || shownBy === "snapshot-received";
}

/** When a source runs in a phase of its own. */
function windowOf({ automatic }: ActivitySource, phase: string): Window {
  return {
    phase,
    atMs: automatic?.afterMs === undefined ? WARM_UP_MS : automatic.afterMs - WARM_UP_MS,
    durationMs: ACTIVITY_MS,
  };
}

/** Returns the phase's duration. */
function addCrash(round: CrashRound, kind: FaultKind, phase: string): number {
  const { scenario, source } = round;
  const window = windowOf(source, phase);
  const crashedMs = actsAtSite(kind) ? addAtSites(round, kind, {}, window) : addTimedCrash(round, kind, window);
  // The next phase needs a leader.
  const durationMs = crashedMs + START_MS + electionMsOf(scenario);
  scenario.addPhase(phase, durationMs);
  return durationMs;
}

/** Members elect a leader within two timeouts. */
function electionMsOf({ electionTimeoutMs }: Scenario): number {
  return 500 + 2 * electionTimeoutMs;
}

/**
 * Kills a member that is about to be replaced, or a fault at its sites would act on the old process, whose disk is then
 * wiped. Returns the window in which to replace it.
 */
function killBeforeReplacement(scenario: Scenario, member: string, window: Window): Window {
  const electionMs = electionMsOf(scenario);
  scenario.add(KILL, { member }, { ...window, durationMs: electionMs + REPLACEMENT_DELAY_MS });
  return { ...window, atMs: window.atMs + electionMs };
}

/** Induces the activity, with a fault armed at its sites. Returns when that will end, in the time of its phase. */
function addAtSites(
  { scenario, source, member, victims }: CrashRound,
  kind: FaultKind,
  settings: object,
  earliest: Window,
): number {
  const { replacesMember = false } = source.activity;
  const window = replacesMember ? killBeforeReplacement(scenario, member, earliest) : earliest;
  const atStart = source.activity.shownBy === "start" ? kind.ranges?.atStart : undefined;
  if (atStart !== undefined) {
    for (const victim of victims) scenario.addDuring(source, kind, { member: victim, ...settings, ...atStart }, window);
    return window.atMs + window.durationMs;
  }
  const timing = scenario.induce(source, member, window);
  // A fault whose only attempt met the crash would count as unverified, so one that repeats gets a head start.
  const atMs = timing.before.atMs + (repeats(source) ? 400 : 0);
  // A member needs some time to reconnect before it is sent a snapshot, and to be removed before it joins.
  const durationMs = isSnapshot(source) || replacesMember ? 2 * ACTIVITY_MS : ACTIVITY_MS;
  const armed = { ...window, after: timing.before.after, atMs, durationMs };
  for (const victim of victims)
    scenario.addDuring(source, kind, { member: victim === member ? timing.member : victim, ...settings }, armed);
  // A fault that waits for a trigger ends with its phase.
  return isSnapshot(source) ? FALLING_BEHIND_MS + durationMs : Math.max(window.atMs, atMs) + durationMs + 200;
}

/** Returns when the crash will have ended, in the time of its phase. A snapshot may also be awaited after that. */
function addTimedCrash(round: CrashRound, kind: FaultKind, window: Window): number {
  const { scenario, source, member } = round;
  const { draw } = scenario;
  const intoMs = repeats(source) ? draw.integer(500, 1500) : draw.integer(20, 1000);
  // An activity that went on after the restart would clean up before the data has changed.
  const timing = scenario.induce(source, member, repeats(source) ? { ...window, durationMs: intoMs + 100 } : window);
  const { after } = timing.during;
  const atMs = after === undefined ? window.atMs + intoMs : draw.integer(1, 500) - 1;
  const durationMs = draw.integer(200, 600);
  const { target } = draw.plan;
  // The data of a target file's store may be in any of its roles.
  const role = isFileTarget(target) ? draw.pick(target.roles.filter(({ isManaged }) => isManaged !== true)) : undefined;
  const victim = role === roleOf(target) ? victimOf(round, timing) : "all";
  scenario.addDuring(source, kind, { member: victim }, { ...window, after, atMs, durationMs }, role);
  return window.atMs + ACTIVITY_MS;
}

function victimOf({ scenario, source }: CrashRound, { member }: ActivityTiming): string {
  if (source.activity.shownBy === "leader-change") return TRIGGER_MEMBER;
  // If all crash, no peer can make up for what one has lost.
  return repeats(source) && scenario.draw.chance(0.25) ? "all" : member;
}

/** Returns the phase's duration. */
function addChanges(
  { scenario, source, member }: CrashRound,
  changes: readonly ActivitySource[],
  phase: string,
  { prng }: GeneratorContext,
): number {
  const { draw } = scenario;
  const classes = scenario.classes.filter((name) => OPERATIONS[name].request !== "get" || name === "get-linearizable");
  // A new leader repeats at once what the old one would not.
  const needsLeader = source.activity.isOncePerLeader === true;
  const electionMs = needsLeader ? electionMsOf(scenario) : 0;
  scenario.addPhase(phase, CHANGES_MS + electionMs, Object.fromEntries(classes.map((name) => [name, 1])));
  for (const change of changes) {
    if (change.fault === undefined) continue;
    const written = drawSource(change, draw, member, prng);
    if (scenario.accepts(change.fault, written))
      scenario.add(change.fault, written, { phase, atMs: 0, durationMs: CHANGES_MS });
  }
  if (needsLeader) scenario.add(KILL, { member: "leader" }, { phase, atMs: CHANGES_MS, durationMs: 10 });
  return CHANGES_MS + electionMs;
}

/** On a build with sites, this records those that the activity reaches. */
function addRepetition(round: CrashRound): void {
  const { scenario, source, member } = round;
  const window = { ...windowOf(source, "again"), ...(source.fault !== undefined && { atMs: 0 }) };
  if (scenario.accepts(DELAY_LOCKS, SURVEY)) {
    scenario.addPhase(window.phase, addAtSites(round, DELAY_LOCKS, SURVEY, window) + 100);
  } else {
    scenario.induce(source, member, window);
    scenario.addPhase(window.phase, window.atMs + window.durationMs + 100);
  }
  scenario.addCatchUp();
}
