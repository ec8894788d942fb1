/** The first screen of a run's page: the head that the terminal ends on, around the figure that proves it. */

import type { AppRecord } from "../../apps/model/checks.ts";
import { describedStore } from "../../model/build.ts";
import { DOUBTS } from "../../model/doubts.ts";
import { dumpedMembers, whyUnverified } from "../../model/events.ts";
import { clip, formatDuration } from "../../model/format.ts";
import { byHarm } from "../../model/harm.ts";
import { issueUrl, type KnownBug } from "../../model/known-bug.ts";
import { isFailure, sourceName, statusOf } from "../../model/outcome.ts";
import { hasOnlyMissedAfterKill } from "../../model/outside-kills.ts";
import type { Samples } from "../../model/samples.ts";
import type { StoredRun } from "../../model/stored-run.ts";
import type { Verdict } from "../../model/verdict.ts";
import { publicSettingsAdvice } from "../../secrets/known.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { statusBadge } from "../document/badge.ts";
import { evidenceText, type HeadSource, headOf, nextStepsOf } from "../document/head.ts";
import { type Html, html } from "../document/html.ts";
import { headHtml } from "../document/page.ts";
import type { NextStep } from "../document/result.ts";
import { environmentRemarks } from "../text/environment.ts";
import { statementsOf } from "../text/impact/impact.ts";
import { impactsOf } from "../text/impact/impacts.ts";
import { laterBuildsText } from "../text/later-builds.ts";
import { measuredSentences } from "../text/measured/sentences.ts";
import { isStaleLinearizableRead } from "../text/measured/stale-reads.ts";
import { pathText } from "../text/method.ts";
import { itemized } from "../text/policy.ts";
import { isBroken, runCaveats } from "./caveats.ts";
import type { PageCommands } from "./commands.ts";
import { harmOfIncident, incidentsOf } from "./incidents/incidents.ts";
import { passedLists } from "./passed.ts";
import { consentAdvice } from "./repeat.ts";
import { appSteps, extentText, fixSteps, knownBugText, verdictHead } from "./verdict-head.ts";

/** A longer headline is set smaller, so that it leaves room for the figure. */
const SHORT_HEADLINE_MAX = 90;
/** The section "Environment" has all of a longer description. */
const DESCRIPTION_MAX = 300;
const UNVERIFIED_MAX = 3;

interface HeadedRun extends Pick<StoredRun, "plan" | "samples" | "events">, PageCommands {
  readonly verdict: Verdict;
  readonly appRecords?: readonly AppRecord[];
  readonly isRunning?: boolean;
}

export interface Answer {
  readonly figure: Html | null;
  /** The values under the figure. Default: none. */
  readonly tiles?: Html | null;
  /** What the run's fault did, unless the figure says that. Default: none. */
  readonly fault?: string | null;
  /** Whether the figure shows what the proof's sentences would say. Default: false. */
  readonly replacesProof?: boolean;
  /** The command that shrinks the failure. Absent if there is none. */
  readonly shrink?: string | undefined;
}

interface FirstScreen {
  readonly header: Html;
  /** The reasons and warnings that neither the header nor the sections of checks, thresholds and tests have. */
  readonly rest: Html | null;
  /** The details of the header's line of caveats. */
  readonly caveats: Html | null;
}

