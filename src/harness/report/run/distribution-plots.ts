/** The run report's latency distributions (complementary CDFs): before, during and after the faults. */
import { OPERATIONS } from "../../model/operations.ts";
import type { Samples, WindowSummary } from "../../model/samples.ts";
import { type Html, html } from "../document/html.ts";
import { plotGroup } from "../plot/figure.ts";
import type { Plot } from "../plot/model.ts";
import { slowerThan } from "./chart-parts.ts";

const TITLES: Readonly<Record<WindowSummary["name"], string>> = {
  before: "Before the faults",
  during: "From first fault to last heal",
  after: "After the faults",
};

/** Null if no open-loop request succeeded. */
export function distributionPlots({ windows, distributions }: Samples): Html | null {
  const lines = distributions.map((one) => ({
    window: one.window,
    label: OPERATIONS[one.class].label,
    colour: `var(--${one.class})`,
    points: slowerThan(one),
  }));
  const xs = lines.flatMap(({ points }) => points.map(([ns]) => ns));
  const smallest = Math.min(...lines.flatMap(({ points }) => points.map(([, share]) => share)));
  const plots = windows.map(
    ({ name }): Plot => ({
      id: `distribution-${name}`,
      title: windows.length === 1 ? "Open loop" : TITLES[name],
      kind: "lines",
      unit: "share",
      log: true,
      covers: [smallest],
      series: lines.filter(({ window }) => window === name),
    }),
  );
  const [from, to] = [Math.min(...xs) / 1.2, Math.max(...xs) * 1.2];
  const group = plotGroup({ id: "latency", unit: "ns", log: true, from, to }, plots, { compact: true });
  if (group === null) return null;
  return html`<p class="soft after">The share of successful open-loop requests that were slower than each latency. A line crosses 1 % at its p99.</p>
${group}`;
}
