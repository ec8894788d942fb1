/**
 * The steps of shrinking, stage by stage. A step proposes a candidate, and its result determines the steps that follow
 * it. The steps of a stage do not depend on each other's results, so they can be tried side by side.
 */
import { formatCount } from "../../model/format.ts";
import type { Fault, Phase, Plan } from "../../model/plan.ts";
import { cutAfter, type Moment, withFaults } from "./schedule.ts";
import {
  type Amount,
  amountsOf,
  instancesOf,
  type List,
  listsOf,
  listsOfFaults,
  type PlanBasics,
  removableParts,
  simplificationsOf,
  simplified,
} from "./simplifications.ts";

/** The most faults, phases or settings that a step names. */
const NAMES_MAX = 4;

export interface Step {
  readonly what: string;
  /** If it is rejected, something stays in the plan for good. It therefore gets more runs than other steps. */
  readonly isLastChance: boolean;
  candidate(current: Plan): Plan;
  /** With false it has no effect, so the search may look ahead. */
  next(isAccepted: boolean): readonly Step[];
}

/** What a run with the failure has shown. */
export interface Sighting {
  /** When the failure first showed. Null if that is unknown, or was before the load. */
  readonly moment: Moment | null;
  /** The run's plan with settings that name what its faults chose at random. */
  readonly pinned: Plan;
}

export interface Stage {
  readonly name: string;
  /** Whether its steps remove or name something, as opposed to making a number smaller. */
  readonly isStructural?: true;
  steps(plan: Plan, seen: Sighting | null, basics: PlanBasics): readonly Step[];
}

const FAULT_STAGES: readonly Stage[] = [
  { name: "kinds of fault", isStructural: true, steps: (plan) => withoutKinds(plan) },
  { name: "faults", isStructural: true, steps: (plan) => removals(plan.faults, (gone) => without(plan, gone), byName) },
];

/** A race shows more often with fewer lock sites, which makes every later step cheaper. */
const RANDOM_CHOICES: Stage = {
  name: "random choices",
  isStructural: true,
  steps: (_, seen) => (seen === null ? [] : [single("as in the failed run", () => seen.pinned)]),
};

/**
 * What saves most time comes first. Sizes come last: they save no line, and they lower the failure rate most often, so
 * they are the first steps to be undone.
 */
export const STAGES: readonly Stage[] = [
  ...FAULT_STAGES,
  {
    name: "cut",
    steps: (plan, seen) => (seen?.moment ? [single(cutText(seen.moment, plan), cutAfter.bind(null, seen.moment))] : []),
  },
  { name: "phases", isStructural: true, steps: (plan) => withoutPhases(plan) },
  { name: "members", isStructural: true, steps: (plan) => fewerMembers(plan, [1, 3]) },
  RANDOM_CHOICES,
  { name: "lists", isStructural: true, steps: (plan) => listsOf(plan).flatMap(shorter) },
  amounts("idle time", "phase", 0),
  amounts("start times", "start", 3),
  amounts("fault durations", "fault", 3),
  amounts("phase durations", "phase", 2),
  {
    name: "settings",
    isStructural: true,
    steps: (plan, _, basics) => removals(simplificationsOf(plan, basics), (taken) => simplified(plan, taken), byName),
  },
  amounts("sizes", undefined, 1),
];

/** The stages for a missed threshold, which lower no rate, duration or number of members. */
export const THRESHOLD_STAGES: readonly Stage[] = [
  ...FAULT_STAGES,
  RANDOM_CHOICES,
  { name: "lists", isStructural: true, steps: (plan) => listsOfFaults(plan).flatMap(shorter) },
  {
    name: "workloads",
    isStructural: true,
    steps: (plan, _, basics) => removals(removableParts(plan, basics), (taken) => simplified(plan, taken), byName),
  },
  amounts("instances", undefined, 2, instancesOf),
];

/** Describes the cut at `moment`, with the faults that it drops. */
export function cutText(moment: Moment, plan: Plan): string {
  const kept = cutAfter(moment, plan).faults.map(({ name }) => name);
  const dropped = plan.faults.filter(({ name }) => !kept.includes(name));
  return `ending just after the failure${dropped.length === 0 ? "" : `, without ${byName(dropped)}`}`;
}

/** A step that no other follows. */
export function single(what: string, candidate: Step["candidate"]): Step {
  return { what, isLastChance: true, candidate, next: () => [] };
}

export function without(plan: Plan, gone: Plan["faults"]): Plan {
  return withFaults(
    plan,
    plan.faults.filter((fault) => !gone.includes(fault)),
  );
}

/**
 * Delta debugging as steps: removes all items, or else each half, and so on. `build` gets every item that is removed so
 * far together with those of the step. `describe` names the step's items, which begin at the index `from`.
 */
