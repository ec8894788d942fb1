/** Finds the elections of a running cluster that took too long for the election timeout that faultline assumed. */
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { ELECTION_TIMEOUT_MAX_MS } from "../../model/plan.ts";
import { type Disruptions, ELECTION_REACH, excusedMembers } from "./disruptions.ts";
import type { LivenessHistory } from "./overdue.ts";

/** Raft waits for up to two election timeouts before it campaigns. A later election has another cause. */
const ELECTION_MAX_NS = 2 * ELECTION_TIMEOUT_MAX_MS * 1e6;

/** The periods from the loss of a leader until the cluster had one again. */
export function slowFailovers(
  { header, events }: Pick<LivenessHistory, "header" | "events">,
  disruptions: Pick<Disruptions, "failovers" | "excused">,
  electionNs: number,
): readonly Span[] {
  const absences = new SpanSet([...disruptions.excused.values()].flatMap(({ spans }) => spans));
  // A leader also steps down when it has lost its quorum.
  const quorumLosses = absences.spans.filter(
    (span) => excusedMembers(disruptions, span).length >= header.members.length / 2,
  );
  const losses = new SpanSet([...disruptions.failovers.spans, ...quorumLosses]);
  const leaders = events.filter(({ kind }) => kind === "leader");
  return losses.spans
    .map(({ startNs, endNs }) => {
      const successor = leaders.find(({ atNs }) => atNs > startNs && atNs <= endNs + ELECTION_MAX_NS);
      // A leader that returns before anyone has campaigned stays in office.
      return { startNs, endNs: successor?.atNs ?? endNs };
    })
    .filter(({ startNs, endNs }) => endNs - startNs > ELECTION_REACH * electionNs);
}
