/** The report's section on leases that expired early. */

import { formatCount, formatCounts, formatDuration, formatTimestamp } from "../../model/format.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, factTable } from "../document/table.ts";
import { plotGroup } from "../plot/figure.ts";
import type { Axis, Plot } from "../plot/model.ts";
import { type LeaseEvidence, type LossEpisode, type LostLease, whenLost } from "./lease-evidence.ts";

/** Number of rows that are shown expanded; the rest are collapsed. */
const ROWS_EXPANDED = 8;
const COLUMNS = 120;

/**
 * Shows which leases were lost, the leaders and faults at the time, who proposed the revocations, and the relevant
 * logs.
 */
export function leaseSection(evidence: LeaseEvidence, axis: Axis): Html {
  const { lost, lostTotal, granted, revoked, episodes, ids, leaders } = evidence;
  const proposed = totals(episodes);
  const facts: readonly (readonly [string, string])[] = [
    ["leases lost", `${formatCount(lostTotal)} of ${formatCount(granted)}`],
    ...(Object.keys(proposed).length === 0
      ? []
      : [["revocations proposed by (from request ids)", formatCounts(proposed)] as const]),
    ...(revoked === null ? [] : [["expired leases revoked (members' counters)", formatCounts(revoked)] as const]),
    [
      "leaders",
      leaders.map(({ member, term, atNs }) => `${member} from ${formatTimestamp(atNs)} (term ${term})`).join(", "),
    ],
    ...Object.entries(ids).map(([member, id]) => [`member id of ${member}`, id] as const),
  ];
  return html`<p>The store acknowledged a grant or keepalive for each of these leases, then reported the lease as not found
less than one TTL after that request started. No client revoked them.</p>
${factTable(facts)}
${plotGroup(axis, [lossesPlot(lost, axis)])}
${leaseTable(lost.slice(0, ROWS_EXPANDED))}
${more(lost, lostTotal)}
${episodes.map(episodeHtml)}`;
}

function lossesPlot(lost: readonly LostLease[], { from, to }: Axis): Plot {
  const width = (to - from) / COLUMNS;
  const counts = new Map<number, number>();
  for (const { goneNs } of lost) {
    const column = Math.min(COLUMNS - 1, Math.floor((goneNs - from) / width));
    counts.set(column, (counts.get(column) ?? 0) + 1);
  }
  return {
    id: "lease-timeline",
    title: "Lost leases over time",
    kind: "bars",
    unit: "count",
    keys: [{ label: "first reported as not found", colour: "var(--invalid)" }],
    columns: [...counts].map(([i, count]) => ({ from: from + i * width, to: from + (i + 1) * width, values: [count] })),
  };
}

function totals(episodes: readonly LossEpisode[]): Readonly<Record<string, number>> {
  const sums: Record<string, number> = {};
  for (const { proposed } of episodes)
    for (const [member, count] of Object.entries(proposed)) sums[member] = (sums[member] ?? 0) + count;
  return sums;
}

function more(lost: readonly LostLease[], total: number): Html | null {
  const rest = lost.slice(ROWS_EXPANDED);
  if (rest.length === 0) return null;
  const unlisted = total - lost.length;
  return html`<details><summary>${formatCount(rest.length)} more</summary>
${leaseTable(rest)}${unlisted > 0 ? html`<p class="soft">and ${formatCount(unlisted)} more in history.jsonl.gz</p>` : null}</details>`;
}

function leaseTable(lost: readonly LostLease[]): Html {
  return dataTable(
    [
      { title: "lease", kind: "name" },
      "last acknowledged",
      "called at",
      "valid until",
      "not found at",
      "reported by",
      "early by",
    ],
    lost.map((one) => [
      html`<code>${one.lease}</code>`,
      `${one.action} by ${one.keptBy}`,
      ...[one.calledNs, one.untilNs, one.goneNs].map(formatTimestamp),
      one.toldBy,
      formatDuration(one.untilNs - one.goneNs),
    ]),
  );
}

function episodeHtml(episode: LossEpisode): Html {
  const { fault, lost, firstNs, lastNs, proposed, excerpts } = episode;
  const end = fault?.toNs == null ? "" : `, which healed at ${formatTimestamp(fault.toNs)}`;
  const who =
    Object.keys(proposed).length === 0 ? "" : ` Revocations proposed by (from request ids): ${formatCounts(proposed)}.`;
  return html`<h3>${formatCount(lost)} lost ${whenLost(episode)}${end}</h3>
<p>Lost between ${formatTimestamp(firstNs)} and ${formatTimestamp(lastNs)}.${who}</p>
${excerpts.map(
  ({
    member,
    lines,
    hidden,
  }) => html`<p class="soft">${member}'s log at that time${lines.length === 0 ? " has no lines about leases or leadership" : ""}:</p>
${
  lines.length === 0
    ? null
    : html`<pre class="log">${lines.map(
        ({ atNs, text }) => html`<b>${formatTimestamp(atNs)}</b> ${text}
`,
      )}${hidden > 0 ? html`<span class="soft">${formatCount(hidden)} more lines, mostly similar, in logs/${member}.log</span>` : null}</pre>`
}`,
)}`;
}
