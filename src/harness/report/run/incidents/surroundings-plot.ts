/** Plots the steps of a counterexample to scale, among the operations around them. */

import { stepOf } from "../../../checks/steps.ts";
import { clip, formatCount, formatDuration } from "../../../model/format.ts";
import { type Html, html } from "../../document/html.ts";
import { plotGroup } from "../../plot/figure.ts";
import type { Axis, Lane, LegendKey, PlotSpan, Range } from "../../plot/model.ts";
import { clamp } from "../../plot/scale.ts";
import type { DrawnStep } from "../step-records.ts";
import { type Backdrop, during, laneOf, roleOf, stepText } from "./counterexample.ts";
import type { Proof } from "./details.ts";
import { OTHERS_MAX, RELATED_MAX, type Surroundings } from "./surroundings.ts";

const LANES_MAX = 16;
/** The least and the most time that the first view shows on each side of the steps. */
const MARGIN_NS = [2e6, 1e9] as const;

/** In the order of drawing, so that the steps are on top. */
const KINDS = ["elsewhere", "unsuccessful", "related", "doubtful", "other", "against", "wrong"] as const;
const KEYS: Readonly<Record<(typeof KINDS)[number], LegendKey>> = {
  elsewhere: { label: "unrelated", colour: "var(--quiet)" },
  unsuccessful: { label: "unrelated, error", colour: "var(--quiet-error)" },
  related: { label: "related", colour: "var(--put)" },
  doubtful: { label: "related, error", colour: "var(--put)", dashed: true },
  other: { label: "step", colour: "var(--ink)" },
  against: { label: "contradicted step", colour: "var(--get-linearizable)" },
  wrong: { label: "anomaly", colour: "var(--invalid)" },
};

interface Entry {
  readonly step: DrawnStep;
  readonly lane: string;
  readonly kind: (typeof KINDS)[number];
  readonly badge?: string;
}

/**
 * The plot in a `<details>` element, with `share` of the operations that were read; null if there are none. `around`
 * has the run's faults and leader changes.
 */
export function surroundingsPlot(
  id: string,
  proof: Proof,
  surroundings: Surroundings,
  around: Backdrop,
  share: number,
): Html | null {
  const related = surroundings.related.take(Math.floor(share * RELATED_MAX));
  const others = surroundings.others.take(Math.floor(share * OTHERS_MAX));
  const steps = proof.steps.map(
    (step, i): Entry => ({ step, lane: laneOf(step), kind: roleOf(proof, i), badge: String(i + 1) }),
  );
  const entries = [
    ...related.items.map((record) => stepOf(record)).map((step) => entryOf(step, "related")),
    ...others.items.map((record) => stepOf(record)).map((step) => entryOf(step, "elsewhere")),
  ];
  const names = [...new Set([...steps, ...entries].map(({ lane }) => lane))];
  const lanes = names.slice(0, LANES_MAX).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const shown = entries.filter(({ lane }) => lanes.includes(lane));
  if (shown.length === 0) return null;
  const scope =
    proof.keys.length === 0
      ? `Every key-value operation within ${formatDuration(others.reach)}`
      : `Every operation on ${clip(proof.keys.join(", "), 120)} within ${formatDuration(related.reach)}, and every other key-value operation within ${formatDuration(others.reach)},`;
  const hidden = names.length > lanes.length ? ` ${names.length - lanes.length} more clients are not shown.` : "";
  const axis = axisOf(id, steps, shown, around);
  const plot = plotGroup(axis, [
    {
      id,
      title: "To scale",
      caption: `${scope} of a step's call or return.${hidden}`,
      kind: "lanes",
      keys: [...KINDS.map((kind) => KEYS[kind]), { label: "omitted", colour: "var(--quiet)", dashed: true }],
      lanes: [
        ...omissions(proof.steps, others.reach, others.reach < related.reach ? axis : (axis.initial ?? axis)),
        ...lanes.map((name) => laneWith(name, [...steps, ...shown])),
      ],
    },
  ]);
  return html`<details class="surroundings"><summary>Zoom out to ${formatCount(shown.length)} surrounding operations</summary>
${plot}</details>`;
}

function entryOf(step: DrawnStep, kind: "related" | "elsewhere"): Entry {
  // An unknown write of the same key can explain a read, so it must not blend in with the other errors.
  const error = kind === "related" ? "doubtful" : "unsuccessful";
  return { step, lane: laneOf(step), kind: step.outcome === "ok" ? kind : error };
}

/** The axis holds every operation, and first shows the conflicting steps. */
function axisOf(id: string, steps: readonly Entry[], others: readonly Entry[], around: Backdrop): Axis {
  const hull = (entries: readonly Entry[]): Range => ({
    from: Math.min(...entries.map(({ step }) => step.startNs)),
    to: Math.max(...entries.map(({ step }) => step.endNs)),
  });
  const conflict = steps.filter(({ kind }) => kind !== "other");
  const [focus, all] = [hull(conflict.length > 0 ? conflict : steps), hull([...steps, ...others])];
  const marginNs = clamp((focus.to - focus.from) / 2, ...MARGIN_NS);
  const initial = { from: Math.max(0, focus.from - marginNs), to: focus.to + marginNs };
  const [from, to] = [Math.min(initial.from, all.from), Math.max(initial.to, all.to)];
  return {
    id,
    unit: "time",
    from,
    to,
    initial,
    epochMs: around.epochMs,
    ...during(around, [{ startNs: from, endNs: to }]),
  };
}

/** A lane over the times that are further than `reachNs` from every step, which would otherwise look like outages. */
function omissions(steps: readonly DrawnStep[], reachNs: number, { from, to }: Range): readonly Lane[] {
  const times = steps.flatMap(({ startNs, endNs }) => [startNs, endNs]).sort((a, b) => a - b);
  const edges = [from - reachNs, ...times, to + reachNs];
  const spans = edges
    .slice(1)
    .map(
      (ns, i): PlotSpan => ({
        from: (edges[i] as number) + reachNs,
        to: ns - reachNs,
        key: KINDS.length,
        label: "unrelated operations",
      }),
    )
    .filter((span) => span.from < span.to);
  return spans.length === 0 ? [] : [{ label: "omitted", rows: [spans] }];
}

/** Each step gets a row of its own, and so does each kind of surrounding operation. */
function laneWith(label: string, entries: readonly Entry[]): Lane {
  const own = entries.filter(({ lane }) => lane === label).sort((a, b) => a.step.startNs - b.step.startNs);
  const ofKind = (wanted: Entry["kind"]): readonly PlotSpan[] => own.filter(({ kind }) => kind === wanted).map(spanOf);
  const steps = own.filter(({ badge }) => badge !== undefined).map((entry) => [spanOf(entry)]);
  const rest = (["related", "doubtful", "elsewhere", "unsuccessful"] as const).map(ofKind);
  return { label, longLabels: "clip", rows: [...steps, ...rest] };
}

function spanOf({ step, kind, badge }: Entry): PlotSpan {
  const { startNs, endNs, operation } = step;
  const took = endNs > startNs ? [`took ${formatDuration(endNs - startNs)}`] : [];
  const detail = [...(operation === undefined ? [] : [`operation ${operation}`]), ...took].join(", ");
  return {
    from: startNs,
    to: endNs,
    key: KINDS.indexOf(kind),
    label: stepText(step),
    ...(detail === "" ? {} : { detail }),
    ...(badge === undefined ? {} : { badge }),
  };
}
