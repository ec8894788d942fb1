/** Follows a cluster through the membership changes of a plan that are not undone, before the run. */
import { type Fault, MEMBERS_MAX, memberNames, type Plan } from "../../model/plan.ts";
import { siteOf } from "../../model/topology.ts";
import { inOrderOfStart } from "../../plan/fault-order.ts";
import { UPGRADE_KIND } from "../../plan/faults.ts";
import type { ValidationError } from "../../plan/text.ts";
import { addsMember, afterStep, type Configuration, replacementSteps, type Step, whyNoStep } from "./steps.ts";
import { isReplacement, type Route } from "./upgrades.ts";

export const RECONFIGURE_KIND = "reconfigure";

/** Each new member has its ports, and a proxy for each of its peers, from the launch on. */
const ADDED_MEMBERS_MAX = 21;

/** The settings of `reconfigure`, or those of an `upgrade` by replacement. */
type SequenceSettings = { readonly steps: readonly Step[] } | Route;

interface PlannedSequence {
  readonly before: Configuration;
  readonly addedBefore: number;
  readonly steps: readonly Step[];
}

/** The number of members that the fault adds at its place in the plan. */
export function membersAddedBy(settings: SequenceSettings, plan: Plan): number {
  return sequenceOf(settings, plan).steps.filter(addsMember).length;
}

/** Why the fault's steps are impossible at its place in the plan. */
export function sequenceErrors(settings: SequenceSettings, plan: Plan): readonly ValidationError[] {
  const [wholePath, stepsPath] = "steps" in settings ? [[], ["steps"]] : [["by"], ["by"]];
  if (plan.apps !== undefined)
    return [{ path: wholePath, message: "cannot be combined with `apps`, whose endpoints are the initial members" }];
  if (plan.faults.some(({ fault, everyMs }) => isSame(fault, settings) && everyMs !== undefined))
    return [{ path: wholePath, message: "cannot repeat with `every`, because its changes are not undone" }];
  const { before, addedBefore, steps } = sequenceOf(settings, plan);
  if (!("steps" in settings) && before.voters >= MEMBERS_MAX) {
    const message = `adds a member before it removes one, and a cluster has at most ${MEMBERS_MAX} members`;
    return [{ path: stepsPath, message }];
  }
  const added = addedBefore + steps.filter(addsMember).length;
  if (added > ADDED_MEMBERS_MAX && addedBefore <= ADDED_MEMBERS_MAX)
    return [
      { path: stepsPath, message: `a plan can add at most ${ADDED_MEMBERS_MAX} members, and this makes ${added}` },
    ];
  // A replacement is possible with any other number of members that its `minMembers` allows.
  if (!("steps" in settings)) return siteErrors(plan, addedBefore, added);
  let configuration = before;
  for (const [i, step] of steps.entries()) {
    const message = whyNoStep(step, configuration);
    if (message !== null) return [{ path: ["steps", i], message }];
    configuration = afterStep(configuration, step);
  }
  return configuration.hasLearner ? [{ path: stepsPath, message: "must promote or remove the last learner" }] : [];
}

/**
 * The links of a member are laid out at the launch, so a new member cannot take over its predecessor's site. The plan
 * must place it there, or else a replacement would move the majority to another site.
 */
function siteErrors(
  { topology, members, faults }: Plan,
  addedBefore: number,
  added: number,
): readonly ValidationError[] {
  // `reconfigure` removes members by their roles, so the predecessors are then unknown.
  if (topology === undefined || faults.some(({ fault }) => fault.kind === RECONFIGURE_KIND)) return [];
  const names = memberNames(members + added);
  const misplaced = names.flatMap((name, i) => {
    const site = siteOf(topology, names[i % members] as string);
    return i < members + addedBefore || siteOf(topology, name) === site ? [] : `${name}: ${site}`;
  });
  if (misplaced.length === 0) return [];
  const message = `new members must be in the sites of those that they replace: add { ${misplaced.join(", ")} } to \`topology.members\``;
  return [{ path: ["by"], message }];
}

/** Settings that are not in the plan yet, as those that a hunt draws, count as its first sequence. */
function sequenceOf(settings: SequenceSettings, plan: Plan): PlannedSequence {
  const sequences = inOrderOfStart(plan, ({ fault }) => isSequence(fault)).map(({ fault }) => fault);
  const place = sequences.findIndex((fault) => isSame(fault, settings));
  let before: Configuration = { voters: plan.members, hasLearner: false };
  let addedBefore = 0;
  for (const earlier of sequences.slice(0, Math.max(0, place))) {
    const steps = stepsOf(earlier as Fault & SequenceSettings, before);
    addedBefore += steps.filter(addsMember).length;
    before = steps.reduce(afterStep, before);
  }
  return { before, addedBefore, steps: stepsOf(settings, before) };
}

function isSequence(fault: Fault): boolean {
  return fault.kind === RECONFIGURE_KIND || (fault.kind === UPGRADE_KIND && isReplacement(fault as Fault & Route));
}

function isSame(fault: Fault, settings: SequenceSettings): boolean {
  return "steps" in settings ? fault["steps"] === settings.steps : (fault as object) === settings;
}

function stepsOf(settings: SequenceSettings, { voters }: Configuration): readonly Step[] {
  if ("steps" in settings) return settings.steps;
  return replacementSteps(Math.max(0, voters) * (settings.rollback ? 2 : 1));
}
