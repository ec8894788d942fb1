/** The text and table sections of the run report. */
import { CHECK_KINDS } from "../checks/catalogue.ts";
import { isIndicativeOnly } from "../metrics/indicative.ts";
import { labelledBuildText } from "../model/build.ts";
import type { RunEvent } from "../model/events.ts";
import { OPERATIONS } from "../model/operations.ts";
import { type Status, statusOf } from "../model/outcome.ts";
import type { Samples } from "../model/samples.ts";
import { THRESHOLD_STATUS, type ThresholdResult } from "../model/threshold.ts";
import {
  CHECK_STATUS,
  type CheckResult,
  type StalenessSummary,
  type Verdict,
  type VerdictKind,
} from "../model/verdict.ts";
import { eventText } from "./event-text.ts";
import { formatCount, formatDuration, formatShare, formatTimestamp } from "./format.ts";
import { type Html, html } from "./html.ts";
import { indicativeText } from "./indicative-text.ts";
import type { RunFiles } from "./page.ts";
import { measuredText } from "./threshold-text.ts";
import { unresponsiveText } from "./unresponsive-text.ts";

export function headline({ samples, verdict }: RunFiles): Html {
  const indicative = indicativeText(samples);
  const warnings = [
    ...verdict.outcome.notes.flatMap(({ kind, summary }) => (kind === "warning" ? [summary] : [])),
    ...samples.environment.warnings,
  ];
  return html`<header>
${statusBadge(verdict.outcome.status)} ${indicativeBadge(samples)}<span class="soft">${samples.run} · ${samples.environment.target} · ${samples.startedAt}</span>
<h1>${verdict.headline}</h1>
${reasons(verdict)}
${(verdict.silentPhases ?? []).map((phase) => html`<p class="warning">${unresponsiveText(phase)}</p>`)}
${verdict.interrupted ? html`<p class="warning">This run was interrupted, so its results are partial.</p>` : null}
${indicative === null ? null : html`<p class="warning">These metrics are ${indicative}.</p>`}
${warnings.map((text) => html`<p class="warning">${text}</p>`)}
</header>`;
}

/** A badge for a run on a noisy host; otherwise null. */
export function indicativeBadge(samples: Samples): Html | null {
  return isIndicativeOnly(samples) ? html`<span class="badge unknown">indicative only</span> ` : null;
}

/** Lists every reason for the outcome, unless the headline already shows the only one. */
function reasons({ outcome, headline: title }: Verdict): Html | null {
  if (outcome.reasons.every(({ summary }) => summary === title)) return null;
  return html`${outcome.reasons.map(({ kind, summary }) => html`<p>${statusBadge(statusOf(kind))} ${summary}</p>`)}`;
}

const BADGE_CLASSES = { PASS: "valid", FAIL: "invalid", INCONCLUSIVE: "unknown" } as const;

export function statusBadge(status: Status): Html {
  return html`<span class="badge ${BADGE_CLASSES[status]}">${status}</span>`;
}

/** The badge of one check. */
export function badge(verdict: VerdictKind): Html {
  return statusBadge(CHECK_STATUS[verdict]);
}

function tile(value: string, label: string): Html {
  return html`<div class="tile"><b>${value}</b><span>${label}</span></div>`;
}

/** The longest write outage. Omitted if no write was ever acknowledged, since there is then nothing to measure. */
function outageTile({ outage, windows }: Samples, faults: number): Html | null {
  if (outage !== null)
    return tile(formatDuration(outage.endNs - outage.startNs), "longest write outage during or after the faults");
  const wrote = windows.some(({ classes }) =>
    classes.some((one) => OPERATIONS[one.class].request !== "get" && one.ok > 0),
  );
  return wrote ? tile("none", `write outage (faults injected: ${faults})`) : null;
}

export function tiles({ samples, verdict, events: log }: RunFiles): Html {
  const passed = verdict.checks.filter((check) => check.verdict === "valid").length;
  const worst = verdict.staleness.reduce<StalenessSummary | null>(
    (a, b) => (a === null || b.worstNs > a.worstNs ? b : a),
    null,
  );
  const faults = log.filter((event) => event.kind === "fault-injected").length;
  return html`<div class="tiles">
${tile(`${passed} of ${verdict.checks.length}`, "consistency checks passed")}
${outageTile(samples, faults)}
${worst === null ? null : tile(formatDuration(worst.worstNs), `worst staleness of a serializable read (${formatCount(worst.worstRevisions)} revisions)`)}
${tile(formatDuration(samples.startLag.p99Ns), "scheduling delay of the load generator (p99)")}
</div>`;
}

export function thresholdBadge({ verdict }: Pick<ThresholdResult, "verdict">): Html {
  return statusBadge(THRESHOLD_STATUS[verdict]);
}

