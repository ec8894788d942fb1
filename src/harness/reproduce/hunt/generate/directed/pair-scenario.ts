/** Draws a plan in which a pair meets: a state and what runs in it, or an activity that is held open and another. */

import { memberNames, type Plan } from "../../../../model/plan.ts";
import { PlanError } from "../../../../plan/error.ts";
import { type Drawing, drawSettings } from "../context.ts";
import { FAULT_PHASE } from "../search-space.ts";
import { backgroundShareOf, isBackground } from "../swarm/random-faults.ts";
import { drawSource, repeats, repertoireOf, type Source, sourcesOf, takesOut } from "./activities.ts";
import { canFollow, holdsOf, operationShape, type Pair, workloadShape } from "./pairs.ts";
import { type Moment, Scenario, type Time, type Window } from "./scenario.ts";

const SHORTEST_PHASE_MS = 8000;
/** The time that is added for the entries that leave a member behind the others' logs. */
const FALLING_BEHIND_MS = 4000;
const LEAD_MS = 1000;
const STATE_MS = 6000;
const HOLD_MS = 4000;
const ACTIVITY_MS = 3000;
/** How often a state brings each of the other request shapes, and each of the other activities that repeat. */
const COMPANY_SHARE = { shapes: 0.3, activities: 0.2 } as const;

export interface PairAim extends Pair {
  readonly kind: "pair";
}

/** Throws as `Scenario` does. */
export function pairScenario(drawing: Drawing, aim: Pair): Plan {
  const { ground, prng } = drawing;
  const first = prng.pick(sourcesOf(aim.first, ground));
  const seconds = sourcesOf(aim.second, ground);
  const second = seconds.length === 0 ? undefined : prng.pick(seconds);
  if (second !== undefined && !canFollow(first, second)) throw new PlanError("these sources cannot meet");
  const sources = second === undefined ? [first] : [first, second];
  const phaseMs =
    SHORTEST_PHASE_MS + FALLING_BEHIND_MS * sources.filter(({ activity }) => activity.isOncePerLeader).length;
  const scenario =
    first.isState || second === undefined
      ? meetState(drawing, aim, first, second, phaseMs)
      : meetActivity(drawing, first, second, phaseMs);
  scenario.addPhase(FAULT_PHASE, phaseMs);
  scenario.addCatchUp();
  // Lock delays widen the races between the two. Faults that are activities themselves would blur the pair.
  for (const kind of ground.faults.filter((one) => isBackground(one) && one.ranges?.activities === undefined)) {
    const written = scenario.draw.chance(backgroundShareOf(kind)) ? drawSettings(kind, scenario.draw, prng) : null;
    if (scenario.accepts(kind, written)) scenario.add(kind, written, wholePhase(phaseMs));
  }
  return scenario.finish(scenario.draw.chance(0.5));
}

function wholePhase(durationMs: number): Window {
  return { phase: FAULT_PHASE, atMs: 0, durationMs };
}

/** A window from this time on. A source that lasts until a condition may take the rest of the phase. */
function windowOf({ activity }: Source, { after, atMs }: Time, phaseMs: number): Window {
  return { phase: FAULT_PHASE, after, atMs, durationMs: activity.until === undefined ? ACTIVITY_MS : phaseMs - atMs };
}

function later({ after, atMs }: Time, delayMs: number): Time {
  return { after, atMs: atMs + delayMs };
}