export function firstScreen(
  run: HeadedRun,
  { figure, tiles = null, fault = null, replacesProof = false, shrink }: Answer,
): FirstScreen {
  const { plan, samples, verdict } = run;
  const { outcome, knownBugs = [] } = verdict;
  const shared = verdictHead(verdict, "they are listed below");
  const measured = measuredSentences(samples, verdict);
  const description = clip(plan.description, DESCRIPTION_MAX);
  const isPass = outcome.status === "PASS";
  const withheld = publicSettingsAdvice([verdict, run.appRecords]);
  const head = {
    ...shared,
    headline: headlineOf(samples, verdict),
    proof: replacesProof ? [] : [...shared.proof, ...unverifiedTexts(run), ...consistencyTexts(run)],
    measured,
    warnings: [...progressTexts(run), ...shared.warnings, ...environmentRemarks(samples.environment).warnings],
    caveats: runCaveats(samples, verdict),
    next: run.isRunning
      ? []
      : [
          ...fixSteps(verdict),
          ...stepsOf(verdict, shrink),
          ...(shrink === undefined || run.missingConsent == null ? [] : [{ text: consentAdvice(run.missingConsent) }]),
          ...appSteps(verdict),
          ...(isPass ? [] : withheld.map((text) => ({ text }))),
        ],
    page: {
      // The name of a test's plan only abbreviates its description.
      ...(plan.isOfTest ? { title: description || plan.name, description: "" } : { title: plan.name, description }),
      provenance: {
        stores: [describedStore(samples.environment, `, ${pathText(samples.environment)}${laterBuildsText(run)}`)],
        about: `run ${samples.run}`,
        startedAt: samples.startedAt,
      },
    },
    ...(run.isRunning && interimHead(verdict)),
  };
  const { reasons, rest: omitted, notes, caveatDetails } = headOf(head);
  const said = [head.headline, ...head.proof, ...reasons.map(({ text }) => text)].join("\n");
  const unsaid = outcome.reasons
    .filter(({ source }) => source === undefined || source.type === "run")
    .flatMap(({ kind, summary, details = [] }) =>
      [summary, ...details]
        .filter((text) => !said.includes(text))
        .map((text) => html`<p class="cause">${statusBadge(statusOf(kind))} ${text}</p>`),
    );
  const rest = [
    ...knownBugs.map(({ bug, evidence }) => html`<p class="cause"><b>Evidence of etcd ${bug}:</b> ${evidence}</p>`),
    ...unsaid,
    ...omitted.filter(({ kind }) => kind === "warning").map((one) => html`<p class="warning">${evidenceText(one)}</p>`),
    ...[...notes, ...(isPass ? withheld.map((text) => text.replaceAll("`", "")) : [])].map(
      (text) => html`<p class="soft">${text}</p>`,
    ),
  ];
  const passed = passedLists(samples, verdict);
  // A figure may fill the rest of the screen, so only a counterexample or a crash precedes what was measured.
  const faults = html`${fault === null ? null : html`<p class="soft">Fault ${fault}.</p>`}${impactList(run)}`;
  const [above, below] = isBroken(verdict) ? [null, faults] : [faults, null];
  const proof = html`${knownBugs.map((bug) => knownBugHtml(bug, verdict))}${above}${figure}`;
  const header = headHtml(head, proof, html`${below}${tiles}${passed}${dumpLinks(run)}`);
  return {
    header: head.headline.length > SHORT_HEADLINE_MAX ? html`<div class="wordy">${header}</div>` : header,
    rest: rest.length === 0 ? null : html`${rest}`,
    caveats: caveatDetails.length === 0 ? null : html`${caveatDetails.map((text) => html`<p>${text}</p>`)}`,
  };
}

/** The head of a run in progress. Its final checks and thresholds cannot be decided yet, so they are not listed. */
function interimHead({ outcome }: Verdict): Pick<HeadSource, "outcome"> & Partial<HeadSource> {
  const soFar = { outcome: { ...outcome, notes: itemized(outcome.notes) } };
  if (outcome.status !== "INCONCLUSIVE") return soFar;
  return { ...soFar, headline: "No failure so far, but the run has not ended", proof: [], isInterim: true };
}

function passedText(samples: Samples, verdict: Verdict): string {
  const isOfStore = verdict.checks.every(({ subject }) => subject === undefined);
  return `All ${isOfStore ? "consistency " : ""}checks passed. ${extentText(samples, verdict)}`;
}

/** A missed threshold would otherwise leave open whether the responses were correct. */
function consistencyTexts({ samples, verdict, isRunning }: HeadedRun): readonly string[] {
  const { outcome, checks } = verdict;
  const hasPassed = checks.length > 0 && checks.every((check) => check.verdict === "valid");
  const isSlowOnly = outcome.reasons.length > 0 && outcome.reasons.every(({ kind }) => kind === "threshold");
  return hasPassed && isSlowOnly && !isRunning ? [`${passedText(samples, verdict)}.`] : [];
}

