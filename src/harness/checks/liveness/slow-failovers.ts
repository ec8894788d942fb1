/** Finds the elections of a running cluster that took too long for the election timeout that faultline assumed. */
import type { Operations } from "../../history/operations.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { classesOf } from "../../metrics/tally.ts";
import { demandsOf } from "../../model/account.ts";
import { ELECTION_TIMEOUT_MAX_MS } from "../../model/plan.ts";
import { type Disruptions, ELECTION_REACH, excusedMembers } from "./disruptions.ts";
import type { LivenessHistory } from "./overdue.ts";

/** Raft waits for up to two election timeouts before it campaigns. A later election has another cause. */
const ELECTION_MAX_NS = 2 * ELECTION_TIMEOUT_MAX_MS * 1e6;

interface SlowFailovers {
  /** The periods from the loss of a leader until the cluster had one again. */
  readonly spans: readonly Span[];
  /** After each loss, the first request that a quorum served. The next epoch needs them. */
  readonly resumptions: readonly Span[];
}

/** The operations must be sorted by start. `earlier` are the resumptions of the earlier epochs. */
export function slowFailovers(
  { header, events, operations }: Pick<LivenessHistory, "header" | "events" | "operations">,
  disruptions: Pick<Disruptions, "failovers" | "excused">,
  electionNs: number,
  earlier: readonly Span[] = [],
): SlowFailovers {
  const absences = new SpanSet([...disruptions.excused.values()].flatMap(({ spans }) => spans));
  // A leader also steps down when it has lost its quorum.
  const quorumLosses = absences.spans.filter(
    (span) => excusedMembers(disruptions, span).length >= header.members.length / 2,
  );
  const losses = new SpanSet([...disruptions.failovers.spans, ...quorumLosses]);
  const leaders = events.filter(({ kind }) => kind === "leader");
  const resumptions = resumptionsAfter(losses.spans, operations, earlier);
  const failovers = losses.spans.map(({ startNs, endNs }, i) => {
    const successor = leaders.find(({ atNs }) => atNs > startNs && atNs <= endNs + ELECTION_MAX_NS);
    // A leader that returns before anyone has campaigned stays in office, so the next election may be unrelated.
    return { startNs, endNs: Math.min(successor?.atNs ?? endNs, resumptions[i]?.endNs ?? Number.POSITIVE_INFINITY) };
  });
  return {
    spans: failovers.filter(({ startNs, endNs }) => endNs - startNs > ELECTION_REACH * electionNs),
    resumptions: resumptions.filter((request) => request !== null),
  };
}

/** For each loss, the first operation after it whose success shows that the cluster had a leader, if there is one. */
function resumptionsAfter(losses: readonly Span[], operations: Operations, earlier: readonly Span[]): (Span | null)[] {
  const classOf = classesOf(operations);
  const showsLeader = (row: number): boolean => operations.isOk(row) && demandsOf(classOf(row)).waitsFor !== "member";
  let row = 0;
  return losses.map(({ endNs }) => {
    const known = earlier.find(({ startNs }) => startNs >= endNs);
    if (known !== undefined) return known;
    while (row < operations.length && (operations.startNs.get(row) < endNs || !showsLeader(row))) row++;
    return row < operations.length ? { startNs: operations.startNs.get(row), endNs: operations.endNs.get(row) } : null;
  });
}
