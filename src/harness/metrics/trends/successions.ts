/**
 * Follows a series through targets that replace each other, as in a nightly job that builds into a new folder or names
 * a new commit or tag. If exactly one path, checkout or image appears and exactly one of the same kind disappears, the
 * new target continues the old one's series. A target that returns rejoins that series, unless `separationOf` keeps it
 * apart from a target that ran in between.
 */
import { getOrAdd } from "../../../base/get-or-add.ts";
import { SUFFIXES_PATTERN } from "../../model/plan.ts";
import { type Acceptance, runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { BASELINE_MIN } from "./baseline.ts";
import { Renames } from "./renames.ts";

/** A path, a checkout or an image, with its store and suffixes. Bare `ts` and `etcd`, and releases, do not match. */
const OWN_BUILD = new RegExp(`^((?:etcd|ts)@image(?=:)|(?:etcd|ts)(?==|@git:)).*?(${SUFFIXES_PATTERN})$`, "s");
/** A target file's path and version, without the leading steps that only depend on the working directory. */
const TARGET_FILE = /^(?![a-z][a-z0-9-]*[=@:])(?:\.\.?\/+)*(.+\.(?:ya?ml|json)(?:@[^/@]+)?)$/is;

type Listing = Pick<SuiteRun, "suite" | "startedAt" | "runs" | "shard" | "gate">;

/** One plan of a suite, by its latest name, on one target. */
interface Tracked extends Pick<SuiteEntry, "plan" | "target"> {
  readonly suite: string;
}

/** How the targets of one kind changed in a suite run that has a new target. */
export interface TargetChange {
  /** The targets that the plan no longer runs on. */
  readonly gone: readonly string[];
  /** Whether the new target continues the series of the single target in `gone`. */
  readonly isContinued: boolean;
}

/** One suite run of a series. */
interface Turn {
  readonly target: string;
  readonly startedAt: string;
  /** False if the build was missing or skipped. */
  readonly hasRun: boolean;
  readonly change: TargetChange | null;
}

/** Oldest first. */
type Series = Turn[];

/** The paths and checkouts of one kind on which one plan ran in one suite run. */
interface Lineup extends Pick<Tracked, "suite" | "plan"> {
  readonly startedAt: string;
  readonly entries: readonly SuiteEntry[];
}

export class Successions {
  /** The targets of a plan are followed across its renames. */
  readonly renames: Renames;
  readonly #series = new Map<string, Series>();

  /** `suiteRuns` must be oldest first. */
  constructor(suiteRuns: readonly Listing[]) {
    this.renames = new Renames(suiteRuns);
    const groups = new Map<string, Lineup[]>();
    for (const suiteRun of suiteRuns) {
      // A shard may lack targets that have not gone, so only its merge counts, unless it is the run to evaluate.
      if ((suiteRun.shard?.of ?? 1) > 1 && suiteRun !== suiteRuns.at(-1)) continue;
      for (const [group, lineup] of lineupsOf(suiteRun, this.renames)) getOrAdd(groups, group, () => []).push(lineup);
    }
    for (const lineups of groups.values()) {
      const { suite, plan } = lineups[0] as Lineup;
      for (const [target, series] of seriesByTarget(lineups)) this.#series.set(keyOf({ suite, plan, target }), series);
    }
  }

  /** For each of `suiteRuns`, the target whose values belong to the series of `tracked`. */
  targetsOver(suiteRuns: readonly Listing[], tracked: Tracked): readonly string[] {
    const targets = new Map(this.#series.get(keyOf(tracked))?.map(({ startedAt, target }) => [startedAt, target]));
    return suiteRuns.map(({ startedAt }) => targets.get(startedAt) ?? tracked.target);
  }

  /** Null unless the target took the place of others of its kind in `suiteRun`. */
  changeAt({ startedAt }: Listing, tracked: Tracked): TargetChange | null {
    return this.#series.get(keyOf(tracked))?.findLast((turn) => turn.startedAt === startedAt)?.change ?? null;
  }

  /** Whether an acceptance is for the plan and the target, or for earlier ones of their series. Ignores its metric. */
  isAcceptedBy(acceptance: Acceptance, tracked: Tracked): boolean {
    const { target, since } = acceptance;
    if (!this.renames.isNamedBy(acceptance, tracked.suite, tracked.plan)) return false;
    if (target === undefined || target === tracked.target) return true;
    const series = this.#series.get(keyOf(tracked));
    const last = series?.findLast((turn) => turn.target === target);
    if (last === undefined) return false;
    // An acceptance that is dated after its target left the series does not apply to the series.
    const hasLeft = this.#series.get(keyOf({ ...tracked, target })) !== series;
    return !hasLeft || Date.parse(since) <= Date.parse(last.startedAt);
  }

  /** The target under which an entry is shown: the latest of its series. */
  latestTarget(suite: string, run: SuiteEntry): string {
    const { target } = run;
    return this.#series.get(keyOf({ suite, plan: this.renames.latestName(run), target }))?.at(-1)?.target ?? target;
  }

  /** Like `runSubject`, with the entry's latest name and its `latestTarget`. */
  subjectOf(suite: string, run: SuiteEntry): string {
    return runSubject({ plan: this.renames.latestName(run), target: this.latestTarget(suite, run) });
  }
}

/** Whether both targets are paths or checkouts of one store or images, with equal suffixes, or one target file. */
export function canReplace(a: string, b: string): boolean {
  return kindOf(a) !== null && kindOf(a) === kindOf(b);
}

/** Whether the target is a path, a checkout, an image or a file, which may share its series with others. */
export function isReplaceable(target: string): boolean {
  return kindOf(target) !== null;
}

/** The series in which each target last ran. `lineups` are those of one plan and kind, oldest first. */
function seriesByTarget(lineups: readonly Lineup[]): ReadonlyMap<string, Series> {
  const byTarget = new Map<string, Series>();
  const areApart = separationOf(lineups);
  let previous: readonly string[] = [];
  for (const { startedAt, entries } of lineups) {
    const targets = entries.map(({ target }) => target);
    const added = entries.filter(({ target }) => !byTarget.has(target));
    const known = entries.filter(({ target }) => byTarget.has(target));
    const gone = previous
      .filter((target) => !targets.includes(target))
      .map((target) => byTarget.get(target) as Series)
      .filter((series) => lastRunTarget(series) !== undefined);
    const append = (series: Series, entry: SuiteEntry, change = continuationOf(series, entry)): void => {
      series.push({ target: entry.target, startedAt, hasRun: hasRun(entry), change });
      byTarget.set(entry.target, series);
    };
    // New targets go first, so that an older build that runs beside the new build does not take over its series.
    for (const entry of added) {
      if (gone.length === 0) append([], entry);
      else if (gone.length === 1 && added.length === 1) append(gone[0] as Series, entry);
      else append([], entry, { gone: gone.flatMap((series) => lastRunTarget(series) ?? []), isContinued: false });
    }
    for (const entry of known) {
      const series = byTarget.get(entry.target) as Series;
      const end = series.findLastIndex(({ target }) => target === entry.target) + 1;
      const mustLeave = series.slice(end).some(({ target }) => areApart(target, entry.target));
      append(mustLeave ? series.slice(0, end) : series, entry);
    }
    previous = targets;
  }
  return byTarget;
}

/**
 * Returns a test of whether two targets must keep separate series. They must if they ran side by side. They also must
 * if an earlier release, which kept all targets apart, ran both repeatedly, or ran both and had a baseline for one. A
 * single repeat of a nightly build is not enough.
 */
function separationOf(lineups: readonly Lineup[]): (a: string, b: string) => boolean {
  const neighbours = new Map<string, Set<string>>();
  const separateRuns = new Map<string, number>();
  for (const { entries } of lineups)
    for (const entry of entries) {
      const { target } = entry;
      const beside = getOrAdd(neighbours, target, () => new Set());
      for (const other of entries) beside.add(other.target);
      if (hasRun(entry) && !entry.isReplaceable) separateRuns.set(target, (separateRuns.get(target) ?? 0) + 1);
    }
  return (a, b) => {
    if (neighbours.get(a)?.has(b)) return true;
    const counts = [separateRuns.get(a) ?? 0, separateRuns.get(b) ?? 0];
    const fewest = Math.min(...counts);
    return fewest > 1 || (fewest > 0 && Math.max(...counts) >= BASELINE_MIN);
  };
}

function continuationOf(series: Series, entry: SuiteEntry): TargetChange | null {
  const last = lastRunTarget(series);
  return last === undefined || last === entry.target || !hasRun(entry) ? null : { gone: [last], isContinued: true };
}

function lastRunTarget(series: Series): string | undefined {
  return series.findLast((turn) => turn.hasRun)?.target;
}

function hasRun({ version, outcome }: SuiteEntry): boolean {
  return outcome !== "skipped" && (version !== null || outcome === "passed");
}

/** The distinct paths and checkouts of a suite run, by plan and kind. */
function lineupsOf({ suite, startedAt, runs }: Listing, renames: Renames): ReadonlyMap<string, Lineup> {
  const lineups = new Map<string, Lineup>();
  for (const entry of runs) {
    const { target } = entry;
    const plan = renames.latestName(entry);
    const kind = kindOf(target);
    if (kind === null) continue;
    const group = JSON.stringify([suite, plan, kind]);
    const others = lineups.get(group)?.entries.filter((other) => other.target !== target) ?? [];
    lineups.set(group, { suite, plan, startedAt, entries: [...others, entry] });
  }
  return lineups;
}

/** A history has only a target's text, which is read here without the registry that ran it. */
function kindOf(target: string): string | null {
  const [, store, suffixes = ""] = OWN_BUILD.exec(target) ?? [];
  return store === undefined
    ? (TARGET_FILE.exec(target)?.[1] ?? null)
    : `${store}${suffixes.split("+").sort().join("+")}`;
}

function keyOf({ suite, plan, target }: Tracked): string {
  return JSON.stringify([suite, plan, target]);
}
