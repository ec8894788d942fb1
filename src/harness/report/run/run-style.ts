/** The styles that only the report of a run uses. */

/** `--error-N` colours the N-th most frequent error. None is green or blue, which would read as a success. */
export const RUN_STYLE = `
:root { --error-0: #c8323a; --error-1: #e08a1e; --error-2: #7b2d5e; --error-3: #e8899a; --error-4: #8a5a2b; --error-5: #7d8590; }
@media (prefers-color-scheme: dark) {
  :root { --error-0: #f0676e; --error-1: #f2b04d; --error-2: #c77dd1; --error-3: #ffc2cc; --error-4: #b9895a; --error-5: #9aa4af; }
}
header, main p, main h3 { overflow-wrap: anywhere; } pre { white-space: pre-wrap; overflow-wrap: anywhere; }
body { max-width: 1240px; padding-top: 16px; }
h1.described { font-size: 22px; margin: 0 0 2px; text-wrap: pretty; } h1.described span { font-size: 15px; font-weight: 400; margin-left: 6px; }
header .verdict { font-size: 19px; line-height: 1.35; margin: 10px 0 6px; } .verdict .badge { font-size: 15px; margin-right: 4px; vertical-align: 1px; }
.measured { margin: 6px 0; padding-left: 20px; line-height: 1.4; overflow-wrap: anywhere; } .measured li + li { margin-top: 3px; }
.next ~ .measured { margin-top: 10px; font-size: 13px; }
.cause { max-width: none; margin: 6px 0; }
.after { margin: 8px 0; max-width: none; } .soft.after { font-size: 13px; }
.overview { display: flex; flex-wrap: wrap; gap: 12px; margin-top: 16px; }
.sides { overflow: hidden; } .sides th { background: color-mix(in srgb, var(--line) 40%, transparent); } .modes.sides td { padding-block: 2px; }
@media screen and (max-width: 820px) { .sides th, .sides td { white-space: normal; } }
.passed, .passed ul { display: flex; flex-wrap: wrap; gap: 2px 20px; font-size: 13px; } .passed { margin: 6px 0; }
.passed > a { min-width: 8.5em; } .passed ul { flex: 1 1 300px; margin: 0; padding: 0; list-style: none; } .passed span { white-space: nowrap; }
.impacts { display: grid; grid-template-columns: auto 1fr; gap: 2px 12px; margin: 8px 0; padding: 2px 0 2px 10px; border-left: 3px solid var(--unknown); font-size: 14px; }
.impacts dt { font-weight: 600; } .impacts dd { margin: 0; } .impacts code { color: var(--soft); font-size: 12px; }
.wordy .verdict { font-size: 16px; } header pre.command { margin: 0; padding: 6px 12px; }
header .incident { padding-block: 10px 4px; margin: 10px 0; } .incident pre.log { max-height: 260px; white-space: pre; margin: 8px 0; background: var(--page); }
.modes th:first-child { color: var(--ink); overflow-wrap: anywhere; } .scripted header .zoom { position: static; }
#lanes .span { text-shadow: 0 0 2px var(--card), 0 0 2px var(--card); }
.tiles { grid-template-columns: repeat(var(--columns), auto); gap: 0 12px; background: var(--card); border: 1px solid var(--line); border-radius: 8px; }
.tiles .tile { padding: 6px 10px; border: 0; } .tiles .tile b { font-size: 20px; white-space: nowrap; }
.tiles .tile span { display: block; font-size: 12px; } .tiles .tile .remark { color: var(--ink); font-size: 13px; line-height: 1.35; }
@media screen and (max-width: 820px) { .tiles { grid-template-columns: 1fr 1fr; gap: 0; } .tile:first-child:nth-last-child(odd) { grid-column: 1 / -1; } }
.modes { flex: 1 1 440px; width: auto; border-collapse: separate; border-spacing: 0; border-radius: 8px; } .modes td:first-child { color: var(--soft); }
.modes td.state { text-align: center; font-weight: 600; }
.modes td, .modes th { padding: 4px 8px; } .contents { gap: 12px; font-size: 13px; } header p > a { white-space: nowrap; }
.modes { overflow-wrap: normal; } .effects b { white-space: nowrap; } .modes abbr { text-decoration: none; } details > .modes { width: min(100%, 520px); } .utc { color: var(--soft); margin-right: 8px; }
.caveat { color: var(--unknown); font-weight: 600; } .links a { display: inline-block; margin-right: 12px; } .data .text div { margin-top: 2px; }
.data td, .data th { padding: 5px 8px; } .took { white-space: nowrap; } .data .badge { margin-right: 4px; }
.events .facts td:first-child { width: 7em; min-width: 0; text-align: right; white-space: nowrap; }
@media (min-width: 821px) { .data td.name:has(.badge), .effects .data td.name { width: 1%; padding-right: 24px; white-space: nowrap; } }
@media screen and (max-width: 820px) { .data td, .data th { padding: 0; } }
@media screen and (max-width: 500px) {
  .overview { gap: 8px; }
  .modes td, .modes th { padding: 3px 4px; white-space: normal; font-size: 11px; } .modes td:first-child { width: 1%; }
  header { font-size: 14px; } header .verdict { font-size: 16px; } h1.described span { display: block; margin: 0; font-size: 14px; } .scripted header .zoom { display: none; }
}
`;
