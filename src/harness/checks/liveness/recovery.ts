/** Checks the end of a run: every member must serve again, and pass the recovery probe. */
import { mostFrequent } from "../../../base/most-frequent.ts";
import type { Span } from "../../metrics/intervals.ts";
import type { RecoveryFailure } from "../../model/account.ts";
import { classifyError, isLeaseNotFound, isRefusal, isRefusalMessage } from "../../model/etcd-errors.ts";
import { type RunEvent, wasCutShort } from "../../model/events.ts";
import { ALL_WRITES, stuckOfShape } from "../../model/failure.ts";
import { faultSpans } from "../../model/fault-spans.ts";
import { finalMembers } from "../../model/membership.ts";
import type { Evidence, Outage } from "../../model/outcome.ts";
import { type ExceededLimit, limitBehind, PROBE_SOURCE } from "../../model/request-limits.ts";
import { exemptMembers } from "../../policy/exempt.ts";
import type { Disruptions } from "./disruptions.ts";
import type { LivenessHistory } from "./overdue.ts";
import type { Stalls } from "./stalls.ts";
import { type Excuse, failure, limitExcuse, oneLine, seconds } from "./texts.ts";

/** Returns a failure or inconclusive evidence if `step`, the event that ends one of the two, shows a problem. */
export function checkRecovery(
  step: "converged" | "recovery-probed",
  run: LivenessHistory,
  disruptions: Disruptions,
  stalls: Stalls,
  limits?: readonly ExceededLimit[],
): Evidence[] {
  const excuse = (isStalled: boolean, isProgressing = false): Excuse | null => {
    const unhealed = unhealedExcuse(disruptions);
    if (unhealed !== null) return unhealed;
    if (isProgressing) return { waiver: "unsettled-cluster", fact: "The members were still catching up" };
    return isStalled ? stalls.excuse : null;
  };
  const hadFaults = run.events.some(({ kind }) => kind === "fault-injected");
  return run.events.flatMap((event) => {
    if (event.kind !== step) return [];
    if (event.kind === "converged") {
      const { atNs, waitedNs = 0, progressing } = event;
      const unserved = unservedAfterLoad(run, event, disruptions);
      if (unserved === null) return [];
      const wait = { startNs: atNs - waitedNs, endNs: atNs };
      const errorClass = event.frequentReason === undefined ? undefined : classifyError(event.frequentReason);
      const stuck = unserved.stuck.map((one) => ({ ...one, sinceNs: wait.startNs, errorClass }));
      const wasRefused = event.wasRefused ?? isRefusalMessage(event.frequentReason ?? "");
      const isStalled = !wasRefused && stalls.explainsWait(wait);
      const excused = excuse(isStalled, progressing);
      const cause = whyNotRestored(run);
      if (cause === null) return [failure(stuck, [unserved.text], excused, wait)];
      return [failure(stuck, [oneLine(cause), unserved.text], excused, wait, "The cluster was not restored")];
    }
    const { startNs, atNs: endNs } = event;
    const all = event.failures.filter(({ member }) => !disruptions.lostNs.has(member));
    const limitOf = ({ reason, frequentReason = reason }: RecoveryFailure) =>
      limitBehind(frequentReason, PROBE_SOURCE, limits);
    const others = all.filter((failed) => limitOf(failed) === undefined);
    const [limit] = others.length === 0 ? all.map(limitOf) : [];
    const failures = limit === undefined ? others : all;
    const outages = [...Map.groupBy(failures, ({ shape }) => shape)].map(([shape, own]) => {
      const members = [...new Set(own.map(({ member }) => member))].sort();
      const { label, reason } = mainError(own);
      const keys = own[0]?.key === undefined ? "" : ` of the load's keys, such as ${oneLine(own[0].key)},`;
      const what = `${shape}${keys} ${hadFaults ? "did not recover" : "failed"} on ${members.join(", ")}`;
      const text = `${what} in ${seconds(endNs - startNs)} of probing after the load; ${label}: ${oneLine(reason)}`;
      return { what: stuckOfShape(shape), sinceNs: startNs, members, errorClass: classifyError(reason), text };
    });
    const symptoms = outages.map(({ text }) => text);
    const isStalled = failures.every((failed) => isStalledProbe(failed, event, stalls));
    const excused = limit === undefined ? excuse(isStalled) : limitExcuse(limit);
    return symptoms.length === 0 ? [] : [failure(outages, symptoms, excused, { startNs, endNs })];
  });
}

