/**
 * Follows a suite's entries through changes of their names, which must not resolve their regressions. An entry was
 * renamed if its name has gone, and one other name has appeared with the fingerprint of its plan.
 */
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { Acceptance, SuiteEntry, SuiteRun } from "../../model/suite-run.ts";

/** The fields of an entry by which a rename is recognized. */
type NamedEntry = Pick<SuiteEntry, "plan" | "target" | "part" | "fingerprint">;

/** The entries of one suite run. */
interface Roster extends Pick<SuiteRun, "suite" | "startedAt" | "shard"> {
  readonly gate?: Pick<NonNullable<SuiteRun["gate"]>, "followsRenames">;
  readonly runs: readonly NamedEntry[];
}

/** One entry of a suite under all the names that it has had. */
interface Lineage {
  name: string;
  /** Its records in the last suite run that had it, one for each target. */
  latest: readonly NamedEntry[];
  /** The position of that suite run in the history. */
  lastListed: number;
  /** Each earlier name, with the time from which another entry has had that name. Infinite if none has. */
  readonly formerNames: Map<string, number>;
  /** Set if an earlier release saw its rename and ended its series, which no later entry may then continue. */
  hasEnded: boolean;
}

/** A lineage whose name has gone, and an entry that may be the same under another name. */
interface Candidate {
  readonly lineage: Lineage;
  readonly name: string;
  readonly entries: readonly NamedEntry[];
}

export class Renames {
  /** For each suite, the lineage that has each name now. */
  readonly #bySuite = new Map<string, Map<string, Lineage>>();
  readonly #byEntry = new Map<NamedEntry, Lineage>();
  readonly #renamedFrom = new Map<NamedEntry, string>();

  /** `rosters` must be oldest first. */
  constructor(rosters: readonly Roster[]) {
    for (const [position, roster] of rosters.entries()) {
      const lineages = getOrAdd(this.#bySuite, roster.suite, () => new Map<string, Lineage>());
      // A shard may lack entries that have not gone, so only its merge counts, unless it is the run to evaluate.
      const isWhole = (roster.shard?.of ?? 1) === 1 || position === rosters.length - 1;
      // A self-check has no series, and may share its name with an entry.
      const tested = roster.runs.filter(({ part }) => part !== "mustFail");
      const listed = Map.groupBy(tested, ({ plan }) => plan);
      if (isWhole) this.#follow(roster, listed, lineages);
      for (const [name, entries] of listed) {
        const lineage = lineages.get(name) ?? beginLineage(name, roster, lineages);
        lineage.latest = entries;
        lineage.lastListed = position;
        lineage.hasEnded = false;
        for (const entry of entries) this.#byEntry.set(entry, lineage);
      }
    }
  }

  /** The name under which an entry of one of the rosters is tracked and shown. */
  latestName(entry: NamedEntry): string {
    return this.#byEntry.get(entry)?.name ?? entry.plan;
  }

  /** Null unless the entry got its name in its own suite run. */
  renamedFrom(entry: NamedEntry): string | null {
    return this.#renamedFrom.get(entry) ?? null;
  }

  /** Whether an acceptance names the entry that is now called `name`, by that or an earlier name, or names no entry. */
  isNamedBy({ plan, since }: Acceptance, suite: string, name: string): boolean {
    if (plan === undefined || plan === name) return true;
    const reusedAtMs = this.#bySuite.get(suite)?.get(name)?.formerNames.get(plan);
    return reusedAtMs !== undefined && Date.parse(since) < reusedAtMs;
  }

  /** Moves each lineage that `roster` has renamed to its new name. */
  #follow(roster: Roster, listed: ReadonlyMap<string, readonly NamedEntry[]>, lineages: Map<string, Lineage>): void {
    const gone = [...lineages.values()].filter(({ name, hasEnded }) => !listed.has(name) && !hasEnded);
    const candidates = gone.flatMap((lineage) =>
      [...listed]
        .filter(([name, entries]) => canBecome(lineage, entries, lineages.get(name)))
        .map(([name, entries]) => ({ lineage, name, entries })),
    );
    for (const { lineage, name, entries } of candidates.filter((one) => isBest(one, candidates))) {
      // Up to 0.7.0, only comparisons followed a rename. An upgrade must not bring back a regression that had ended.
      if (roster.gate?.followsRenames !== true && entries[0]?.part !== "compare") {
        lineage.hasEnded = true;
        continue;
      }
      for (const entry of entries) this.#renamedFrom.set(entry, lineage.name);
      const displaced = lineages.get(name);
      // A removed entry had this name, and its values must stay apart.
      if (displaced !== undefined) displaced.name = `${name} (removed)`;
      reuseName(name, roster, lineages);
      lineages.delete(lineage.name);
      lineage.formerNames.set(lineage.name, Number.POSITIVE_INFINITY);
      lineage.name = name;
      lineages.set(name, lineage);
    }
  }
}

