/** Reports the administrative requests that a member did not serve, although it served writes, and corrupt backups. */
import { SpanIndex } from "../../metrics/span-index.ts";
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
  const faults = new SpanIndex(
    faultSpans(events).map((span) => ({ ...span, startNs: span.fromNs, endNs: span.toNs ?? Infinity })),
  );
  const traits = faultTraitsOf(events);
  for (const event of events) {
    if (event.kind === "backup-corrupt") found.push(corruptBackup(event));
    if (event.kind !== "admin-unserved") continue;
    const wait = { startNs: event.atNs - event.waitedNs, endNs: event.atNs };
    const text = adminFailureText(event);
    const isScan = STORE_SCANS.includes(event.method);
    const others = [...faults.near([{ startNs: wait.startNs - 1, endNs: wait.endNs + 1 }])].filter(
      ({ name, fromNs, toNs }) => name !== event.fault && fromNs <= wait.endNs && wait.startNs <= (toNs ?? Infinity),
    );
    const other = others.find((span) => mayExplain(span, event, traits));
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
function mayExplain(other: FaultSpan, unserved: Unserved, { pausing, delaying }: FaultTraits): boolean {
  if (!STORE_SCANS.includes(unserved.method)) return pausing.has(other.name) && pausesLastAttempt(other, unserved);
  if (unserved.isError !== true) return true;
  // An error needs more than a delay: a failpoint or a broken disk, on that member.
  return other.members.includes(unserved.member) && !delaying.has(other.name);
}

/** The names of the faults that pause a member, and of those that at most delay requests. */
type FaultTraits = Readonly<Record<"pausing" | "delaying", ReadonlySet<string>>>;

function faultTraitsOf(events: readonly RunEvent[]): FaultTraits {
  const [pausing, delaying] = [new Set<string>(), new Set<string>()];
  for (const event of events) {
    if (event.kind === "calls-started") delaying.add(event.fault);
    if (event.kind !== "fault-injected") continue;
    const { fault, pauses, onlyDelays, consequence } = event;
    if (pauses) pausing.add(fault);
    if (onlyDelays === true || (consequence !== undefined && explainsNothing(consequence))) delaying.add(fault);
  }
  return { pausing, delaying };
}

/**
 * A goroutine that `pause-at-lock` has stopped may hold a lock that the request needs, and that writes do not. A
 * request that still hangs after the pause shows a deadlock.
 */
function pausesLastAttempt({ members, toNs }: FaultSpan, { member, atNs, waitedNs }: Unserved): boolean {
  return members.includes(member) && (toNs ?? Infinity) > atNs - waitedNs / ADMIN_ATTEMPTS;
}
