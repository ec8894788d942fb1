import type { RunEvent } from "../model/events.ts";
import { formatDuration } from "./format.ts";
import { type Html, html } from "./html.ts";

const WHEN = ["before", "during", "after"] as const;

/** What a latency did, as it was measured; null where there was none. */
export function roundTrips(events: readonly RunEvent[]): Html | null {
  const trips = events.filter((event) => event.kind === "round-trips");
  const faults = events.flatMap((event) => {
    if (event.kind !== "fault-injected") return [];
    const measured = WHEN.map((when) => trips.find((each) => each.fault === event.fault && each.when === when));
    const members = new Set(measured.flatMap((each) => Object.keys(each?.membersNs ?? {})));
    return members.size === 0 ? [] : [{ ...event, measured, members: [...members] }];
  });
  if (faults.length === 0) return null;
  return html`<h2 id="round-trips">Round trips</h2>
<p>What a latency did, as it was measured: the shortest of several answers from each member, or their mean where a bandwidth is limited. Between members it is a read that a quorum
confirms; between clients and members the member answers alone. An answer sooner than the delay allows would have disproved the fault.</p>
<div class="scroll"><table><thead><tr><th>member</th>${WHEN.map((when) => html`<th>${when}</th>`)}</tr></thead><tbody>
${faults.map(
  ({ fault, description, measured, members }) => html`<tr class="group"><td class="text" colspan="4">${fault}
<span class="soft">${description}</span></td></tr>
${members.map(
  (member) => html`<tr><td>${member}</td>${measured.map(
    (each) => html`<td>${formatDuration(each?.membersNs[member] ?? null)}</td>`,
  )}</tr>
`,
)}`,
)}</tbody></table></div>`;
}
