/** The styles that only the report of a run uses. */

/** `--error-N` colours the N-th most frequent error. None is green or blue, which would read as a success. */
export const RUN_STYLE = `
:root { --error-0: #c8323a; --error-1: #e08a1e; --error-2: #7b2d5e; --error-3: #e8899a; --error-4: #8a5a2b; --error-5: #7d8590; }
@media (prefers-color-scheme: dark) {
  :root { --error-0: #f0676e; --error-1: #f2b04d; --error-2: #c77dd1; --error-3: #ffc2cc; --error-4: #b9895a; --error-5: #9aa4af; }
}
header, main p, main h3 { overflow-wrap: anywhere; } pre { white-space: pre-wrap; overflow-wrap: anywhere; }
.run-name { font-size: 14px; margin-left: 4px; } .cause { max-width: none; margin: 6px 0; } header .warning { max-width: none; padding: 5px 12px; margin: 6px 0; font-size: 14px; }
.after { margin: 8px 0; max-width: none; } .soft.after { font-size: 13px; }
.overview { display: flex; flex-wrap: wrap; gap: 12px; margin-top: 16px; }
.overview .tiles { flex: 1 1 440px; margin: 0; grid-template-columns: 1fr 1fr; } .overview .tiles:not(:only-child) .tile:nth-child(odd):last-child { grid-column: 1 / -1; } .overview .tiles:only-child { grid-template-columns: repeat(auto-fit, minmax(160px, 1fr)); }
.overview .tiles:not(:only-child):has(.tile:nth-child(2):last-child) { grid-template-columns: 1fr; }
#lanes .span { text-shadow: 0 0 2px var(--card), 0 0 2px var(--card); }
.overview .tile { padding: 9px 14px; } .overview .tile span { display: block; } .overview .tile b { font-size: 24px; }
.modes { flex: 1 1 440px; width: auto; border-collapse: separate; border-spacing: 0; border-radius: 8px; } .modes td:first-child { color: var(--soft); }
.modes td, .modes th { padding: 4px 12px; }
.modes { overflow-wrap: normal; } .effects b { white-space: nowrap; } .modes abbr { text-decoration: none; } details > .modes { width: min(100%, 520px); } .utc { color: var(--soft); margin-right: 8px; }
header > p.soft { max-width: none; margin-bottom: 4px; } header .soft .caveat { font-weight: 400; }
.caveat { color: var(--unknown); font-weight: 600; } .links a { display: inline-block; margin-right: 12px; } .data .text div { margin-top: 2px; }
.data td, .data th { padding: 5px 8px; } .took { white-space: nowrap; } .data .badge { margin-right: 4px; }
.events .facts td:first-child { width: 7em; min-width: 0; text-align: right; white-space: nowrap; }
@media (min-width: 821px) { .data td.name:has(.badge), .effects .data td.name { width: 1%; padding-right: 24px; white-space: nowrap; } }
@media screen and (max-width: 820px) { .data td, .data th { padding: 0; } }
@media screen and (max-width: 500px) {
  .overview, .overview .tiles { gap: 8px; } .overview .tile { padding: 8px 10px; } .overview .tile b { font-size: 20px; }
  .modes td, .modes th { padding: 4px 6px; white-space: normal; font-size: 13px; } .modes th:has(.dot), .modes td + td { white-space: nowrap; }
}
`;
