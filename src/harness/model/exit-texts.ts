/** Describes what members did to themselves short of a crash, alike for the timeline and for the verdict. */
import type { LoggedFailure, RunEvent } from "./events.ts";
import { formatRoughDuration } from "./format.ts";

export function loggedText({ member, signature }: LoggedFailure): string {
  return `${member} logged a failure (${signature})`;
}

export function stopTimeoutText({ member, afterNs }: Extract<RunEvent, { kind: "stop-timed-out" }>): string {
  return `${member} had not exited ${formatRoughDuration(afterNs)} after its stop signal, so faultline killed it`;
}

export function refusalText({ member, reason, uptimeNs }: Extract<RunEvent, { kind: "member-refused" }>): string {
  const signature = reason === undefined ? "" : `: ${reason}`;
  if (uptimeNs === undefined) return `${member} refused to start${signature}`;
  return `${member} started on damaged data, and crashed ${formatRoughDuration(uptimeNs)} later${signature}`;
}

export function emptyLogText({ role, members }: Extract<RunEvent, { kind: "log-empty" }>): string {
  return `\`failOnLog\` had nothing to search for the role ${role}: ${members.join(", ")} wrote nothing to stdout or stderr`;
}
