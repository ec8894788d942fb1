/** The results of a comparison and of a calibration, as documents. */

import { join } from "node:path";
import type { StopSignal } from "../../model/events.ts";
import { formatPercent, NO_VALUE } from "../../model/format.ts";
import { decideOutcome, headlineOf, interruptEvidence } from "../../model/outcome.ts";
import { THRESHOLD_STATUS } from "../../model/threshold.ts";
import { costBlocks, profileBlocks } from "../../report/difference/blocks.ts";
import { FLAME_STYLE } from "../../report/difference/flame.ts";
import {
  type Block,
  type PagedDocument,
  type ResultDocument,
  type ResultSection,
  statusText,
  type Text,
} from "../../report/document/result.ts";
import { caveatDetails } from "../../report/text/caveats.ts";
import { PATH_TEXTS } from "../../report/text/method.ts";
import { resultText } from "../../report/text/metric-change.ts";
import { intervalText, signed } from "../../report/text/paired-change.ts";
import { leadingChange } from "../../report/text/paired-headline.ts";
import { DIAGNOSIS_TITLES } from "../../report/text/paired-steps.ts";
import { measuredText } from "../../report/text/threshold.ts";
import { saveResult } from "../../run/series/save-result.ts";
import { redact } from "../../secrets/known.ts";
import type { Calibration } from "./calibration.ts";
import { limitChart } from "./chart.ts";
import type { Build, Change, Comparison, RegressionProfile } from "./comparison.ts";
import { comparisonHead, loadText } from "./head.ts";
import { changeRecord } from "./record.ts";
import { buildTexts, namesOf, pairCaveats, proofText, provenanceOf, syncText, valuesText } from "./text.ts";

export const COMPARISON_FILES = { comparison: "comparison.json", page: "report.html" } as const;

const PAIRING = "A change is estimated within each pair of runs, so it can differ from the ratio of the two medians.";

/** Writes comparison.json and the report into the comparison's folder. */
export async function saveComparison(
  comparison: Comparison,
  reportsDir: string,
  document: PagedDocument = comparisonDocument(comparison),
): Promise<ResultDocument> {
  const saved = await saveResult(document, {
    folder: () => join(reportsDir, comparison.run),
    page: COMPARISON_FILES.page,
    json: [COMPARISON_FILES.comparison, document.json],
  });
  // If an error while saving has changed the status, the headline reports that error.
  const { headline } = saved.outcome.status === comparison.outcome.status ? comparison : saved;
  return { ...saved, json: { ...document.json, headline, exitCode: saved.outcome.exitCode } };
}

export function comparisonDocument(comparison: Comparison, bisect?: string): PagedDocument {
  const { run, outcome, command, judged, thresholds, pairs, diagnosis, others } = comparison;
  const names = namesOf(comparison);
  const mainOthers = others.filter(({ figure }) => /\.(p50|p99|max|errors)$/.test(figure));
  const measured = judged.filter((one) => one.pairs > 0);
  const head = comparisonHead(comparison, bisect);
  const lead = leadingChange(judged.map(changeRecord), outcome.reasons);
  const charted = measured.find(({ limit }) => limit.text === lead?.limit.text);
  const columns = [{ title: "metric", kind: "name" } as const, ...names, "change", "interval"];
  const listed = caveatDetails(head.caveats ?? []);
  const caveatNotes = (changes: readonly Change[]): readonly string[] =>
    caveatDetails(pairCaveats(changes, pairs)).flatMap((text) => (listed.includes(text) ? [] : `Caveat on ${text}`));
  const table = (changes: readonly Change[]): readonly Block[] => [
    { columns, rows: changes.map((change) => changeCells(change, intervalText(change))) },
    ...caveatNotes(changes),
  ];
  const decisions = {
    columns: [...columns, "result"],
    rows: judged.map((result) => [...changeCells(result, proofText(result)), resultText(changeRecord(result))]),
  };
  const thresholdTable = {
    columns: [{ title: "threshold", kind: "name" } as const, "median of the runs", "result"],
    rows: thresholds.map((one): Text[] => [
      { text: one.text, style: "code" },
      measuredText(one),
      statusText(THRESHOLD_STATUS[one.verdict]),
    ]),
  };
  const path = comparison.path === undefined ? "" : `, ${PATH_TEXTS[comparison.path]}`;
  const method =
    pairs.length === 0
      ? "Performance was not compared."
      : `${pairs.length} pairs of runs, both builds at the same time, each on a new cluster, at ${loadText(comparison)}${path}. The change is the Hodges-Lehmann median of the pairs' ratios; its interval is that of Wilcoxon's signed-rank test, on logarithms. Interim analyses were planned after ${comparison.looks.join(", ")} pairs.`;
  const chance =
    "These metrics do not affect the outcome. About one in fifty unchanged metrics appears to have changed by chance.";
  return {
    name: run,
    outcome,
    headline: comparison.headline,
    command,
    targets: [comparison.a.target, comparison.b.target],
    json: diagnosis === undefined ? comparison : { ...comparison, diagnosis: diagnosisJson(diagnosis) },
    ...head,
    page: {
      provenance: provenanceOf(comparison),
      ...(charted && { proof: [...(head.proof ?? []), limitChart(charted, pairs)] }),
      style: FLAME_STYLE,
    },
    sections: [
      // The head of a page leaves out the details of its reasons, which name the failed run.
      { only: ["page"], blocks: (outcome.reasons[0]?.details ?? []).map((text): Text => ({ text, style: "soft" })) },
      ...diagnosisSections(diagnosis),
      ...[comparison.a, comparison.b].map((build, i) => ({
        title: `${names[i]}: ${buildTexts(comparison)[i]}`,
        verbose: true,
        blocks: [buildFacts(build)],
      })),
      {
        title: "Metrics with a limit",
        ...(head.proof && { verbose: true, folded: true }),
        blocks: [
          decisions,
          measured.length === 0 ? null : PAIRING,
          ...caveatNotes(judged),
          ...measured.filter((one) => one !== charted).map((one) => limitChart(one, pairs)),
        ],
      },
      { title: `Thresholds on ${names[1]}`, only: ["page"], blocks: [thresholdTable] },
      {
        title: "Metrics without a limit",
        only: ["terminal", "markdown"],
        verbose: true,
        folded: true,
        blocks: table(mainOthers),
      },
      {
        title: "Metrics without a limit",
        only: ["page"],
        folded: true,
        blocks: others.length === 0 ? [] : [chance, ...table(others)],
      },
      { title: "Method", only: ["page"], folded: pairs.length > 0, blocks: [method] },
    ],
  };
}

