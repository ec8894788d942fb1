/** Derives a cluster's members from the events of faults that change them for good. */
import type { RunEvent } from "./events.ts";

/** The voting members after this event. Returns `members` itself if the event does not change them. */
export function membersAfter(members: readonly string[], event: RunEvent): readonly string[] {
  if (event.kind === "member-removed") return members.filter((name) => name !== event.member);
  const isNewVoter = event.kind === "member-promoted" || (event.kind === "member-added" && !event.isLearner);
  return isNewVoter ? [...members, event.member] : members;
}

/** The voting members at the end of a run. */
export function finalMembers(initial: readonly string[], events: readonly RunEvent[]): readonly string[] {
  return events.reduce(membersAfter, initial);
}

/** The initial members and all that joined them as voters, including those that have been removed since. */
export function pastAndFinalMembers(initial: readonly string[], events: readonly RunEvent[]): readonly string[] {
  return events.filter(({ kind }) => kind !== "member-removed").reduce(membersAfter, initial);
}
