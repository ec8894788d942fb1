/** The report's section on violations and crashes: each with its counterexample, the logs and the next commands. */

import { join } from "node:path";
import { shellLine } from "../../../../base/shell-word.ts";
import { faultBeforeExample, gapsText, relatedText } from "../../../checks/findings.ts";
import { type Divergence, namesOf, oddMembers } from "../../../model/divergence.ts";
import type { RunEvent } from "../../../model/events.ts";
import { failureName } from "../../../model/failure.ts";
import { capitalize, clip, formatCount, formatTimestamp, plural } from "../../../model/format.ts";
import { byHarm } from "../../../model/harm.ts";
import { isExternal, type Plan } from "../../../model/plan.ts";
import { precedingFault } from "../../../model/preceding-fault.ts";
import type { Samples } from "../../../model/samples.ts";
import { deviationHint } from "../../../model/store-traits.ts";
import type { Finding, Verdict } from "../../../model/verdict.ts";
import { loggedWith } from "../../../policy/identify.ts";
import { RUN_FILES } from "../../../stored/run-files.ts";
import type { Section } from "../../document/frame.ts";
import { type Html, html } from "../../document/html.ts";
import { wallClockText } from "../../plot/scale.ts";
import { isStaleLinearizableRead } from "../../text/measured/stale-reads.ts";
import { type PageCommands, pageCommand, repeatingCommand } from "../commands.ts";
import type { Answer } from "../first-screen.ts";
import { consentAdvice, withCode } from "../repeat.ts";
import { backdropOf, epochOf } from "../time-axis.ts";
import { followingOptions } from "../verdict-head.ts";
import { counterexampleFigure, REASON_MAX_CHARACTERS, withReadMode } from "./counterexample.ts";
import type { IncidentDetails, Incidents } from "./details.ts";
import { divergenceFigure } from "./divergence.ts";
import { findingText, incidentLinks, precedingHtml } from "./finding-text.ts";
import { checkLabel, harmOfIncident, type Incident } from "./incidents.ts";
import { LOG_REACH_NS, type LogExcerpt } from "./logs.ts";
import { surroundingsPlot } from "./surroundings-plot.ts";

/** With the first screen, the script and the style sheet, the section stays under 200 KB. */
const SECTION_MAX_BYTES = 136_000;
/** A smaller share of the surrounding operations is not worth its plot. */
const SHARE_MIN = 0.01;
const LISTED_MAX = 40;
const SIMILAR_MAX = 19;
const BREAKDOWN_MAX = 8;

interface IncidentContext extends PageCommands {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
  readonly verdict: Verdict;
}

interface IncidentParts {
  /** For the first screen: diverged members, or the worst incident. Null without one, or if an outage is worse. */
  readonly lead: Answer | null;
  readonly section: Section;
}

/** Details as many incidents as fit, and fills the remaining room with surrounding operations. */
export function incidentParts(run: IncidentContext, incidents: Incidents): IncidentParts {
  const render = (detailed: number, share: number): IncidentParts => partsOf(run, incidents, detailed, share);
  const bytesOf = ({ lead, section }: IncidentParts): number =>
    Buffer.byteLength(html`${lead?.figure ?? null}${section.body}`.markup);
  let detailed = incidents.details.length;
  while (detailed > 0 && bytesOf(render(detailed, 0)) > SECTION_MAX_BYTES) detailed--;
  const bare = render(detailed, 0);
  const room = SECTION_MAX_BYTES - bytesOf(bare);
  for (let share = 1 / Math.max(1, detailed); share >= SHARE_MIN;) {
    const parts = render(detailed, share);
    const used = bytesOf(parts) - bytesOf(bare);
    if (used <= room) return parts;
    share *= (0.8 * room) / used;
  }
  return bare;
}

