/** The part of `app-view` that checks for how long views differed from the store during the run. */

import { findingOf, plainStep } from "../../checks/findings.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { formatRoughDuration, formatTimestamp } from "../../model/format.ts";
import { MEMBERS_MAX, memberNames } from "../../model/plan.ts";
import type { Finding } from "../../model/verdict.ts";
import { faultEffects } from "../metrics/holds.ts";
import { type AppRecordOf, recordsOfKind, type ViewLag } from "../model/checks.ts";
import { type AppHistory, type AppReport, exceeds } from "./kind.ts";

/** Without a limit, a longer lag is a warning. gRPC clients wait about a second before they reconnect. */
const WARNING_MS = 2000;

interface LagReport extends Required<Pick<AppReport, "findings" | "warnings" | "doubts" | "stalled">> {
  /** Empty, or continues the summary of the check. */
  readonly summary: string;
}

export function lagReport(history: AppHistory): LagReport {
  const { app, records, hostStalls } = history;
  const maxLagMs = app.view?.maxLagMs;
  const limitNs = (maxLagMs ?? WARNING_MS) * 1e6;
  const findings: Finding[] = [];
  const warnings: string[] = [];
  const doubts: string[] = [];
  const stalled: Span[] = [];
  let longestNs = 0;
  for (const measured of recordsOfKind(records, "lag-measured")) {
    const { instance, isComplete } = measured;
    const lags = lagsOutsideFaults(history, measured).sort((a, b) => lengthNs(b) - lengthNs(a));
    const late = lags.find((lag) => exceeds(lag, limitNs, hostStalls) === "yes");
    if (lags[0] !== undefined) longestNs = Math.max(longestNs, lengthNs(lags[0]));
    const partial = `${instance} had its lag measured for only part of the run`;
    if (maxLagMs === undefined) {
      if (late !== undefined) warnings.push(`${lagText(instance, late)}. Set \`view.maxLag\` to limit that.`);
      if (!isComplete) warnings.push(`${partial}.`);
    } else {
      if (late !== undefined) findings.push(laggingView(instance, late, limitNs));
      if (!isComplete) doubts.push(partial);
      stalled.push(...lags.filter((lag) => exceeds(lag, limitNs, hostStalls) === "stalled"));
    }
  }
  return { summary: summaryOf(longestNs, records), findings, warnings, doubts, stalled };
}

/** The check limits only the lag outside faults, which alone would pass for the longest of the run. */
export function summaryOf(outsideNs: number, records: AppHistory["records"]): string {
  const longestNs = recordsOfKind(records, "lag-measured")
    .flatMap(({ lags }) => lags)
    .reduce((longest, lag) => Math.max(longest, lengthNs(lag)), 0);
  if (longestNs === 0) return "";
  const longest = `, longest lag ${formatRoughDuration(longestNs)}`;
  if (longestNs === outsideNs) return longest;
  const outside = outsideNs === 0 ? "none" : formatRoughDuration(outsideNs);
  return `${longest} (${outside} outside faults and their recovery)`;
}

/** The parts of an instance's lags in which no fault affected it or its members. */
function lagsOutsideFaults(
  { instances, records, events }: AppHistory,
  { instance, lags }: AppRecordOf<"lag-measured">,
): ViewLag[] {
  const others = [...instances].filter((name) => name !== instance);
  const faults = faultEffects(events).filter(
    ({ members }) => members.length === 0 || members.some((member) => !others.includes(member)),
  );
  const dialled = recordsOfKind(records, "connected").flatMap((record) =>
    record.instance === instance ? record.member : [],
  );
  const unused: readonly string[] =
    dialled.length === 0 ? [] : memberNames(MEMBERS_MAX).filter((member) => !dialled.includes(member));
  // A fault on the leader or on several members may keep a commit from any member.
  const isElsewhere = ({ members, ...span }: (typeof faults)[number]): boolean =>
    members.length === 1 && members.every((member) => unused.includes(member) && isFollower(member, span, events));
  const excused = {
    behind: new SpanSet(faults.filter((fault) => !isElsewhere(fault))),
    // Under a fault on any member, it may be faultline's own watch that has not seen the value.
    diverged: new SpanSet(faults),
  };
  return lags.flatMap((lag) => excused[lag.state].gapsIn(lag).map((gap) => ({ ...lag, ...gap })));
}

/** Whether other members were seen to lead throughout the span. */
function isFollower(member: string, { startNs, endNs }: Span, events: readonly RunEvent[]): boolean {
  const leaders = events.flatMap((event) => (event.kind === "leader" && event.atNs <= endNs ? event : []));
  const first = leaders.findLastIndex(({ atNs }) => atNs <= startNs);
  return first >= 0 && leaders.slice(first).every((leader) => leader.member !== member);
}

function laggingView(instance: string, lag: ViewLag, limitNs: number): Finding {
  const text = `${lagText(instance, lag)} (limit ${formatRoughDuration(limitNs)})`;
  const step = plainStep(instance, lag, "view", `${JSON.stringify(lag.key)} ${lag.state}`);
  return findingOf({ class: "lagging view", text, atNs: lag.startNs + limitNs }, step);
}

function lagText(instance: string, lag: ViewLag): string {
  const verb = lag.state === "behind" ? "was behind" : "diverged from";
  const when = `for ${formatRoughDuration(lengthNs(lag))} from ${formatTimestamp(lag.startNs)}`;
  return `${instance} ${verb} the store on ${JSON.stringify(lag.key)} ${when}, while no fault affected it`;
}

function lengthNs({ startNs, endNs }: Span): number {
  return endNs - startNs;
}
