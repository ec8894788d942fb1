/** Follows a comparison through a change of its entry's name, which must not close its regressions. */
import type { SuiteEntry } from "../../model/suite-run.ts";
import type { SeriesRun } from "./standing.ts";

/** Gives each comparison its latest name. `suiteRuns` are oldest first; one without an old name is returned itself. */
export function withLatestNames(suiteRuns: readonly SeriesRun[]): readonly SeriesRun[] {
  const newestFirst: SeriesRun[] = [];
  let later: readonly SuiteEntry[] = [];
  let latestNames = new Map<string, string>();
  for (const suiteRun of suiteRuns.toReversed()) {
    const entries = suiteRun.runs.filter(({ part }) => part === "compare");
    const names = new Map(entries.map(({ plan }) => [plan, latestNames.get(nextName(plan, entries, later)) ?? plan]));
    const runs = suiteRun.runs.map((run) => {
      const plan = names.get(run.plan) ?? run.plan;
      return plan === run.plan || names.has(plan) ? run : { ...run, plan };
    });
    newestFirst.push(runs.every((run, i) => run === suiteRun.runs[i]) ? suiteRun : { ...suiteRun, runs });
    if (entries.length === 0) continue;
    later = entries;
    latestNames = names;
  }
  return newestFirst.reverse();
}

/** An entry was renamed if, among those with its plan's fingerprint, only its name has gone and only one is new. */
function nextName(name: string, before: readonly SuiteEntry[], after: readonly SuiteEntry[]): string {
  const id = before.find(({ plan }) => plan === name)?.fingerprint?.id;
  if (id === undefined) return name;
  const namesOnlyIn = (entries: readonly SuiteEntry[], others: readonly SuiteEntry[]): readonly string[] => {
    const names = new Set(entries.filter(({ fingerprint }) => fingerprint?.id === id).map(({ plan }) => plan));
    return [...names].filter((one) => !others.some(({ plan }) => plan === one));
  };
  const gone = namesOnlyIn(before, after);
  const added = namesOnlyIn(after, before);
  return gone.length === 1 && gone[0] === name && added.length === 1 ? (added[0] as string) : name;
}
