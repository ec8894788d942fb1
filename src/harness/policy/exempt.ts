/** Finds the members that checks exempt because a fault permitted them to refuse to start. */
import type { RunEvent } from "../model/events.ts";

/** The members that refused to start; all `members` when the others are too few for a quorum. */
export function exemptMembers(events: readonly RunEvent[], members: readonly string[]): readonly string[] {
  const refused = members.filter((name) =>
    events.some((event) => event.kind === "member-refused" && event.member === name),
  );
  return hasQuorumWithout(refused.length, members.length) ? refused : members;
}

export function hasQuorumWithout(lost: number, members: number): boolean {
  return members - lost > members / 2;
}
