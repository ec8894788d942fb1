/** `faultline suite --list`: what a suite would run. */

import { sum } from "../../base/sum.ts";
import { plural } from "../../harness/model/format.ts";
import { redact } from "../../harness/secrets/known.ts";
import { comparesPrevious, type EntryGroup, entryGroups, isBugPlan, isRequired } from "../../harness/suite/entry.ts";
import { leftOutBugPlans } from "../../harness/suite/kinds/bug-plans.ts";
import { ENTRY_KINDS, kindOfRun } from "../../harness/suite/kinds/catalogue.ts";
import { expectedMs, jobsOf } from "../../harness/suite/schedule.ts";
import { entryRootNeed, privilegeText } from "../../harness/suite/start/privileges.ts";
import { ALL_BUG_PLANS, type Suite } from "../../harness/suite/suite.ts";
import type { Printout } from "../shared/command.ts";
import { formatTable } from "../shared/table.ts";

const TIME_COLUMN = 2;

/** One row for each entry, with the time that the schedule reserves for one of its runs. */
export function suiteListing(suite: Suite, warnings: readonly string[]): Printout {
  const { name, budgetMs, against, only } = suite;
  const entries = entryGroups(suite.entries.filter((entry) => !isBugPlan(entry))).map((group) => {
    const [entry] = group;
    return {
      name: entry.name,
      part: entry.part,
      targets: group.map(({ target }) => target),
      optional: !isRequired(entry) && entry.mayOverrun !== true,
      ...(comparesPrevious(entry) && { comparePrevious: true }),
      ...(entry.kind === "simulation" && entry.simulation),
      expectedMs: entry.whyUnfit === undefined ? expectedMs(entry, []) : 0,
      ...(entry.changes && { changes: entry.changes }),
      ...(entry.whyUnfit !== undefined && { skipped: entry.whyUnfit }),
      ...needsOf(group, suite),
    };
  });
  const rows = entries.map((entry) => [
    entry.name,
    [
      kindOfRun(entry).label,
      ...(entry.seeds === undefined ? [] : [plural(entry.seeds, entry.fresh ? "fresh seed" : "seed")]),
      ...(entry.comparePrevious ? ["on both builds"] : []),
      ...(entry.optional ? ["optional"] : []),
      ...(entry.changes && entry.skipped === undefined ? ["fitted"] : []),
      ...(entry.needs === undefined ? [] : [`needs ${entry.needs}`]),
    ].join(", "),
    entry.skipped === undefined ? timeText(entry.expectedMs) : "skipped",
    entry.targets.join(", "),
  ]);
  const bugJobs = jobsOf(suite, []).filter(({ entry }) => isBugPlan(entry));
  const bugs = [...new Set(bugJobs.map(({ entry }) => entry.name))];
  const bugsNeedingRoot = bugs.filter((bug) =>
    bugJobs.some(({ entry }) => entry.name === bug && entryRootNeed([entry], suite) !== null),
  );
  if (bugs.length > 0)
    rows.push([
      ALL_BUG_PLANS,
      `${ENTRY_KINDS.bugs.label}, ${plural(bugs.length, "plan")}${bugsNeedingRoot.length === 0 ? "" : `, needs root for ${bugsNeedingRoot.length}`}`,
      timeText(sum(bugJobs.map(({ entry }) => expectedMs(entry, []))) / bugJobs.length),
      [...new Set(bugJobs.map(({ target }) => target))].join(", "),
    ]);
  const comparisons = suite.leftOut.filter(({ kind }) => kind === "compare");
  const needingAgainst = only === undefined ? [...new Set(comparisons.map((entry) => entry.name))] : [];
  const title = only === undefined ? `suite ${name}` : `a part of suite ${name}`;
  const lines = [
    `${title}, with a budget of ${timeText(budgetMs)}${against === null ? "" : `, against ${against}`}`,
    "",
    formatTable([["entry", "kind", "each run", "targets"], ...rows], (column) => column !== TIME_COLUMN),
    "",
    ...(needingAgainst.length === 0
      ? []
      : [`Left out unless --against names a build of a target's store: ${needingAgainst.join(", ")}.`]),
    ...warnings.map((warning) => `warning: ${warning}`),
    "--only ENTRY runs chosen entries, without the self-checks.",
  ];
  return {
    text: redact(lines.join("\n")),
    json: redact({
      suite: name,
      budgetMs,
      against,
      only,
      entries,
      needingAgainst,
      bugs,
      bugsNeedingRoot,
      bugsLeftOut: leftOutBugPlans(suite),
      warnings,
    }),
  };
}

function needsOf(group: EntryGroup, suite: Suite): { readonly needs?: string } {
  const need = entryRootNeed(group, suite);
  return need === null ? {} : { needs: privilegeText(need) };
}

function timeText(ms: number): string {
  return ms < 120_000 ? `${Math.round(ms / 1000)} s` : `${Math.round(ms / 60_000)} min`;
}
