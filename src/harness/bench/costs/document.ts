/** The result of a comparison of costs, as a document. */
import { assert } from "../../../base/assert.ts";
import { acceptingFactor, COST_MEASURES } from "../../metrics/cost-measures.ts";
import { COST_CASES, type CostCase } from "../../model/costs.ts";
import { formatBytes, formatDuration, plural } from "../../model/format.ts";
import { limitSubject } from "../../model/suite-run.ts";
import { FLAME_STYLE } from "../../report/difference/flame.ts";
import {
  type NextStep,
  type PagedDocument,
  type ResultSection,
  statusText,
  type Text,
  type TextBlock,
} from "../../report/document/result.ts";
import { ratioText } from "../../report/text/cost.ts";
import { pairedStep } from "../../report/text/paired-steps.ts";
import type { Comparison } from "../compare/comparison.ts";
import { diagnosisJson, diagnosisSections } from "../compare/document.ts";
import { stepFields } from "../compare/record.ts";
import { buildTexts, headCaveats, namesOf, provenanceOf, syncText } from "../compare/text.ts";
import { costGrid } from "./grid.ts";
import { caseSubject } from "./problems.ts";
import { byImportance, type CostResult, costRecord, costResults, shownValues } from "./results.ts";

interface CostCommands {
  /** Gives the command that repeats only the case of this name. */
  readonly repeat: (name: string) => string;
  /** The command that bisects the two builds, without its `--limit`. */
  readonly bisect?: string | undefined;
}

/** The most regressions, and the most improvements, in the closing block. */
const ROWS_MAX = 8;
const CALLER_TITLES = {
  anonymous: "Requests without authentication",
  user: "An ordinary user's requests",
  root: "Root's requests for users and roles",
} as const;

export function costDocument(comparison: Comparison, commands: CostCommands): PagedDocument {
  const { run, outcome, headline, pairs, diagnosis } = comparison;
  const names = namesOf(comparison);
  const results = costResults(comparison);
  const worse = byImportance(results.filter(({ decision }) => decision !== "pass"));
  const better = results.filter(({ isImprovement }) => isImprovement).sort((a, b) => a.ratio - b.ratio);
  const moved = [...worse, ...better];
  const listed = [...worse.slice(0, ROWS_MAX), ...better.slice(0, ROWS_MAX)];
  const took = formatDuration(comparison.tookMs * 1e6);
  const [reason] = outcome.reasons;
  const decisive = worse.find(({ limit }) => limitSubject(limit) === reason?.subject);
  const failedCase = decisive?.costCase ?? COST_CASES.find((costCase) => caseSubject(costCase) === reason?.subject);
  const isByLimits = outcome.reasons.every(({ subject }) => worse.some(({ limit }) => limitSubject(limit) === subject));
  const rest =
    moved.length > listed.length
      ? `The report has ${plural(moved.length - listed.length, "more cost")} that changed. `
      : "";
  const basis = `${rest}Measured on ${plural(pairs.length, "pair")} of clusters, in ${took}.`;
  const ofListedCases = [...new Set(listed.map(({ costCase }) => costCase))].flatMap((costCase) =>
    results.filter((one) => one.costCase === costCase),
  );
  const grids = [...Map.groupBy(results, ({ costCase }) => titleOf(costCase))].map(([title, all]) =>
    costGrid(title, all, names),
  );
  return {
    name: run,
    outcome,
    headline,
    command: failedCase === undefined ? comparison.command : commands.repeat(failedCase.name),
    targets: [comparison.a.target, comparison.b.target],
    json: diagnosis === undefined ? comparison : { ...comparison, diagnosis: diagnosisJson(diagnosis) },
    ...(isByLimits && {
      proof: listed.length === 0 ? [basis] : [tableOf(listed, names), basis],
      explainsDoubts: true,
    }),
    caveats: headCaveats(listed, pairs),
    ...(decisive && { next: stepsFor(decisive, comparison, commands) }),
    page: {
      provenance: provenanceOf(comparison),
      ...(isByLimits && { proof: [costGrid("The cases that changed", ofListedCases, names)] }),
      style: FLAME_STYLE,
    },
    sections: [
      // The head of a page leaves out the details of its reasons, which name the logs.
      { only: ["page"], blocks: (reason?.details ?? []).map((text): Text => ({ text, style: "soft" })) },
      {
        title: "All costs that changed",
        verbose: true,
        folded: true,
        blocks: isByLimits && rest === "" ? [] : [tableOf(moved, names)],
      },
      ...diagnosisSections(diagnosis),
      { title: "All cases", only: ["page"], folded: outcome.status !== "PASS", blocks: grids },
      methodSection(comparison),
    ],
  };
}

function titleOf({ kind, caller }: CostCase): string {
  if (kind === "idle") return "The idle store: its costs per second, and all that it holds";
  if (kind === "concurrent") return "Requests of many clients at once";
  return kind === "job" ? "Heavy jobs, and small requests beside them" : CALLER_TITLES[caller];
}

function tableOf(results: readonly CostResult[], names: readonly string[]): TextBlock {
  return {
    columns: [{ title: "case and measure", kind: "name" }, ...names, "change", "limit", "result"],
    rows: results.map((result) => [
      `${result.costCase.name}.${result.measure}`,
      ...shownValues(result),
      ratioText(result.ratio, result.bound),
      `${result.factor} times`,
      resultText(result),
    ]),
  };
}

function resultText({ decision }: CostResult): Text {
  if (decision === "fail") return statusText("FAIL");
  return decision === "pass" ? { text: "better", style: "good" } : { text: "needs more pairs", style: "warning" };
}

function stepsFor(result: CostResult, comparison: Comparison, { bisect }: CostCommands): readonly NextStep[] {
  const lead = costRecord(result);
  const facts = { changes: [lead], ...stepFields(comparison), ...(bisect !== undefined && { bisect }) };
  const step = pairedStep(lead, facts, comparison.command);
  if (result.decision === "inconclusive") return [step];
  const { figure, ratio, bound } = result;
  const limit = `${figure} ${acceptingFactor(result, ratio, bound)}x`;
  return [
    step,
    {
      text: `If the change is intended, raise each failed limit, as in \`--limit '${limit}'\`, which leaves room for noise.`,
    },
  ];
}

function methodSection(comparison: Comparison): ResultSection {
  const { costs, a, b } = comparison;
  assert(costs !== undefined, "the comparison is one of costs");
  const [nameOfA, nameOfB] = namesOf(comparison);
  const [buildA, buildB] = buildTexts(comparison);
  const store = [
    `${plural(costs.keys, "key")} of ${formatBytes(costs.valueBytes)} in ${costs.versions} versions`,
    `${plural(costs.leases, "lease")}, one of them with ${plural(costs.leaseKeys, "key")}`,
    plural(costs.watches, "watch", "watches"),
    plural(costs.users, "user"),
  ];
  return {
    title: "Method",
    only: ["page"],
    folded: true,
    blocks: [
      "Both builds were warmed up with the same requests. Each case then ran alone, equally often on both builds, while the other build rested. A case that was not well within its limits was repeated on new clusters. The values are those of the pair with the median ratio.",
      {
        facts: [
          [nameOfA, `${buildA}; syncs: ${syncText(a)}`],
          [nameOfB, `${buildB}; syncs: ${syncText(b)}`],
          ["store", store.join("; ")],
          ...Object.values(COST_MEASURES).map(({ label, definition }) => [label, definition] as const),
        ],
      },
    ],
  };
}
