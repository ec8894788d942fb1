/** Reports the administrative requests that a member did not serve, although it served writes. */
import { ADMIN_ATTEMPTS, adminFailureText, STORE_SCANS } from "../../model/admin.ts";
import type { RunEvent } from "../../model/events.ts";
import { type FaultSpan, faultSpans } from "../../model/fault-spans.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Stalls } from "./stalls.ts";
import { evidence, failure } from "./texts.ts";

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
    if (event.kind !== "admin-unserved") continue;
    const wait = { startNs: event.atNs - event.waitedNs, endNs: event.atNs };
    const text = adminFailureText(event);
    const isScan = STORE_SCANS.includes(event.method);
    const others = faultSpans(events).filter(
      ({ name, fromNs, toNs }) => name !== event.fault && fromNs <= wait.endNs && wait.startNs <= (toNs ?? Infinity),
    );
    const other = others.find((span) => isScan || pausesLastAttempt(span, event, events));
    const excuse = isScan && stalls.explainsWait(wait) ? stalls.excuse : null;
    const stuck = [{ what: event.method, sinceNs: wait.startNs }];
    if (other !== undefined) notes.push(evidence("warning", `Possibly because of ${other.name}, ${text}`));
    else found.push({ ...failure(stuck, [text], excuse, wait), stuck: event.method });
  }
  return { found, notes };
}

/**
 * A goroutine that `pause-at-lock` has stopped may hold a lock that the request needs, and that writes do not. A
 * request that still hangs after the pause shows a deadlock.
 */
function pausesLastAttempt(
  { name, members, toNs }: FaultSpan,
  { member, atNs, waitedNs }: Extract<RunEvent, { kind: "admin-unserved" }>,
  events: readonly RunEvent[],
): boolean {
  const isPause = events.some((event) => event.kind === "fault-injected" && event.fault === name && event.pauses);
  return isPause && members.includes(member) && (toNs ?? Infinity) > atNs - waitedNs / ADMIN_ATTEMPTS;
}
