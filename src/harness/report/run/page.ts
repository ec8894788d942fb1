/** Assembles the HTML report of one run. */
import type { OptionalServer } from "../../history/run-files.ts";
import type { AppRecord } from "../../model/app-checks.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { reportPage, type Section } from "../document/frame.ts";
import { plotGroup } from "../plot/figure.ts";
import type { Lane } from "../plot/model.ts";
import { applicationOutput } from "./applications.ts";
import { checksSection } from "./checks-section.ts";
import { distributionPlots } from "./distribution-plots.ts";
import { faultEffects } from "./fault-effects.ts";
import type { Incidents } from "./incidents/details.ts";
import { incidentSection } from "./incidents/section.ts";
import { INCIDENT_STYLE } from "./incidents/style.ts";
import { intervalsTable } from "./intervals.ts";
import type { LeaseEvidence } from "./lease-evidence.ts";
import { leaseSection } from "./lease-section.ts";
import { overview } from "./overview.ts";
import { memberPlots, requestPlots } from "./request-plots.ts";
import { roundTrips } from "./round-trips.ts";
import { RUN_STYLE } from "./run-style.ts";
import { account, environment, events, staleness, thresholds } from "./sections.ts";
import { type PhaseProfiles, profilesSection } from "./server/profiles.ts";
import { serverSection } from "./server/section.ts";
import { timeAxis } from "./time-axis.ts";
import { timelinePlot } from "./timeline.ts";

/** The contents of a run folder that the report displays. */
interface RunFiles extends OptionalServer {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
  readonly verdict: Verdict;
  /** The evidence on leases that expired early. Null unless the lease check failed. */
  readonly leases: LeaseEvidence | null;
  readonly incidents: Incidents;
  readonly appRecords?: readonly AppRecord[];
  readonly entryLanes?: readonly Lane[];
  readonly profiles: readonly PhaseProfiles[];
}

/** The report as one self-contained page: what decided the outcome first, then the charts, then the tables. */
export function page(run: RunFiles): string {
  const { plan, samples, verdict, leases, incidents } = run;
  const axis = timeAxis(run);
  const sections: readonly Section[] = [
    { id: "timeline", title: "Timeline", body: plotGroup(axis, [timelinePlot(run)]) },
    incidentSection(run, incidents),
    { id: "leases", title: "Lost leases", body: leases === null ? null : leaseSection(leases, axis) },
    { id: "thresholds", title: "Thresholds", body: thresholds(samples, verdict) },
    { id: "checks", title: "Checks", body: checksSection(verdict, incidents.all) },
    { id: "applications", title: "Applications", body: applicationOutput(run.appRecords ?? [], verdict) },
    { id: "time", title: "Requests", body: plotGroup(axis, requestPlots(run)) },
    { id: "members", title: "By member", body: plotGroup(axis, memberPlots(samples)) },
    { id: "server", title: "Server", body: serverSection(run, run.server, axis) },
    { id: "profiles", title: "CPU profiles", body: profilesSection(run.profiles) },
    { id: "distribution", title: "Latency distribution", body: distributionPlots(samples) },
    { id: "faults", title: "Faults", body: faultEffects(run.events, samples) },
    { id: "round-trips", title: "Round-trip times", body: roundTrips(run.events) },
    { id: "intervals", title: "Metrics by interval", body: intervalsTable(samples) },
    { id: "account", title: "Other requests", body: account(samples) },
    { id: "staleness", title: "Staleness", body: staleness(verdict) },
    { id: "events", title: "Events", body: events(run.events) },
    { id: "environment", title: "Environment", body: environment(plan, samples) },
  ];
  return reportPage({
    title: `${verdict.outcome.status}: ${samples.run}`,
    header: overview(samples, verdict, incidents.all, plan.description),
    sections,
    style: RUN_STYLE + (incidents.all.length === 0 ? "" : INCIDENT_STYLE),
  });
}
