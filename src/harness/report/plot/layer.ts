/**
 * What each kind of plot provides, and the helpers for drawing it. Shapes are in an SVG that stretches to the page's
 * width, while text is HTML at percentage positions. A plot therefore fits any screen without a script.
 */
import { type Html, html } from "../document/html.ts";
import type { LegendKey, Range, Unit } from "./model.ts";
import { clamp, percent, positionOf, type Scale, ticksOf, tickText } from "./scale.ts";

/** The width of the SVG's coordinate system. Its height is in pixels. */
export const WIDTH = 2000;

/** The content of a plot's area, for one visible range. */
export interface Layer {
  readonly height: number;
  readonly shapes: readonly Html[];
  /** HTML over the shapes and to their left. */
  readonly labels: readonly Html[];
  /** The visible places that have a tooltip. Only the page's script needs them. */
  stops(): readonly Stop[];
}

export interface Stop extends Range {
  /** The vertical centre in pixels; absent if the stop covers the whole height. */
  readonly y?: number;
  readonly lines: readonly TooltipLine[];
  /** The page that Enter opens. */
  readonly href?: string | undefined;
}

export interface TooltipLine {
  readonly text: string;
  readonly value?: string;
  readonly key?: LegendKey;
}

/** A value's horizontal SVG coordinate, limited to the plot's area. */
export function xOf(view: Scale, value: number): number {
  return Math.round(WIDTH * clamp(positionOf(view, value)));
}

/** A value's vertical coordinate in pixels. */
export function yOf(scale: Scale, height: number, value: number): number {
  return Number((height * (1 - positionOf(scale, value))).toFixed(1));
}

export function overlaps(a: Range, b: Range): boolean {
  return a.from <= b.to && b.from <= a.to;
}

/** The path data of a rectangle over `range`. */
export function box(view: Scale, range: Range, top: number, height: number): string {
  const left = xOf(view, range.from);
  const right = Math.max(left + 1, xOf(view, range.to));
  return `M${left} ${Number(top.toFixed(1))}H${right}v${Number(height.toFixed(1))}H${left}z`;
}

/** The CSS that stretches an element over the visible part of `range`. */
export function extent(view: Scale, { from, to }: Range): string {
  const [left, right] = [clamp(positionOf(view, from)), clamp(positionOf(view, to))];
  return `left:${percent(left)};width:${percent(right - left)}`;
}

/** The grid lines and labels of a vertical axis that is `height` pixels high and starts `top` pixels down. */
export function verticalAxis(scale: Scale, unit: Unit, height: number, top = 0): Pick<Layer, "shapes" | "labels"> {
  const ticks = ticksOf(scale, Math.max(4, Math.floor(height / 25)))
    .filter((value) => unit !== "count" || scale.to <= 1 || Number.isInteger(value))
    .map((value) => ({ y: top + yOf(scale, height, value), text: tickText(unit, value) }));
  return {
    shapes: [html`<path class="ruling" d="${ticks.map(({ y }) => `M0 ${y}H${WIDTH}`).join("")}"/>`],
    labels: ticks.map(({ y, text }) => html`<span class="y" style="top:${y}px">${text}</span>`),
  };
}
