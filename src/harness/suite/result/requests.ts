/**
 * What the user asked a suite to check, and what became of it. Whatever no entry has decided is a subject without a
 * result, and so keeps the suite from passing.
 */
import { changesText } from "../../model/fit.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { ExpectedResult, SuiteEntry } from "../../model/suite-run.ts";
import { withSubstitutes } from "../../run/fit/fit.ts";
import type { Entry, EntrySpec, PortableEntry } from "../entry.ts";
import type { Suite, SuiteRequest } from "../suite.ts";

const NO_RESULT = { kind: "inconclusive", cause: "no-result" } as const;
const LOST_ADVICE =
  "Remove what the store lacks from your plan or entry, or run the entry only on other stores with its key `targets`.";

/** Whether the user asks for a judgement of the entry's `metrics`. Those of a search are only recorded. */
export function gatesMetrics({ part }: EntrySpec, suite: Pick<Suite, "isShipped" | "failsOnRegression">): boolean {
  return !suite.isShipped && suite.failsOnRegression && part !== "search";
}

/** The entries that have a threshold or a metric of the whole suite, after they were fitted to their targets. */
export function decidersOf({ kind, name }: SuiteRequest, { entries }: Suite): ExpectedResult["entries"] {
  return entries.flatMap((entry) => {
    const fitted = withSubstitutes(name, entry.changes ?? []);
    if (!(kind === "metric" ? entry.metrics : entry.thresholds).includes(fitted)) return [];
    return { plan: entry.name, target: entry.target, ...(kind === "metric" && { metric: fitted }) };
  });
}

export function expectedResults(suite: Suite): readonly ExpectedResult[] {
  const distinct = new Map(suite.requests.map((request) => [`${request.kind} ${request.name}`, request]));
  return [...distinct].map(([subject, request]) => ({ subject, entries: decidersOf(request, suite) }));
}

/** A doubt for each of `expected` that none of `runs` has decided. */
export function undecidedEvidence(
  expected: readonly ExpectedResult[],
  runs: readonly SuiteEntry[],
): readonly Evidence[] {
  return expected.flatMap(({ subject, entries }): readonly Evidence[] => {
    const ran = entries.flatMap(({ plan, target, metric }) =>
      runs
        .filter((run) => run.plan === plan && run.target === target && run.part !== "mustFail")
        .filter(({ outcome }) => outcome !== "skipped")
        .map((run) => ({ run, metric })),
    );
    // An entry that has not passed already says why it has no value.
    const isUnmeasured = ({ run, metric }: (typeof ran)[number]): boolean =>
      run.outcome === "passed" && metric !== undefined && run.unmeasured?.includes(metric) === true;
    if (!ran.every(isUnmeasured)) return [];
    const summary = `No entry has decided the ${subject}`;
    if (ran.length > 0)
      return [{ subject, kind: "inconclusive", cause: "too-few-samples", summary: `${summary}: it was not measured` }];
    if (entries.length === 0)
      return [
        {
          subject,
          ...NO_RESULT,
          summary: `${summary}: no plan has it once it is fitted to the target`,
          advice: "Remove it from the suite, or add a plan that measures it on this store.",
        },
      ];
    return [{ subject, ...NO_RESULT, summary: `${summary}: every entry that has it was skipped` }];
  });
}

/** Why the entry cannot pass although it runs, such as "fitting left out the check lease". Null if it can. */
export function lossText({ lostRequests }: PortableEntry): string | null {
  return lostRequests === undefined ? null : `fitting ${changesText(lostRequests)}, which you asked for`;
}

/** The doubt of an entry that has run without something that the user asked to have judged. */
export function lossEvidence(entry: PortableEntry): readonly Evidence[] {
  const text = lossText(entry);
  if (text === null) return [];
  return [{ subject: "the plan", ...NO_RESULT, summary: `Not fully tested: ${text}`, advice: LOST_ADVICE }];
}

/** The doubt of an entry that is skipped without the user's consent. */
export function asLost(doubt: Evidence): Evidence {
  return { ...doubt, advice: LOST_ADVICE };
}

/** A doubt if the entry's own `metrics` include one that is not among `measured`. */
export function unmeasuredEvidence(entry: Entry, measured: readonly string[], suite: Suite): readonly Evidence[] {
  const asked = gatesMetrics(entry, suite) ? entry.metrics.filter((name) => !entry.inherited?.includes(name)) : [];
  return asked
    .filter((name) => !measured.includes(name))
    .map((name) => ({
      subject: `metric ${name}`,
      kind: "inconclusive",
      cause: "too-few-samples",
      summary: `${name} was not measured, so it cannot be checked for a regression`,
    }));
}
