/** The style sheet of the run report, which the other reports extend. */
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";

/** Defines a light and a dark palette as CSS variables; all other rules refer to them. */
export const STYLE: string = `
:root {
  color-scheme: light dark;
  --page: #fbfbfa; --card: #ffffff; --ink: #1d2024; --soft: #5b636d; --line: #dfe2e6;
  ${coloursOf(0)}
  --fault: #c8323a; --valid: #1c7c4c; --invalid: #b3261e; --unknown: #8a6100; --badge-ink: #ffffff;
}
@media (prefers-color-scheme: dark) {
  :root {
    --page: #14171b; --card: #1c2026; --ink: #e6e8eb; --soft: #9aa4af; --line: #323a44;
    ${coloursOf(1)}
    --fault: #f0676e; --valid: #55c98b; --invalid: #ff8a80; --unknown: #e3b341; --badge-ink: #101215;
  }
}
* { box-sizing: border-box; }
body { margin: 0 auto; max-width: 1080px; padding: 24px 20px 64px; background: var(--page); color: var(--ink);
  font: 15px/1.5 system-ui, -apple-system, "Segoe UI", sans-serif; }
h1 { font-size: 24px; line-height: 1.3; margin: 8px 0 4px; }
h2 { font-size: 18px; margin: 28px 0 8px; }
h3 { font-size: 15px; margin: 20px 0 2px; }
p { margin: 4px 0 12px; max-width: 75ch; }
.soft { color: var(--soft); } .worse { color: var(--invalid); } .better { color: var(--valid); }
.badge { display: inline-block; padding: 2px 10px; border-radius: 999px; font-weight: 600; font-size: 13px;
  background: var(--soft); color: var(--badge-ink); white-space: nowrap; }
.badge.valid { background: var(--valid); } .badge.invalid { background: var(--invalid); } .badge.unknown { background: var(--unknown); }
.tiles { display: grid; grid-template-columns: repeat(var(--columns), minmax(0, 1fr)); gap: 12px; margin: 20px 0; }
.tile { background: var(--card); border: 1px solid var(--line); border-radius: 8px; padding: 12px 14px; }
.tile b { display: block; font-size: 21px; line-height: 1.3; font-weight: 600; }
.tile span { color: var(--soft); font-size: 13px; }
.warning { border-left: 4px solid var(--unknown); background: var(--card); padding: 8px 12px; margin: 8px 0; }
header h1, header p { overflow-wrap: anywhere; } header p { max-width: none; } .doubtful { color: var(--unknown); }
:is(.facts, .scroll) + p { margin-top: 12px; } pre.command { white-space: pre-wrap; overflow-wrap: anywhere; }
header p { margin-bottom: 6px; } header p.soft { font-size: 13px; margin-bottom: 4px; } header .next { margin-top: 10px; }
header .warning { padding: 5px 12px; margin: 6px 0; font-size: 14px; } header > :is(.scroll, .facts, .tiles, figure) { margin-block: 10px; }
.provenance { font-size: 13px; overflow-wrap: anywhere; } .provenance time { white-space: nowrap; } .badge + .provenance { margin-left: 4px; }
.scroll { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; background: var(--card); border: 1px solid var(--line);
  font-variant-numeric: tabular-nums; font-size: 14px; }
th, td { text-align: right; padding: 5px 10px; border-bottom: 1px solid var(--line); white-space: nowrap; }
th:first-child, td:first-child { text-align: left; }
th { font-weight: 600; color: var(--soft); font-size: 13px; }
td.text, th.text { text-align: left; white-space: normal; min-width: 16em; }
th.name, td.name { text-align: left; }
.wrap td { white-space: normal; } .wrap code { overflow-wrap: normal; }
.facts td { white-space: normal; text-align: left; } .facts td:first-child { width: 34%; min-width: 8em; }
tr:last-child td { border-bottom: 0; }
tr.group td { border-top: 2px solid var(--line); }
.dot { display: inline-block; width: 10px; height: 10px; border-radius: 50%; margin-right: 7px; }
figure { margin: 20px 0; background: var(--card); border: 1px solid var(--line); border-radius: 8px; padding: 12px 14px 8px; min-width: 0; }
figure h3 { margin: 0; }
figcaption { color: var(--soft); font-size: 13px; margin-bottom: 6px; }
.chart { overflow-x: auto; }
.chart svg { display: block; width: 100%; height: auto; min-width: 640px; max-width: 960px; }
.pair .chart svg { min-width: 300px; }
.pair { display: grid; grid-template-columns: repeat(auto-fit, minmax(320px, 1fr)); gap: 12px; }
.pair figure { margin: 0; max-width: 520px; }
.hint { display: none; color: var(--soft); font-size: 13px; } .scripted .hint { display: block; }
.tip { position: fixed; pointer-events: none; background: var(--ink); color: var(--page); border-radius: 6px;
  padding: 6px 9px; font-size: 12px; line-height: 1.45; z-index: 9; white-space: pre; }
code, pre { font: 13px/1.5 ui-monospace, SFMono-Regular, Menlo, Consolas, monospace; }
pre { background: var(--card); border: 1px solid var(--line); border-radius: 8px; padding: 10px 12px; overflow-x: auto; }
pre.log { white-space: pre-wrap; overflow-wrap: anywhere; font-size: 12px; max-height: 480px; overflow-y: auto; }
pre.log b { font-weight: 600; color: var(--soft); }
code { overflow-wrap: anywhere; }
details { margin: 8px 0; } summary { cursor: pointer; }
ul { margin: 4px 0 12px; padding-left: 20px; }
:focus-visible { outline: 3px solid var(--get-linearizable); outline-offset: 2px; }
a { color: var(--get-linearizable); }
.contents { position: sticky; top: 0; z-index: 4; display: flex; align-items: center; gap: 16px; height: 40px; margin-top: 16px; font-size: 14px;
  white-space: nowrap; overflow-x: auto; scrollbar-width: thin; background: var(--page); border: solid var(--line); border-width: 1px 0; }
.contents ~ main { --nav: 40px; } .contents ~ main [id] { scroll-margin-top: 88px; } .contents ~ main h2[id] { scroll-margin-top: 52px; }
section > details:only-child { margin: 0; border-bottom: 1px solid var(--line); } section > details[open]:only-child { padding-bottom: 16px; }
section > details:only-child > summary { padding: 9px 0; } summary h2 { display: inline; font-size: 15px; margin: 0 8px 0 4px; } summary h2 + .soft { font-size: 13px; }
section:has(> h2) + section > details:only-child { margin-top: 32px; border-top: 1px solid var(--line); }
.contents a { text-decoration: none; } .contents a:hover { text-decoration: underline; }
.facts td, .data .text { overflow-wrap: anywhere; } .data td { vertical-align: top; } .data td.name, .data thead th { white-space: normal; }
.data .heading th { text-align: left; white-space: normal; color: var(--ink); font-size: 14px; background: var(--page); }
.data .heading .soft { font-weight: 400; }
@media screen and (max-width: 820px) {
  .data, .data tbody { display: block; } .data thead, .data td:empty { display: none; }
  .data tr { display: grid; grid-template-columns: repeat(auto-fill, minmax(78px, 1fr)); gap: 4px 8px; padding: 8px 10px; border-bottom: 1px solid var(--line); }
  .data tr:last-child { border: 0; } .data .heading { background: var(--page); }
  .data td, .data th, .data td.text { padding: 0; border: 0; min-width: 0; text-align: left; white-space: normal; overflow-wrap: anywhere; }
  .data .name, .data .text, .data th { grid-column: 1 / -1; } .data td.name { font-weight: 600; }
  .data [data-label] { display: flex; flex-direction: column; justify-content: end; }
  .data [data-label]:empty { display: none; }
  .data [data-label]::before { content: attr(data-label); font-size: 12px; line-height: 1.25; color: var(--soft); }
}
@media screen and (max-width: 500px) { body { padding: 14px 10px 40px; } h1 { font-size: 20px; } }
@media print {
  body { max-width: none; padding: 0; font-size: 12px; background: none; print-color-adjust: exact; }
  .contents { display: none; } figure, tr, .tile { break-inside: avoid; } h2, h3 { break-after: avoid; }
  .scripted .hint { display: none; } .scroll, .chart, pre { overflow: visible; } pre { white-space: pre-wrap; }
  th, td { padding: 2px 5px; font-size: 10px; } .chart svg { min-width: 0; }
}
`;

function coloursOf(palette: 0 | 1): string {
  return OPERATION_CLASSES.map((name) => `--${name}: ${OPERATIONS[name].colours[palette]};`).join(" ");
}
