/** The report's table of how fast each member, and faultline itself, grew. */
import { formatCount } from "../../model/format.ts";
import type { Growth } from "../../model/growth.ts";
import { WHOLE_RUN } from "../../model/metric.ts";
import type { Samples } from "../../model/samples.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, type Row } from "../document/table.ts";
import { growthTexts } from "../text/growth.ts";

/** Null if the run was too short for any growth. */
export function growthSection({ growth }: Samples): Html | null {
  if (growth === undefined) return null;
  const rows = [...Map.groupBy(growth, metricNameOf)].flatMap(([name, fits]) => [
    { heading: html`<code>${name}</code>` },
    ...fits.map(growthRow),
  ]);
  return html`<p class="soft after">Each slope is fitted between restarts, after a warm-up, and is bold if its whole interval is above zero.
A member that ran too briefly has none. The charts are under <a href="#server">Server</a>.</p>
${dataTable([{ title: "process", kind: "name" }, "slope", "95 % interval", "from", "to", "minutes fitted"], rows)}`;
}

function growthRow(growth: Growth): Row {
  const { slope, interval, from, to } = growthTexts(growth);
  const minutes = formatCount(Math.round(growth.durationNs / 60e9));
  return [growth.member ?? "faultline", growth.low > 0 ? html`<b>${slope}</b>` : slope, interval, from, to, minutes];
}

/** The name of the metric that a growth counts towards. */
function metricNameOf({ measure, member }: Growth): string {
  return `${member === null ? "harness" : "member"}.${WHOLE_RUN}.${measure}`;
}
