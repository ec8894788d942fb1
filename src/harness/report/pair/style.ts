/** The pair report's style sheet. */
import { STYLE } from "../style.ts";

/** The run report's styles, plus a colour for each of the two runs. */
export const PAIR_STYLE: string = `${STYLE}
:root { --run-a: #1f6fd1; --run-b: #c2610a; }
@media (prefers-color-scheme: dark) { :root { --run-a: #6aa9f7; --run-b: #f2a154; } }
body { max-width: 1320px; }
.runs { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 320px), 1fr)); gap: 12px; margin: 12px 0; }
.runs article { background: var(--card); padding: 10px 14px; } .runs h2 { font-size: 15px; margin: 0 0 4px; } .runs p { margin: 2px 0; overflow-wrap: anywhere; }
.runs .soft { font-size: 13px; } .run-a { border-left: 4px solid var(--run-a); } .run-b { border-left: 4px solid var(--run-b); }
.pairs td { vertical-align: top; line-height: 1.35; padding: 5px 8px; } .pairs .soft { font-size: 12px; }
`;
