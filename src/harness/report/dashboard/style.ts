/** The dashboard's style sheet. */
import { STYLE } from "../document/style.ts";
import { PLOT_STYLE } from "../plot/style.ts";

/** The run report's styles, plus the grid of runs and the comparison panel. */
export const DASHBOARD_STYLE: string = `${STYLE}${PLOT_STYLE}
:root { --pass: #e3f2e9; --fail-ink: #ffffff; }
@media (prefers-color-scheme: dark) {
  :root { --pass: #1d3428; --fail-ink: #101215; }
}
body { max-width: 1320px; }
.lead { display: flex; flex-wrap: wrap; gap: 0 28px; align-items: start; } .lead > div { flex: 3 1 480px; min-width: 0; }
.lead > .plots { flex: 2 1 380px; margin: 0; } .lead p { margin: 4px 0 8px; } .lead pre { margin: 0 0 8px; }
.suite + .suite { border-top: 1px solid var(--line); margin-top: 32px; padding-top: 16px; }
.run { border-left: 4px solid var(--unknown); background: var(--card); padding: 10px 14px; margin: 12px 0; }
.run.failed { border-color: var(--invalid); } .run.known { border-color: var(--line); }
.run h2 { font-size: 15px; margin: 0; } .run p { margin: 2px 0; max-width: none; } .run pre { margin: 8px 0 0; background: var(--page); }
pre { white-space: pre-wrap; overflow-wrap: anywhere; }
/* A right-to-left box starts scrolled to its right end, also without a script. */
.from-end { direction: rtl; width: fit-content; max-width: 100%; }
.builds th { vertical-align: bottom; } .builds span { writing-mode: vertical-rl; rotate: 180deg; padding: 4px 0; font-size: 12px; font-weight: 400; }
.grid { direction: ltr; width: auto; font-size: 13px; } .grid td, .grid th { padding: 2px 0; text-align: center; min-width: 22px; border: 0; }
.grid th:first-child { position: sticky; left: 0; background: var(--card); text-align: left; padding: 2px 10px; z-index: 1; color: var(--ink); font-weight: 400; }
.grid [scope=colgroup] { text-align: right; border-left: 1px solid var(--line); } .grid [scope=colgroup] span { position: sticky; right: 0; padding: 0 4px; }
.off { color: var(--unknown); text-decoration: underline 2px; }
.grid td { border: 1px solid var(--card); } .scripted .grid tbody td:not(:empty) { cursor: pointer; }
.p { background: var(--pass); color: var(--valid); } .f { background: var(--invalid); color: var(--fail-ink); font-weight: 700; }
.w { background: var(--unknown); color: var(--badge-ink); font-weight: 700; }
.k, .i { color: var(--unknown); box-shadow: inset 0 0 0 1px var(--unknown); } .s { color: var(--soft); }
.grid td:focus-visible, .grid td.chosen { outline: 3px solid var(--get-linearizable); outline-offset: -2px; }
.hint { max-width: none; } .legend { display: flex; align-items: baseline; flex-wrap: wrap; gap: 4px 22px; max-width: none; } .legend b { display: inline-block; min-width: 20px; text-align: center; margin-right: 8px; }
.legend :is(.s, .off) { background: var(--card); box-shadow: inset 0 0 0 1px var(--line); }
.regressions { border-left: 4px solid var(--invalid); background: var(--card); padding: 10px 14px 4px; margin: 12px 0; }
.regressions h2 { margin: 0 0 6px; } .regressions .data, .regressions p, .no-regression { max-width: none; }
.data { max-width: 900px; } .data:has(.text) { max-width: none; } .data .name code { margin-right: 6px; } .data .heading th { overflow-wrap: anywhere; }
header, .suite-runs { overflow-wrap: anywhere; } figure:target { outline: 3px solid var(--get-linearizable); }
.charts { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(100%, 380px), 1fr)); gap: 12px; }
header .charts { grid-template-columns: repeat(auto-fit, minmax(min(100%, 380px), 1fr)); margin: 10px 0 6px; }
/* The latest points, which matter most, are at the right end. */
.canvas .limit { justify-content: unsafe center; } .plot h3 { display: block; margin: 0; }
.charts .plots { margin: 0; } .charts figcaption { overflow-wrap: anywhere; }
.other-runs { margin-top: 12px; } .other-runs .data { max-width: none; } .other-runs .name, .other-runs li { overflow-wrap: anywhere; } .other-runs div.soft { font-size: 13px; font-weight: 400; }
.host { color: var(--soft); }
.suite-runs { list-style: none; padding: 0; } .suite-runs li { border-top: 1px solid var(--line); padding: 8px 0; } .suite-runs p { margin: 6px 0 2px; } .suite-runs pre { margin: 2px 0 8px; }
.suite-runs li:target { background: var(--card); box-shadow: -8px 0 var(--card), -12px 0 var(--get-linearizable); } .suite-runs li { scroll-margin-top: 40px; }
.suite-runs p { max-width: none; } .suite-runs .warning { padding: 4px 10px; } .suite-runs details { margin: 4px 0 0; }
#chosen { position: sticky; bottom: 0; z-index: 2; max-height: 60vh; overflow: auto; background: var(--card); border: 1px solid var(--line);
  border-top: 4px solid var(--get-linearizable); border-radius: 8px 8px 0 0; padding: 8px 16px 16px; box-shadow: 0 -6px 24px rgb(0 0 0 / 18%); }
#chosen[hidden] { display: none; } #chosen h2 { margin: 4px 0; } #chosen button { float: right; font: inherit; padding: 4px 12px; }
#chosen table { font-size: 13px; } #chosen th { text-align: left; white-space: normal; }
#chosen thead th:last-child { text-align: right; } #chosen td { padding: 4px 6px; } #chosen td.doubtful { white-space: normal; } #chosen td.text { min-width: 8em; overflow-wrap: anywhere; }
@media screen and (max-width: 500px) {
  .lead h1 { font-size: 19px; }
  .regressions, .run { padding: 8px; } .data td.name { font-weight: 400; }
  .grid th:first-child { min-width: 40vw; white-space: normal; overflow-wrap: anywhere; line-height: 1.2; padding: 4px 6px; }
  #chosen thead { display: none; } #chosen { padding: 8px; } #chosen table, #chosen tbody { display: block; }
  #chosen tr { display: flex; flex-wrap: wrap; padding: 4px 0; border-bottom: 1px solid var(--line); }
  #chosen th, #chosen td { border: 0; padding: 0 6px; text-align: left; white-space: normal; overflow-wrap: anywhere; }
  #chosen th { flex: 100%; } #chosen td, #chosen td.text { flex: 1; min-width: 0; } #chosen .text + td:empty { display: none; }
}
@media print { .grid { font-size: 8px; } #chosen { display: none; } }
`;