/** The names of the checks are left to their section, and a missed threshold's value to its proof. */
function headlineOf(samples: Samples, verdict: Verdict): string {
  const { outcome, headline, checks } = verdict;
  if (outcome.status === "PASS" && checks.length > 0) return passedText(samples, verdict);
  const failures = outcome.reasons.filter(({ kind }) => isFailure(kind));
  const thresholds = failures.flatMap((reason) => sourceName(reason, "threshold") ?? []);
  const violated = checks.filter(
    ({ check, subject, findings }) =>
      subject === undefined && findings.length > 0 && failures.some((reason) => sourceName(reason, "check") === check),
  );
  const isAllNamed = violated.length + thresholds.length === failures.length && verdict.divergence === undefined;
  if (failures.length === 0 || !isAllNamed) return headline;
  const anomalies = byHarm(incidentsOf({ checks: violated }, []), harmOfIncident).map(({ check, finding, title }) =>
    isStaleLinearizableRead(check, finding) ? "a linearizable read, which must be current, was stale" : title,
  );
  return [...firstOf("Consistency violation", anomalies), ...firstOf("Threshold missed", thresholds)].join(". ");
}

/** Such as "Threshold missed: put.run.outage < 1s (and 2 more)". Empty without `items`. */
function firstOf(label: string, items: readonly string[]): readonly string[] {
  const [first, ...others] = new Set(items);
  return first === undefined ? [] : [`${label}: ${first}${others.length === 0 ? "" : ` (and ${others.length} more)`}`];
}

/**
 * Why faults could not be verified, if the verdict omits that, as it did up to 0.4.0 and, after a stall, up to 0.6.0.
 */
function unverifiedTexts({ verdict, events }: HeadedRun): readonly string[] {
  if (verdict.outcome.reasons[0]?.kind !== "inconclusive") return [];
  const texts = events.flatMap((event) => (event.kind === "fault-unproven" ? whyUnverified(event) : []));
  const said = verdict.outcome.reasons.flatMap(({ summary, details = [] }) => [summary, ...details]);
  return texts.filter((text) => !said.some((line) => line.startsWith(text))).slice(0, UNVERIFIED_MAX);
}

function progressTexts({ samples, verdict, isRunning }: HeadedRun): readonly string[] {
  if (!isRunning) return verdict.interrupted ? ["This run was interrupted, so its results are partial."] : [];
  const covered = formatDuration(samples.durationNs);
  return [`This run had not ended when the page was written. It covers the first ${covered}; reload it for more.`];
}

function impactList({ samples }: HeadedRun): Html | null {
  const impacts = impactsOf(samples);
  if (impacts.length === 0) return null;
  const items = impacts.map((impact) => {
    const lines = statementsOf(impact).map(({ text, metric }) => html`<div>${text} <code>${metric}</code></div>`);
    return html`<dt>${impact.label}</dt><dd>${lines}</dd>`;
  });
  return html`<dl class="impacts">${items}</dl>`;
}

function dumpLinks({ events }: HeadedRun): Html | null {
  const links = dumpedMembers(events).map(
    (member) => html` <a href="${RUN_FILES.logs}/${encodeURIComponent(member)}.log">${member}.log</a>`,
  );
  return links.length === 0
    ? null
    : html`<p>To see where the store waited, read the goroutine dump at the end of${links}</p>`;
}

function knownBugHtml(bug: KnownBug, verdict: Verdict): Html {
  const url = issueUrl(bug.bug);
  const link = url === null ? null : html` <a href="${url}" rel="noreferrer">etcd-io/etcd#${bug.bug}</a>`;
  return html`<p>${knownBugText(bug, verdict)}${link}</p>`;
}

/** The next steps on the run's page. They differ from the terminal's, which tell the user to open this page. */
function stepsOf({ outcome }: Verdict, shrink: string | undefined): readonly NextStep[] {
  const kind = outcome.reasons[0]?.kind;
  if (hasOnlyMissedAfterKill(outcome)) return [{ text: DOUBTS["outside-kill"].advice }];
  if (kind === "threshold") {
    const text = "Change the threshold if the value is acceptable, or look for the cause in the charts below";
    return [shrink === undefined ? { text: `${text}.` } : { text: `${text}, and shrink the plan:`, command: shrink }];
  }
  if (kind !== "violation" && kind !== "crash" && kind !== "liveness") return nextStepsOf(outcome);
  if (shrink === undefined) return [{ text: "Read the members' logs from that time." }];
  return [{ text: "Read the logs below, and find the smallest plan that fails in this way:", command: shrink }];
}
