/** The sections of a hunt's page on its findings: the unknown ones, the known bugs, and what was waived. */

import { createHash } from "node:crypto";
import { basename } from "node:path";
import { divergenceTitle } from "../../../model/divergence.ts";
import { failureText } from "../../../model/failure.ts";
import { clip, formatCount, formatDuration, formatShare, plural } from "../../../model/format.ts";
import { type BugMatch, issueUrl, matchText } from "../../../model/known-bug.ts";
import { evidenceOf, type Outcome } from "../../../model/outcome.ts";
import type { Plan } from "../../../model/plan.ts";
import { planText } from "../../../plan/plan.ts";
import { sharedPlan } from "../../../plan/secrets.ts";
import { WAIVERS } from "../../../policy/waivers.ts";
import type { Registry } from "../../../registry.ts";
import { type Html, hrefOf, html } from "../../../report/document/html.ts";
import type { Block, ResultSection } from "../../../report/document/result.ts";
import { dataTable, folded } from "../../../report/document/table.ts";
import { counterexampleFigure, withReadMode } from "../../../report/run/incidents/counterexample.ts";
import { proofOfCounterexample } from "../../../report/run/incidents/details.ts";
import { divergenceFigure } from "../../../report/run/incidents/divergence.ts";
import { precedingHtml } from "../../../report/run/incidents/finding-text.ts";
import { backdropOf } from "../../../report/run/time-axis.ts";
import { qualifiedSummary } from "../../../report/text/caveats.ts";
import { isStaleLinearizableRead } from "../../../report/text/measured/stale-reads.ts";
import { redact } from "../../../secrets/known.ts";
import { RUN_FILES } from "../../../stored/run-files.ts";
import { rateText, type ShrunkPlan } from "../../shrink/shrink.ts";
import type { TrialRecord } from "../../trials/trial.ts";
import type { HuntResult } from "../hunt.ts";
import { type CauseGroup, isUnknown, titleOf } from "../triage/groups.ts";

/** The most findings that a section shows in full. */
export const CARDS_MAX = 30;
const ROWS_MAX = 200;
const FINDINGS_EXPANDED = 6;
const SYMPTOMS_EXPANDED = 4;
const CAUSE_MAX_LENGTH = 200;
const TEXT_MAX_LENGTH = 1000;
const PLAN_MAX_LENGTH = 10_000;

export interface FindingContext {
  readonly registry: Registry;
  /** The commands and paths that reproduce a group's failure, each after its label. */
  readonly commandsOf: (group: CauseGroup) => readonly (readonly [label: string, command: string])[];
}

/** The page needs `INCIDENT_STYLE`. */
export function findingSections(
  { groups, plans }: HuntResult,
  outcome: Outcome,
  context: FindingContext,
): readonly ResultSection[] {
  const cards = (chosen: readonly CauseGroup[]): readonly Block[] => [
    ...chosen.slice(0, CARDS_MAX).map((group) => card(group, plans, context)),
    chosen.length > CARDS_MAX ? `hunt.json has ${plural(chosen.length - CARDS_MAX, "more finding")}.` : "",
  ];
  const unknown = groups.filter(isUnknown);
  const known = groups.filter((group) => !isUnknown(group) && !group.isWaived);
  const waived = groups.filter(({ isWaived }) => isWaived);
  const caution =
    outcome.waived === undefined
      ? "Nothing was waived."
      : "These did not fail the hunt, but a bug can hide among them.";
  return [
    { title: "Unknown findings", blocks: cards(unknown) },
    { title: "Known bugs", blocks: cards(known) },
    { title: "Waived", blocks: [caution, waiverTable(outcome), ...cards(waived)] },
  ];
}

/** A row for each finding, which links to its evidence; null if there is none. */
export function findingsTable({ groups, plans }: HuntResult): Html | null {
  if (groups.length === 0) return null;
  const rows = redact(groups.slice(0, ROWS_MAX)).map((group) => [
    html`<a href="#${anchorOf(group)}">${clip(group.match?.isAffected ? group.match.summary : titleOf(group), CAUSE_MAX_LENGTH)}</a>`,
    isUnknown(group) ? html`<b class="worse">${statusOf(group)}</b>` : statusOf(group),
    `${formatCount(group.count)} of ${formatCount(plans)}`,
  ]);
  const columns = [{ title: "finding", kind: "text" }, { title: "status", kind: "text" }, "runs"] as const;
  return folded(rows, FINDINGS_EXPANDED, "findings", (some) => dataTable(columns, some));
}

function anchorOf({ cause }: CauseGroup): string {
  return `cause-${createHash("sha256").update(cause).digest("hex").slice(0, 8)}`;
}

function statusOf(group: CauseGroup): string {
  const { match, isWaived, isNew } = group;
  return [
    match === null ? "unknown" : matchText(match),
    ...(match?.isAffected && isUnknown(group) ? ["has symptoms that this bug does not explain"] : []),
    ...(isWaived ? ["waived"] : []),
    ...(isNew ? [] : ["found by an earlier hunt too"]),
  ].join("; ");
}

