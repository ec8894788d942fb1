/** The pair report's tables of thresholds, checks and environment. */

import { CHECK_KINDS } from "../../checks/catalogue.ts";
import { recordedArguments } from "../../invocation.ts";
import { labelledBuildText } from "../../model/build.ts";
import { coresText } from "../../model/cores.ts";
import { formatDuration } from "../../model/format.ts";
import { qualifierTexts } from "../../model/qualifier-kinds.ts";
import type { MachineEnvironment } from "../../model/samples.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, type Row } from "../document/table.ts";
import { badge, thresholdBadge } from "../run/sections.ts";
import { measuredText } from "../text/threshold.ts";
import type { PairedRun, RunPair } from "./runs.ts";

/** Every threshold of either run; null if neither has one. */
export function thresholdsTable(pair: RunPair): Html | null {
  const results = pair.map(({ verdict }) => verdict.thresholds ?? []);
  const texts = new Set(results.flatMap((some) => some.map(({ text }) => text)));
  if (texts.size === 0) return null;
  const cell = (result: ThresholdResult | undefined): Html =>
    result === undefined ? dimmed("not set") : html`<div>${thresholdBadge(result)} ${measuredText(result)}</div>`;
  return sideBySide(
    "threshold",
    [...texts].map((text) => [
      html`<code>${text}</code>`,
      ...results.map((some) => cell(some.find((one) => one.text === text))),
    ]),
  );
}

/** A table whose rows have a name, and a cell for each run. */
function sideBySide(title: string, rows: readonly Row[]): Html {
  return html`<div class="sides">${dataTable([{ title, kind: "name" }, "A", "B"], rows)}</div>`;
}

function dimmed(text: string): Html {
  return html`<span class="soft">${text}</span>`;
}

export function checksTable(pair: RunPair): Html {
  const names = new Set(pair.flatMap(({ verdict }) => verdict.checks.map(({ check }) => check)));
  const storedLabel = (name: string): string | undefined =>
    pair.flatMap(({ verdict }) => verdict.checks).find(({ check }) => check === name)?.label;
  const cell = ({ verdict }: PairedRun, name: string): Html => {
    const result = verdict.checks.find(({ check }) => check === name);
    return result === undefined ? dimmed("not run") : html`<div>${badge(result.verdict)} ${result.summary}</div>`;
  };
  return sideBySide(
    "check",
    [...names].map((name) => [
      CHECK_KINDS.find((kind) => kind.name === name)?.label ?? storedLabel(name) ?? name,
      ...pair.map((run) => cell(run, name)),
    ]),
  );
}

/** Versions, host and command of both runs. Equal values are dimmed. */
export function environmentTable(pair: RunPair): Html {
  const rows: readonly (readonly [string, (run: PairedRun) => string])[] = [
    ["target", ({ samples }) => samples.environment.target],
    ["build", ({ samples }) => labelledBuildText(samples.environment) ?? "not recorded"],
    ["faultline", ({ samples }) => samples.environment.faultlineVersion],
    ["started", ({ samples }) => samples.startedAt],
    ["seed", ({ plan }) => String(plan.seed)],
    ["proxy", ({ samples }) => samples.environment.proxy],
    ["host", ({ samples }) => hostText(samples.environment)],
    ["fsync p99 before the run", ({ samples }) => formatDuration(samples.environment.fsyncP99Ns)],
    ["scheduling delay p99", ({ samples }) => formatDuration(samples.startLag.p99Ns)],
    ["warnings", ({ samples }) => qualifierTexts(samples.environment.qualifiers).join("; ") || "none"],
    ["arguments", ({ samples }) => recordedArguments(samples.command)],
  ];
  return sideBySide(
    "",
    rows.map(([name, textOf]) => {
      const [a, b] = pair.map(textOf) as [string, string];
      return a === b ? [name, dimmed(a), dimmed(b)] : [name, a, b];
    }),
  );
}

/** Metrics are comparable only on equal hosts. A run that did not record its usable cores may have had any limit. */
export function haveEqualHosts(a: PairedRun, b: PairedRun): boolean {
  const [first, second] = [a.samples.environment, b.samples.environment];
  if (first.usableCores !== undefined && second.usableCores !== undefined) return hostText(first) === hostText(second);
  return hostText({ ...first, usableCores: first.cores }) === hostText({ ...second, usableCores: second.cores });
}

function hostText(environment: MachineEnvironment): string {
  const { cpu, node, platform, filesystem } = environment;
  return `${cpu}, ${coresText(environment)}, ${platform}, Node ${node}, ${filesystem}`;
}
