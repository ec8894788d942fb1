/** The pair report's tables of thresholds, checks and environment. */
import { CHECK_KINDS } from "../../checks/catalogue.ts";
import { labelledBuildText } from "../../model/build.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import { formatDuration } from "../format.ts";
import { type Html, html } from "../html.ts";
import { badge, thresholdBadge } from "../sections.ts";
import { measuredText } from "../threshold-text.ts";
import type { Pair, PairedRun } from "./runs.ts";

/** Every threshold of either run; null if neither has one. */
export function thresholdsTable(pair: Pair): Html | null {
  const results = pair.map(({ verdict }) => verdict.thresholds ?? []);
  const texts = new Set(results.flatMap((some) => some.map(({ text }) => text)));
  if (texts.size === 0) return null;
  const cell = (result: ThresholdResult | undefined): Html =>
    result === undefined
      ? html`<td class="name soft">not set</td>`
      : html`<td class="name">${thresholdBadge(result)} ${measuredText(result)}</td>`;
  return html`<h2 id="thresholds">Thresholds</h2>
<div class="scroll"><table><thead><tr><th>threshold</th><th class="name">A</th><th class="name">B</th></tr></thead><tbody>
${[...texts].map(
  (
    text,
  ) => html`<tr><td><code>${text}</code></td>${results.map((some) => cell(some.find((one) => one.text === text)))}</tr>
`,
)}</tbody></table></div>`;
}

export function checksTable(pair: Pair): Html {
  const names = new Set(pair.flatMap(({ verdict }) => verdict.checks.map(({ check }) => check)));
  const storedLabel = (name: string): string | undefined =>
    pair.flatMap(({ verdict }) => verdict.checks).find(({ check }) => check === name)?.label;
  const cell = ({ verdict }: PairedRun, name: string): Html => {
    const result = verdict.checks.find(({ check }) => check === name);
    return result === undefined
      ? html`<td class="text soft">not run</td>`
      : html`<td class="text">${badge(result.verdict)} ${result.summary}</td>`;
  };
  return html`<div class="scroll"><table><thead><tr><th>check</th><th class="text">A</th><th class="text">B</th></tr></thead><tbody>
${[...names].map(
  (
    name,
  ) => html`<tr><td>${CHECK_KINDS.find((kind) => kind.name === name)?.label ?? storedLabel(name) ?? name}</td>${pair.map((run) => cell(run, name))}</tr>
`,
)}</tbody></table></div>`;
}

/** Versions, host and command of both runs. Equal values are dimmed. */
export function environmentTable(pair: Pair): Html {
  const rows: readonly (readonly [string, (run: PairedRun) => string])[] = [
    ["target", ({ samples }) => samples.environment.target],
    ["build", ({ samples }) => labelledBuildText(samples.environment) ?? "not recorded"],
    ["faultline", ({ samples }) => samples.environment.faultlineVersion],
    ["started", ({ samples }) => samples.startedAt],
    ["seed", ({ plan }) => String(plan.seed)],
    ["proxy", ({ samples }) => samples.environment.proxy],
    ["host", hostOf],
    ["fsync p99 before the run", ({ samples }) => formatDuration(samples.environment.fsyncP99Ns)],
    ["scheduling delay p99", ({ samples }) => formatDuration(samples.startLag.p99Ns)],
    ["command", ({ samples }) => samples.command],
  ];
  return html`<div class="scroll"><table class="facts"><thead><tr><th></th><th class="text">A</th><th class="text">B</th></tr></thead><tbody>
${rows.map(([name, textOf]) => {
  const [a, b] = pair.map(textOf) as [string, string];
  return html`<tr><td>${name}</td>${[a, b].map((value) => (a === b ? html`<td class="soft">${value}</td>` : html`<td>${value}</td>`))}</tr>
`;
})}</tbody></table></div>`;
}

/** Describes the host. Metrics are comparable only if this is equal for both runs. */
export function hostOf({ samples: { environment } }: PairedRun): string {
  const { cpu, cores, node, platform, filesystem } = environment;
  return `${cpu}, ${cores} cores, ${platform}, Node ${node}, ${filesystem}`;
}
