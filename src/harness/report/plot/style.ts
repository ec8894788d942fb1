/** The style sheet of plots. */

/** The light and dark colours of `seriesColour`. They differ from those of the most common request types. */
const SERIES = [
  ["#7048b6", "#b79cf0"],
  ["#0e8f9b", "#52c7d1"],
  ["#b8860b", "#e3c15a"],
  ["#c2418c", "#f08fc4"],
  ["#4d7c0f", "#a3d264"],
  ["#56657a", "#aab6c6"],
  ["#8a5a2b", "#d9a878"],
] as const;

function seriesColours(palette: 0 | 1): string {
  return SERIES.map((colours, i) => `--series-${i}: ${colours[palette]};`).join(" ");
}

export const PLOT_STYLE: string = `
:root { ${seriesColours(0)} --heat: #1c4f9c; --band: rgb(200 150 40 / 15%); --band-ink: #7d5a0a; --band-edge: #c8962a; }
@media (prefers-color-scheme: dark) {
  :root { ${seriesColours(1)} --heat: #8dbdfb; --band: rgb(227 179 65 / 12%); --band-ink: #dcb556; --band-edge: #a5822c; }
}
.plots { background: var(--card); border: 1px solid var(--line); border-radius: 8px; margin: 12px 0; }
.plots.compact { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 300px), 1fr)); }
.plot { margin: 0; padding: 12px 24px 8px 16px; border: 0; border-radius: 0; background: none; --gutter: max(60px, var(--lane-names, 0px)); scroll-margin-top: calc(var(--nav, 0px) + 44px); overflow-x: clip; }
.plot + .plot { border-top: 1px solid var(--line); }
.compact .plot { display: flex; flex-direction: column; border: 0; --lane-names: 0px; } .compact .canvas { margin-top: auto; }
.plot figcaption { margin: 0; } .plot h3 { display: inline; color: var(--ink); margin-right: 6px; }
.keys { display: flex; flex-wrap: wrap; gap: 0 16px; list-style: none; margin: 2px 0 10px; padding: 0; font-size: 13px; overflow-wrap: anywhere; }
.keys i, .tip i { display: inline-block; width: 10px; height: 10px; margin-right: 6px; border-radius: 2px; background: currentColor; }
.of-lines .keys i { width: 16px; height: 0; border-top: 3px solid; border-radius: 0; background: none; vertical-align: 3px; }
.of-lines .keys .dashed { border-top-style: dotted; } .of-lanes .keys .dashed { background: none; border: 1px dashed; }
.of-lines .keys .halo { width: 13px; height: 13px; border: 0; border-radius: 50%; background: currentColor; opacity: .3; vertical-align: -2px; }
.of-lines .keys .interval { height: 11px; border: 0; background: currentColor; vertical-align: -1px; } .plot .interval { opacity: .22; } .plot .unbounded { opacity: .08; }
.of-lines .keys .dot { width: 7px; height: 7px; border: 0; border-radius: 50%; background: currentColor; vertical-align: 1px; }
.keys [role=button] { cursor: pointer; } .keys [aria-pressed=false] { opacity: .45; text-decoration: line-through; }
.canvas { padding-left: var(--gutter); font-size: 11px; line-height: 16px; color: var(--soft); font-variant-numeric: tabular-nums; }
.scripted .canvas { cursor: crosshair; touch-action: pan-y pinch-zoom; user-select: none; -webkit-user-select: none; }
.canvas .area, .canvas .x, .canvas .labels { position: relative; }
.canvas .area > *, .canvas .x > *, .canvas .labels > * { position: absolute; white-space: nowrap; }
.canvas .area > i { top: 0; bottom: 0; pointer-events: none; }
.canvas svg { width: 100%; height: 100%; overflow: visible; clip-path: inset(-8px -1px); }
.canvas path { vector-effect: non-scaling-stroke; }
.canvas .ruling { stroke: var(--line); stroke-width: 1; shape-rendering: crispEdges; }
.canvas .curve, .canvas .dots { fill: none; stroke-width: 1.6; stroke-linejoin: round; stroke-linecap: round; }
.canvas .dots { stroke-width: 6; } .canvas .halos { stroke-width: 15; opacity: .3; } .canvas .dashed { stroke-dasharray: 3 4; }
.of-bars path, .of-heat path { shape-rendering: crispEdges; }
.canvas .spans { fill: currentColor; fill-opacity: .2; stroke: currentColor; stroke-width: 1; } .canvas .spans.dashed { fill-opacity: .05; }
.canvas .span { padding: 0 2px 0 4px; overflow: hidden; text-overflow: ellipsis; color: var(--ink); } .canvas .badged { padding-left: 12px; }
.canvas .number { min-width: 16px; margin-left: -8px; border-radius: 8px; text-align: center; color: var(--badge-ink); }
.canvas .y { right: 100%; max-width: calc(var(--gutter) + 10px); padding-right: 6px; margin-top: -8px; overflow: hidden; text-overflow: ellipsis; }
.canvas .x { height: 20px; container-type: inline-size; } .canvas .x > * { top: 4px; transform: translateX(-50%); } .canvas .x-title { text-align: center; }
.canvas .limit { transform: translateY(-100%); border-bottom: 1px dashed; color: var(--invalid); display: flex; justify-content: end; }
.canvas .limit.early { justify-content: start; }
.canvas .peak { bottom: 100%; line-height: 11px; transform: translateX(-50%); }
.canvas .peak b { position: absolute; left: 100%; padding: 0 2px; font-weight: 400; } .canvas .peak.late b { left: auto; right: 100%; }
.canvas .band { background: var(--band); min-width: 2px; }
.canvas .note { border-left: 1px dashed var(--soft); } .canvas .alert { border-left: 2px solid var(--invalid); margin-left: -1px; z-index: 1; }
.canvas .window { border-right: 2px solid var(--invalid); } .canvas .window, .of-alerts > i { background: rgb(220 60 60 / 14%); }
.canvas .labels { height: 16px; } .canvas .labels > span { padding: 0 4px; overflow: hidden; text-overflow: ellipsis; }
.canvas .labels > i { height: 100%; } .of-bands > i { background: var(--band); min-width: 2px; border-top: 2px solid var(--band-edge); }
.of-notes > i { border-left: 1px dashed; } .of-alerts > i { border-left: 2px solid; margin-left: -1px; }
.canvas .of-bands { height: 19px; line-height: 20px; }
.of-bands { color: var(--band-ink); font-weight: 600; } .of-alerts, .of-alerts a { color: var(--invalid); font-weight: 600; }
.canvas .point { width: 18px; height: 18px; margin: -9px; border-radius: 50%; z-index: 2; cursor: pointer; } .canvas .point:hover { border: 2px solid var(--ink); }
.canvas .cursor { border-left: 1px solid var(--ink); opacity: .5; } .canvas .selection { background: var(--ink); opacity: .12; }
.canvas .area > .focus { outline: 2px solid var(--ink); height: 10px; margin-top: -5px; min-width: 2px; }
.zoom { display: none; position: sticky; top: var(--nav, 0); z-index: 3; align-items: center; gap: 4px; padding: 6px 16px; font-size: 13px;
  color: var(--soft); background: var(--card); border-bottom: 1px solid var(--line); border-radius: 8px 8px 0 0; }
.scripted .zoom { display: flex; } .zoom output { margin-left: 8px; white-space: nowrap; } .zoom span { margin-left: auto; }
.zoom button { font: inherit; min-width: 30px; height: 28px; padding: 0 8px; color: var(--ink); background: none; border: 1px solid var(--line); border-radius: 6px; cursor: pointer; }
.zoom button:hover { background: var(--page); } .zoom [aria-pressed=true] { background: var(--ink) !important; color: var(--card); }
.tip.readout { white-space: normal; max-width: min(460px, 100vw - 16px); width: max-content; overflow-wrap: anywhere; background: var(--card); color: var(--ink);
  border: 1px solid var(--line); box-shadow: 0 2px 10px rgb(0 0 0 / 15%); }
.tip.readout:empty { padding: 0; border: 0; } .readout b { float: right; margin-left: 16px; }
@media (max-width: 700px) {
  .plot { padding: 10px 18px 6px 8px; --gutter: max(48px, var(--lane-names, 0px)); } .zoom { padding: 6px 8px; font-size: 12px; } .zoom span, .zoom output { display: none; }
}
@container (max-width: 480px) { .canvas .x > :nth-child(even):not(:first-child:nth-last-child(-n+4) ~ *) { display: none; } }
@container (max-width: 240px) { .canvas .x > :first-child:nth-last-child(n+8) ~ :nth-child(4n+3) { display: none; } }
@media print { .scripted .zoom { display: none; } }
`;