/** Excuses any probe after the load; null if every fault was healed. */
export function unhealedExcuse({ unhealed }: Pick<Disruptions, "unhealed">): Excuse | null {
  if (unhealed.length === 0) return null;
  return { waiver: "unsettled-cluster", fact: `Fault ${unhealed.join(", ")} was not healed` };
}

/** The error of a restore that has left every member down, such as that of `snapshot restore`. Null if none has. */
function whyNotRestored({ header, events }: LivenessHistory): string | null {
  const has = (wanted: RunEvent["kind"]): boolean => events.some(({ kind }) => kind === wanted);
  if (!has("cluster-lost") || has("cluster-restored")) return null;
  // Faults on applications may fail at the same time. Only the restore affects the members.
  const restore = faultSpans(events).find((fault) => fault.members.some((name) => header.members.includes(name)));
  const failures = events.flatMap((event) => (event.kind === "fault-unproven" ? event : []));
  return failures.find(({ fault }) => fault === restore?.name)?.reason ?? null;
}

function mainError(failures: readonly RecoveryFailure[]): { readonly label: string; readonly reason: string } {
  const frequent = mostFrequent(failures.flatMap(({ frequentReason }) => frequentReason ?? []));
  return frequent === undefined
    ? { label: "last error", reason: failures[0]?.reason ?? "" }
    : { label: "most frequent error", reason: frequent };
}

type Probed = Extract<RunEvent, { kind: "recovery-probed" }>;

/** Whether the host can be why this shape failed the probe. */
function isStalledProbe(unserved: RecoveryFailure, probe: Probed, stalls: Stalls): boolean {
  const { member, reason, frequentReason = reason, successes } = unserved;
  // The last attempt may have timed out in a stall, although the member refused most of the others.
  const refusals = [reason, frequentReason].filter(isRefusal);
  const wait: Span = { startNs: probe.startNs, endNs: probe.atNs };
  // The probe's own leases expire during a long halt.
  if (stalls.interrupts(wait)) return refusals.every(isLeaseNotFound);
  const hasPassed = (shape: string): boolean =>
    !probe.failures.some((failed) => failed.shape === shape && failed.member === member);
  // Shapes are probed in turn, so those that passed may have done so before a stall that began during the probe.
  const hangsAlone =
    successes === 0 &&
    stalls.touches(wait.startNs, wait.startNs) &&
    probe.shapes.some((shape) => stalls.isRefutedBy(shape, wait) && hasPassed(shape));
  return refusals.length === 0 && !hangsAlone && stalls.explainsWait(wait);
}

type Converged = Extract<RunEvent, { kind: "converged" }>;

/** Names the members that served no read or no write after the load; null if there are none. */
function unservedAfterLoad(
  { header, events }: LivenessHistory,
  final: Converged,
  { lostNs }: Disruptions,
): { readonly text: string; readonly stuck: readonly Pick<Outage, "what" | "members">[] } | null {
  const members = finalMembers(header.members, events);
  const exempt = exemptMembers(events, members);
  const expected = members.filter((member) => !exempt.includes(member) && !lostNs.has(member));
  const unserved = Object.entries(final.unserved ?? unservedOfRelease(final, events)).filter(([member]) =>
    expected.includes(member),
  );
  if (unserved.length === 0) return null;
  const lacks = (["reads", "writes"] as const)
    .map((what) => ({ what, members: unserved.flatMap(([member, lack]) => (lack === what ? [member] : [])) }))
    .filter(({ members }) => members.length > 0);
  const text = lacks.map(({ what, members }) => `${members.join(", ")} served no ${what}`).join(", and ");
  const { waitedNs = 0, frequentReason } = final;
  const error = frequentReason === undefined ? "" : `; most frequent error: ${oneLine(frequentReason)}`;
  const isEveryWrite = lacks.some(({ what, members }) => what === "writes" && members.length === expected.length);
  return {
    text: `${text} ${waitedNs > 0 ? `within ${seconds(waitedNs)} ` : ""}after the load${error}`,
    stuck: isEveryWrite ? [{ what: ALL_WRITES, members: expected }] : lacks,
  };
}

/**
 * Finds the members that did not serve, in runs of releases up to 2d1094b. Those recorded only a missing revision,
 * which a crash or a signal also explains.
 */
function unservedOfRelease({ revisions }: Converged, events: readonly RunEvent[]): Readonly<Record<string, "reads">> {
  if (events.some(({ kind }) => kind === "member-exited") || wasCutShort(events)) return {};
  return Object.fromEntries(
    Object.keys(revisions).flatMap((name) => (revisions[name] === -1 ? [[name, "reads"]] : [])),
  );
}