/** Gives each comparison its latest name. `rosters` are oldest first; one without an old name is returned itself. */
export function withLatestNames<Run extends Roster>(rosters: readonly Run[]): readonly Run[] {
  const renames = new Renames(rosters);
  return rosters.map((roster) => {
    const runs = roster.runs.map((run) => {
      const plan = renames.latestName(run);
      return plan === run.plan || run.part !== "compare" ? run : { ...run, plan };
    });
    return runs.every((run, i) => run === roster.runs[i]) ? roster : { ...roster, runs };
  });
}

function beginLineage(name: string, roster: Roster, lineages: Map<string, Lineage>): Lineage {
  reuseName(name, roster, lineages);
  const lineage: Lineage = { name, latest: [], lastListed: 0, formerNames: new Map(), hasEnded: false };
  lineages.set(name, lineage);
  return lineage;
}

/** Notes that an entry takes `name`, so that a later acceptance of that name is not for one that had it before. */
function reuseName(name: string, { startedAt }: Roster, lineages: ReadonlyMap<string, Lineage>): void {
  for (const { formerNames } of lineages.values())
    if (formerNames.get(name) === Number.POSITIVE_INFINITY) formerNames.set(name, Date.parse(startedAt));
}

/** Whether `entries` may be `lineage` under a new name. `namesake` is the lineage that has had that name so far. */
function canBecome(lineage: Lineage, entries: readonly NamedEntry[], namesake: Lineage | undefined): boolean {
  if (!haveSamePlan(lineage.latest, entries)) return false;
  if (namesake === undefined || namesake.hasEnded) return true;
  // An entry that stays, or that returns with its own plan, keeps its own series.
  return namesake.lastListed < lineage.lastListed && !haveSamePlan(namesake.latest, entries);
}

/** An entry's fingerprint may differ between its targets, and a suite run need not have all of them. */
function haveSamePlan(some: readonly NamedEntry[], others: readonly NamedEntry[]): boolean {
  return some.some(({ part, fingerprint }) =>
    others.some(
      (other) => fingerprint !== undefined && other.fingerprint?.id === fingerprint.id && other.part === part,
    ),
  );
}

/**
 * Whether a candidate is more likely than each other one for its old or its new name. Several entries may have the same
 * plan. Those with a target in common then belong together, and otherwise the one that was listed last.
 */
function isBest(candidate: Candidate, all: readonly Candidate[]): boolean {
  const sharesTarget = ({ lineage, entries }: Candidate): boolean =>
    entries.some(({ target }) => lineage.latest.some((one) => one.target === target));
  const rivals = all.filter(
    (other) => other !== candidate && (other.lineage === candidate.lineage || other.name === candidate.name),
  );
  return rivals.every((rival) =>
    sharesTarget(rival) === sharesTarget(candidate)
      ? candidate.lineage.lastListed > rival.lineage.lastListed
      : sharesTarget(candidate),
  );
}
