/** The visible range and the cursor that all plots on one axis share. */
import { viewOf } from "../draw.ts";
import type { Axis } from "../model.ts";
import { clamp, positionOf, rangeText, type Scale, valueAt } from "../scale.ts";

export type ZoomAction = "in" | "out" | "left" | "right" | "reset" | "clock";

/** The narrowest view, as a share of the axis. Ticks would lose precision in a narrower one. */
const WIDTH_MIN = 1e-6;

interface Follower {
  redraw(): void;
  /** Shows the cursor at a position in the view, or hides it. */
  showCursor(position: number | null): void;
}

export class Zoom {
  view: Scale;
  isWallClock = false;
  readonly #axis: Axis;
  readonly #followers: Follower[] = [];
  readonly #outputs: HTMLElement[] = [];

  constructor(axis: Axis) {
    this.#axis = axis;
    this.view = viewOf(axis);
  }

  add(follower: Follower): void {
    this.#followers.push(follower);
  }

  showRangeIn(output: HTMLElement): void {
    this.#outputs.push(output);
  }

  moveCursor(position: number | null): void {
    for (const follower of this.#followers) follower.showCursor(position);
  }

  /** Zooming keeps the position `anchor` in place. */
  apply(action: ZoomAction, anchor = 0.5): void {
    if (action === "clock") {
      this.isWallClock = !this.isWallClock;
      this.#show(this.view);
    } else if (action === "reset") this.#show(viewOf(this.#axis));
    else if (action === "left") this.select(-0.25, 0.75);
    else if (action === "right") this.select(0.25, 1.25);
    else this.scale(action === "in" ? 0.5 : 2, anchor);
  }

  /** Multiplies the view's width by `factor`. */
  scale(factor: number, anchor: number): void {
    this.select(anchor - anchor * factor, anchor + (1 - anchor) * factor);
  }

  /** Shows the range between two positions in the current view, moved or cut to lie within the axis. */
  select(left: number, right: number): void {
    const whole = viewOf(this.#axis, this.#axis);
    const [from, to] = [left, right].map((one) => positionOf(whole, valueAt(this.view, one))) as [number, number];
    const width = clamp(to - from, WIDTH_MIN);
    const start = clamp(from, 0, 1 - width);
    this.#show({ ...whole, from: valueAt(whole, start), to: valueAt(whole, start + width) });
  }

  #show(view: Scale): void {
    this.view = view;
    for (const follower of this.#followers) follower.redraw();
    for (const output of this.#outputs) {
      output.textContent = rangeText(this.#axis.unit, view);
      output.parentElement?.querySelector("[data-action=clock]")?.setAttribute("aria-pressed", `${this.isWallClock}`);
    }
  }
}
