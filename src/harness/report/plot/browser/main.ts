/**
 * The entry point of the page's script, which makes the static plots interactive. This folder has its own
 * tsconfig.json, so that only browser code sees the DOM's types.
 */
import type { PlotData } from "../model.ts";
import { openFoldsOnDemand } from "./folds.ts";
import { LivePlot } from "./live-plot.ts";
import { Tooltip } from "./tooltip.ts";
import { Zoom, type ZoomAction } from "./zoom.ts";

/** Reverses `packed`. */
export function unpack<Value>(base64: string): Promise<Value> {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).json();
}

async function start(): Promise<void> {
  const groups = [...document.querySelectorAll<HTMLElement>("[data-plots]")];
  const all = await Promise.all(groups.map((group) => unpack<PlotData>(group.dataset["plots"] ?? "")));
  const zooms = new Map<string, Zoom>();
  const tooltip = new Tooltip();
  for (const [i, { axis, plots }] of all.entries()) {
    const group = groups[i] as HTMLElement;
    const zoom = zooms.get(axis.id) ?? new Zoom(axis);
    zooms.set(axis.id, zoom);
    for (const [j, figure] of [...group.querySelectorAll("figure")].entries()) {
      const plot = plots[j];
      if (plot !== undefined) zoom.add(new LivePlot(figure, plot, axis, zoom, tooltip));
    }
    for (const output of group.querySelectorAll("output")) zoom.showRangeIn(output);
    for (const button of group.querySelectorAll<HTMLElement>("[data-action]"))
      button.addEventListener("click", () => zoom.apply(button.dataset["action"] as ZoomAction));
  }
  document.documentElement.classList.add("scripted");
}

openFoldsOnDemand();
start().catch(console.error);
