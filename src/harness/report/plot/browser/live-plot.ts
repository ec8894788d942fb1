/** Connects one plot's figure to the pointer and the keyboard. */
import { drawPlot, keysOf, layerOf } from "../draw.ts";
import { extent, overlaps, type Stop, type TooltipLine } from "../layer.ts";
import type { Axis, Plot } from "../model.ts";
import { clamp, percent, positionOf, rangeText, type View, valueAt, valueText, wallClockText } from "../scale.ts";
import type { Tooltip } from "./tooltip.ts";
import type { Zoom, ZoomAction } from "./zoom.ts";

/** Distances in pixels: the shortest drag that zooms, and how far from the pointer a stop or a mark may be. */
const DRAG_MIN = 6;
const STOP_REACH = 40;
const MARK_REACH = 8;

const ZOOM_KEYS: Readonly<Record<string, ZoomAction>> = { "+": "in", "=": "in", "-": "out", "0": "reset" };

export class LivePlot {
  readonly #plot: Plot;
  readonly #axis: Axis;
  readonly #zoom: Zoom;
  readonly #tooltip: Tooltip;
  readonly #canvas: HTMLElement;
  readonly #hidden = new Set<string>();
  readonly #cursor = overlay("cursor");
  readonly #selection = overlay("selection");
  readonly #focus = overlay("focus");
  /** The width of the area in pixels. A plot in a collapsed section gets it once it is shown. */
  #width = 1;
  #cachedStops: readonly Stop[] | null = null;
  #current: Stop | null = null;
  /** The position at which the current drag began. */
  #dragStart: number | null = null;

