/**
 * What each member was at each time of a run. Recorded events outrank the readings of /metrics, which come about once a
 * second, and not at all from a member that is slow.
 */
import type { RunEvent } from "../../model/events.ts";
import type { MetricsSample, RaftState } from "../../model/server.ts";
import type { Range } from "../plot/model.ts";
import { follows } from "./server/plots.ts";

export type MemberState = RaftState | "down";

interface StateSpan extends Range {
  readonly state: MemberState;
}

/** The periods in which a member had no process, in nanoseconds and in order. The last may end at `endNs`. */
export function downtimesOf(
  member: string,
  events: readonly RunEvent[],
  samples: readonly MetricsSample[],
  endNs: number,
): readonly Range[] {
  const downtimes: Range[] = [];
  let startedNs: number | undefined;
  let exitedNs: number | undefined;
  let hitNs = 0;
  for (const event of events) {
    const { atNs } = event;
    if (event.kind === "fault-injected" && event.members.includes(member)) hitNs = atNs;
    if (!("member" in event) || event.member !== member) continue;
    if (event.kind === "member-exited" || event.kind === "member-refused") exitedNs ??= atNs;
    if (event.kind !== "member-started") continue;
    if (startedNs !== undefined) {
      // Earlier releases did not record a planned exit. It came after the fault, and after the member's last response.
      const lastSeenNs = samples.findLast((sample) => sample.endNs < atNs)?.endNs ?? 0;
      downtimes.push({ from: exitedNs ?? event.downSinceNs ?? Math.max(startedNs, hitNs, lastSeenNs), to: atNs });
    }
    startedNs = atNs;
    exitedNs = undefined;
  }
  if (exitedNs !== undefined) downtimes.push({ from: exitedNs, to: endNs });
  return downtimes.filter(({ from, to }) => from < to);
}

/** A member that was silent for longer than this before an exit or a change is not taken to have kept its role. */
const UNREAD_MAX_NS = 3e9;

interface Change {
  readonly atNs: number;
  readonly to: MemberState | "unknown" | "elected" | "started";
}

/**
 * A role lasts until the next reading, an election at one of `electedNs`, an exit, or a gap in the readings.
 * If no event dates a change between two readings, the role in between is unknown for a former leader, and after a
 * long silence.
 */
export function stateSpans(
  samples: readonly MetricsSample[],
  downtimes: readonly Range[],
  electedNs: readonly number[],
): readonly StateSpan[] {
  const changes: Change[] = electedNs.map((atNs) => ({ atNs, to: "elected" }));
  for (const { from, to } of downtimes) changes.push({ atNs: from, to: "down" }, { atNs: to, to: "started" });
  for (const [i, { startNs, endNs, role }] of samples.entries()) {
    if (!follows(samples, i)) changes.push({ atNs: startNs, to: role ?? "unknown" });
    else if (samples[i - 1]?.role !== role) {
      const datesNs = role === "leader" ? electedNs : downtimes.map(({ from }) => from);
      const isDated = datesNs.some((atNs) => atNs >= startNs && atNs <= endNs);
      const wouldMislead = samples[i - 1]?.role === "leader" || endNs - startNs > UNREAD_MAX_NS;
      if (wouldMislead && !isDated) changes.push({ atNs: startNs, to: "unknown" });
    }
    changes.push({ atNs: endNs, to: role ?? "unknown" });
    const exitsNext = ({ from }: Range): boolean => from >= endNs && from <= endNs + UNREAD_MAX_NS;
    if (!follows(samples, i + 1) && !downtimes.some(exitsNext)) changes.push({ atNs: endNs, to: "unknown" });
  }
  const spans: StateSpan[] = [];
  let state: MemberState | "unknown" = "unknown";
  let from = 0;
  for (const { atNs, to } of changes.sort((a, b) => a.atNs - b.atNs)) {
    const next = stateAfter(state, to);
    if (next === state) continue;
    if (state !== "unknown") spans.push({ from, to: atNs, state });
    state = next;
    from = atNs;
  }
  return spans;
}

function stateAfter(state: MemberState | "unknown", change: Change["to"]): MemberState | "unknown" {
  if (change === "started") return "unknown";
  if (state === "down") return state;
  // In a gap, nothing would say when the member stopped leading.
  if (change === "elected") return state === "unknown" ? state : "leader";
  return change;
}
