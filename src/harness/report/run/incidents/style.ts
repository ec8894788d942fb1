/** The style sheet of the section on violations and crashes. */

export const INCIDENT_STYLE = `
:root { --quiet: #8b949e; --quiet-error: #c9a26b; }
.incident { background: var(--card); border: 1px solid var(--line); border-radius: 8px; padding: 14px 16px; margin: 12px 0; overflow-wrap: anywhere; }
.incident > h3 { margin: 0 0 4px; font-size: 17px; color: var(--invalid); } .incident > h3 .soft { font-size: 13px; font-weight: 400; margin-left: 6px; }
.incident > p { margin: 4px 0; max-width: 100ch; } .incident > p.soft { margin-top: 14px; } .incident .breakdown, .incident > p.soft, .incident details { font-size: 14px; }
.incident > .lines { white-space: pre-wrap; max-width: none; font-size: 14px; }
.incident .plots { margin: 8px 0; } .incident .plot, .proof { --gutter: 116px; }
.proof { border: 0; padding: 0; margin: 14px 0 10px; } .proof figcaption { margin: 6px 0 0; }
.proof .canvas { cursor: auto; user-select: text; -webkit-user-select: text; touch-action: auto; font-size: 12px; }
.proof .steps, .proof .row, .proof .reason, .proof p, .proof .gaps { position: relative; }
.proof .canvas .area { position: absolute; inset: 0; }
.proof .row { display: flex; flex-direction: column; gap: 3px; padding: 7px 0; --tone: var(--soft); }
.proof .row.lower { flex-direction: column-reverse; } .proof .wrong { --tone: var(--invalid); } .proof .against { --tone: var(--get-linearizable); }
.proof .first::before { content: ""; position: absolute; inset: 0 0 auto calc(-1 * var(--gutter)); border-top: 1px solid var(--line); }
.proof .lane { position: absolute; right: 100%; top: 8px; width: var(--gutter); padding-right: 6px; color: var(--ink); max-height: 48px; overflow: hidden; }
.proof .row p { margin: 0 var(--right, 0) 0 var(--left, 0); max-width: none; color: var(--ink); font: 13px/18px ui-monospace, SFMono-Regular, Menlo, Consolas, monospace; }
.proof .bar { position: relative; z-index: 1; height: 18px; min-width: 14px; line-height: 16px; text-align: center; white-space: nowrap; border-radius: 4px;
  border: 1px solid var(--tone); background: var(--tone); color: var(--badge-ink); }
.proof .instant { min-width: 18px; translate: -9px; border-radius: 9px; }
.proof .failed .bar, .proof .unknown .bar { background: var(--card); color: var(--tone); } .proof .unknown .bar { border-style: dashed; }
.proof .link { position: absolute; top: 0; bottom: 0; margin-left: -1px; border-left: 2px solid var(--invalid); }
.proof .upper .link { top: auto; height: 16px; } .proof .lower .link { bottom: auto; height: 16px; }
.proof .reason { padding: 6px 0; --start: clamp(0%, var(--from) - 24px, 100% - 440px); }
.proof .reason .link { bottom: 50%; } .proof .reason .link + .link { top: 50%; bottom: 0; }
.proof .reason p { margin: 0 0 0 var(--start); width: fit-content; max-width: none; min-width: calc(min(100%, var(--to) + 24px) - var(--start)); padding: 5px 10px;
  font-size: 14px; line-height: 20px; color: var(--ink); background: var(--card); border: 2px solid var(--invalid); border-radius: 6px; }
.proof .gaps { height: 22px; border-top: 1px solid var(--line); }
.proof .gaps > * { position: absolute; height: 6px; border: solid var(--soft); border-width: 0 1px; container-type: inline-size; text-align: center; white-space: nowrap; box-sizing: content-box; margin-left: -1px; }
.proof .gaps > * + * { border-left-color: transparent; } .proof .gaps span span { position: relative; top: 4px; font-size: 11px; }
@container (max-width: 44px) { .proof .gaps span span { display: none; } }
.logs { list-style: none; margin: 0; padding: 6px 0; font: 12px/18px ui-monospace, SFMono-Regular, Menlo, Consolas, monospace; background: var(--page); border-radius: 6px; }
.logs li { display: grid; grid-template-columns: 10ch minmax(3ch, max-content) 1fr; gap: 1ch; padding: 0 10px; } .logs time { color: var(--soft); text-align: right; white-space: nowrap; }
.logs .moment, .logs .moment time { color: var(--invalid); font-weight: 600; }
.commands { display: grid; grid-template-columns: max-content 1fr; gap: 4px 14px; margin: 14px 0 0; font-size: 14px; align-items: baseline; }
.commands dt { color: var(--soft); } .commands dd { margin: 0; } .commands code { user-select: all; -webkit-user-select: all; font-size: 12px; }
@media (max-width: 700px) {
  .incident { padding: 10px; } .incident > h3 .soft { display: block; margin: 0; } .proof { --gutter: 0px; } .incident .plot { --gutter: 76px; }
  .proof .row.first { padding-top: 26px; } .proof .lane { left: 0; right: 0; top: 6px; width: auto; max-height: 16px; font-weight: 600; }
  .proof .lower.first { padding-top: 26px; } .proof .lower.first .link { height: 34px; } .proof .row p { margin: 0; font-size: 12px; }
  .logs li { display: block; padding: 2px 8px; } .commands { display: block; } .commands dd { margin-bottom: 6px; }
}
`;
