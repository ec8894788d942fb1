/** Finds out from a run's failed comparisons which members are the odd ones, and what had happened to them. */
import type { Divergence, MemberEvent } from "../model/divergence.ts";
import type { RunEvent } from "../model/events.ts";
import { faultSpans } from "../model/fault-spans.ts";
import { compactionOf } from "../model/hashes.ts";
import { isDivergence } from "../model/metadata.ts";
import type { CheckResult, Finding } from "../model/verdict.ts";
import { STALE_READ_CLASSES, WRONG_STATE_CLASSES } from "../policy/anomaly-classes.ts";
import { exemptMembers } from "../policy/exempt.ts";
import { sentenceOf } from "./findings.ts";
import { mismatchFinding } from "./metadata.ts";

const EVENTS_MAX = 8;

type Reading = readonly [member: string, state: string];

/** States that must be equal, and the finding that says that they are not. */
interface Comparison {
  readonly check: string;
  readonly finding: Finding;
  readonly atNs: number;
  readonly readings: readonly Reading[];
  /** The states that the acknowledged requests allow, if they are known. */
  readonly expected?: readonly string[] | undefined;
}

/** Null unless a check has reported that members differ in a way that lag cannot explain. */
export function divergenceOf(checks: readonly CheckResult[], recorded: readonly RunEvent[]): Divergence | null {
  const failed = checks.filter(({ verdict, subject }) => verdict === "invalid" && subject === undefined);
  if (failed.length === 0) return null;
  const events = recorded.toSorted((a, b) => a.atNs - b.atNs);
  const findingsOf = (name: string): readonly Finding[] => failed.find(({ check }) => check === name)?.findings ?? [];
  const ofKeys = [
    ...hashComparisons(findingsOf("hashes"), events),
    ...revisionComparisons(findingsOf("converged"), events),
  ].filter(({ readings }) => differ(readings));
  const symptoms = failed.flatMap(({ findings }) => findings).filter(isAboutKeys);
  // Members that differ only in their metadata do not explain wrong keys, which are the greater harm.
  if (ofKeys.length === 0 && symptoms.length > 0) return null;
  const chosen = mostTelling(ofKeys.length > 0 ? ofKeys : metadataComparisons(findingsOf("converged"), events));
  if (chosen === undefined) return null;
  const { check, finding, atNs, readings, odd } = chosen;
  const conflict = firstConflict(symptoms, odd, atNs);
  const members = readings.map(([member, state]) => {
    const own = memberEvents(events, member, conflict?.atNs ?? atNs);
    const faults = own.filter(({ kind }) => kind === "fault").length;
    return { member, state, isOdd: odd.includes(member), events: own.slice(-EVENTS_MAX), faults };
  });
  return {
    check,
    ...(finding.class !== undefined && { class: finding.class }),
    text: finding.text,
    comparedNs: atNs,
    members,
    ...(conflict && { conflict }),
  };
}

function isAboutKeys(finding: Finding): boolean {
  return [...WRONG_STATE_CLASSES, ...STALE_READ_CLASSES].some((name) => name === finding.class);
}

function differ(readings: readonly Reading[]): boolean {
  return new Set(readings.map(([, state]) => state)).size > 1;
}

/** Only the hashes of members with the same compact revision are comparable. */
function hashComparisons(findings: readonly Finding[], events: readonly RunEvent[]): readonly Comparison[] {
  return events.flatMap((event) => {
    if (event.kind !== "observed" || event.check !== "hashes") return [];
    const { check, atNs, members } = event;
    const finding = findings.find((one) => one.atNs === atNs);
    if (finding === undefined) return [];
    const all = Object.entries(members).flatMap(([member, hash]): Reading[] => (hash === null ? [] : [[member, hash]]));
    const comparable = Map.groupBy(all, ([, hash]) => compactionOf(hash));
    return [...comparable.values()].map((readings) => ({ check, finding, atNs, readings }));
  });
}

/**
 * A member that has served a linearizable read after the load has applied all of it, so its revision is final. Any
 * other may only lag, and so may each member of a shared store, whose revisions keep moving.
 */
function revisionComparisons(findings: readonly Finding[], events: readonly RunEvent[]): readonly Comparison[] {
  const finding = findings.find((one) => one.class === "diverged members");
  const final = events.find((event) => event.kind === "converged");
  if (finding === undefined || final?.unserved === undefined || final.needed !== undefined) return [];
  const { revisions, unserved, atNs } = final;
  const exempt = exemptMembers(events, Object.keys(revisions));
  const readings = Object.entries(revisions)
    .filter(([member, revision]) => revision >= 0 && unserved[member] !== "reads" && !exempt.includes(member))
    .map(([member, revision]): Reading => [member, `revision ${revision}`]);
  return [{ check: "converged", finding, atNs, readings }];
}

