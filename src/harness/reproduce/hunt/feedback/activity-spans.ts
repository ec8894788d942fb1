/** Finds when and where each activity and state was under way in a run. */

import type { FaultKind } from "../../../faults/fault.ts";
import type { RunEvent } from "../../../model/events.ts";
import type { Plan, PlannedFault } from "../../../model/plan.ts";
import type { ActivitySign } from "../../../plan/ranges.ts";
import { settingsOf } from "../../../plan/workloads.ts";
import type { OwnActivity } from "../../../targets/target.ts";
import type { Coverage } from "../../trials/coverage.ts";
import { type ActivitySource, supportedFeatures } from "../generate/directed/activities.ts";
import type { SearchSpace } from "../generate/search-space.ts";
import type { LoggedSpan } from "./logged-activities.ts";

/** A start or a snapshot is taken to end when its member has caught up, or else after this long. */
const CATCH_UP_NS = 3e9;
/** A new leader is seen up to this long after its election began, and needs as long again to start serving. */
const LEADER_CHANGE_NS = 0.3e9;

export interface RunRecords {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly coverage: readonly Coverage[];
  readonly logged: readonly LoggedSpan[];
}

export interface MemberSpan {
  readonly members: readonly string[];
  readonly startNs: number;
  readonly endNs: number;
}

export interface ActivitySpan extends MemberSpan {
  readonly source: ActivitySource;
}

/** One injection of a fault that was verified, from when it first acted. */
interface Injection extends MemberSpan {
  readonly planned: PlannedFault;
}

/** An activity that several kinds declare has a span only once, if events show it that none of them owns. */
export function activitySpans(run: RunRecords, space: SearchSpace): readonly ActivitySpan[] {
  const spans = supportedFeatures(space).sources.flatMap((source) =>
    spansOf(source, run).map(({ members, startNs, endNs }) => ({ members, startNs, endNs, source })),
  );
  const keyOf = ({ source, members, startNs }: ActivitySpan): string => `${source.name} ${members.join()} ${startNs}`;
  return [...new Map(spans.map((span) => [keyOf(span), span])).values()];
}

/** The injections of this kind that took effect. */
export function injectionsOf({ name: kind }: FaultKind, { plan, events }: RunRecords): readonly Injection[] {
  return events.flatMap((event, i) => {
    if (event.kind !== "fault-injected") return [];
    const { fault: name, members } = event;
    const planned = plan.faults.find((one) => one.name === name);
    if (planned?.fault.kind !== kind) return [];
    const own = events.slice(i).filter((one) => "fault" in one && one.fault === name);
    const end = own.find((one) => one.kind === "fault-healed" || one.kind === "fault-unproven");
    if (end?.kind === "fault-unproven") return [];
    // A run that ends at a crash leaves its faults unhealed.
    const endNs = end?.atNs ?? Infinity;
    // A fault at a site waits for a visit, and a membership change for its turn.
    const acted = own.find((one) => (one.kind === "lock-sites" || one.kind === "fault-stepped") && one.atNs < endNs);
    return { planned, members, startNs: (acted ?? event).atNs, endNs };
  });
}

export function isVerified(area: Coverage["area"], name: string, { coverage }: RunRecords): boolean {
  return coverage.some((row) => row.area === area && row.name === name && row.verified > 0);
}

function spansOf({ activity, fault, workload, automatic }: ActivitySource, run: RunRecords): readonly MemberSpan[] {
  const { shownBy, setsInAfter } = activity;
  if (automatic?.logged !== undefined)
    return run.logged.flatMap((span) => (span.pattern === automatic.logged ? { ...span, members: [span.member] } : []));
  if (automatic !== undefined && !isEnabled(automatic, run.plan)) return [];
  if (shownBy !== undefined && shownBy !== "calls") return shownSpans(shownBy, run.events);
  if (fault !== undefined) {
    const injections = injectionsOf(fault, run).filter(({ planned }) => activity.isIn?.(planned.fault) ?? true);
    if (setsInAfter !== undefined) return injections.flatMap((one) => afterMetric(setsInAfter, one, run.events));
    return shownBy === undefined ? injections : injections.flatMap((injection) => callsOf(injection, run.events));
  }
  if (workload === undefined) return loadSpans(run.events);
  const isServed = isVerified("workload", workload.name, run);
  return isServed && (activity.isIn?.(settingsOf(run.plan, workload)) ?? true) ? loadSpans(run.events) : [];
}

