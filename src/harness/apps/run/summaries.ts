/** Gives the measurements of applications what they need to know of the run: its intervals, and what faults imply. */
import { disruptionsOf } from "../../checks/liveness/disruptions.ts";
import { RECOVERY_ELECTIONS } from "../../checks/liveness/liveness.ts";
import type { Span } from "../../metrics/intervals.ts";
import type { AppSummary } from "../../model/app-samples.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import { Availability } from "../../policy/availability.ts";
import type { RunSoFar } from "../metrics/intervals.ts";
import { type MeasuredApp, summarizeApp } from "../metrics/summary.ts";
import { instanceNames } from "../model/app.ts";
import type { AppRecord } from "../model/checks.ts";

interface RunOfApps {
  readonly plan: Pick<Plan, "phases" | "faults" | "isOfTest">;
  /** The members at the start. */
  readonly members: readonly string[];
  readonly electionTimeoutMs: number;
  /** Sorted by time. */
  readonly events: readonly RunEvent[];
  readonly durationNs: number;
}

export function runSoFar({ plan, members, electionTimeoutMs, events, durationNs }: RunOfApps): RunSoFar {
  const recoveryNs = RECOVERY_ELECTIONS * electionTimeoutMs * 1e6;
  const disrupted = disruptionsOf(events, members, plan.faults, recoveryNs).spans.spans;
  return { plan, events, durationNs, disrupted, recoveryNs };
}

/** `stalls` are those of the host. */
export function summarizeApps(
  measured: readonly MeasuredApp[],
  records: readonly AppRecord[],
  run: RunOfApps,
  stalls: readonly Span[],
): readonly AppSummary[] {
  const whole = runSoFar(run);
  const circumstances = {
    events: run.events,
    down: downTimes(run),
    stalls,
    electionNs: run.electionTimeoutMs * 1e6,
    recoveryNs: whole.recoveryNs,
    instances: new Set(measured.flatMap(({ app }) => instanceNames(app))),
    mildFaults: mildFaults(run),
  };
  return measured.map((one) => {
    const own = records.filter(({ app }) => app === one.app.name);
    return summarizeApp(one, own, whole, circumstances);
  });
}

/** As on a member's links, a delay isolates once a round trip takes an election timeout. So may one that was drawn. */
function mildFaults({ plan, events, electionTimeoutMs }: RunOfApps): ReadonlySet<string> {
  const delaying = new Set(events.flatMap((one) => (one.kind === "fault-injected" && one.onlyDelays ? one.fault : [])));
  const mild = plan.faults.filter(({ name, fault: { delayMs = 0, jitterMs = 0 } }) => {
    return delaying.has(name) && 2 * (Number(delayMs) + Number(jitterMs)) < electionTimeoutMs;
  });
  return new Set(mild.map(({ name }) => name));
}

/** When the faults left no quorum, no member that clients could reach, or no space. */
function downTimes({ members, events, durationNs }: RunOfApps): readonly Span[] {
  const availability = new Availability(members);
  const spans: Span[] = [];
  let sinceNs: number | null = null;
  for (const event of events) {
    availability.advance(event);
    const unreachable = [...availability.faults.values()].flatMap((consequence) => consequence?.clients ?? []);
    const isDown =
      availability.lacksQuorum ||
      members.every((member) => unreachable.includes(member)) ||
      availability.explained.errors.includes("no-space");
    if (!isDown && sinceNs !== null) spans.push({ startNs: sinceNs, endNs: event.atNs });
    sinceNs = isDown ? (sinceNs ?? event.atNs) : null;
  }
  return sinceNs === null ? spans : [...spans, { startNs: sinceNs, endNs: durationNs }];
}
