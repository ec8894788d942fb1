/** Assembles the HTML report of one run. */
import type { RunEvent } from "../model/events.ts";
import type { Plan } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import type { Verdict } from "../model/verdict.ts";
import { CHARTS_HINT, chartFigure, chartScripts } from "./chart-figures.ts";
import { htmlDocument } from "./document.ts";
import { faultEffects } from "./fault-effects.ts";
import { html } from "./html.ts";
import { intervalsTable, readModes } from "./intervals.ts";
import type { LeaseEvidence } from "./lease-evidence.ts";
import { leaseSection } from "./lease-section.ts";
import type { RenderedChart } from "./render.ts";
import { roundTrips } from "./round-trips.ts";
import type { PageScripts } from "./scripts.ts";
import { checks, environment, events, headline, staleness, thresholds, tiles } from "./sections.ts";
import { STYLE } from "./style.ts";

/** The contents of a run folder that the report displays. */
export interface RunFiles {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
  readonly verdict: Verdict;
  /** The evidence on leases that expired early. Null unless the lease check failed. */
  readonly leases: LeaseEvidence | null;
}

/**
 * The report as one self-contained page: thresholds and checks first, then charts, faults, metrics, events and
 * environment.
 */
export function page(run: RunFiles, charts: readonly RenderedChart[], scripts: PageScripts): string {
  const wide = charts.filter(({ chart }) => !chart.id.startsWith("distribution-"));
  const pairs = charts.filter(({ chart }) => chart.id.startsWith("distribution-"));
  const body = html`
${headline(run)}
<main>
${thresholds(run.verdict)}
<h2 id="checks">Checks</h2>
${tiles(run)}
${checks(run.verdict)}
${
  run.leases === null
    ? null
    : html`<h2 id="leases">Lost leases</h2>
${leaseSection(run.leases)}`
}
<h2 id="time">Over time</h2>
${CHARTS_HINT}
${wide.map(chartFigure)}
<div class="pair">${pairs.map(chartFigure)}</div>
${faultEffects(run.events, run.samples.durationNs)}
${roundTrips(run.events)}
<h2 id="reads">Linearizable and serializable reads</h2>
${readModes(run.samples)}
<h2 id="intervals">Metrics by interval</h2>
<p>A new interval starts with each phase, fault injection and heal. Metric names include the interval, as in <code>put.steady.p99</code>.</p>
${intervalsTable(run.samples)}
<h2 id="staleness">Staleness of serializable reads</h2>
${staleness(run.verdict)}
<h2 id="events">Timeline</h2>
${events(run.events)}
<h2 id="environment">Environment</h2>
${environment(run)}
</main>
${chartScripts(charts, scripts)}`;
  const title = `${run.verdict.outcome.status}: ${run.samples.run}`;
  return htmlDocument({ title, policy: scripts.policy, style: STYLE, body });
}