function partsOf(run: IncidentContext, incidents: Incidents, detailed: number, share: number): IncidentParts {
  const { all, problems, folder } = incidents;
  const title = titleOf(all);
  const entries = incidents.details.slice(0, detailed).map((details, i) => ({ ...(all[i] as Incident), ...details }));
  const { divergence, outcome } = run.verdict;
  const hasOtherLead = divergence !== undefined || outcome.reasons[0]?.kind === "liveness";
  const first = hasOtherLead ? undefined : byHarm(entries, harmOfIncident)[0];
  const articles = entries.map((entry) => {
    const context = contextOf(run, incidents, entry, entry !== first);
    return entry === first
      ? html`<article class="incident"><h3>${headingText(entry)} <a class="soft" href="#${entry.id}">continued from the top</a></h3>${context}</article>\n`
      : html`<article class="incident" id="${entry.id}"><h3>${headingText(entry)}</h3>${proofOf(run, entry, share)}${context}</article>\n`;
  });
  const body = html`${problems.map((text) => html`<p class="warning">${text}.</p>`)}
${storageArticles(incidents)}${articles}${listed(all.slice(detailed))}`;
  const section = { id: "violations", title, body: all.length === 0 ? null : body };
  if (divergence !== undefined) return { lead: divergenceLead(run, incidents, divergence), section };
  if (first === undefined) return { lead: null, section };
  const others = all.filter(({ id }) => id !== first.id);
  const figure = html`<article class="incident" id="${first.id}"><h3>${headingText(first, false)}</h3>${proofOf(run, first, share)}</article>
${others.length === 0 ? null : html`<p>Also found: ${incidentLinks(others)}</p>`}`;
  return { lead: { figure, replacesProof: true, shrink: shrinkCommand(run, folder, first) }, section };
}

function divergenceLead(run: IncidentContext, { all, folder }: Incidents, divergence: Divergence): Answer {
  const own = all.find(({ check, finding }) => check?.check === divergence.check && finding.class === divergence.class);
  const figure = html`<article class="incident">${divergenceFigure("divergence", divergence)}</article>
<p>The checks found: ${incidentLinks(all)}</p>`;
  return { figure, replacesProof: true, shrink: shrinkCommand(run, folder, own) };
}

function storageArticles({ storageLogs = {} }: Incidents): readonly Html[] {
  return Object.entries(storageLogs).map(
    ([member, lines]) => html`<article class="incident"><h3>What ${member} had logged about its storage</h3>
<pre class="log" tabindex="0">${lines.join("\n")}</pre></article>\n`,
  );
}

/** Warns if a counterexample marks the response of a member that is not known to be an odd one. */
function blameCaveat({ proof: { steps, conflict } }: Entry, { divergence }: Verdict): Html | null {
  const blamed = divergence?.members.find(({ member }) => member === steps[conflict?.wrong ?? -1]?.member);
  if (divergence === undefined || blamed === undefined || blamed.isOdd) return null;
  const who = namesOf(oddMembers(divergence)) || "The members";
  return html`<p class="warning">${who} diverged, so the marked response of ${blamed.member} may be correct.</p>`;
}

function titleOf(all: readonly Incident[]): string {
  const kinds = [
    ...(all.some(({ check }) => check !== null) ? ["violations"] : []),
    ...(all.some(({ crash }) => crash !== undefined) ? ["crashes"] : []),
    ...(all.some(({ check, crash }) => check === null && crash === undefined) ? ["logged failures"] : []),
  ];
  return capitalize(new Intl.ListFormat("en-GB").format(kinds)) || "Violations";
}

type Entry = Incident & IncidentDetails;

/** What happened: a violation's counterexample, a sanitizer's report, or a crashed member's last lines. */
function proofOf(run: IncidentContext, entry: Entry, share: number): Html {
  const { id, finding, surroundings, logged } = entry;
  const proof = isStaleLinearizableRead(entry.check, finding) ? withReadMode(entry.proof) : entry.proof;
  const lastLines = logged?.lines ?? entry.lastLines ?? [];
  const hint = finding.deviation === undefined ? null : html`<p>${deviationHint(finding.deviation)}</p>`;
  const around = {
    ...backdropOf(run.events, run.samples.durationNs),
    epochMs: epochOf(run.samples),
  };
  return html`${isShownWithoutText(entry, run.verdict) ? null : html`<p>${findingText(finding, proof.steps.length === 0, 2000)}</p>`}
${breakdown(entry, run.events)}${hint}${blameCaveat(entry, run.verdict)}
${lastLines.length === 0 ? null : html`<pre class="log" tabindex="0">${lastLines.join("\n")}</pre>`}
${proof.steps.length === 0 ? null : counterexampleFigure(proof, around)}
${surroundings === null ? null : surroundingsPlot(`${id}-surroundings`, proof, surroundings, around, share)}`;
}

