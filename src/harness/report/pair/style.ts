/** The styles that only the pair report uses: a colour for each run, and tables with a column for each. */

export const PAIR_STYLE = `
:root { --run-a: #1f6fd1; --run-b: #c2610a; }
@media (prefers-color-scheme: dark) { :root { --run-a: #6aa9f7; --run-b: #f2a154; } }
body { max-width: 1320px; } header { overflow-wrap: anywhere; } .warning { max-width: none; } main p.soft { font-size: 13px; max-width: 110ch; }
.scripted span.hint { display: inline; }
.runs { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 320px), 1fr)); gap: 12px; margin: 12px 0; }
.runs article { background: var(--card); padding: 10px 14px; } .runs h2 { font-size: 15px; margin: 0 0 4px; } .runs p { margin: 2px 0; }
.runs .soft { font-size: 13px; } .run-a { border-left: 4px solid var(--run-a); } .run-b { border-left: 4px solid var(--run-b); }
.changes { max-width: 900px; } .changes td.name { font-weight: 400; }
.pairs td { line-height: 1.35; white-space: normal; } .pairs small { font-size: 12px; color: var(--soft); }
.sides td, .sides th { text-align: left; white-space: normal; overflow-wrap: anywhere; } .sides th + th { width: 38%; }
@media screen and (min-width: 821px) { .pairs td, .pairs th { padding: 5px 6px; } }
@media screen and (max-width: 820px) {
  .pairs tr { grid-template-columns: repeat(auto-fill, minmax(104px, 1fr)); } .sides tr { grid-template-columns: 1fr 1fr; }
  .changes b { white-space: nowrap; } .changes tr { grid-template-columns: 1fr 1fr 1.2fr 1fr; }
  .pairs [data-label], .sides [data-label] { justify-content: start; }
}
`;