function metadataComparisons(findings: readonly Finding[], events: readonly RunEvent[]): readonly Comparison[] {
  return events
    .filter((event) => event.kind === "metadata-compared")
    .flatMap(({ mismatches, atNs, restart }) =>
      mismatches.filter(isDivergence).map((mismatch) => ({
        check: "converged",
        finding: mismatchFinding(mismatch, atNs, restart),
        atNs,
        readings: Object.entries(mismatch.values),
        expected: mismatch.expected?.values,
      })),
    )
    .filter(({ finding }) => findings.some((one) => one.class === finding.class));
}

/** The first comparison that has odd members, or else the one of the most members. */
function mostTelling(all: readonly Comparison[]): (Comparison & { readonly odd: readonly string[] }) | undefined {
  const undecided: Comparison[] = [];
  for (const comparison of all) {
    const odd = oddIn(comparison);
    if (odd.length === 0) undecided.push(comparison);
    // Members with equal revisions are no majority if their hashes have differed.
    else if (!undecided.some(({ readings }) => differ(readings.filter(([member]) => !odd.includes(member)))))
      return { ...comparison, odd };
  }
  const [widest] = undecided.sort((a, b) => b.readings.length - a.readings.length);
  return widest && { ...widest, odd: [] };
}

/** What was acknowledged outranks a majority, since most members may have lost the same change. */
function oddIn({ readings, expected = [] }: Comparison): readonly string[] {
  const right = readings.filter(([, state]) => expected.includes(state));
  const groups = [...Map.groupBy(readings, ([, state]) => state).values()];
  const norm = right.length > 0 && !differ(right) ? right : groups.find(({ length }) => 2 * length > readings.length);
  return norm === undefined ? [] : readings.filter((one) => !norm.includes(one)).map(([member]) => member);
}

/**
 * A member that has lost writes assigns their revisions again, and a check may then blame a request from long before
 * the loss. So a conflict dates from its last response, and counts only if an odd member, if any, takes part in it.
 */
function firstConflict(findings: readonly Finding[], odd: readonly string[], untilNs: number): Divergence["conflict"] {
  const conflicts = findings.flatMap(({ class: name, counterexample }) => {
    if (name === undefined || counterexample === undefined) return [];
    const { steps, conflict } = counterexample;
    const pair = [conflict.wrong, conflict.against ?? -1].flatMap((at) => steps[at] ?? []);
    const ofOdd = pair.filter(({ member }) => odd.includes(member));
    if (pair.length < 2 || (odd.length > 0 && ofOdd.length === 0)) return [];
    const responses = [...new Set([...ofOdd, ...pair])].map(sentenceOf);
    return { class: name, atNs: Math.max(...steps.map(({ endNs }) => endNs)), responses };
  });
  return conflicts.filter(({ atNs }) => atNs < untilNs).sort((a, b) => a.atNs - b.atNs)[0];
}

/** What had happened to `member` by `untilNs`, in order. `events` must be sorted by time. */
export function memberEvents(events: readonly RunEvent[], member: string, untilNs: number): readonly MemberEvent[] {
  const earlier = events.filter(({ atNs }) => atNs <= untilNs);
  const spans = faultSpans(earlier).filter(({ members }) => members.includes(member));
  const own: MemberEvent[] = [];
  let faults = 0;
  let starts = 0;
  for (const event of earlier) {
    const instant = { startNs: event.atNs, endNs: event.atNs };
    if (event.kind === "fault-injected" && event.members.includes(member)) {
      const endNs = spans[faults++]?.toNs ?? untilNs;
      own.push({ ...instant, endNs, kind: "fault", name: event.fault, detail: event.description });
    }
    if (event.kind === "snapshot-sent" && event.to === member)
      own.push({ ...instant, kind: "snapshot", name: `a snapshot from ${event.member}` });
    if (!("member" in event) || event.member !== member) continue;
    if (event.kind === "member-added") own.push({ ...instant, kind: "join", name: "joining the cluster" });
    if (event.kind === "member-started" && ++starts > 1) own.push({ ...instant, kind: "restart", name: "a restart" });
    if (event.kind === "member-exited" && event.crashed)
      own.push({ ...instant, kind: "crash", name: "a crash", ...(event.reason && { detail: event.reason }) });
  }
  return own;
}
