/** Assembles the HTML report of one run. */

import type { AppRecord } from "../../apps/model/checks.ts";
import type { StoredRun } from "../../model/stored-run.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { OptionalServer } from "../../stored/run-files.ts";
import { reportPage, type Section } from "../document/frame.ts";
import { type Html, html } from "../document/html.ts";
import { plotGroup } from "../plot/figure.ts";
import type { Lane } from "../plot/model.ts";
import { applicationOutput, applicationSituations } from "./applications.ts";
import { checksSection, hasNoCaveat } from "./checks-section.ts";
import { distributionPlots } from "./distribution-plots.ts";
import { faultEffects } from "./fault-effects.ts";
import { growthSection } from "./growth.ts";
import type { Incidents } from "./incidents/details.ts";
import { incidentSection } from "./incidents/section.ts";
import { INCIDENT_STYLE } from "./incidents/style.ts";
import { intervalsTable } from "./intervals.ts";
import type { LeaseEvidence } from "./lease-evidence.ts";
import { leaseSection } from "./lease-section.ts";
import { overview, readModes } from "./overview.ts";
import { memberPlots, requestPlots, watchPlots } from "./request-plots.ts";
import { roundTrips } from "./round-trips.ts";
import { RUN_STYLE } from "./run-style.ts";
import { account, environment, events, staleness, thresholds } from "./sections.ts";
import { type PhaseProfiles, profilesSection } from "./server/profiles.ts";
import { serverSection } from "./server/section.ts";
import { timeAxis } from "./time-axis.ts";
import { timelinePlot } from "./timeline.ts";

/** The most room for the names of lanes, in pixels. */
const GUTTER_MAX = 140;

/** The contents of a run folder that the report displays. */
interface RunFiles extends StoredRun, OptionalServer {
  readonly verdict: Verdict;
  /** The evidence on leases that expired early. Null unless the lease check failed. */
  readonly leases: LeaseEvidence | null;
  readonly incidents: Incidents;
  readonly appRecords?: readonly AppRecord[];
  readonly entryLanes?: readonly Lane[];
  /** Set while the run goes on. */
  readonly isRunning?: boolean;
  readonly profiles: readonly PhaseProfiles[];
}

/** The report as one self-contained page. It shows what happened and what decided the outcome, and folds the rest. */
export function page(run: RunFiles): string {
  const { plan, samples, scope, verdict, leases, incidents } = run;
  const axis = timeAxis(run);
  const timeline = timelinePlot(run);
  const requests = requestPlots(run);
  const watches = watchPlots(run.charted);
  // Without faults, the read modes are on the first screen.
  const modes = scope === null || scope.conditions.length === 0 ? null : readModes(samples, verdict, scope);
  const isSettled = hasNoCaveat(verdict);
  const checks = { id: "checks", title: "Checks", body: checksSection(verdict, incidents.all) };
  const shown: readonly Section[] = [
    { id: "timeline", title: "Timeline", body: plotGroup(axis, [timeline]) },
    incidentSection(run, incidents),
    { id: "leases", title: "Lost leases", body: leases === null ? null : leaseSection(leases, axis) },
    { id: "thresholds", title: "Thresholds", body: thresholds(samples, verdict) },
    ...(isSettled ? [] : [checks]),
    { id: "time", title: "Requests", body: plotGroup(axis, [...requests.main, watches.latency]) },
    { id: "growth", title: "Growth", body: growthSection(samples) },
    { id: "faults", title: "Faults", body: joined(faultEffects(run), roundTrips(run.events)) },
  ];
  const memberCharts = plotGroup(axis, [...memberPlots(run.charted), watches.rate]);
  const latencyCharts = joined(plotGroup(axis, requests.latency), distributionPlots(samples));
  const output = joined(applicationSituations(verdict), applicationOutput(run.appRecords ?? [], verdict));
  const folded = [
    fold("checks", "Checks", `${verdict.checks.length} passed`, isSettled ? checks.body : null),
    fold("applications", "Applications", "what was tested, and what they printed and did", output),
    fold("members", "By member", "throughput, errors, latency and watch events", memberCharts),
    fold("distribution", "Latency", "medians, heat map and distribution", latencyCharts),
    fold("capacity", "Closed loop", "the highest throughput", plotGroup(axis, requests.closed)),
    fold("staleness", "Read modes", "linearizable beside serializable reads", joined(modes, staleness(verdict))),
    fold("server", "Server", "each member's CPU, disk and memory", serverSection(run, run.server, axis)),
    fold("profiles", "CPU profiles", "the top functions of each phase", profilesSection(run.profiles)),
    fold("intervals", "Metrics", "by interval and request type", joined(intervalsTable(run), account(samples))),
    fold("events", "Events", "in order, with wall-clock times", events(run.events, axis)),
    fold("environment", "Environment", "build, host, plan, and how to repeat the run", environment(plan, samples)),
  ];
  // All time charts leave room for the longest name of a lane, so that their axes line up.
  const gutter = Math.min(GUTTER_MAX, 7 * Math.max(0, ...timeline.lanes.map(({ label }) => label.length)));
  return reportPage({
    title: `${run.isRunning ? "Running" : verdict.outcome.status}: ${samples.run}`,
    header: overview(run, scope, incidents.all),
    sections: [...shown, ...folded],
    style: `${RUN_STYLE}${incidents.all.length === 0 ? "" : INCIDENT_STYLE}:root { --lane-names: ${gutter}px; }`,
  });
}

function fold(id: string, title: string, about: string, body: Html | null): Section {
  return { id, title, about, body, folded: true };
}

function joined(...parts: readonly (Html | null)[]): Html | null {
  const present = parts.filter((part) => part !== null);
  return present.length === 0 ? null : html`${present}`;
}
