/** Draws a plan that covers a pair: a state and what runs in it, or an activity that is held open and another. */

import { memberNames, type Plan } from "../../../../model/plan.ts";
import { PlanError } from "../../../../plan/error.ts";
import { drawSettings, type GeneratorContext } from "../context.ts";
import { FAULT_PHASE } from "../search-space.ts";
import { backgroundShareOf, isBackground } from "../swarm/random-faults.ts";
import {
  type ActivitySource,
  disablesMember,
  drawSource,
  repeats,
  sourcesOf,
  supportedFeatures,
} from "./activities.ts";
import { canOverlap, holdsOf, operationShape, type Pair, workloadShape } from "./pairs.ts";
import { type ActivityTiming, type PhaseTime, Scenario, type Window } from "./scenario.ts";

const SHORTEST_PHASE_MS = 8000;
/** The time that is added for the entries that leave a member behind the others' logs. */
const FALLING_BEHIND_MS = 4000;
const WARM_UP_MS = 1000;
const STATE_MS = 6000;
const HOLD_MS = 4000;
const ACTIVITY_MS = 3000;
/** The probability that a plan for a state also has each other request shape, and each other repeating activity. */
const EXTRA_SHARE = { shapes: 0.3, activities: 0.2 } as const;

export interface PairGoal extends Pair {
  readonly kind: "pair";
}

/** Throws as `Scenario` does. */
export function pairScenario(context: GeneratorContext, goal: Pair): Plan {
  const { space, prng } = context;
  const first = prng.pick(sourcesOf(goal.first, space));
  const seconds = sourcesOf(goal.second, space);
  const second = seconds.length === 0 ? undefined : prng.pick(seconds);
  if (second !== undefined && !canOverlap(first, second)) throw new PlanError("these sources cannot overlap");
  const sources = second === undefined ? [first] : [first, second];
  const phaseMs =
    SHORTEST_PHASE_MS + FALLING_BEHIND_MS * sources.filter(({ activity }) => activity.isOncePerLeader).length;
  const scenario =
    first.isState || second === undefined
      ? overlapWithState(context, goal, first, second, phaseMs)
      : overlapWithActivity(context, first, second, phaseMs);
  scenario.addPhase(FAULT_PHASE, phaseMs);
  scenario.addCatchUp();
  // Lock delays widen the races between the two. Faults that are activities themselves would blur the pair.
  for (const kind of space.faults.filter((one) => isBackground(one) && one.ranges?.activities === undefined)) {
    const written = scenario.draw.chance(backgroundShareOf(kind)) ? drawSettings(kind, scenario.draw, prng) : null;
    if (scenario.accepts(kind, written)) scenario.add(kind, written, wholePhase(phaseMs));
  }
  return scenario.finish(scenario.draw.chance(0.5));
}

function wholePhase(durationMs: number): Window {
  return { phase: FAULT_PHASE, atMs: 0, durationMs };
}

/** A window from this time on. A source that lasts until a condition may take the rest of the phase. */
function windowOf({ activity }: ActivitySource, { after, atMs }: PhaseTime, phaseMs: number): Window {
  return { phase: FAULT_PHASE, after, atMs, durationMs: activity.until === undefined ? ACTIVITY_MS : phaseMs - atMs };
}

function later({ after, atMs }: PhaseTime, delayMs: number): PhaseTime {
  return { after, atMs: atMs + delayMs };
}

