/** The report's section on violations and crashes: each with its counterexample, the logs and the next commands. */
import { join } from "node:path";
import { shellLine, shellWords } from "../../../../base/shell-word.ts";
import type { RunEvent } from "../../../model/events.ts";
import { clip, formatCount, formatTimestamp, plural } from "../../../model/format.ts";
import { isExternal, type Plan } from "../../../model/plan.ts";
import type { Samples } from "../../../model/samples.ts";
import type { Finding } from "../../../model/verdict.ts";
import { RUN_FILES } from "../../../stored/run-files.ts";
import type { Section } from "../../document/frame.ts";
import { type Html, html } from "../../document/html.ts";
import { wallClockText } from "../../plot/scale.ts";
import { epochOf, faultBands, leaderMarks } from "../time-axis.ts";
import { counterexampleFigure, REASON_MAX_CHARACTERS } from "./counterexample.ts";
import type { IncidentDetails, Incidents } from "./details.ts";
import { findingText } from "./finding-text.ts";
import { checkLabel, type Incident } from "./incidents.ts";
import { LOG_REACH_NS, type LogExcerpt } from "./logs.ts";
import { surroundingsPlot } from "./surroundings-plot.ts";

/** With the script and the style sheet that it needs, the section stays under 200 KB. */
const SECTION_MAX_BYTES = 150_000;
/** A smaller share of the surrounding operations is not worth its plot. */
const SHARE_MIN = 0.01;
const LISTED_MAX = 40;
const SIMILAR_MAX = 19;
const BREAKDOWN_MAX = 8;
/** Requests that a fault held up return within about this time of its end. */
const JUST_AFTER_NS = 3e9;

interface IncidentContext {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
}

/** The section details as many incidents as fit, and fills the remaining room with surrounding operations. */
export function incidentSection(run: IncidentContext, incidents: Incidents): Section {
  const { all, details, problems } = incidents;
  const kinds = new Set(all.map(({ check }) => (check === null ? "crashes" : "violations")));
  const title = kinds.size > 1 ? "Violations and crashes" : kinds.has("crashes") ? "Crashes" : "Violations";
  if (all.length === 0) return { id: "violations", title, body: null };
  const render = (detailed: number, share: number): Html =>
    html`${problems.map((text) => html`<p class="warning">${text}.</p>`)}
${details.slice(0, detailed).map((one, i) => article(run, incidents, all[i] as Incident, one, share))}
${listed(all.slice(detailed))}`;
  const bytesOf = ({ markup }: Html): number => Buffer.byteLength(markup);
  let detailed = details.length;
  while (detailed > 0 && bytesOf(render(detailed, 0)) > SECTION_MAX_BYTES) detailed--;
  const bare = render(detailed, 0);
  const room = SECTION_MAX_BYTES - bytesOf(bare);
  for (let share = 1 / Math.max(1, detailed); share >= SHARE_MIN; ) {
    const body = render(detailed, share);
    const used = bytesOf(body) - bytesOf(bare);
    if (used <= room) return { id: "violations", title, body };
    share *= (0.8 * room) / used;
  }
  return { id: "violations", title, body: bare };
}

function article(
  run: IncidentContext,
  { folder, isInEpochs = false }: Incidents,
  incident: Incident,
  details: IncidentDetails,
  share: number,
): Html {
  const { id, finding, similar, atNs } = incident;
  const { proof, surroundings, logs } = details;
  const around = {
    bands: faultBands(run.events, run.samples.durationNs),
    marks: leaderMarks(run.events),
    epochMs: epochOf(run.samples),
  };
  const isInFigure = finding.text === clip(proof.conflict?.reason ?? "", REASON_MAX_CHARACTERS);
  const operations = proof.steps.flatMap(({ operation }) => operation ?? []);
  const commands = commandsFor(
    incident,
    { plan: run.plan, command: run.samples.command, folder, isInEpochs },
    operations,
  );
  return html`<article class="incident" id="${id}">${heading(incident)}
${isInFigure ? null : html`<p>${findingText(finding, proof.steps.length === 0, 2000)}</p>`}
${breakdown(finding, run.events)}
${proof.steps.length === 0 ? null : counterexampleFigure(proof, around)}
${surroundings === null ? null : surroundingsPlot(`${id}-surroundings`, proof, surroundings, around, share)}
${similarList(similar)}
${logs === null || atNs === null ? null : logExcerpt(logs, atNs, incident, around.epochMs)}
<dl class="commands">${commands.map(([purpose, command]) => html`<dt>${purpose}</dt><dd><code>${command}</code></dd>`)}</dl></article>
`;
}