/** Without `second`, the aim's second part is a request shape. */
function meetState(drawing: Drawing, aim: Pair, state: Source, second: Source | undefined, phaseMs: number): Scenario {
  const { ground, prng } = drawing;
  const { classes, workloads, sources } = repertoireOf(ground);
  const away = [state, ...(second === undefined ? [] : [second])].filter(takesOut).length;
  const isDrawn = (shape: string): boolean => shape === aim.second || prng.float() < COMPANY_SHARE.shapes;
  const scenario = new Scenario(drawing, {
    members: away === 0 ? [1, 3, 3, 3] : [2 * away + 1],
    sources: second === undefined ? [state] : [state, second],
    classes: classes.filter((name) => isDrawn(operationShape(name))),
    workloads: workloads.filter(({ name }) => workloadShape(name) === aim.second),
  });
  const { draw } = scenario;
  if (draw.members < 2 * away + 1) throw new PlanError("the members that remain would have no quorum");
  const names = memberNames(draw.members);
  const member = second?.activity.shownBy === "snapshot-sent" && !takesOut(state) ? "leader" : draw.pick(names);
  const durationMs = STATE_MS + phaseMs - SHORTEST_PHASE_MS;
  const { during } = scenario.bring(state, member, { phase: FAULT_PHASE, atMs: LEAD_MS, durationMs });
  if (second !== undefined) {
    const subject = takesOut(state) ? draw.pick(names.filter((name) => name !== member)) : member;
    const start = later(during, draw.integer(300, 1500));
    scenario.bring(second, subject, repeats(second) ? wholePhase(phaseMs) : windowOf(second, start, phaseMs));
  }
  for (const other of sources.filter((source) => source !== second && repeats(source) && canFollow(state, source))) {
    if (other.fault === undefined || !draw.chance(COMPANY_SHARE.activities)) continue;
    const written = drawSource(other, draw, member, prng);
    if (scenario.accepts(other.fault, written)) scenario.add(other.fault, written, wholePhase(phaseMs));
  }
  return scenario;
}

function meetActivity(drawing: Drawing, first: Source, second: Source, phaseMs: number): Scenario {
  const scenario = new Scenario(drawing, { members: [1, 3, 3, 3, 3], sources: [first, second] });
  const { draw } = scenario;
  const needsLeader = [first, second].some(({ activity }) => activity.shownBy === "snapshot-sent");
  const member = needsLeader ? "leader" : draw.pick(memberNames(draw.members));
  const bring = (source: Source, start: Time): Moment =>
    scenario.bring(source, member, repeats(source) ? wholePhase(phaseMs) : windowOf(source, start, phaseMs));
  const lead = { atMs: LEAD_MS };
  const kind = first.activity.holdsItself ? undefined : draw.pick(holdsOf(first, drawing.ground));
  const hold = (window: Window, added: object = {}): void => {
    const written = kind?.ranges?.hold?.settings(draw, member);
    if (kind === undefined || written === undefined) return;
    scenario.aimAt(first, kind, { ...written, ...added }, window);
  };
  const from = (start: Time): Window => ({ ...start, phase: FAULT_PHASE, durationMs: HOLD_MS });
  const atStart = first.activity.shownBy === "start" ? kind?.ranges?.atStart : undefined;
  if (repeats(first)) {
    bring(first, lead);
    // An activity that repeats is under way at any time, so the hold can wait for one that takes long to come.
    const { before } = bring(second, later(lead, 500));
    hold(from(before.after === undefined ? lead : before));
    return scenario;
  }
  // A second activity that follows a condition takes seconds to come, so the first waits for it.
  const isSecondSlow = second.activity.until !== undefined;
  const start = isSecondSlow ? bring(second, lead).before : lead;
  if (atStart !== undefined) {
    hold(from(start), atStart);
    if (!isSecondSlow) bring(second, later(start, draw.integer(300, 1000)));
    return scenario;
  }
  const { before, during } = bring(first, start);
  // A slow disk or link is measured as it is put in place, which a member that is restarting is too late for.
  const isRestarted = first.fault?.ranges?.takesDown === true && first.activity.shownBy !== "snapshot-sent";
  hold(isRestarted && kind?.ranges?.sweep === undefined ? wholePhase(phaseMs) : from(before));
  if (!isSecondSlow) bring(second, later(during, draw.integer(50, 500)));
  return scenario;
}
