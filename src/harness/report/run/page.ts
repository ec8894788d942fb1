/** Assembles the HTML report of one run. */

import type { AppRecord } from "../../apps/model/checks.ts";
import type { Samples } from "../../model/samples.ts";
import type { StoredRun } from "../../model/stored-run.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { OptionalServer } from "../../stored/run-files.ts";
import { reportPage, type Section } from "../document/frame.ts";
import { type Html, html } from "../document/html.ts";
import { keysOf } from "../plot/draw.ts";
import { plotGroup } from "../plot/figure.ts";
import type { Axis, Lane, Plot } from "../plot/model.ts";
import { appMetrics, appPlots } from "./app-calls.ts";
import { applicationOutput, applicationSituations } from "./applications.ts";
import { checksSection, hasNoCaveat } from "./checks-section.ts";
import { isOwnRun, type PageCommands } from "./commands.ts";
import { distributionPlots } from "./distribution-plots.ts";
import { faultEffects } from "./fault-effects.ts";
import { type Answer, firstScreen } from "./first-screen.ts";
import { growthSection } from "./growth.ts";
import type { Incidents } from "./incidents/details.ts";
import { incidentParts, livenessLogs, shrinkCommand } from "./incidents/section.ts";
import { INCIDENT_STYLE } from "./incidents/style.ts";
import { intervalsTable } from "./intervals.ts";
import { decisiveOnSides, limitsGrowth, missedPlot, summaryPlots } from "./lead-plots.ts";
import type { LeaseEvidence } from "./lease-evidence.ts";
import { leaseSection } from "./lease-section.ts";
import { limitDrawer } from "./limit-lines.ts";
import { conditionsTable, episodesTable, overview, readModes, tileRow } from "./overview.ts";
import { faultPanels, leadPanels, onlyFaultText, PANEL_STYLE } from "./panels/panels.ts";
import { periodsOf } from "./periods.ts";
import { type Repeat, repeatSection } from "./repeat.ts";
import { errorRatePlots, memberPlots, requestPlots, watchPlots } from "./request-plots.ts";
import { roundTrips } from "./round-trips.ts";
import { RUN_STYLE } from "./run-style.ts";
import { account, environment, events, staleness, thresholds } from "./sections.ts";
import { serverPlots } from "./server/plots.ts";
import { type PhaseProfiles, profilesSection } from "./server/profiles.ts";
import { serverSection } from "./server/section.ts";
import { testSection } from "./tests.ts";
import { timeAxis } from "./time-axis.ts";
import { timelinePlot } from "./timeline.ts";

/** The most room for the names of lanes, in pixels. */
const GUTTER_MAX = 140;

