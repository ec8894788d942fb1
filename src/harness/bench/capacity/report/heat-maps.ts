/** Draws the capacities of a grid as heat maps. They are tables, so every value can be read without its colour. */
import type { Capacity, CapacityResult } from "../../../model/capacity.ts";
import { type Html, html } from "../../../report/document/html.ts";
import { bottleneckText, isLowerBound, rateText, searchName, valueText } from "./text.ts";

/** The share of the heat colour in the cells of the lowest and the highest capacity, in percent. */
const SHADES = { min: 6, max: 50 } as const;

const COLUMN_MIN_PIXELS = 82;

export const HEAT_STYLE = `
.maps { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(100%, 420px), 1fr)); gap: 12px; }
.maps figure { margin: 0; } .maps h3 { color: var(--ink); overflow-wrap: anywhere; }
.map { table-layout: fixed; border: 0; border-collapse: separate; border-spacing: 2px; }
.map th, .map td { border: 0; padding: 6px 4px; text-align: center; white-space: normal; }
.map th:first-child { text-align: right; padding-right: 8px; overflow-wrap: anywhere; }
.map [scope=col]:first-child { text-align: center; padding-right: 4px; }
.map td { border-radius: 4px; background: color-mix(in srgb, var(--heat) var(--shade, 0%), transparent); }
.map td a { color: inherit; text-decoration: none; font-weight: 600; white-space: nowrap; }
.map td small { display: block; font-size: 11px; line-height: 1.3; }
@media (max-width: 500px) { .maps figure { padding: 10px 6px 6px; } .map td, .map th { font-size: 12px; } }
.map .failed { outline: 2px solid var(--invalid); outline-offset: -2px; } .map .failed a { color: var(--invalid); }
`;

/**
 * The first varied parameter runs across and the second down. There is one map for each target and each combination of
 * the others, or with a single parameter one map with a row for each target. `anchorOf` is the id of a search's steps.
 */
export function heatMaps({ varied, searches }: CapacityResult, anchorOf: (search: Capacity) => string): Html | null {
  const [across, down] = Object.keys(varied);
  if (across === undefined) return null;
  const shadeOf = shading(searches);
  const titleOf = ({ target, cell }: Capacity): string => {
    const others = Object.entries(cell).filter(([name]) => name !== across && name !== down);
    return down === undefined ? "Capacity" : searchName({ target, cell: Object.fromEntries(others) });
  };
  const rowOf = ({ target, cell }: Capacity): string =>
    down === undefined ? target : valueText(down, cell[down] ?? "");
  const cellOf = (search: Capacity): Html =>
    html`<td${search.hasFailed ? html` class="failed"` : null} style="--shade:${shadeOf(search)}%"><a href="#${anchorOf(search)}">${rateText(search)}</a><small>${search.bottleneck === null ? null : bottleneckText(search)}</small></td>`;
  const columns = varied[across] ?? [];
  const maps = groups(searches, titleOf).map(
    ([
      title,
      own,
    ]) => html`<figure><figcaption><h3>${title}</h3></figcaption><div class="scroll"><table class="map" style="min-width:${(columns.length + 1) * COLUMN_MIN_PIXELS}px">
<thead><tr><th rowspan="2">${down ?? "target"}</th><th colspan="${columns.length}">${across}</th></tr>
<tr>${columns.map((value) => html`<th scope="col">${valueText(across, value)}</th>`)}</tr></thead>
<tbody>${groups(own, rowOf).map(([label, row]) => html`<tr><th scope="row">${label}</th>${row.map(cellOf)}</tr>`)}</tbody>
</table></div></figure>`,
  );
  const hasBounds = searches.some((search) => search.rate !== null && isLowerBound(search));
  return html`<p class="soft">Each cell has the capacity and the likely bottleneck. A stronger colour is a higher rate, on one logarithmic scale for all maps.${hasBounds ? " ≥: the store may sustain more." : null}</p>
<div class="maps">${maps}</div>`;
}

function shading(searches: readonly Capacity[]): (search: Capacity) => number {
  const levelOf = ({ rate, hasFailed }: Capacity): number | null =>
    rate === null || hasFailed ? null : Math.log(rate);
  const levels = searches.flatMap((search) => levelOf(search) ?? []);
  // The scale spans at least a factor of two, so that differences within the noise stay faint.
  const high = Math.max(...levels);
  const low = Math.min(...levels, high - Math.LN2);
  return (search) => {
    const level = levelOf(search);
    return level === null ? 0 : Math.round(SHADES.min + ((SHADES.max - SHADES.min) * (level - low)) / (high - low));
  };
}

/** The searches by key, in order of first occurrence. */
export function groups(
  searches: readonly Capacity[],
  keyOf: (search: Capacity) => string,
): readonly (readonly [string, readonly Capacity[]])[] {
  return [...new Set(searches.map(keyOf))].map((key) => [key, searches.filter((search) => keyOf(search) === key)]);
}
