/** The first screen of the dashboard: what matters most about a suite's latest run, its proof, and what to do next. */

import { buildText } from "../../model/build.ts";
import { capitalize, clip, plural } from "../../model/format.ts";
import {
  ABOUT_RUN,
  classified,
  decideOutcome,
  type Evidence,
  isFailure,
  kindOfExitCode,
  type Outcome,
  sourceName,
} from "../../model/outcome.ts";
import { baselineSubject, leadingRun, runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import { nextStepsOf } from "../document/head.ts";
import { type Html, html } from "../document/html.ts";
import { headHtml } from "../document/page.ts";
import type { Provenance } from "../document/provenance.ts";
import type { NextStep } from "../document/result.ts";
import { dayOf } from "../text/dates.ts";
import { metricPhrase } from "../text/metric-change.ts";
import { certaintyText, limitText } from "../text/paired-change.ts";
import {
  acceptanceEntry,
  doubtText,
  hasMeasured,
  inheritanceText,
  levelChangeText,
  levelStartOf,
  onsetText,
  regressionAdvice,
} from "../text/regression.ts";
import { simulationSteps } from "../text/simulation.ts";
import { suiteCaveats } from "../text/suite-caveats.ts";
import { type PassAnswer, passAnswer } from "../text/suite-pass.ts";
import { issueLinks, type ReportLinks, reportLink, reportLinks } from "./links.ts";
import type { PairedLead, PairedStanding } from "./paired.ts";
import {
  type OpenRegression,
  regressionLinks,
  regressionSubject,
  type SuiteStanding,
  type SuspectedRegression,
} from "./regressions.ts";
import { type RunRow, type SuiteTable, streakText } from "./table.ts";
import { countsOf, durationOf } from "./text.ts";

/** A longer sentence would push the next step off a phone's screen. */
const SENTENCE_MAX = 180;
const ACCEPTANCE_TEXT = "If the change is intended, add this to the suite's `accepted`:";

/** The one thing that the head is about. */
interface Lead {
  /** Says what happened. The entry and its target follow in `proof`. */
  readonly sentence: string;
  readonly proof?: Html;
  readonly next: readonly NextStep[];
  /** The entry that the head shows in full, so that it needs no card. */
  readonly row?: RunRow | undefined;
  /** The metric that has regressed, or is suspected of it. */
  readonly series?: OpenRegression | SuspectedRegression;
  readonly paired?: PairedLead;
}

/**
 * The worst reason against a pass. For a pass, the largest unresolved regression that is certain, or else the largest
 * suspected one, or else what the comparisons have found.
 */
export function leadOf(table: SuiteTable, standing: SuiteStanding, paired: PairedStanding, links: ReportLinks): Lead {
  const { latest, open } = standing;
  const [reason] = outcomeOf(latest).reasons;
  if (paired.lead?.limit !== undefined) return comparisonLead(paired.lead, table.rows, links);
  const regression = open.find((one) =>
    reason === undefined ? doubtText(one.regression) === "" : regressionSubject(one) === reason.subject,
  );
  if (regression !== undefined) return regressionLead(regression, reason !== undefined, links);
  if (paired.lead !== null) return comparisonLead(paired.lead, table.rows, links);
  if (reason !== undefined) return reasonLead(reason, table, latest, links);
  const [suspected] = standing.suspected;
  if (suspected !== undefined) return suspicionLead(suspected, links);
  const passed = passAnswer(latest);
  return passed === null ? { sentence: passText(latest), next: [] } : passLead(passed, links);
}

function reasonLead(reason: Evidence, { suiteRuns, rows }: SuiteTable, latest: SuiteRun, links: ReportLinks): Lead {
  const outcome = outcomeOf(latest);
  const isCause = (run: SuiteEntry | null = null): boolean =>
    (run?.outcome === "failed" || run?.outcome === "inconclusive") &&
    run.exitCode === outcome.exitCode &&
    (latest.outcome === undefined || runSubject(run) === reason.subject);
  const row = rows.find(({ runs }) => isCause(runs[0]));
  if (row === undefined) return historyLead(reason, latest, links);
  const run = row.runs[0] as SuiteEntry;
  const [own] = decideOutcome([], run.evidence ?? []).reasons;
  const finding = own === undefined ? null : thresholdFinding(own, sourceName(own, "threshold"));
  const sentence = finding ?? run.headline;
  // The exit code of an earlier release does not tell a crash from a missed threshold.
  const steps = latest.outcome === undefined ? [] : nextStepsOf(outcome);
  const previous = reason.kind === "regression" ? run.previous?.runs.at(-1) : undefined;
  const advice =
    previous === undefined
      ? steps.slice(0, 1).map(({ text }) => text)
      : ["Compare its timeline with that of the previous build."];
  const previousLink = previous === undefined ? null : reportLink(previous, links, "Open that of the previous build.");
  const repeat = { text: [...advice, "This repeats the run:"].join(" "), command: run.command };
  return {
    sentence,
    proof: html`In <b>${row.label}</b>${finding === null ? "" : `: ${run.headline}`}. ${streakText(row, suiteRuns)} ${reportLink(run, links, "Open its report.")} ${previousLink} ${issueLinks([run])}`,
    next: run.shrinkCommand === undefined ? [repeat] : simulationSteps(run),
    row: sentence.length > SENTENCE_MAX ? undefined : row,
  };
}

/** A reason that is not an entry's own, such as a missed baseline threshold or a missing shard. */
function historyLead(reason: Evidence, latest: SuiteRun, links: ReportLinks): Lead {
  const next = nextStepsOf(outcomeOf(latest));
  const [own] = latest.runs.flatMap((run) =>
    (latest.gate?.thresholds ?? [])
      .filter((threshold) => baselineSubject(run, threshold) === reason.subject)
      .map(({ text }) => ({ run, finding: thresholdFinding(reason, text) })),
  );
  if (own === undefined || own.finding === null) return { sentence: reason.summary, next };
  const proof = html`In ${reason.summary}. ${reportLink(own.run, links, "Open its report.")}`;
  return { sentence: own.finding, proof, next };
}

/** What became of a threshold, in words. Null if the evidence is about anything else. */
function thresholdFinding({ kind, cause }: Evidence, threshold: string | null | undefined): string | null {
  const metric = threshold?.match(/[^\s<>]+/)?.[0];
  if (metric === undefined) return null;
  if (kind === "threshold") return `The ${metricPhrase(metric)} missed its threshold`;
  const why = cause === "host-stall" ? "The host stalled, so the" : "The";
  return kind === "inconclusive" ? `${why} threshold on the ${metricPhrase(metric)} is undecided` : null;
}

function passLead({ run, change, headline }: PassAnswer, links: ReportLinks): Lead {
  const limit =
    change === undefined
      ? "No limit was exceeded."
      : `The confidence interval over ${plural(change.pairs, "pair")} of runs is ${certaintyText(change)}, and the limit is ${limitText(change.limit)}.`;
  const proof = html`${comparisonText(run)}. ${limit} ${reportLink(run, links, "Open the comparison's report.")}`;
  return { sentence: headline, proof, next: [] };
}

function comparisonText({ plan, target, comparison }: SuiteEntry): Html {
  const pinned = comparison?.pinned;
  const previous =
    pinned === undefined ? "the previous build" : `${pinned.target} (version ${buildText(pinned.build)})`;
  return html`The entry <b>${plan}</b> measured ${target} beside ${previous}`;
}

function suspicionLead(suspected: SuspectedRegression, links: ReportLinks): Lead {
  const { run, series, suspicion } = suspected;
  const { first, kind } = suspicion;
  const since = kind === "step" || first.run.report !== run.report ? ` since ${dayOf(first.suiteRun)}` : "";
  const acceptance = { text: ACCEPTANCE_TEXT, command: acceptanceEntry(series, first.suiteRun) };
  return {
    sentence: `Suspected regression: ${levelChangeText(series.metric, suspicion)}`,
    proof: html`In <b>${runSubject(run)}</b>, <code>${series.metric}</code> is worse than its baseline${since}. The suite passed, because only further suite runs can confirm that. ${reportLink(run, links, "Open its report.")}`,
    next: [
      { text: "To find out sooner, repeat the run:", command: run.command },
      ...(kind === "step" ? [acceptance] : []),
    ],
    series: suspected,
  };
}

function passText({ suite, shard }: SuiteRun): string {
  if (shard === undefined || shard.of === 1) return `The suite ${suite} passed`;
  return `Shard ${shard.index} of ${shard.of} of the suite ${suite} passed`;
}

function comparisonLead(paired: PairedLead, rows: readonly RunRow[], links: ReportLinks): Lead {
  const { run, headline, alsoWorse, steps, limit, isEarlier } = paired;
  const earlier = (limit?.runs ?? []).filter(([, { report }]) => report !== run.report);
  const isOnlyCause = !isEarlier && run.evidence?.every(({ kind }) => kind === "regression" || !isFailure(kind));
  return {
    sentence: headline,
    proof: html`${isEarlier && limit !== undefined ? limit.text : comparisonText(run)}. ${alsoWorse} ${reportLink(run, links, "Open the comparison's report.")} ${reportLinks(earlier, links)}`,
    next: steps,
    row: isOnlyCause ? rows.find(({ label }) => label === runSubject(run)) : undefined,
    paired,
  };
}

function regressionLead(open: OpenRegression, preventsPass: boolean, links: ReportLinks): Lead {
  const { run, series, regression } = open;
  const { first } = regression;
  const doubt = doubtText(regression);
  const anchors = regressionLinks(regression, links);
  const finding = `${doubt === "" ? "regression" : "possible regression"}: ${levelChangeText(series.metric, regression)}`;
  const unmeasured = hasMeasured(run, series.metric)
    ? ""
    : " This suite run did not measure it, so it remains unresolved.";
  return {
    sentence: preventsPass ? capitalize(finding) : `The suite passed, but has a ${finding}`,
    proof: html`In <b>${runSubject(run)}</b>, <code>${series.metric}</code> got worse on ${dayOf(first.suiteRun)}, ${onsetText(regression)}${inheritanceText(regression)}${doubt}.${unmeasured} ${anchors === null ? null : html`Reports: ${anchors}`}`,
    next: [
      { text: `${regressionAdvice(regression)} To repeat only the latest run:`, command: run.command },
      {
        text: ACCEPTANCE_TEXT,
        command: acceptanceEntry(series, levelStartOf(regression)),
      },
    ],
    series: open,
  };
}

/** `chart` is that of the lead's regression. It is beside the text, and on a narrow screen below it. */
export function suiteHead(
  { sentence, proof, next, series }: Lead,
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
    caveats: suiteCaveats(latest, series && regressionSubject(series)),
    choosesCaveats: true,
    countsKnown: true,
    explainsDoubts: leadingRun(latest) !== undefined,
    next,
    page: { provenance: provenanceOf(latest) },
  };
  const previous = latest.runs.find((run) => run.previous !== undefined)?.previous?.target;
  const facts = html`${proof === undefined ? null : html`<p>${proof}</p>`}
<p>Runs: ${countsOf(latest) || "none"}${regressions}.${previous === undefined ? null : ` Previous build: ${previous}.`} <span class="soft">Took ${durationOf(latest)} with faultline ${latest.faultlineVersion}.</span></p>`;
  return html`<div class="lead"><div>${headHtml(source, facts)}</div>${chart}</div>`;
}

/** The mutants of `mustFail` test the suite itself, so they are named only if it has nothing else. */
function provenanceOf({ runs, suite, label, startedAt }: SuiteRun): Provenance {
  const own = runs.filter(({ part }) => part !== "mustFail");
  const byTarget = Map.groupBy(own.length > 0 ? own : runs, ({ target }) => target);
  const stores = [...byTarget].map(([target, entries]) => {
    const { version, build } = entries.find((one) => one.build) ?? entries.find((one) => one.version !== null) ?? {};
    return { role: byTarget.size > 1 ? target : undefined, name: version ?? target, build };
  });
  return { stores, about: label === undefined ? `suite ${suite}` : `suite ${suite}, label ${label}`, startedAt };
}

/** Earlier releases stored only an exit code and a headline. */
function outcomeOf({ outcome, exitCode, headline }: SuiteRun): Outcome {
  if (outcome !== undefined) return outcome;
  const evidence = { ...ABOUT_RUN, ...classified(kindOfExitCode(exitCode), "unrecorded"), summary: headline };
  return decideOutcome([ABOUT_RUN.subject], [evidence]);
}
