/** Finds the doubts of a run that its crashes cannot have caused, and that a known crash therefore does not waive. */
import type { DoubtCause } from "../../model/doubts.ts";
import type { RunEvent } from "../../model/events.ts";
import { FINAL_PHASE } from "../../model/history.ts";
import { hasQuorumWithout } from "../../policy/exempt.ts";

/** A member stops serving before its exit is recorded: it prints its stack, and a runtime may only poll for exits. */
const EXIT_DELAY_NS = 2e9;

/** The causes of doubt that the events trace to the time before the first crash, or to another member. */
export function doubtsBesideCrashes(events: readonly RunEvent[]): readonly DoubtCause[] {
  const crashes = events.filter((event) => event.kind === "member-exited").filter(({ crashed }) => crashed);
  const [first] = crashes;
  if (first === undefined) return [];
  const earlier = events.filter(({ atNs }) => atNs < first.atNs - EXIT_DELAY_NS);
  const refusals = events.filter((event) => event.kind === "member-refused");
  const down = new Set([...[...crashes, ...refusals].map(({ member }) => member), ...membersOfUnhealed(events)]);
  const causes: DoubtCause[] = [];
  if (earlier.some(({ kind }) => kind === "fault-unproven")) causes.push("fault-unverified");
  if (earlier.some(({ kind }) => kind === "fault-unhealed")) causes.push("fault-unhealed");
  if (earlier.some((event) => event.kind === "phase-ended" && event.phase === FINAL_PHASE))
    causes.push("nothing-to-check");
  if (isAnotherSilent(events, down)) causes.push("missing-data");
  return causes;
}

/** A fault that cannot be healed after a crash may leave its members down, as a replacement does without a quorum. */
function membersOfUnhealed(events: readonly RunEvent[]): readonly string[] {
  const unhealed = new Set(events.flatMap((event) => (event.kind === "fault-unhealed" ? event.fault : [])));
  // Each occurrence of a repeating fault chooses its own members, and the last is the one that was not healed.
  const injections = events.filter((event) => event.kind === "fault-injected");
  return [...unhealed].flatMap((name) => injections.findLast(({ fault }) => fault === name)?.members ?? []);
}

/** Whether a member that is not `down` failed to respond after the load, although the running members had a quorum. */
function isAnotherSilent(events: readonly RunEvent[], down: ReadonlySet<string>): boolean {
  const converged = events.find((event) => event.kind === "converged");
  if (converged === undefined) return false;
  const { revisions, atNs } = converged;
  const members = Object.keys(revisions);
  const others = members.filter((member) => !down.has(member));
  if (!hasQuorumWithout(members.length - others.length, members.length)) return false;
  const observations = events.filter((event) => event.kind === "observed").filter((event) => event.atNs >= atNs);
  return others.some(
    (member) => revisions[member] === -1 || observations.some(({ members }) => members[member] === null),
  );
}
