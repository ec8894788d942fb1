/**
 * Follows the oldest revision that any member may still serve, which is that of the last compaction that all applied.
 */
import type { IndexedHistory } from "../index/history.ts";
import type { Replay } from "../replay/replay.ts";
import { type Rows, rowsWhere } from "../rows.ts";

export interface Servable {
  /** The highest revision that each member has shown. */
  readonly applied: readonly (readonly [member: string, revision: number])[];
  /** How far every member had compacted at recent times, oldest first. The first is old enough to rely on. */
  readonly marks: readonly { readonly atNs: number; readonly revision: number }[];
}

export const ALL_SERVABLE: Servable = { applied: [], marks: [{ atNs: 0, revision: 0 }] };

/** A member that has not responded this long into the run has no clients. */
const FIRST_RESPONSE_NS = 60e9;

/** Adds what a window shows up to `completeNs`. */
export function advanceServable(earlier: Servable, replay: Replay, completeNs: number, inFlightNs: number): Servable {
  const { history } = replay;
  const applied = new Map(earlier.applied);
  const marks = [...earlier.marks];
  const witnesses = witnessesOf(history);
  for (const atNs of [completeNs - inFlightNs, completeNs]) {
    if (atNs <= (marks.at(-1)?.atNs ?? 0)) continue;
    for (const i of witnesses) {
      const member = history.member(i);
      if (history.endNs(i) < atNs && history.revision(i) > (applied.get(member) ?? -1))
        applied.set(member, history.revision(i));
    }
    marks.push({ atNs, revision: Math.max(marks.at(-1)?.revision ?? 0, compactedEverywhere(replay, applied, atNs)) });
  }
  const reliable = marks.findLastIndex(({ atNs }) => atNs <= completeNs - inFlightNs);
  return { applied: [...applied], marks: marks.slice(Math.max(0, reliable)) };
}

/** The requests and events, without an event whose member has delivered as high a revision no later. */
function witnessesOf(history: IndexedHistory): Rows {
  const { length, events } = history;
  const highest: { revision: number; atNs: number }[] = [];
  return rowsWhere(length + events.length, (i) => {
    if (i < length) return true;
    const member = events.member.get(i - length);
    const revision = events.revision.get(i - length);
    const atNs = events.atNs.get(i - length);
    const known = highest[member];
    if (known !== undefined && revision <= known.revision) return atNs < known.atNs;
    highest[member] = { revision, atNs };
    return true;
  });
}

/** A member has applied a compaction once it shows a revision that was written after the acknowledgement. */
function compactedEverywhere({ history, gaps }: Replay, applied: ReadonlyMap<string, number>, atNs: number): number {
  const { header, events, compactions = [] } = history.recorded;
  const members = new Set([...applied.keys(), ...(atNs < FIRST_RESPONSE_NS ? header.members : [])]);
  for (const event of events)
    if (event.kind === "member-removed" && event.atNs < atNs) members.delete(event.member);
    else if (event.kind === "member-added" && applied.has(event.member)) members.add(event.member);
  const lowest = Math.min(...Array.from(members, (member) => applied.get(member) ?? 0));
  return compactions
    .filter(({ outcome, endNs }) => outcome.kind === "ok" && gaps.clock.revisionAfter(endNs) < lowest)
    .reduce((highest, { revision }) => Math.max(highest, revision), 0);
}
