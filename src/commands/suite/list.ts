/** `faultline suite --list`: what a suite would run. */
import { sum } from "../../base/sum.ts";
import { plural } from "../../harness/model/format.ts";
import { redact } from "../../harness/secrets/known.ts";
import { expectedMs, jobsOf } from "../../harness/suite/schedule.ts";
import { entryRootNeed, privilegeText } from "../../harness/suite/start/privileges.ts";
import { ALL_BUG_PLANS, isRequired, type Part, type Suite, type SuitePlan } from "../../harness/suite/suite.ts";
import type { Printout } from "../shared/command.ts";
import { formatTable } from "../shared/table.ts";

const PART_LABELS: Readonly<Record<Part, string>> = {
  before: "self-check",
  mustFail: "self-check",
  conformance: "conformance test",
  upgrades: "upgrade",
  plans: "plan",
  compare: "comparison",
  hunts: "hunt",
  search: "search, repeated",
  after: "self-check",
};
const TIME_COLUMN = 2;

/** One row for each entry, with the time that the schedule reserves for one of its runs. */
export function suiteListing(suite: Suite, warnings: readonly string[]): Printout {
  const { name, budgetMs, against, only } = suite;
  const entries = suite.entries
    .filter(({ isBugPlan }) => !isBugPlan)
    .map((entry) => ({
      name: entry.name,
      part: entry.part,
      targets: entry.targets,
      optional: !isRequired(entry),
      ...(entry.comparesPrevious && { comparePrevious: true }),
      expectedMs: entry.whyUnfit === undefined ? expectedMs(entry, []) : 0,
      ...(entry.changes && { changes: entry.changes }),
      ...(entry.whyUnfit !== undefined && { skipped: entry.whyUnfit }),
      ...needsOf(entry, suite),
    }));
  const rows = entries.map((entry) => [
    entry.name,
    [
      PART_LABELS[entry.part],
      ...(entry.comparePrevious ? ["on both builds"] : []),
      ...(entry.optional ? ["optional"] : []),
      ...(entry.changes && entry.skipped === undefined ? ["fitted"] : []),
      ...(entry.needs === undefined ? [] : [`needs ${entry.needs}`]),
    ].join(", "),
    entry.skipped === undefined ? timeText(entry.expectedMs) : "skipped",
    entry.targets.join(", "),
  ]);
  const bugJobs = jobsOf(suite, []).filter(({ entry }) => entry.isBugPlan);
  const bugs = [...new Set(bugJobs.map(({ entry }) => entry.name))];
  const bugsNeedingRoot = bugs.filter((bug) =>
    bugJobs.some(({ entry }) => entry.name === bug && entryRootNeed(entry, suite) !== null),
  );
  if (bugs.length > 0)
    rows.push([
      ALL_BUG_PLANS,
      `search, ${plural(bugs.length, "plan")}${bugsNeedingRoot.length === 0 ? "" : `, needs root for ${bugsNeedingRoot.length}`}`,
      timeText(sum(bugJobs.map(({ entry }) => expectedMs(entry, []))) / bugJobs.length),
      [...new Set(bugJobs.map(({ target }) => target))].join(", "),
    ]);
  const title = only === undefined ? `suite ${name}` : `a part of suite ${name}`;
  const lines = [
    `${title}, with a budget of ${timeText(budgetMs)}${against === null ? "" : `, against ${against}`}`,
    "",
    formatTable([["entry", "kind", "each run", "targets"], ...rows], (column) => column !== TIME_COLUMN),
    "",
    ...warnings.map((warning) => `warning: ${warning}`),
    "--only ENTRY runs chosen entries, without the self-checks.",
  ];
  return {
    text: redact(lines.join("\n")),
    json: redact({ suite: name, budgetMs, against, only, entries, bugs, bugsNeedingRoot, warnings }),
  };
}

function needsOf(entry: SuitePlan, suite: Suite): { readonly needs?: string } {
  const need = entryRootNeed(entry, suite);
  return need === null ? {} : { needs: privilegeText(need) };
}

function timeText(ms: number): string {
  return ms < 120_000 ? `${Math.round(ms / 1000)} s` : `${Math.round(ms / 60_000)} min`;
}
