/** Draws a differential flame graph as nested HTML. Each frame is a radio button, so zooming needs no script. */
import type { CostChange, FlameFrame } from "../../metrics/difference/profiles.ts";
import { formatDuration } from "../../model/format.ts";
import { type Html, html } from "../document/html.ts";

/** The percentage of red or blue in a frame: for the least change, and for a frame that only one build has. */
const TINT = { min: 12, max: 65 } as const;

export const FLAME_STYLE = `
.flame { font-size: 12px; line-height: 19px; margin: 8px 0; }
.flame div { display: flex; flex-wrap: wrap; align-content: start; overflow: hidden; width: var(--part); }
.flame label { position: relative; width: 100%; overflow: hidden; white-space: nowrap; text-overflow: ellipsis; text-indent: 3px; cursor: pointer;
  box-shadow: inset -1px -1px var(--card); background: color-mix(in srgb, var(--hue, var(--line)) var(--tint), var(--line)); }
.flame .grew { --hue: #e5332a; } .flame .shrank { --hue: #2a7de5; }
.flame input { position: absolute; left: 0; opacity: 0; pointer-events: none; }
.flame label:hover, .flame label:has(:focus-visible) { outline: 2px solid var(--ink); outline-offset: -2px; }
.flame div:has(:checked) { width: 100%; } .flame div:has(> div :checked) > div:not(:has(:checked)) { width: 0; height: 0; }
.flame label:has(:checked) { font-weight: 600; white-space: normal; overflow-wrap: anywhere; }
.flame label:has(:checked) span { display: none; } .flame label:has(:checked)::after { content: attr(title); }
`;

/** The page needs `FLAME_STYLE`. */
export function flameFigure(root: FlameFrame): Html {
  const graph = (side: "aNs" | "bNs"): Html => html`<form class="flame">${frameHtml(root, null, side)}</form>`;
  return html`<figure><h3>Differential flame graph</h3>
<figcaption>Width is B's CPU per request, and callers are above their callees. Red grew, blue shrank, and grey is within the sampling error or only has another caller. What grew the most is on the left. Click a frame to zoom in, and the top one to zoom out.</figcaption>
${graph("bNs")}
<details><summary>With A's widths, which shows the code that B no longer runs</summary>${graph("aNs")}</details></figure>
`;
}

/** The change in CPU time with its sign: "+12.0 µs". */
export function growthText({ aNs, bNs }: CostChange): string {
  return `${bNs < aNs ? "-" : "+"}${formatDuration(Math.abs(bNs - aNs))}`;
}

function frameHtml(frame: FlameFrame, caller: FlameFrame | null, side: "aNs" | "bNs"): Html {
  const { name, place, aNs, bNs, isSignificant } = frame;
  // Rounded down, because callees that exceed their caller's width would wrap.
  const percent = Math.floor((10_000 * frame[side]) / (caller ?? frame)[side]) / 100;
  const tint = Math.round(TINT.min + ((TINT.max - TINT.min) * Math.abs(bNs - aNs)) / Math.max(aNs, bNs));
  const direction = bNs > aNs ? "grew" : "shrank";
  const title = `${name}${place === "" ? "" : ` (${place})`}: ${formatDuration(aNs)} → ${formatDuration(bNs)}, ${growthText(frame)}`;
  const button = html`<input type="radio" name="zoom"${caller === null ? " checked" : ""}>`;
  const callees = frame.callees.filter((callee) => callee[side] > 0).map((callee) => frameHtml(callee, frame, side));
  return html`<div style="--part:${percent}%;--tint:${tint}%"><label class="${isSignificant ? direction : ""}" title="${title}">${button}<span>${name}</span></label>${callees}</div>`;
}
