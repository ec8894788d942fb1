/**
 * Draws the steps of a counterexample as a timeline. Its axis keeps the order of calls and returns but not their
 * distances, because a request of 200 µs often contradicts one from seconds earlier.
 */
import { partitionPoint } from "../../../../base/partition-point.ts";
import type { Span } from "../../../metrics/intervals.ts";
import { clip, formatDuration, formatTimestamp, plural } from "../../../model/format.ts";
import { type Html, html } from "../../document/html.ts";
import { annotations } from "../../plot/annotations.ts";
import type { Axis } from "../../plot/model.ts";
import { clamp, percent } from "../../plot/scale.ts";
import type { DrawnStep } from "../step-records.ts";
import type { Proof } from "./details.ts";

/** With more starts, heals and leader changes than this between the steps, only those during a step are drawn. */
const EVENTS_MAX = 8;
/** The room before the first time and after the last, in units of the distance between two times. */
const MARGIN = 0.3;
export const REASON_MAX_CHARACTERS = 600;
/** No script redraws this figure, so its labels get the room that they need on a narrow screen. */
const VIEW = { from: 0, to: 1, log: false, measure: (text: string): number => (text.length + 1.5) * 0.018 };

export type Backdrop = Pick<Axis, "bands" | "marks" | "epochMs">;
type Annotated = Required<Pick<Axis, "bands" | "marks">>;
type StepEmphasis = "wrong" | "against" | "other";

export function roleOf({ conflict }: Proof, index: number): StepEmphasis {
  return index === conflict?.wrong ? "wrong" : index === conflict?.against ? "against" : "other";
}

/** The lane of a step: "client 7 · n1". A lease id is cut to its last digits, in which a run's ids differ. */
export function laneOf({ actor, member }: Pick<DrawnStep, "actor" | "member">): string {
  const name = actor.replace(/\b[0-9a-f]{10}([0-9a-f]{6})\b/, "…\u2060$1");
  return clip(member === "" ? name : `${name} · ${member}`, 60);
}

/** A step's request and response in one line. */
export function stepText({ request, response, outcome }: DrawnStep): string {
  const result = outcome === "ok" ? response : `${outcome === "failed" ? "failed" : "unknown outcome"}: ${response}`;
  return `${clip(request, 160)} → ${clip(result, 160)}`;
}

/** For a stale linearizable read. A step names only the serializable mode, but this one is what makes it wrong. */
export function withReadMode(proof: Proof): Proof {
  const steps = proof.steps.map((step, i) =>
    i === proof.conflict?.wrong ? { ...step, request: `linearizable ${step.request}` } : step,
  );
  return { ...proof, steps };
}

/** The timeline, with the faults and leader changes of `around` behind it. `proof` must have a step. */
export function counterexampleFigure(proof: Proof, around: Backdrop): Html {
  const own = proof.steps.flatMap(({ startNs, endNs }) => [startNs, endNs]);
  const [first, last] = [Math.min(...own), Math.max(...own)];
  const between = during(around, [{ startNs: first, endNs: last }]);
  const eventsOf = ({ bands, marks }: Annotated): readonly number[] =>
    [...bands.flatMap(({ from, to }) => [from, to]), ...marks.map(({ at }) => at)].filter(
      (ns) => ns > first && ns < last,
    );
  const drawn = eventsOf(between).length > EVENTS_MAX ? during(around, proof.steps) : between;
  const times = [...new Set([...own, ...eventsOf(drawn).slice(0, EVENTS_MAX)])].sort((a, b) => a - b);
  const place = (ns: number): number => positionAmong(times, ns);
  const placed: Backdrop = {
    bands: drawn.bands.map((band) => ({ ...band, from: place(band.from), to: place(band.to) })),
    marks: drawn.marks.map((mark) => ({ ...mark, at: place(mark.at) })),
  };
  const { above, behind } = annotations(placed, VIEW);
  const gaps = times.slice(1).map((ns, i) => {
    const from = times[i] as number;
    const box = `left:${percent(place(from))};width:${percent(place(ns) - place(from))}`;
    return html`<span style="${box}"><span>${formatDuration(ns - from)}</span></span>`;
  });
  const leader = around.marks?.findLast(({ at }) => at < first);
  const [faults, changes] = [between.bands.length - drawn.bands.length, between.marks.length - drawn.marks.length];
  const omitted = [
    faults + changes === 0
      ? ""
      : ` Not drawn between the steps: ${plural(faults, "fault")} and ${plural(changes, "leader change")}.`,
    proof.omitted === 0 ? "" : ` verdict.json has ${plural(proof.omitted, "more step")}.`,
  ].join("");
  return html`<figure class="proof"><div class="canvas">${above}<div class="steps"><div class="area">${behind}</div>
${rowsOf(proof, place)}</div><div class="gaps">${gaps}</div></div>
<figcaption>Each bar runs from call to return, in order but not to scale. The first step starts at ${formatTimestamp(first)}${leader === undefined ? "" : `, when ${leader.label}`}.${omitted}</figcaption></figure>`;
}

