import type { Series } from "../series.ts";
import type { Shrunk } from "../shrink/shrink.ts";
import type { Failure } from "../trials/failure.ts";
import type { Catch } from "../trials/trial.ts";

export interface HuntOptions {
  readonly plansMax: number;
  /** Draws and runs the plan of that number, counted from 0. */
  readonly run: (number: number) => Promise<Catch>;
  /** Of a broken promise or a crash. Null: it did not come again. Ends soon after `stopped` says so. */
  readonly shrink: (found: Catch, failure: Failure, stopped: () => boolean) => Promise<Shrunk | null>;
  /** Removes the files of a run of which there are enough like it. */
  readonly discard: (found: Catch) => void;
}

/** Runs that failed alike: by what they broke first, or else by what was odd first. */
export interface Kind {
  readonly failure: Failure;
  readonly count: number;
  readonly first: Catch;
  readonly shrunk: Shrunk | null;
}

export interface Hunted {
  readonly plans: number;
  /** Of those, the runs that kept every promise with every fault proven. */
  readonly passed: number;
  readonly kinds: readonly Kind[];
  /** The checks that had nothing to judge in most of their runs: the hunt says little about their promises. */
  readonly idle: readonly string[];
}

/** The share of the budget that is reserved for shrinking, once there is a failure to shrink. */
const SHRINKING_SHARE = 0.4;
/** A week on a broken store would fill any disk. */
const KEPT_OF_A_KIND = 10;

/**
 * Runs drawn plans one after the other, groups those that fail by how they fail first, and makes the first of each kind smaller.
 * Rejects as `run` does.
 */
export async function hunt(series: Series, options: HuntOptions): Promise<Hunted> {
  const say = (text: string): void => series.context.progress.say(text);
  const found = new Map<Failure, Pick<Kind, "first" | "count">>();
  /** By check: in how many more runs it was idle than not. */
  const idleness = new Map<string, number>();
  let [plans, passed] = [0, 0];
  // What is only odd cannot be looked for again.
  let toShrink = 0;
  const reserveMs = (): number => (toShrink > 0 ? series.budgetMs * SHRINKING_SHARE : 0);
  for (const index of series.steps(options.plansMax, reserveMs)) {
    const one = await options.run(index);
    plans++;
    if (one.passed) passed++;
    for (const text of one.unproven) say(`${one.plan.name}: ${text}`);
    if (one.idle.length > 0) say(`${one.plan.name}: nothing to judge for ${one.idle.join(", ")}`);
    for (const check of one.plan.checks)
      idleness.set(check, (idleness.get(check) ?? 0) + (one.idle.includes(check) ? 1 : -1));
    const failures = [...one.broken, ...one.odd];
    const [failure] = failures;
    if (failure === undefined) continue;
    const { first = one, count = 0 } = found.get(failure) ?? {};
    found.set(failure, { first, count: count + 1 });
    if (count === 0 && one.broken.includes(failure)) toShrink++;
    const isKept = count < KEPT_OF_A_KIND;
    if (!isKept) options.discard(one);
    say(`${one.plan.name}: ${failures.join(", ")}${count === 0 ? " (new)" : ""}${isKept ? `: ${one.folder}` : ""}`);
  }
  const kinds: Kind[] = [];
  for (const [failure, { first, count }] of found) {
    const { leftMs, elapsedMs } = series;
    const isBroken = first.broken.includes(failure);
    const untilMs = elapsedMs + leftMs / toShrink;
    if (isBroken) toShrink--;
    const stopped = (): boolean => series.isInterrupted || series.elapsedMs >= untilMs;
    const shrunk = isBroken && !stopped() ? await options.shrink(first, failure, stopped) : null;
    kinds.push({ failure, count, first, shrunk });
  }
  const idle = [...idleness].flatMap(([check, more]) => (more > 0 ? [check] : []));
  return { plans, passed, kinds, idle };
}
