/** The first screen of the dashboard: what matters most about a suite's latest run, its proof, and what to do next. */

import { clip, plural } from "../../model/format.ts";
import { ABOUT_RUN, classified, decideOutcome, isFailure, kindOfExitCode, type Outcome } from "../../model/outcome.ts";
import { leadingRun, runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { nextStepsOf } from "../document/head.ts";
import { type Html, html } from "../document/html.ts";
import { headHtml } from "../document/page.ts";
import type { NextStep } from "../document/result.ts";
import {
  acceptanceEntry,
  doubtText,
  inheritanceText,
  levelStartOf,
  onsetText,
  regressionAdvice,
  regressionHeadline,
} from "../text/regression.ts";
import { suiteCaveats } from "../text/suite-caveats.ts";
import { issueLinks, type ReportLinks, reportLink } from "./links.ts";
import type { PairedLead, PairedStanding } from "./paired.ts";
import { type OpenRegression, regressionSubject, type SuiteStanding } from "./regressions.ts";
import { type RunRow, type SuiteTable, streakText } from "./table.ts";
import { countsOf, dayOf, durationOf, labelledTimeOf } from "./text.ts";

/** A longer sentence would push the next step off a phone's screen. */
const SENTENCE_MAX = 180;

/** The one thing that the head is about. */
interface Lead {
  readonly sentence: string;
  readonly proof?: Html;
  readonly next: readonly NextStep[];
  /** The entry that the head shows in full, so that it needs no card. */
  readonly row?: RunRow | undefined;
  readonly regression?: OpenRegression;
  readonly paired?: PairedLead;
}

/** The worst reason against a pass, or else the largest unresolved regression that is certain. */
export function leadOf(
  { suiteRuns, rows }: SuiteTable,
  { latest, open }: SuiteStanding,
  paired: PairedStanding,
  links: ReportLinks,
): Lead {
  const outcome = outcomeOf(latest);
  const [reason] = outcome.reasons;
  if (paired.lead?.limit !== undefined) return comparisonLead(paired.lead, rows, links);
  const regression = open.find((one) =>
    reason === undefined ? doubtText(one.regression) === "" : regressionSubject(one) === reason.subject,
  );
  if (regression !== undefined) return regressionLead(regression, reason !== undefined);
  if (paired.lead !== null) return comparisonLead(paired.lead, rows, links);
  if (reason === undefined) return { sentence: passText(latest), next: [] };
  const isCause = (run: SuiteEntry | null = null): boolean =>
    (run?.outcome === "failed" || run?.outcome === "inconclusive") &&
    run.exitCode === outcome.exitCode &&
    (latest.outcome === undefined || runSubject(run) === reason.subject);
  const row = rows.find(({ runs }) => isCause(runs[0]));
  if (row === undefined) return { sentence: reason.summary, next: nextStepsOf(outcome) };
  const run = row.runs[0] as SuiteEntry;
  const sentence = `${row.label}: ${run.headline}`;
  // The exit code of an earlier release does not tell a crash from a missed threshold.
  const steps = latest.outcome === undefined ? [] : nextStepsOf(outcome);
  const previous = reason.kind === "regression" ? run.previous?.runs.at(-1) : undefined;
  const advice =
    previous === undefined
      ? steps.slice(0, 1).map(({ text }) => text)
      : ["Compare its timeline with that of the previous build."];
  const previousLink = previous === undefined ? null : reportLink(previous, links, "Open that of the previous build.");
  return {
    sentence,
    proof: html`${streakText(row, suiteRuns)} ${reportLink(run, links, "Open its report.")} ${previousLink} ${issueLinks([run])}`,
    next: [{ text: [...advice, "This repeats the run:"].join(" "), command: run.command }],
    row: sentence.length > SENTENCE_MAX ? undefined : row,
  };
}

function passText({ suite, shard }: SuiteRun): string {
  if (shard === undefined || shard.of === 1) return `The suite ${suite} passed`;
  return `Shard ${shard.index} of ${shard.of} of the suite ${suite} passed`;
}

function comparisonLead(paired: PairedLead, rows: readonly RunRow[], links: ReportLinks): Lead {
  const { run, headline, alsoWorse, steps, limit, isEarlier } = paired;
  const isOnlyCause = !isEarlier && run.evidence?.every(({ kind }) => kind === "regression" || !isFailure(kind));
  return {
    sentence: headline,
    proof: html`${isEarlier && limit !== undefined ? limit.text : `Both builds ran on one host, in the suite's entry "${run.plan}"`}. ${alsoWorse} ${reportLink(run, links, "Open the comparison's report.")}`,
    next: steps,
    row: isOnlyCause ? rows.find(({ label }) => label === runSubject(run)) : undefined,
    paired,
  };
}

function regressionLead(open: OpenRegression, preventsPass: boolean): Lead {
  const { run, series, regression } = open;
  const { first } = regression;
  const doubt = doubtText(regression);
  return {
    sentence: `${preventsPass ? "" : "The suite passed, but "}${regressionHeadline(run, series.metric, regression)}`,
    proof: html`<code>${series.metric}</code> got worse on ${dayOf(first.suiteRun)}, ${onsetText(regression)}${inheritanceText(regression)}${doubt}.`,
    next: [
      { text: `${regressionAdvice(regression)} To repeat only the latest run:`, command: run.command },
      {
        text: "If the change is intended, add this to the suite's `accepted`:",
        command: acceptanceEntry(series, levelStartOf(regression)),
      },
    ],
    regression: open,
  };
}

/** `chart` is that of the lead's regression. It is beside the text, and on a narrow screen below it. */
export function suiteHead(
  { sentence, proof, next }: Lead,
  { latest, open }: SuiteStanding,
  { limits }: PairedStanding,
  chart: Html | null,
): Html {
  // A metric may have exceeded both a percentage and a factor.
  const count = open.length + new Set(limits.map(({ chart }) => chart)).size;
  const regressions = count === 0 ? "" : `; ${plural(count, "unresolved regression")}`;
  const source = {
    outcome: outcomeOf(latest),
    headline: clip(sentence, SENTENCE_MAX),
    // The cards below the head show the evidence.
    evidence: [],
    caveats: suiteCaveats(latest),
    countsKnown: true,
    explainsDoubts: leadingRun(latest) !== undefined,
    next,
    page: { about: `${latest.suite} · ${labelledTimeOf(latest)}` },
  };
  const previous = latest.runs.find((run) => run.previous !== undefined)?.previous?.target;
  const facts = html`${proof === undefined ? null : html`<p>${proof}</p>`}
<p>Runs: ${countsOf(latest) || "none"}${regressions}.${previous === undefined ? null : ` Previous build: ${previous}.`} <span class="soft">Took ${durationOf(latest)} with faultline ${latest.faultlineVersion}.</span></p>`;
  return html`<div class="lead"><div>${headHtml(source, facts)}</div>${chart}</div>`;
}

/** Earlier releases stored only an exit code and a headline. */
function outcomeOf({ outcome, exitCode, headline }: SuiteRun): Outcome {
  if (outcome !== undefined) return outcome;
  const evidence = { ...ABOUT_RUN, ...classified(kindOfExitCode(exitCode), "unrecorded"), summary: headline };
  return decideOutcome([ABOUT_RUN.subject], [evidence]);
}
