/** Reports the administrative requests that a member did not serve, although it served writes, and corrupt backups. */
import { ADMIN_ATTEMPTS, adminFailureText, STORE_SCANS } from "../../model/admin.ts";
import { explainsNothing } from "../../model/consequence.ts";
import { classifyError } from "../../model/etcd-errors.ts";
import type { RunEvent } from "../../model/events.ts";
import { type FaultSpan, faultSpans } from "../../model/fault-spans.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Stalls } from "./stalls.ts";
import { evidence, failure } from "./texts.ts";

type Unserved = Extract<RunEvent, { kind: "admin-unserved" }>;

/**
 * The writes show that neither a fault nor the host kept the member from working. That does not hold for a scan of the
 * whole store, which needs far more of the disk and may queue behind another fault's.
 */
export function checkAdminRequests(
  events: readonly RunEvent[],
  stalls: Stalls,
): Record<"found" | "notes", readonly Evidence[]> {
  const found: Evidence[] = [];
  const notes: Evidence[] = [];
  for (const event of events) {
    if (event.kind === "backup-corrupt") found.push(corruptBackup(event));
    if (event.kind !== "admin-unserved") continue;
    const wait = { startNs: event.atNs - event.waitedNs, endNs: event.atNs };
    const text = adminFailureText(event);
    const isScan = STORE_SCANS.includes(event.method);
    const others = faultSpans(events).filter(
      ({ name, fromNs, toNs }) => name !== event.fault && fromNs <= wait.endNs && wait.startNs <= (toNs ?? Infinity),
    );
    const other = others.find((span) => mayExplain(span, event, events));
    const excuse = isScan && event.isError !== true && stalls.explainsWait(wait) ? stalls.excuse : null;
    const stuck = [
      { what: event.method, sinceNs: wait.startNs, members: [event.member], errorClass: classifyError(event.reason) },
    ];
    if (other !== undefined) notes.push(evidence("warning", `Possibly because of ${other.name}, ${text}`));
    else found.push(failure(stuck, [text], excuse, wait));
  }
  return { found, notes };
}

function corruptBackup(event: Extract<RunEvent, { kind: "backup-corrupt" }>): Evidence {
  const { atNs } = event;
  const outage = { what: "Snapshot", sinceNs: atNs, members: [event.member] };
  return failure([outage], [adminFailureText(event)], null, { startNs: atNs, endNs: atNs });
}

/** Whether another fault that was active at the time can be why the request failed. */
function mayExplain(other: FaultSpan, unserved: Unserved, events: readonly RunEvent[]): boolean {
  if (!STORE_SCANS.includes(unserved.method)) return pausesLastAttempt(other, unserved, events);
  if (unserved.isError !== true) return true;
  // An error needs more than a delay: a failpoint or a broken disk, on that member.
  return other.members.includes(unserved.member) && !delaysAtMost(other.name, events);
}

function delaysAtMost(fault: string, events: readonly RunEvent[]): boolean {
  return events.some((event) => {
    if (event.kind === "calls-started") return event.fault === fault;
    if (event.kind !== "fault-injected" || event.fault !== fault) return false;
    return event.onlyDelays === true || (event.consequence !== undefined && explainsNothing(event.consequence));
  });
}

/**
 * A goroutine that `pause-at-lock` has stopped may hold a lock that the request needs, and that writes do not. A
 * request that still hangs after the pause shows a deadlock.
 */
function pausesLastAttempt(
  { name, members, toNs }: FaultSpan,
  { member, atNs, waitedNs }: Unserved,
  events: readonly RunEvent[],
): boolean {
  const isPause = events.some((event) => event.kind === "fault-injected" && event.fault === name && event.pauses);
  return isPause && members.includes(member) && (toNs ?? Infinity) > atNs - waitedNs / ADMIN_ATTEMPTS;
}