/** The table of thresholds; null if the plan has none. */
export function thresholds({ thresholds: results = [] }: Verdict): Html | null {
  if (results.length === 0) return null;
  const rows = results.map(
    (one) =>
      html`<tr><td class="name">${thresholdBadge(one)}</td><td class="name"><code>${one.text}</code></td><td>${measuredText(one)}</td></tr>
`,
  );
  return html`<h2 id="thresholds">Thresholds</h2>
<div class="scroll"><table class="wrap"><thead><tr><th></th><th class="name">threshold</th><th>measured</th></tr></thead><tbody>
${rows}</tbody></table></div>`;
}

/**
 * Explains the linearizability checker's verdict on the serializable reads, which does not affect the run's outcome.
 */
const AS_LINEARIZABLE: Readonly<Record<VerdictKind, string>> = {
  valid: "In this run they were all linearizable.",
  invalid: "In this run some of them were not linearizable.",
  unknown: "Whether they were linearizable in this run is inconclusive.",
};

export function staleness(verdict: Verdict): Html {
  if (verdict.staleness.length === 0) return html`<p>The run had no serializable reads.</p>`;
  const rows = verdict.staleness.map(
    (one) =>
      html`<tr><td>${one.window}</td><td>${one.member}</td><td>${formatCount(one.reads)}</td><td>${formatCount(one.stale)}</td><td>${formatShare(one.stale, one.reads)}</td><td>${formatDuration(one.stale === 0 ? null : one.worstNs)}</td><td>${formatCount(one.worstRevisions)}</td></tr>
`,
  );
  return html`<p>A read is stale if any client had seen a newer revision before the read started. That is not a violation:
serializable reads trade freshness for not needing a quorum. ${AS_LINEARIZABLE[verdict.serializableAsLinearizable]}</p>
<div class="scroll"><table><thead><tr><th>window</th><th>member</th><th>reads</th><th>stale</th><th>% stale</th><th>max staleness</th><th>max revisions behind</th></tr></thead><tbody>
${rows}</tbody></table></div>`;
}

export function checks(verdict: Verdict): Html {
  return html`${verdict.checks.map(
    (
      check,
    ) => html`<h3>${badge(check.verdict)} ${CHECK_KINDS.find(({ name }) => name === check.check)?.label ?? check.label ?? check.check}</h3>
<p>${check.summary} <span class="soft">(${formatDuration(check.tookMs * 1e6)})</span></p>
${findings(check)}`,
  )}`;
}

function findings(check: CheckResult): Html | null {
  if (check.findings.length === 0) return null;
  const hidden = check.findingsTotal - check.findings.length;
  return html`<ul>${check.findings.map(
    (
      finding,
    ) => html`<li>${finding.text}${finding.operations.length > 0 ? html` <span class="soft">operations ${finding.operations.join(", ")} in history.jsonl.gz</span>` : null}</li>
`,
  )}${hidden > 0 ? html`<li class="soft">and ${formatCount(hidden)} more</li>` : null}</ul>`;
}

export function events(log: readonly RunEvent[]): Html {
  const rows = log.map(
    (event) => html`<tr><td>${formatTimestamp(event.atNs)}</td><td class="text">${eventText(event)}</td></tr>
`,
  );
  return html`<div class="scroll"><table><thead><tr><th>time</th><th class="text">event</th></tr></thead><tbody>
${rows}</tbody></table></div>`;
}

export function environment({ plan, samples }: RunFiles): Html {
  const { environment } = samples;
  const build = labelledBuildText(environment);
  const rows: readonly (readonly [string, string])[] = [
    ["target", environment.target],
    ...(build === null ? [] : [["build", build] as const]),
    ["proxy", environment.proxy],
    ["faultline", environment.faultlineVersion],
    ["Node", environment.node],
    ["platform", environment.platform],
    ["CPU", `${environment.cpu}, ${environment.cores} cores`],
    ["data directory", `${environment.filesystem}, fsync p99 ${formatDuration(environment.fsyncP99Ns)}`],
    [
      "scheduling delay p50 / p99 / max",
      [samples.startLag.p50Ns, samples.startLag.p99Ns, samples.startLag.maxNs].map(formatDuration).join(" / "),
    ],
    ["dropped requests", formatCount(samples.unsent)],
    ["seed", String(plan.seed)],
  ];
  return html`<div class="scroll"><table><tbody>
${rows.map(
  ([name, value]) => html`<tr><td>${name}</td><td class="text">${value}</td></tr>
`,
)}</tbody></table></div>
<p>To reproduce this run:</p><pre>${samples.command}</pre>
<details><summary>Plan</summary><pre>${JSON.stringify(plan, null, 2)}</pre></details>`;
}
