/** Lays out the tiles that show a page's headline values. */
import { type Html, html } from "./html.ts";

/** Shares the tiles evenly among the fewest rows, so that the last is not nearly empty. Null without any. */
export function tileGrid(tiles: readonly Html[], perRowMax: number): Html | null {
  if (tiles.length === 0) return null;
  const columns = Math.ceil(tiles.length / Math.ceil(tiles.length / perRowMax));
  return html`<div class="tiles" style="--columns:${columns}">${tiles}</div>`;
}