/** The page needs `FLAME_STYLE`. */
export function diagnosisSections(diagnosis: RegressionProfile | undefined): readonly ResultSection[] {
  if (diagnosis === undefined) return [];
  const { server, notes, profile = server?.profile } = redact(diagnosis);
  const warnings = notes.map((text): Text => ({ text, style: "warning" }));
  const source =
    "These measurements come from one more pair of runs. The statistics leave that pair out, because profiling slows it down. A is the baseline, and B is the build under test.";
  return [
    {
      title: DIAGNOSIS_TITLES.server,
      verbose: true,
      blocks: server ? [source, ...warnings, ...costBlocks(server)] : warnings,
    },
    {
      title: DIAGNOSIS_TITLES.profile,
      verbose: true,
      blocks: profile ? [server ? null : source, ...profileBlocks(profile)] : [],
    },
  ];
}

/** Leaves out the flame graph, which would be most of the file. The profiles themselves are kept beside it. */
export function diagnosisJson(diagnosis: RegressionProfile): object {
  const { server, profile } = diagnosis;
  if (profile) return { ...diagnosis, profile: { functions: profile.functions } };
  if (!server?.profile) return diagnosis;
  return { ...diagnosis, server: { ...server, profile: { functions: server.profile.functions } } };
}

function buildFacts(build: Build): Block {
  const { promises } = build;
  const link = promises.run === null ? {} : { link: `../${promises.run}/report.html` };
  return {
    facts: [
      ["safety run", { text: promises.headline, ...link }],
      ["syncs", syncText(build)],
    ],
  };
}

function changeCells(change: Change, interval: string): readonly Text[] {
  const name = { text: change.figure, style: "code" } as const;
  if (change.pairs === 0) return [name, NO_VALUE, NO_VALUE, NO_VALUE, "too few samples"];
  return [name, ...valuesText(change), signed(change.median), interval];
}

export function calibrationDocument(calibration: Calibration, interruptedBy: StopSignal | null): ResultDocument {
  const { rounds, spread, planted, smallestLimit, found } = calibration;
  const [name, summary] = ["calibration", `Calibrated over ${rounds} rounds`];
  const outcome = decideOutcome(
    [name],
    [
      { subject: name, kind: "pass", summary, durationMs: performance.now() },
      ...interruptEvidence(name, interruptedBy),
    ],
  );
  const percent = (share: number): string => formatPercent(share, 1);
  const facts = [
    [
      "spread",
      `${percent(spread)}: standard deviation of CPU per request between two runs of one build (${rounds} rounds)`,
    ],
    [
      "smallest limit",
      `${percent(smallestLimit)}: an unchanged build passes this limit in 9 of 10 comparisons of 15 minutes`,
    ],
    [
      "10 % more CPU",
      `measured as ${signed(planted)}; ${found.toFixed(0)} of 100 such comparisons detect it at a limit of 5 %`,
    ],
  ] as const;
  return {
    name,
    outcome,
    headline: headlineOf(
      outcome,
      `On this host, the smallest usable limit on CPU per request is ${percent(smallestLimit)}`,
    ),
    proof: [{ facts }],
    ...(outcome.status === "PASS" && {
      next: [{ text: "Do not set a smaller `--limit` on CPU per request. A smaller limit needs a quieter host." }],
    }),
    json: calibration,
    sections: [],
  };
}