/** The faults and leader changes during any of the spans. */
export function during({ bands = [], marks = [] }: Backdrop, spans: readonly Span[]): Annotated {
  const overlaps = (from: number, to: number): boolean =>
    spans.some(({ startNs, endNs }) => from <= endNs && to >= startNs);
  return {
    bands: bands.filter(({ from, to }) => overlaps(from, to)),
    marks: marks.filter(({ at }) => overlaps(at, at)),
  };
}

/** The position of a time on an axis that spaces the sorted `times` evenly: from 0 to 1. */
function positionAmong(times: readonly number[], ns: number): number {
  const next = partitionPoint(times, (time) => time < ns);
  const [before, after] = [times[next - 1], times[next]];
  if (after === undefined) return 1;
  if (before === undefined && ns < after) return 0;
  const index = before === undefined ? 0 : next - (after - ns) / (after - before);
  return (MARGIN + index) / (times.length - 1 + 2 * MARGIN);
}

/** A row for each step, grouped by lane, and one for the reason just above the lower of the conflicting steps. */
function rowsOf(proof: Proof, place: (ns: number) => number): readonly Html[] {
  const { steps, conflict } = proof;
  const lanes = [...new Set(steps.map(laneOf))];
  const rows = lanes.flatMap((lane) =>
    steps.flatMap((step, index) => (laneOf(step) === lane ? [{ step, index, role: roleOf(proof, index) }] : [])),
  );
  const [upper, lower] = rows.filter(({ role }) => role !== "other");
  const [top, bottom] = [upper, lower].map((row) => (row === undefined ? -1 : rows.indexOf(row))) as [number, number];
  // The link joins the ends of the two bars that face each other, which is the order that the reason is about.
  const endOf = (own?: DrawnStep, other?: DrawnStep): number =>
    own === undefined ? 0 : place(other !== undefined && own.startNs < other.startNs ? own.endNs : own.startNs);
  const [from, to] = [endOf(upper?.step, lower?.step), endOf(lower?.step, upper?.step)];
  const link = (position: number): Html => html`<i class="link" style="left:${percent(position)}"></i>`;
  const reason = html`<div class="reason" style="--from:${percent(Math.min(from, lower ? to : from))};--to:${percent(Math.max(from, to))}">${link(from)}${lower === undefined ? null : link(to)}<p>${clip(conflict?.reason ?? "", REASON_MAX_CHARACTERS)}</p></div>
`;
  return rows.flatMap(({ step, index, role }, i) => {
    const opensLane = i === 0 || laneOf(step) !== laneOf(rows[i - 1]?.step ?? step);
    const passing = i === bottom ? link(to) : i === top || (i > top && i < bottom) ? link(from) : null;
    const classes = [role, step.outcome, opensLane ? "first" : "", i === top ? "upper" : i === bottom ? "lower" : ""];
    const row = html`<div class="row ${classes.filter(Boolean).join(" ")}">${opensLane ? html`<span class="lane">${laneOf(step)}</span>` : null}${passing}${bar(step, index, place)}</div>
`;
    return i === bottom ? [reason, row] : i === top && lower === undefined ? [row, reason] : [row];
  });
}

/** A step's bar, and its text on the side where there is room. */
function bar(step: DrawnStep, index: number, place: (ns: number) => number): Html {
  const [left, right] = [place(step.startNs), place(step.endNs)];
  const side = left <= 0.5 ? `--left:${percent(left)}` : `--right:${percent(clamp(1 - right))};text-align:right`;
  const ids = step.operation === undefined ? "" : `, operation ${step.operation}`;
  const title = `${formatTimestamp(step.startNs)} to ${formatTimestamp(step.endNs)}${ids}`;
  return html`<p style="${side}">${stepText(step)}</p><b class="bar${left === right ? " instant" : ""}" style="margin-left:${percent(left)};width:${percent(right - left)}" title="${title}">${index + 1}</b>`;
}
