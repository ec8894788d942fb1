import { parseDurationMs } from "../../../base/duration.ts";
import { EXIT } from "../../model/exit.ts";
import { statusOf } from "../../model/outcome.ts";
import { type Attempt, lastingEvidence } from "./attempt.ts";
import type { Part, Suite, SuitePlan } from "./suite.ts";

/** Launching, healing, closing reads, checking and the report, until a plan has shown what it takes. */
const AROUND_THE_LOAD_MS = 15_000;
/** A missed threshold counts when it is missed in two of so many. */
export const MEASURED_AGAIN = 3;
/** So often a server that is broken on purpose may go unnoticed. */
const MUST_FAIL_WITHIN = 3;
/** A search is given up for a target that gives no verdicts. */
const WITHOUT_VERDICT_MAX = 3;

/** A plan on a target, and what became of it so far. */
export interface Pair {
  readonly part: Part;
  readonly entry: SuitePlan;
  readonly target: string;
  readonly ended: readonly Attempt[];
}

/** In the order of a night; each plan on one target after the other: what is compared is measured in the same minutes. */
export function pairsOf({ entries }: Suite, attempts: readonly Attempt[]): readonly Pair[] {
  return entries.flatMap((entry) =>
    entry.targets.map((target) => {
      const { part, name } = entry;
      const ended = attempts.filter((one) => one.part === part && one.plan === name && one.target === target);
      return { part, entry, target, ended };
    }),
  );
}

/**
 * Which run comes next; null when none fits into the time that is left. It follows from what has ended alone, so that an interrupted night
 * goes on where it was.
 */
export function nextRun(suite: Suite, attempts: readonly Attempt[], leftMs: number): Pair | null {
  const all = pairsOf(suite, attempts);
  const last = all.find((pair) => pair.part === "after" && asksForRun(pair));
  const lastMs = last === undefined ? 0 : expectedMs(last.entry, attempts);
  const possible = all.filter(({ part, entry }) => part !== "after" && expectedMs(entry, attempts) <= leftMs - lastMs);
  const wanted = possible.find(asksForRun);
  if (wanted !== undefined) return wanted;
  const searched = possible.filter(
    ({ part, ended }) => part === "search" && ended.filter(hasNoVerdict).length < WITHOUT_VERDICT_MAX,
  );
  const fewest = Math.min(...searched.map(({ ended }) => ended.length));
  return searched.find(({ ended }) => ended.length === fewest) ?? (lastMs <= leftMs ? last : undefined) ?? null;
}

/** How far a night is, for people: "7 of 18, 21 min left". */
export function howFar(suite: Suite, attempts: readonly Attempt[], leftMs: number): string {
  const planned = pairsOf(suite, attempts).filter(({ part }) => part !== "search");
  const open = planned.filter(asksForRun);
  const needsMs = open.reduce((sum, { entry }) => sum + expectedMs(entry, attempts), 0);
  const fillsTime = suite.entries.some(({ part }) => part === "search");
  const left = `${Math.max(1, Math.round((fillsTime ? leftMs : Math.min(leftMs, needsMs)) / 60_000))} min left`;
  if (fillsTime && open.every(({ part }) => part === "after"))
    return `search, run ${attempts.filter(({ part }) => part === "search").length + 1}, ${left}`;
  return `${planned.length - open.length + 1} of ${planned.length}, ${left}`;
}

/** How long a run will take, by its plan or by what it took before. */
export function expectedMs({ part, name, plan, scale }: SuitePlan, attempts: readonly Attempt[]): number {
  // A comparison fills its time.
  if (scale.budget !== undefined) return parseDurationMs(scale.budget) as number;
  // The night's own checks may be called as a plan of the suite is, and are shorter.
  const before = attempts.filter((one) => one.part === part && one.plan === name && !hasNoVerdict(one));
  if (before.length > 0) return Math.max(...before.map(({ tookMs }) => tookMs));
  return plan.phases.reduce((sum, { durationMs }) => sum + durationMs, AROUND_THE_LOAD_MS);
}

/** Whether the pair needs another run before time is spent on fresh seeds. */
function asksForRun(pair: Pair): boolean {
  const { part, ended } = pair;
  if (part === "search") return needsMeasuringAgain(trialsOf(pair).at(-1) ?? []);
  if (part === "before" || part === "after") return ended.length === 0;
  if (part === "mustFail") return !ended.some(isFound) && ended.length < MUST_FAIL_WITHIN;
  return ended.length === 0 || needsMeasuringAgain(ended);
}

/** Only a missed threshold is measured again, and only while the plan has not failed in another way. */
export function needsMeasuringAgain(ended: readonly Attempt[]): boolean {
  const isFinal = (one: Attempt): boolean =>
    hasNoVerdict(one) || lastingEvidence(one).some(({ kind }) => statusOf(kind) === "FAIL");
  return ended.length < MEASURED_AGAIN && ended.some(({ missed }) => missed.length > 0) && !ended.some(isFinal);
}

/** The runs of a search, each with those that measured it again. */
export function trialsOf({ ended }: Pair): readonly (readonly Attempt[])[] {
  const trials: Attempt[][] = [];
  for (const one of ended) {
    const last = trials.at(-1);
    if (last?.[0]?.seed === one.seed) last.push(one);
    else trials.push([one]);
  }
  return trials;
}

/** Of a server that is broken on purpose: whether the run showed it. */
export function isFound({ exitCode }: Attempt): boolean {
  return exitCode === EXIT.safety;
}

function hasNoVerdict({ exitCode }: Attempt): boolean {
  return exitCode >= EXIT.usage;
}
