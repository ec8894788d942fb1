/** The members that something outside the plan has killed, such as an operator or the OOM killer of a shared host. */
import type { RunEvent } from "./events.ts";
import { formatTimestamp } from "./format.ts";
import { ABOUT_RUN, type Evidence, type Outcome } from "./outcome.ts";

export type OutsideKill = Extract<RunEvent, { kind: "member-exited" }>;

/** Exit codes of a graceful shutdown: 0, or the shell's codes for SIGINT and SIGTERM. */
export const GRACEFUL_CODES: ReadonlySet<number> = new Set([0, 128 + 2, 128 + 15]);
const KILLS_SHOWN_MAX = 3;

/**
 * A kill for exceeding the member's memory limit is a crash, and so not among them. Neither is the exit of a new member
 * that has found no cluster yet, or that of a member which has learnt of its removal.
 */
export function outsideKills(events: readonly RunEvent[]): readonly OutsideKill[] {
  const removed = new Set(events.flatMap((event) => (event.kind === "member-removed" ? event.member : [])));
  return events
    .filter((event) => event.kind === "member-exited")
    .filter(({ planned, crashed }) => !planned && !crashed)
    .filter(({ member, code, signal }) => signal !== null || (GRACEFUL_CODES.has(code ?? -1) && !removed.has(member)));
}

/** For example "n2 was killed from outside the plan". `kills` must not be empty. */
export function outsideKillText(kills: readonly OutsideKill[]): string {
  const members = [...new Set(kills.map(({ member }) => member))];
  const verb = kills.every(({ signal }) => signal === "SIGKILL") ? "killed" : "stopped";
  return `${members.join(", ")} ${members.length === 1 ? "was" : "were"} ${verb} from outside the plan`;
}

/** One warning for all kills; none if there were none. */
export function outsideKillWarnings(kills: readonly OutsideKill[]): readonly Evidence[] {
  if (kills.length === 0) return [];
  const shown = kills
    .slice(0, KILLS_SHOWN_MAX)
    .map(({ signal, code, atNs }) => `${signal ?? `exit code ${code}`} at ${formatTimestamp(atNs)}`);
  const more = kills.length > shown.length ? `, and ${kills.length - shown.length} more` : "";
  const summary = `${outsideKillText(kills)} (${shown.join(", ")}${more}), so the metrics include an outage that the plan did not ask for`;
  return [{ ...ABOUT_RUN, kind: "warning", cause: "outside-kill", summary }];
}

/** Whether the run has failed only by thresholds, which such a kill may have made it miss. */
export function hasOnlyMissedAfterKill({ reasons, notes }: Outcome): boolean {
  return reasons[0]?.kind === "threshold" && notes.some(({ cause }) => cause === "outside-kill");
}