function heading({ number, title, check, finding, atNs }: Incident): Html {
  const facts = [
    ...(check === null ? [] : [checkLabel(check)]),
    ...(finding.rule === undefined ? [] : [`rule ${finding.rule}`]),
    ...(atNs === null ? [] : [`at ${formatTimestamp(atNs)}`]),
  ];
  return html`<h3>${number}. ${clip(title, 80)} <span class="soft">${clip(facts.join(" · "), 200)}</span></h3>`;
}

/** How often the anomaly occurred, and where: "313 in all, of which this is the first. By member: n1 313." */
function breakdown({ count = 1, byMember, byFault, atNs, shownNs }: Finding, events: readonly RunEvent[]): Html | null {
  if (count <= 1) return null;
  const part = (
    name: string,
    counts: Readonly<Record<string, number>> = {},
    none = (total: string) => `none ${total}`,
  ): Html | null => {
    const all = Object.entries(counts).sort((a, b) => b[1] - a[1]);
    if (all.length === 0) return null;
    const parts = all
      .slice(0, BREAKDOWN_MAX)
      .map(([key, value]) => (key === "none" ? none(formatCount(value)) : `${clip(key, 60)} ${formatCount(value)}`));
    return html` <span class="soft">By ${name}:</span> ${parts.join(", ")}${all.length > BREAKDOWN_MAX ? ", …" : ""}.`;
  };
  const healed = atNs === null ? null : faultJustBefore(atNs, events);
  const outside = (total: string): string =>
    `outside faults ${total}${healed === null ? "" : ` (the first just after ${clip(healed, 60)})`}`;
  const first = shownNs === undefined || atNs === null ? null : `; the first was at ${formatTimestamp(atNs)}`;
  return html`<p class="breakdown">This is the ${first === null ? "first" : "clearest"} of <b>${formatCount(count)}</b>${first}.${part("member", byMember)}${part("fault", byFault, outside)}</p>`;
}

/** The fault that healed last, if that was just before `atNs` and no other fault is active. */
function faultJustBefore(atNs: number, events: readonly RunEvent[]): string | null {
  const before = events.filter((event) => event.atNs <= atNs);
  const heals = before.filter((event) => event.kind === "fault-healed");
  const isActive = before.filter(({ kind }) => kind === "fault-injected").length > heals.length;
  const last = heals.at(-1);
  return isActive || last === undefined || atNs - last.atNs > JUST_AFTER_NS ? null : last.fault;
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
  { title }: Incident,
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

/** Pairs of a purpose and its command. `command` is the one that repeats the run. */
function commandsFor(
  { check, finding }: Incident,
  run: { readonly plan: Plan; readonly command: string; readonly folder: string; readonly isInEpochs?: boolean },
  operations: readonly number[],
): readonly (readonly [purpose: string, command: string])[] {
  const { plan, command, folder } = run;
  // Start faultline as the run was started. The stored command is input, so only the script's path is taken from it.
  const recorded = shellWords(command) ?? [];
  const [runner, script = "", subcommand] = recorded;
  const isScript = runner === "node" && subcommand === "run" && !script.startsWith("-");
  const program = isScript ? shellLine("node", [script]) : "faultline";
  const line = (...words: string[]): string => shellLine(program, words);
  const rule = finding.rule !== undefined && check?.rules?.includes(finding.rule) ? ` (${finding.rule})` : "";
  const plugins = (plan.plugins ?? []).flatMap((file) => ["--plugin", file]);
  // A plan that needed consent to run needs it to be shrunk, and its applications' files to be packed.
  const trust = recorded.includes("--trust") ? ["--trust"] : [];
  const failure = check === null ? "crash" : check.check + rule;
  const shrink = line("shrink", folder, "--check", failure, ...plugins, ...trust);
  const pattern = `"type":"operation","id":(${operations.join("|")}),`;
  const records = run.isInEpochs
    ? `${shellLine("zgrep", ["-hE", pattern, join(folder, RUN_FILES.epochs)])}/*/${RUN_FILES.history}`
    : shellLine("zgrep", ["-E", pattern, join(folder, RUN_FILES.history)]);
  return [
    ["Repeat the run", command],
    ...(isExternal(plan.target) ? [] : [["Shrink it", shrink] as const]),
    ["Pack it for a bug report", `${line("pack", folder, ...trust)} > run.yaml`],
    ...(operations.length === 0 ? [] : [["Print the operations", records] as const]),
  ];
}
