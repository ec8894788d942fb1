/** The report's table of round-trip times around latency and bandwidth faults. */
import type { RunEvent } from "../model/events.ts";
import { formatDuration } from "./format.ts";
import { type Html, html } from "./html.ts";

const WHEN = ["before", "during", "after"] as const;

/** The table of round-trip times, or null if no fault measured any. */
export function roundTrips(events: readonly RunEvent[]): Html | null {
  const trips = events.filter((event) => event.kind === "round-trips");
  const faults = events.flatMap((event) => {
    if (event.kind !== "fault-injected") return [];
    const measured = WHEN.map((when) => trips.find((each) => each.fault === event.fault && each.when === when));
    const members = new Set(measured.flatMap((each) => Object.keys(each?.membersNs ?? {})));
    return members.size === 0 ? [] : [{ ...event, measured, members: [...members] }];
  });
  if (faults.length === 0) return null;
  return html`<h2 id="round-trips">Round-trip times</h2>
<p>The measured effect of each latency or bandwidth fault: the fastest of several reads from each member, or their mean under a bandwidth limit.
Peer links are probed with linearizable reads, client links with serializable ones. A response faster than the injected delay would mean that the fault had no effect.</p>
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
