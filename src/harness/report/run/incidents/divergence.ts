/** Draws diverged members: a lane for each, with what had happened to it and the state that it then reported. */
import { type ComparedMember, type Divergence, divergenceLines, oddMembers } from "../../../model/divergence.ts";
import { clip } from "../../../model/format.ts";
import { type Html, html } from "../../document/html.ts";
import { plotGroup } from "../../plot/figure.ts";
import type { Lane, LegendKey, Mark, PlotSpan } from "../../plot/model.ts";

const LINE_MAX_CHARACTERS = 600;
/** The room for the states after the comparison, relative to the time before it. */
const STATE_SHARE = 0.3;

const KEYS = {
  fault: { label: "fault", colour: "var(--band-edge)" },
  crash: { label: "crash", colour: "var(--ink)" },
  restart: { label: "restart", colour: "var(--series-1)" },
  snapshot: { label: "snapshot", colour: "var(--series-2)" },
  join: { label: "joined", colour: "var(--series-0)" },
  agrees: { label: "same state", colour: "var(--soft)" },
  differs: { label: "different state", colour: "var(--invalid)" },
} as const satisfies Record<string, LegendKey>;

/** `id` must be unique on the page. */
export function divergenceFigure(id: string, divergence: Divergence): Html {
  const { members, comparedNs, conflict } = divergence;
  const startsNs = members.flatMap(({ events }) => events.map(({ startNs }) => startNs));
  const from = startsNs.length === 0 ? 0 : Math.min(...startsNs);
  const to = comparedNs + STATE_SHARE * (comparedNs - from);
  const odd = oddMembers(divergence);
  const lanes = [...new Set([...odd, ...members])].map((one): Lane => {
    const key = keyOf(one.isOdd || odd.length === 0 ? "differs" : "agrees");
    const state = { from: comparedNs, to, key, label: clip(one.state, LINE_MAX_CHARACTERS) };
    return { label: one.member, longLabels: "overflow", rows: [[...eventSpans(one), state]] };
  });
  const marks: Mark[] = conflict ? [{ at: conflict.atNs, kind: "alert", label: "responses conflict" }] : [];
  const title = "What last happened to each member before the divergence showed, and its state when compared";
  const plot = plotGroup({ id, unit: "time", from, to, marks }, [
    { id, title, kind: "lanes", keys: Object.values(KEYS), lanes },
  ]);
  const lines = divergenceLines(divergence).map((line) => clip(line, LINE_MAX_CHARACTERS));
  return html`${plot}<p class="lines">${lines.join("\n")}</p>`;
}

function eventSpans({ events }: ComparedMember): readonly PlotSpan[] {
  return events.map(({ kind, name, detail, startNs, endNs }) => ({
    from: startNs,
    to: endNs,
    key: keyOf(kind),
    label: name,
    ...(detail !== undefined && { detail: clip(detail, LINE_MAX_CHARACTERS) }),
  }));
}

function keyOf(name: keyof typeof KEYS): number {
  return Object.keys(KEYS).indexOf(name);
}