/** Whether the finding's sentence would only repeat its counterexample or the page's heading. */
function isShownWithoutText({ finding, proof: { conflict }, crash, similar }: Entry, { headline }: Verdict): boolean {
  if (crash?.reason !== undefined) return similar.length === 0 && headline.includes(crash.reason);
  if (conflict === null || conflict.reason.length > REASON_MAX_CHARACTERS) return false;
  return finding.text.includes(conflict.reason);
}

/** What helps to debug it: similar findings, all members' logs and the commands. */
function contextOf(run: IncidentContext, incidents: Incidents, entry: Entry, withShrink: boolean): Html {
  const { similar, atNs, title, logs, proof } = entry;
  const shrink = withShrink ? shrinkCommand(run, incidents.folder, entry) : undefined;
  const operations = proof.steps.flatMap(({ operation }) => operation ?? []);
  const commands = commandsFor(run, incidents, operations, shrink);
  return html`${similarList(similar)}
${logs === null || atNs === null ? null : logExcerpt(logs, atNs, title, epochOf(run.samples))}
<dl class="commands">${commands.map(([purpose, command]) => html`<dt>${purpose}</dt><dd><code>${command}</code></dd>`)}</dl>${run.missingConsent == null ? null : html`<p>${withCode(consentAdvice(run.missingConsent))}</p>`}`;
}

/** What the members logged when a liveness failure began; null without one. */
export function livenessLogs({ samples }: IncidentContext, { liveness }: Incidents): Html | null {
  const excerpt = liveness && logExcerpt(liveness.logs, liveness.atNs, "the failing window begins", epochOf(samples));
  return excerpt ? html`<article class="incident">${excerpt}</article>` : null;
}

/** The rule's name matters only to a reader who goes on to debug, so the first screen leaves it out. */
function headingText({ number, title, check, finding, atNs }: Incident, withRule = true): Html {
  const facts = [
    ...(check === null ? [] : [checkLabel(check)]),
    ...(finding.rule === undefined || !withRule ? [] : [`rule ${finding.rule}`]),
    ...(atNs === null ? [] : [`at ${formatTimestamp(atNs)}`]),
  ];
  return html`${number}. ${clip(title, 80)} <span class="soft">${clip(facts.join(" · "), 200)}</span>`;
}

/** When, how often and where: "This is the first of 9, and came 1.3 s after partition-n3 healed. By member: n3 9." */
function breakdown({ finding, crash, logged }: Incident, events: readonly RunEvent[]): Html | null {
  const { count = 1, byMember = {}, atNs, shownNs, gaps } = finding;
  // Crashes have no `after`, and that of an earlier release may name a fault of another member.
  const subject = crash ?? logged;
  const preceding = subject
    ? precedingFault(events, subject.atNs, subject.member)
    : faultBeforeExample(finding, events);
  const after = preceding && precedingHtml(preceding);
  const related = relatedText(finding);
  const more = related === null ? null : html` ${related}`;
  if (count <= 1) return (after ?? more) && html`<p class="breakdown">${after && html`It came ${after}.`}${more}</p>`;
  const total = html`<b>${formatCount(count)}</b>`;
  const which =
    shownNs === undefined || atNs === null
      ? html`first of ${total}${after && html`, and came ${after}`}`
      : html`earliest with an old value${after && html`, and came ${after}`}. It need not be the worst of the ${total}. The first had only an old revision, and came at ${formatTimestamp(atNs)}`;
  const members = Object.entries(byMember)
    .sort((a, b) => b[1] - a[1])
    .map(([member, times]) => `${clip(member, 60)} ${formatCount(times)}`);
  const shown = members.length > BREAKDOWN_MAX ? [...members.slice(0, BREAKDOWN_MAX), "…"] : members;
  const where = shown.length === 0 ? null : html` <span class="soft">By member:</span> ${shown.join(", ")}.`;
  const ofGaps = html`In all, there were <b>${gapsText(finding)}</b>.${after && html` This gap came ${after}.`}`;
  return html`<p class="breakdown">${gaps === undefined ? html`This is the ${which}.` : ofGaps}${where}${more}</p>`;
}

function similarList(similar: readonly Finding[]): Html | null {
  if (similar.length === 0) return null;
  const items = similar.slice(0, SIMILAR_MAX).map((finding) => html`<li>${findingText(finding, true)}</li>`);
  return html`<details><summary>${formatCount(similar.length)} more</summary><ul>${items}</ul></details>`;
}

