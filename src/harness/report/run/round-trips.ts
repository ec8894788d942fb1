/** The report's table of round-trip times around latency and bandwidth faults. */
import type { RunEvent } from "../../model/events.ts";
import { formatDuration } from "../../model/format.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, type Row } from "../document/table.ts";
import { SHOWN_MAX } from "./abridge.ts";

const WHEN = ["before", "during", "after"] as const;

/** The table of round-trip times around the first occurrence of each fault, or null if no fault measured any. */
export function roundTrips(events: readonly RunEvent[]): Html | null {
  const trips = events.filter((event) => event.kind === "round-trips");
  const injections = Map.groupBy(
    events.filter((event) => event.kind === "fault-injected"),
    ({ fault }) => fault,
  );
  const firstInjections = [...injections.values()].flatMap((own) => own.slice(0, 1));
  const faults = firstInjections.slice(0, SHOWN_MAX).flatMap((event) => {
    const measured = WHEN.map((when) => trips.find((each) => each.fault === event.fault && each.when === when));
    const members = new Set(measured.flatMap((each) => Object.keys(each?.membersNs ?? {})));
    return members.size === 0 ? [] : [{ ...event, measured, members: [...members] }];
  });
  if (faults.length === 0) return null;
  return html`<details><summary>Round-trip times</summary><p class="soft after">The measured effect of each latency or bandwidth fault: the fastest of several reads from each member, or their mean under a bandwidth limit.
Peer links are probed with linearizable reads, client links with serializable ones. A response faster than the injected delay would mean that the fault had no effect.</p>
${dataTable(
  [{ title: "member", kind: "name" }, ...WHEN],
  faults.flatMap(({ fault, description, measured, members }): Row[] => [
    { heading: html`${fault} <span class="soft">${description}</span>` },
    ...members.map((member) => [member, ...measured.map((each) => formatDuration(each?.membersNs[member] ?? null))]),
  ]),
)}</details>`;
}