function removals<Item>(
  items: readonly Item[],
  build: (gone: readonly Item[], current: Plan) => Plan,
  describe: (part: readonly Item[], from: number, total: number) => string,
): readonly Step[] {
  const gone = new Set<Item>();
  const stepOf = (from: number, to: number): Step => {
    const [part, middle] = [items.slice(from, to), Math.ceil((from + to) / 2)];
    return {
      what: `without ${describe(part, from, items.length)}`,
      isLastChance: part.length === 1,
      candidate: (current) =>
        build(
          items.filter((item, i) => gone.has(item) || (i >= from && i < to)),
          current,
        ),
      next(isAccepted) {
        if (isAccepted) for (const item of part) gone.add(item);
        return isAccepted || part.length === 1 ? [] : [stepOf(from, middle), stepOf(middle, to)];
      },
    };
  };
  return items.length === 0 ? [] : [stepOf(0, items.length)];
}

function namesText(names: readonly string[]): string {
  const hidden = names.length - NAMES_MAX;
  return `${names.slice(0, NAMES_MAX).join(", ")}${hidden > 0 ? ` and ${hidden} more` : ""}`;
}

function byName(part: readonly { readonly name: string }[]): string {
  return namesText(part.map(({ name }) => name));
}

function byPosition({ length }: readonly unknown[], from: number, total: number): string {
  return `${length === 1 ? `item ${from + 1}` : `items ${from + 1} to ${from + length}`} of ${total}`;
}

/** A hunt's plan repeats a few kinds many times, in turns, so that no half of its faults is without one of them. */
function withoutKinds(plan: Plan): readonly Step[] {
  const kinds = [...new Set(plan.faults.map(({ fault }) => fault.kind))];
  const faultsOf = (gone: readonly Fault["kind"][]) => plan.faults.filter(({ fault }) => gone.includes(fault.kind));
  return removals(kinds, (gone) => without(plan, faultsOf(gone)), namesText);
}

function withoutPhases(plan: Plan): readonly Step[] {
  const idle = plan.phases.filter(({ name }) => !plan.faults.some(({ phase }) => phase === name));
  const build = (gone: readonly Phase[]): Plan => ({
    ...plan,
    phases: plan.phases.filter((one) => !gone.includes(one)),
  });
  return removals(idle, build, byName);
}

function fewerMembers(plan: Plan, [members, ...larger]: readonly number[]): readonly Step[] {
  if (members === undefined || members >= plan.members) return [];
  const step = single(`${members} instead of ${plan.members}`, (current) => ({ ...current, members }));
  return [{ ...step, next: (isAccepted) => (isAccepted ? [] : fewerMembers(plan, larger)) }];
}

function shorter({ name, items, write }: List): readonly Step[] {
  const kept = (gone: readonly number[]): readonly unknown[] => items.filter((_, i) => !gone.includes(i));
  return removals(
    [...items.keys()],
    (gone, current) => write(current, kept(gone)),
    (part, from, total) => `${byPosition(part, from, total)} in ${name}`,
  );
}

/** Tries each number's minimum, and then bisects up to `guesses` times. */
function amounts(name: string, wanted: Amount["time"], guesses: number, of = amountsOf): Stage {
  const stepsOf = (amount: Amount, tooSmall: number, guess: number, enough: number, left: number): readonly Step[] => [
    {
      what: `${amount.name} reduced to ${amount.time === undefined ? formatCount(guess) : `${guess / 1000} s`}`,
      isLastChance: false,
      candidate: (current) => amount.write(current, guess),
      next(isAccepted) {
        const [low, high] = isAccepted ? [tooSmall, guess] : [guess, enough];
        const isClose = high <= 1.5 * Math.max(1, low);
        return left === 0 || isClose ? [] : stepsOf(amount, low, between(low, high, amount), high, left - 1);
      },
    },
  ];
  return {
    name,
    steps: (plan, _, { workloads }) =>
      of(plan, workloads)
        .filter(({ time, read, min }) => time === wanted && read(plan) > min)
        .flatMap((amount) => stepsOf(amount, amount.min, amount.min, amount.read(plan), guesses)),
  };
}

/**
 * The next value to try: the geometric mean, since the right magnitude is unknown. A start time is halved instead,
 * because its geometric mean with 0 is a few milliseconds, which would retry the plan that was just rejected.
 */
function between(tooSmall: number, enough: number, { time }: Amount): number {
  const mean = time === "start" ? (tooSmall + enough) / 2 : Math.sqrt(Math.max(1, tooSmall) * enough);
  return Math.round(Number(mean.toPrecision(2)));
}