/** Without `second`, the goal's second part is a request shape. */
function overlapWithState(
  context: GeneratorContext,
  goal: Pair,
  state: ActivitySource,
  second: ActivitySource | undefined,
  phaseMs: number,
): Scenario {
  const { space, prng } = context;
  const { classes, workloads, sources } = supportedFeatures(space);
  const away = [state, ...(second === undefined ? [] : [second])].filter(disablesMember).length;
  const isDrawn = (shape: string): boolean => shape === goal.second || prng.float() < EXTRA_SHARE.shapes;
  const scenario = new Scenario(context, {
    members: away === 0 ? [1, 3, 3, 3] : [2 * away + 1],
    sources: second === undefined ? [state] : [state, second],
    classes: classes.filter((name) => isDrawn(operationShape(name))),
    workloads: workloads.filter(({ name }) => workloadShape(name) === goal.second),
  });
  const { draw } = scenario;
  if (draw.members < 2 * away + 1) throw new PlanError("the members that remain would have no quorum");
  const names = memberNames(draw.members);
  const member = second?.activity.shownBy === "snapshot-sent" && !disablesMember(state) ? "leader" : draw.pick(names);
  const durationMs = STATE_MS + phaseMs - SHORTEST_PHASE_MS;
  const { during } = scenario.induce(state, member, { phase: FAULT_PHASE, atMs: WARM_UP_MS, durationMs });
  if (second !== undefined) {
    const secondMember = disablesMember(state) ? draw.pick(names.filter((name) => name !== member)) : member;
    const start = later(during, draw.integer(300, 1500));
    scenario.induce(second, secondMember, repeats(second) ? wholePhase(phaseMs) : windowOf(second, start, phaseMs));
  }
  for (const other of sources.filter((source) => source !== second && repeats(source) && canOverlap(state, source))) {
    if (other.fault === undefined || !draw.chance(EXTRA_SHARE.activities)) continue;
    const written = drawSource(other, draw, member, prng);
    if (scenario.accepts(other.fault, written)) scenario.add(other.fault, written, wholePhase(phaseMs));
  }
  return scenario;
}

function overlapWithActivity(
  context: GeneratorContext,
  first: ActivitySource,
  second: ActivitySource,
  phaseMs: number,
): Scenario {
  const scenario = new Scenario(context, { members: [1, 3, 3, 3, 3], sources: [first, second] });
  const { draw } = scenario;
  const needsLeader = [first, second].some(({ activity }) => activity.shownBy === "snapshot-sent");
  const member = needsLeader ? "leader" : draw.pick(memberNames(draw.members));
  const induce = (source: ActivitySource, start: PhaseTime): ActivityTiming =>
    scenario.induce(source, member, repeats(source) ? wholePhase(phaseMs) : windowOf(source, start, phaseMs));
  const afterWarmUp = { atMs: WARM_UP_MS };
  const kind = first.activity.holdsItself ? undefined : draw.pick(holdsOf(first, context.space));
  const hold = (window: Window, added: object = {}): void => {
    const written = kind?.ranges?.hold?.settings(draw, member);
    if (kind === undefined || written === undefined) return;
    scenario.addDuring(first, kind, { ...written, ...added }, window);
  };
  const from = (start: PhaseTime): Window => ({ ...start, phase: FAULT_PHASE, durationMs: HOLD_MS });
  const atStart = first.activity.shownBy === "start" ? kind?.ranges?.atStart : undefined;
  if (repeats(first)) {
    induce(first, afterWarmUp);
    // An activity that repeats is under way at any time, so the hold can wait for one that takes long to come.
    const { before } = induce(second, later(afterWarmUp, 500));
    hold(from(before.after === undefined ? afterWarmUp : before));
    return scenario;
  }
  // A second activity that follows a condition takes seconds to come, so the first waits for it.
  const isSecondSlow = second.activity.until !== undefined;
  const start = isSecondSlow ? induce(second, afterWarmUp).before : afterWarmUp;
  if (atStart !== undefined) {
    hold(from(start), atStart);
    if (!isSecondSlow) induce(second, later(start, draw.integer(300, 1000)));
    return scenario;
  }
  const { before, during } = induce(first, start);
  // A slow disk or link is measured as it is put in place, which a member that is restarting is too late for.
  const isRestarted = first.fault?.ranges?.takesDown === true && first.activity.shownBy !== "snapshot-sent";
  hold(isRestarted && kind?.ranges?.sweep === undefined ? wholePhase(phaseMs) : from(before));
  if (!isSecondSlow) induce(second, later(during, draw.integer(50, 500)));
  return scenario;
}