  constructor(figure: HTMLElement, plot: Plot, axis: Axis, zoom: Zoom, tooltip: Tooltip) {
    this.#plot = plot;
    this.#axis = axis;
    this.#zoom = zoom;
    this.#tooltip = tooltip;
    const canvas = figure.querySelector(".canvas") as HTMLElement;
    this.#canvas = canvas;
    canvas.tabIndex = 0;
    canvas.addEventListener("pointerdown", (event) => this.#press(event));
    canvas.addEventListener("pointermove", (event) => this.#move(event));
    canvas.addEventListener("pointerup", (event) => this.#release(event));
    canvas.addEventListener("pointercancel", () => this.#endDrag());
    // A finger leaves as soon as it is lifted, which is when its tooltip becomes readable.
    canvas.addEventListener("pointerleave", ({ pointerType }) => pointerType === "touch" || this.#point(null));
    canvas.addEventListener("blur", () => this.#point(null));
    canvas.addEventListener("dblclick", () => zoom.apply("reset"));
    canvas.addEventListener("wheel", (event) => this.#wheel(event), { passive: false });
    canvas.addEventListener("keydown", (event) => this.#key(event));
    if (plot.kind !== "heat") this.#connectLegend(figure);
    // Labels are arranged for the plot's width. The caption has that width too, and keeps its size when they move.
    this.#fit();
    new ResizeObserver(() => this.#fit()).observe(figure.querySelector("figcaption") as HTMLElement);
  }

  redraw(): void {
    this.#canvas.innerHTML = drawPlot(this.#plot, this.#axis, this.#view, this.#hidden).markup;
    this.#cachedStops = null;
    this.#tooltip.hide();
  }

  showCursor(position: number | null): void {
    this.#place(this.#cursor, position === null ? null : `left:${percent(position)}`);
  }

  #fit(): void {
    const width = this.#area.clientWidth;
    if (width === 0 || width === this.#width) return;
    this.#width = width;
    this.redraw();
  }

  get #view(): View {
    const { view, isWallClock } = this.#zoom;
    return { ...view, isWallClock, measure: (text) => labelWidth(text) / this.#width };
  }

  get #area(): HTMLElement {
    return this.#canvas.querySelector(".area") as HTMLElement;
  }

  /** The visible stops from left to right. */
  get #stops(): readonly Stop[] {
    this.#cachedStops ??= layerOf(this.#plot, this.#view, this.#hidden).stops().toSorted(compareStops);
    return this.#cachedStops;
  }

  #place(element: HTMLElement, style: string | null): void {
    if (style === null) element.remove();
    else {
      element.style.cssText = style;
      this.#area.append(element);
    }
  }

  #positionOf({ clientX }: MouseEvent): number {
    const { left, width } = this.#area.getBoundingClientRect();
    return clamp((clientX - left) / width);
  }

  /** Lets each entry of the legend hide and show its series. */
  #connectLegend(figure: HTMLElement): void {
    const keys = keysOf(this.#plot);
    for (const [i, entry] of [...figure.querySelectorAll<HTMLElement>(".keys span")].entries()) {
      const label = keys[i]?.label ?? "";
      const toggle = (): void => {
        if (!this.#hidden.delete(label)) this.#hidden.add(label);
        entry.setAttribute("aria-pressed", String(!this.#hidden.has(label)));
        this.redraw();
      };
      entry.tabIndex = 0;
      entry.setAttribute("role", "button");
      entry.setAttribute("aria-pressed", "true");
      entry.addEventListener("click", toggle);
      entry.addEventListener("keydown", (event) => {
        if (event.key !== "Enter" && event.key !== " ") return;
        event.preventDefault();
        toggle();
      });
    }
  }

  #press(event: PointerEvent): void {
    if (event.button !== 0 || (event.target as Element).closest("a") !== null) return;
    this.#move(event);
    this.#dragStart = this.#positionOf(event);
    this.#canvas.setPointerCapture(event.pointerId);
  }

  #move(event: PointerEvent): void {
    const [start, position] = [this.#dragStart, this.#positionOf(event)];
    if (start !== null)
      this.#place(
        this.#selection,
        `left:${percent(Math.min(start, position))};width:${percent(Math.abs(position - start))}`,
      );
    const { top, width } = this.#area.getBoundingClientRect();
    const { view } = this.#zoom;
    let [nearest, least]: [Stop | null, number] = [null, STOP_REACH];
    for (const stop of this.#stops) {
      const dx = width * Math.max(0, positionOf(view, stop.from) - position, position - positionOf(view, stop.to));
      const distance = Math.hypot(dx, stop.y === undefined ? 0 : 2 * (top + stop.y - event.clientY));
      if (distance <= least) [nearest, least] = [stop, distance];
    }
    this.#point(nearest, position, event.clientY);
  }

  #release(event: PointerEvent): void {
    const [start, end] = [this.#dragStart, this.#positionOf(event)];
    this.#endDrag();
    if (start !== null && Math.abs(end - start) * this.#area.clientWidth >= DRAG_MIN)
      this.#zoom.select(Math.min(start, end), Math.max(start, end));
  }

  #endDrag(): void {
    this.#dragStart = null;
    this.#selection.remove();
  }

  /** Zooms with Ctrl or Shift, or by pinching a touchpad. Plain scrolling is left to the page. */
  #wheel(event: WheelEvent): void {
    if (!event.ctrlKey && !event.shiftKey) return;
    event.preventDefault();
    this.#zoom.scale(2 ** clamp((event.deltaY || event.deltaX) / 200, -1, 1), this.#positionOf(event));
  }

  #key(event: KeyboardEvent): void {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const action = ZOOM_KEYS[event.key];
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    const current = this.#current;
    if (event.key === "Enter" && current?.href !== undefined) location.assign(current.href);
    if (action !== undefined) this.#zoom.apply(action, current === null ? 0.5 : this.#middleOf(current));
    else if (step !== undefined && event.shiftKey) this.#zoom.apply(step < 0 ? "left" : "right");
    else if (step === undefined && event.key !== "Escape") return;
    event.preventDefault();
    const stops = this.#stops;
    const at = current === null ? -1 : stops.findIndex((stop) => compareStops(stop, current) === 0);
    let next = event.key === "Escape" ? -1 : at;
    if (step !== undefined && !event.shiftKey) {
      // Stops can coincide, and the cursor must get past them.
      const exact = current === null ? -1 : stops.indexOf(current);
      next = at < 0 ? (step < 0 ? stops.length - 1 : 0) : clamp(Math.max(at, exact) + step, 0, stops.length - 1);
    }
    const stop = stops[next] ?? null;
    this.#point(stop, stop === null ? null : this.#middleOf(stop));
  }

  #middleOf({ from, to }: Stop): number {
    const { view } = this.#zoom;
    return (clamp(positionOf(view, from)) + clamp(positionOf(view, to))) / 2;
  }

  /** Puts the cursor at `position`, and shows the values of `stop` with the bands and marks there. */
  #point(stop: Stop | null, position: number | null = null, clientY?: number): void {
    const { view } = this.#zoom;
    this.#current = stop;
    this.#zoom.moveCursor(stop !== null && stop.from === stop.to ? this.#middleOf(stop) : position);
    this.#place(this.#focus, stop?.y === undefined ? null : `${extent(view, stop)};top:${stop.y}px`);
    if (position === null) {
      this.#tooltip.hide();
      return;
    }
    const { left, top, width } = this.#area.getBoundingClientRect();
    const { unit, epochMs, names = [], bands = [], marks = [] } = this.#axis;
    const at = valueAt(view, position);
    const range = stop ?? { from: at, to: at };
    const lines: TooltipLine[] = [
      {
        text: range.from === range.to ? valueText(unit, range.from) : rangeText(unit, range),
        ...(this.#zoom.isWallClock && epochMs !== undefined
          ? { value: `${wallClockText(epochMs, range.from)} UTC` }
          : {}),
      },
      ...names.filter(([x]) => x === stop?.from).map(([, text]) => ({ text })),
      ...(stop?.lines ?? []),
      ...bands
        .filter((band) => overlaps(band, { from: at, to: at }))
        .map(({ label }) => ({ text: label, key: { label, colour: "var(--band-ink)" } })),
      ...marks
        .filter((mark) => Math.abs(positionOf(view, mark.at) - position) * width <= MARK_REACH)
        .slice(0, 4)
        .map((mark) => ({ text: mark.label, value: valueText(unit, mark.at) })),
    ];
    this.#tooltip.show(lines, left + position * width, clientY ?? top + (stop?.y ?? 0));
  }
}

const RULER = document.createElement("canvas").getContext("2d") as CanvasRenderingContext2D;
RULER.font = `600 11px ${getComputedStyle(document.body).fontFamily}`;

/** The width of a label in pixels, with its padding. */
function labelWidth(text: string): number {
  return RULER.measureText(text).width + 9;
}

function compareStops(a: Stop, b: Stop): number {
  return a.from - b.from || (b.y ?? 0) - (a.y ?? 0) || a.to - b.to;
}

function overlay(className: string): HTMLElement {
  return Object.assign(document.createElement("i"), { className });
}