function card(original: CauseGroup, plans: number, { registry, commandsOf }: FindingContext): Html {
  const group = redact(original);
  const { count, text, divergence, match, foundAfterMs, first } = group;
  const rate = `in ${formatCount(count)} of ${plural(plans, "run")} (${formatShare(count, plans)}), first after ${formatDuration(foundAfterMs * 1e6)}`;
  const sentence = divergence === undefined ? text : divergenceTitle(divergence);
  const commands = redact(commandsOf(original)).map(
    ([label, command]) => html`<dt>${label}</dt><dd><code>${command}</code></dd>`,
  );
  return html`<article class="incident" id="${anchorOf(group)}"><h3>${clip(titleOf(group), TEXT_MAX_LENGTH)} <span class="soft">${rate}</span></h3>
${divergence && group.title ? null : html`<p>${clip(sentence, TEXT_MAX_LENGTH)}</p>`}${match === null ? null : matchParagraph(match)}
${exampleLine(group)}${figureOf(group)}
${symptomTable(group)}
${planDetails(group, registry)}
<dl class="commands"><dt>report</dt><dd>${runLink(first)}</dd>${commands}</dl></article>
`;
}

/** The evidence is that of a random plan, whose faults the smallest plan may not have. */
function exampleLine(group: CauseGroup): Html {
  const { first } = group;
  return html`<p class="breakdown">This example is from the run ${runLink(first)}, with ${sizeText(first.plan)}.${whenHtml(group)}</p>`;
}

function whenHtml({ first, after, divergence, counterexample }: CauseGroup): Html | null {
  // The figure of diverged members has the faults of each.
  if (divergence !== undefined) return null;
  if (after !== undefined) return html` It came ${precedingHtml(after)}.`;
  const wrong = counterexample?.steps[counterexample.conflict.wrong];
  const firstFault = first.events?.find(({ kind }) => kind === "fault-injected");
  return wrong && firstFault && wrong.endNs < firstFault.atNs ? html` It came <b>before the first fault</b>.` : null;
}

function sizeText({ members, faults }: Plan): string {
  return `${plural(members, "member")} and ${faults.length === 0 ? "no fault" : plural(faults.length, "fault")}`;
}

function figureOf(group: CauseGroup): Html | null {
  const { cause, divergence, counterexample, first } = group;
  if (divergence !== undefined) return divergenceFigure(`${anchorOf(group)}-members`, divergence);
  if (!counterexample?.steps.length) return null;
  const proof = proofOfCounterexample(counterexample);
  const symptom = first.diagnoses?.find((one) => one.cause === cause)?.symptoms[0];
  const isStale = symptom?.kind === "violation" && isStaleLinearizableRead(symptom, symptom);
  return counterexampleFigure(isStale ? withReadMode(proof) : proof, backdropOf(first.events ?? []));
}

function matchParagraph(match: BugMatch): Html {
  const url = issueUrl(match.bug);
  const name = url === null ? matchText(match) : html`<a href="${url}">${matchText(match)}</a>`;
  return html`<p><b>It ${name}:</b> ${match.summary}</p><p><b>Evidence:</b> ${clip(match.evidence, TEXT_MAX_LENGTH)}</p>`;
}

function symptomTable({ symptoms, match }: CauseGroup): Html {
  const unlistedFirst = symptoms.toSorted((a, b) => Number(a.isListed) - Number(b.isListed));
  const rows = unlistedFirst
    .slice(0, ROWS_MAX)
    .map(({ failure, count, first, isListed }) => [
      html`${clip(failureText(failure), TEXT_MAX_LENGTH)}${match === null || isListed ? null : html` <b class="worse">not a listed symptom of etcd ${match.bug}</b>`}`,
      formatCount(count),
      runLink(first),
    ]);
  const columns = [{ title: "symptom", kind: "text" }, "runs", "first in"] as const;
  return folded(rows, SYMPTOMS_EXPANDED, "symptoms", (some) => dataTable(columns, some));
}

/** The folders of the runs are beside that of the page. */
function runLink({ folder, plan }: TrialRecord): Html {
  if (folder === "") return html`${plan.name} (no folder)`;
  return html`<a href="${hrefOf(`../${basename(folder)}/${RUN_FILES.report}`)}">${plan.name}</a>`;
}

function planDetails({ shrunk, first }: CauseGroup, registry: Registry): Html {
  const { plan } = shrunk ?? first;
  const text = clip(
    sharedPlan(planText(plan, registry, { comment: "Found by a hunt.", seeded: shrunk === null })).text,
    PLAN_MAX_LENGTH,
  );
  const isNeedless = plan.faults.length === 0 && first.plan.faults.length > 0;
  const remark = isNeedless ? ", so the failure needs none of the example's faults" : "";
  const summary =
    shrunk === null
      ? "The plan of that run, which was not shrunk"
      : `The smallest plan has ${sizeText(plan)}${remark}. ${shrunkNotes(shrunk)}`;
  return html`<details${shrunk === null ? "" : " open"}><summary>${summary}</summary><pre class="log">${text}</pre></details>`;
}

function shrunkNotes({ after, stoppedBy }: ShrunkPlan): string {
  return [
    after === null ? "Its failure rate was not measured." : `It ${rateText(after)}.`,
    ...(stoppedBy === null ? [] : [`It may not be minimal: ${stoppedBy}.`]),
  ].join(" ");
}

function waiverTable(outcome: Outcome): Block {
  const rows = evidenceOf(redact(outcome)).flatMap((evidence) => {
    const { waived } = evidence;
    // A doubt still blocks, and is among the reasons.
    if (waived === undefined || evidence.kind === "inconclusive") return [];
    const text = qualifiedSummary(evidence);
    return [[WAIVERS[waived.by].shown, clip(text, TEXT_MAX_LENGTH), formatCount(waived.count ?? 1)]];
  });
  return { columns: [{ title: "waived", kind: "text" }, { title: "evidence", kind: "text" }, "count"], rows };
}