function isEnabled({ flags = {}, env = {} }: OwnActivity, plan: Plan): boolean {
  const hasFlags = Object.entries(flags).every(([name, value]) => plan.flags?.[name] === value);
  return hasFlags && Object.entries(env).every(([name, value]) => plan.env?.[name] === value);
}

/** The time from the first phase to the last, on all members. Empty if no phase began. */
export function loadSpans(events: readonly RunEvent[]): readonly MemberSpan[] {
  const startNs = events.find(({ kind }) => kind === "phase-started")?.atNs;
  const endNs = events.findLast(({ kind }) => kind === "phase-ended")?.atNs ?? Infinity;
  const members = new Set(events.flatMap((event) => (event.kind === "member-started" ? event.member : [])));
  return startNs === undefined ? [] : [{ members: [...members], startNs, endNs }];
}

/** What is left of an injection after the time that this metric of it reports. Empty if it has no such metric. */
function afterMetric(metric: string, injection: Injection, events: readonly RunEvent[]): readonly MemberSpan[] {
  const { planned, members, startNs, endNs } = injection;
  const figures = events.flatMap((event) =>
    event.kind === "fault-measured" && event.fault === planned.name && event.atNs >= startNs ? event.figures : [],
  );
  const tookNs = figures.find(({ name }) => name === metric)?.value;
  return tookNs === undefined ? [] : [{ members, startNs: startNs + tookNs, endNs }];
}

function callsOf({ planned: { name }, members, endNs }: Injection, events: readonly RunEvent[]): readonly MemberSpan[] {
  const timesOf = (kind: "calls-started" | "calls-ended"): readonly number[] =>
    events.flatMap((event) => (event.kind === kind && event.fault === name ? event.atNs : []));
  const ends = timesOf("calls-ended");
  return timesOf("calls-started").map((startNs, i) => ({ members, startNs, endNs: ends[i] ?? endNs }));
}

function shownSpans(sign: Exclude<ActivitySign, "calls">, events: readonly RunEvent[]): readonly MemberSpan[] {
  const loadStartNs = loadSpans(events)[0]?.startNs ?? Infinity;
  return events.flatMap((event, i): MemberSpan | readonly [] => {
    const { atNs } = event;
    const nextNs = (isEnd: (later: RunEvent) => boolean): number => events.slice(i + 1).find(isEnd)?.atNs ?? Infinity;
    const untilCaughtUp = (member: string, behind: string): MemberSpan => {
      const caughtUpNs = nextNs((later) => later.kind === "caught-up" && later.members.includes(behind));
      return { members: [member], startNs: atNs, endNs: Math.min(caughtUpNs, atNs + CATCH_UP_NS) };
    };
    if (sign === "start" && event.kind === "member-started" && atNs > loadStartNs)
      return untilCaughtUp(event.member, event.member);
    if (sign === "snapshot-sent" && event.kind === "snapshot-sent") return untilCaughtUp(event.member, event.to ?? "");
    if (sign === "snapshot-received" && event.kind === "snapshot-sent" && event.to !== undefined)
      return untilCaughtUp(event.to, event.to);
    if (sign === "learner" && event.kind === "member-added" && event.isLearner) {
      const isEnd = ({ kind }: RunEvent): boolean => kind === "member-promoted" || kind === "member-removed";
      return { members: [event.member], startNs: atNs, endNs: nextNs(isEnd) };
    }
    if (sign !== "leader-change" || event.kind !== "leader") return [];
    const former = events.slice(0, i).findLast((earlier) => earlier.kind === "leader");
    if (former === undefined) return [];
    return { members: [former.member, event.member], startNs: atNs - LEADER_CHANGE_NS, endNs: atNs + LEADER_CHANGE_NS };
  });
}
