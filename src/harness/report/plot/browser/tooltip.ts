/** The page's one tooltip. It is a live region, so that screen readers announce the values under the cursor. */
import { html } from "../../document/html.ts";
import type { TooltipLine } from "../layer.ts";
import { clamp } from "../scale.ts";

const MARGIN = 12;

export class Tooltip {
  readonly #element = document.createElement("div");

  constructor() {
    this.#element.className = "tip readout";
    this.#element.setAttribute("role", "status");
    document.body.append(this.#element);
    addEventListener("scroll", () => this.hide(), { passive: true });
  }

  /** Shows the lines beside a point of the viewport. */
  show(lines: readonly TooltipLine[], x: number, y: number): void {
    const element = this.#element;
    element.innerHTML = html`${lines.map(
      ({ text, value, key }) =>
        html`<div>${key === undefined ? null : html`<i style="color:${key.colour}"></i>`}${text} ${value === undefined ? null : html`<b>${value}</b>`}</div>`,
    )}`.markup;
    const { offsetWidth: width, offsetHeight: height } = element;
    const left = x + 2 * MARGIN + width < innerWidth ? x + MARGIN : x - MARGIN - width;
    element.style.left = `${Math.max(4, left)}px`;
    element.style.top = `${clamp(y + MARGIN, 4, innerHeight - height - 4)}px`;
  }

  hide(): void {
    this.#element.replaceChildren();
  }
}