/** The contents of a run folder that the report displays. */
interface RunFiles extends StoredRun, OptionalServer, PageCommands {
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
export function page(run: RunFiles, repeat?: Repeat): string {
  const { plan, samples, scope, verdict, leases, incidents } = run;
  const axis = timeAxis(run);
  const timeline = timelinePlot(run);
  const requests = requestPlots(run);
  const watches = watchPlots(run.charted);
  const serverCharts = run.server === null ? [] : serverPlots(run.server);
  const plots = [...requests.main, ...requests.latency, ...Object.values(watches), ...serverCharts];
  const withLimits = limitDrawer(run);
  const others = [...requests.closed, ...errorRatePlots(run.charted), ...appPlots(samples)];
  const missed = missedPlot(verdict, [...plots, ...others].map(withLimits));
  const { status } = verdict.outcome;
  const isGoingWell = status === "PASS" || (run.isRunning === true && status !== "FAIL");
  const tiles = tileRow(samples, verdict, scope);
  const metrics = overview(samples, verdict, scope);
  const timelineChart = plotGroup(axis, [timeline]);
  const { lead, section: violations } = incidentParts(run, incidents);
  // A folded section may have the chart too, so this copy needs an id of its own.
  const chart = missed === undefined ? timelineChart : plotGroup(axis, [{ ...missed, id: "missed" }]);
  const sides = lead === null ? sidesOf(run, axis, isGoingWell) : null;
  const answer =
    lead ??
    (isGoingWell
      ? { figure: sides ?? summaryOf(run, axis, plots.map(withLimits)) ?? chart }
      : answerOf(run, sides ?? chart));
  // The legend of those charts already describes the fault.
  const fault = sides === null ? onlyFaultText(run.events) : null;
  const { header, rest, caveats } = firstScreen(run, { ...answer, tiles, fault });
  const unlessFirst = (figure: Html | null): Html | null => (figure === answer.figure ? null : figure);
  // Without periods, the overview has this table.
  const modes = scope === null || periodsOf(samples, verdict).length === 0 ? null : readModes(samples, verdict, scope);
  // Releases up to 0.4.0 did not record the lag over time.
  const [watchChart, ...foldedWatchCharts] =
    keysOf(watches.lag).length > 0 ? [watches.lag, watches.latency] : [watches.latency];
  const shownFirst = chart === answer.figure ? missed?.id : undefined;
  const requestCharts = [...requests.main, watchChart].filter(({ id }) => id !== shownFirst);
  const isSettled = hasNoCaveat(verdict);
  const checks = { id: "checks", title: "Checks", body: checksSection(verdict, incidents.all) };
  const shown: readonly Section[] = [
    { id: "timeline", title: "Timeline", body: unlessFirst(timelineChart) },
    violations,
    { id: "test", title: "Test", body: testSection(run.events) },
    { id: "details", title: "Details", body: joined(rest, livenessLogs(run, incidents)) },
    { id: "leases", title: "Lost leases", body: leases === null ? null : leaseSection(leases, axis) },
    { id: "thresholds", title: "Thresholds", body: thresholds(samples, verdict) },
    ...(isSettled ? [] : [checks]),
    { id: "sides", title: "During the faults", body: faultPanels(run, axis) },
    { id: "calls", title: "Calls and views", body: callsOf(samples, axis, withLimits, shownFirst) },
    { id: "performance", title: "Performance", body: joined(metrics) },
    { id: "caveats", title: "Caveats", body: caveats },
    { id: "time", title: "Requests", body: plotGroup(axis, requestCharts.map(withLimits)) },
    { id: "growth", title: "Growth", body: growthSection(samples) },
    { id: "faults", title: "Faults", body: joined(faultEffects(run), roundTrips(run.events)) },
  ];
  const memberCharts = plotGroup(axis, [...memberPlots(run.charted), watches.rate]);
  const latencyCharts = joined(
    plotGroup(axis, [...requests.latency, ...foldedWatchCharts].map(withLimits)),
    distributionPlots(samples),
  );
  const output = joined(applicationSituations(verdict), applicationOutput(run.appRecords ?? [], verdict));
  const intervals = joined(
    scope && conditionsTable(scope),
    episodesTable(samples),
    intervalsTable(run, verdict),
    account(samples),
  );
  const folded = [
    fold("checks", "Checks", `${verdict.checks.length} passed`, isSettled ? checks.body : null),
    fold("applications", "Applications", "what was tested, and what they printed and did", output),
    fold("members", "By member", "throughput, errors, latency and watch events", memberCharts),
    fold("distribution", "Latency", "medians, heat map and distribution", latencyCharts),
    fold("capacity", "Closed loop", "the highest throughput", plotGroup(axis, requests.closed.map(withLimits))),
    fold("staleness", "Read modes", "linearizable beside serializable reads", joined(modes, staleness(verdict))),
    fold("server", "Server", "each member's CPU, disk and memory", serverSection(run, run.server, axis)),
    fold("profiles", "CPU profiles", "the top functions of each phase", profilesSection(run.profiles)),
    fold("intervals", "Metrics", "by interval and request type", intervals),
    fold("events", "Events", "in order, with wall-clock times", events(run.events, axis)),
    fold("environment", "Environment", "build, host, command and settings", environment(plan, samples, isOwnRun(run))),
  ];
  return reportPage({
    title: `${run.isRunning ? "Running" : verdict.outcome.status}: ${samples.run}`,
    header,
    sections: [repeatSection(repeat), ...shown, ...folded],
    style: styleOf(incidents, timeline.lanes),
  });
}

/** The applications' tables and charts, without the chart `shownFirst`, which the first screen has. */
function callsOf(samples: Samples, axis: Axis, withLimits: (plot: Plot) => Plot, shownFirst?: string): Html | null {
  const plots = appPlots(samples).filter(({ id }) => id !== shownFirst);
  return joined(appMetrics(samples), plotGroup(axis, plots.map(withLimits)));
}

function styleOf({ all, liveness }: Incidents, lanes: readonly Lane[]): string {
  // All time charts leave room for the longest name of a lane, so that their axes line up.
  const gutter = Math.min(GUTTER_MAX, 7 * Math.max(0, ...lanes.map(({ label }) => label.length)));
  const incidents = all.length === 0 && liveness === undefined ? "" : INCIDENT_STYLE;
  return `${RUN_STYLE}${PANEL_STYLE}${incidents}:root { --lane-names: ${gutter}px; }`;
}

/** The charts of what the members served during the faults, if the page opens on them. */
function sidesOf(run: RunFiles, axis: Axis, isGoingWell: boolean): Html | null {
  if (isGoingWell) return run.scope === null || limitsGrowth(run.verdict) ? null : leadPanels(run, axis);
  const featured = decisiveOnSides(run.verdict, run.samples);
  return featured === null ? null : leadPanels(run, axis, featured);
}

/** The picture of any other pass; null if no request was measured. */
function summaryOf(run: RunFiles, axis: Axis, plots: readonly Plot[]): Html | null {
  if (run.scope === null) return null;
  const from = run.charted.buckets[0]?.startNs ?? axis.from;
  return plotGroup({ ...axis, id: "summary", from }, summaryPlots(run.verdict, plots), { compact: true });
}

/** What a run shows first if it did not pass, but has no violation or crash. */
function answerOf(run: RunFiles, chart: Html | null): Answer {
  const kind = run.verdict.outcome.reasons[0]?.kind;
  if (kind !== "liveness" && kind !== "threshold") return { figure: chart };
  return { figure: chart, replacesProof: kind === "liveness", shrink: shrinkCommand(run, run.incidents.folder) };
}

function fold(id: string, title: string, about: string, body: Html | null): Section {
  return { id, title, about, body, folded: true };
}

function joined(...parts: readonly (Html | null)[]): Html | null {
  const present = parts.filter((part) => part !== null).filter(({ markup }) => markup.trim() !== "");
  return present.length === 0 ? null : html`${present}`;
}
