/** Writes the pair report of two run folders. */
import { writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { renderChart } from "../render.ts";
import { pageScripts } from "../scripts.ts";
import { pairCharts } from "./charts.ts";
import { pairPage } from "./page.ts";
import { type Pair, readPaired } from "./runs.ts";

/** Writes `beside-<name of A>.html` into B's folder, and returns its path. */
export async function writePair(folderA: string, folderB: string): Promise<string> {
  const pair: Pair = [readPaired("A", folderA), readPaired("B", folderB)];
  const charts = await Promise.all(pairCharts(pair).map(renderChart));
  const path = join(folderB, `beside-${basename(resolve(folderA))}.html`);
  writeFileSync(path, pairPage(pair, charts, pageScripts()));
  return path;
}