/** The members' lines in one list, with a line of its own for the incident. */
function logExcerpt(
  { members, lines, startUp }: LogExcerpt,
  atNs: number,
  title: string,
  epochMs?: number,
): Html | null {
  if (members.length === 0) return null;
  const links = members.map((member) => {
    return html` <a href="${RUN_FILES.logs}/${encodeURIComponent(member)}.log">${member}.log</a>`;
  });
  // The tooltip has the time by which the line can be found in its file.
  const time = (ns: number): Html =>
    html`<time${epochMs === undefined ? null : html` title="${wallClockText(epochMs, ns)} UTC"`}>${formatTimestamp(ns)}</time>`;
  const row = (line: LogExcerpt["lines"][number]): Html =>
    html`<li>${time(line.atNs)} <b>${line.member}</b> <span>${line.text}</span></li>\n`;
  const folded =
    startUp.length === 0
      ? null
      : html`<details><summary>${plural(startUp.length, "line")} from the start-up</summary><ol class="logs">${startUp.map(row)}</ol></details>`;
  if (lines.length === 0)
    return html`<p class="soft">No timestamped line ${folded === null ? "" : "of the load "}within ${LOG_REACH_NS / 1e9} s of it in${links}</p>${folded}`;
  const moment = html`<li class="moment">${time(atNs)} <b></b> <span>${clip(title, 80)}</span></li>\n`;
  return html`<p class="soft">The nearest lines of${links}</p>
<ol class="logs">${lines.map(row).toSpliced(lines.filter((line) => line.atNs <= atNs).length, 0, moment)}</ol>${folded}`;
}

/** The incidents that get no details. They keep their ids, because the time charts link to them. */
function listed(rest: readonly Incident[]): Html | null {
  if (rest.length === 0) return null;
  const items = rest.slice(0, LISTED_MAX).map(({ id, number, title, finding }) => {
    const count = (finding.count ?? 1) > 1 ? ` (${formatCount(finding.count ?? 1)})` : "";
    return html`<li id="${id}" value="${number}"><b>${clip(title, 60)}${count}:</b> ${findingText(finding, true, 200)}</li>
`;
  });
  const more = rest.length - LISTED_MAX;
  return html`<ol>${items}</ol>${more > 0 ? html`<p class="soft">and ${formatCount(more)} more in verdict.json</p>` : null}`;
}

/** The command that shrinks an incident, or else the run's first failure. Undefined if no plan can. */
export function shrinkCommand(run: IncidentContext, folder: string, incident?: Incident): string | undefined {
  if (isExternal(run.plan.target) || run.plan.isOfTest) return undefined;
  const failure = incident === undefined ? followingOptions(run.verdict) : ["--check", failureOf(incident)];
  return pageCommand(run, ["shrink", folder, ...failure]);
}

function failureOf({ check, crash, logged, finding: { rule } }: Incident): string {
  if (logged !== undefined && crash === undefined) return failureName(loggedWith(logged.signature));
  if (check === null) return "crash";
  return rule !== undefined && check.rules?.includes(rule) ? `${check.check} (${rule})` : check.check;
}

/** Pairs of a purpose and its command. */
function commandsFor(
  run: IncidentContext,
  { folder, isInEpochs = false }: Incidents,
  operations: readonly number[],
  shrink: string | undefined,
): readonly (readonly [purpose: string, command: string])[] {
  const pattern = `"type":"operation","id":(${operations.join("|")}),`;
  const records = isInEpochs
    ? `${shellLine("zgrep", ["-hE", pattern, join(folder, RUN_FILES.epochs)])}/*/${RUN_FILES.history}`
    : shellLine("zgrep", ["-E", pattern, join(folder, RUN_FILES.history)]);
  const repeat = repeatingCommand(run, folder);
  return [
    ...(repeat === undefined ? [] : [["Repeat the run", repeat] as const]),
    ...(shrink === undefined ? [] : [["Shrink it", shrink] as const]),
    ["Pack it for a bug report", `${pageCommand(run, ["pack", folder])} > run.yaml`],
    ...(operations.length === 0 ? [] : [["Print the operations", records] as const]),
  ];
}
