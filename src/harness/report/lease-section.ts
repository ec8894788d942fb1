/** The report's section on leases that expired early. */
import { formatCount, formatCounts, formatDuration, formatTimestamp } from "./format.ts";
import { type Html, html } from "./html.ts";
import { type LeaseEvidence, type LossEpisode, type LostLease, whenLost } from "./lease-evidence.ts";
import { leaseTimeline } from "./lease-timeline.ts";

/** Number of rows that are shown expanded; the rest are collapsed. */
const ROWS_EXPANDED = 8;

/**
 * Shows which leases were lost, the leaders and faults at the time, who proposed the revocations, and the relevant
 * logs.
 */
export function leaseSection(evidence: LeaseEvidence): Html {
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
<div class="scroll"><table class="facts"><tbody>
${facts.map(
  ([name, value]) => html`<tr><td>${name}</td><td>${value}</td></tr>
`,
)}</tbody></table></div>
<figure id="lease-timeline"><h3>Leaders, faults and lost leases</h3><figcaption>Bars: the leader, as the members reported it.
Shaded: a fault on that member. Marks: leases reported as not found; taller means more.</figcaption>
<div class="chart">${leaseTimeline(evidence)}</div></figure>
${leaseTable(lost.slice(0, ROWS_EXPANDED))}
${more(lost, lostTotal)}
${episodes.map(episodeHtml)}`;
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
  return html`<div class="scroll"><table><thead><tr><th>lease</th><th class="name">last acknowledged</th><th>called at</th><th>valid until</th><th>not found at</th><th>reported by</th><th>early by</th></tr></thead><tbody>
${lost.map(
  (one) =>
    html`<tr><td><code>${one.lease}</code></td><td class="name">${one.action} by ${one.keptBy}</td><td>${formatTimestamp(one.calledNs)}</td><td>${formatTimestamp(one.untilNs)}</td><td>${formatTimestamp(one.goneNs)}</td><td>${one.toldBy}</td><td>${formatDuration(one.untilNs - one.goneNs)}</td></tr>
`,
)}</tbody></table></div>`;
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
