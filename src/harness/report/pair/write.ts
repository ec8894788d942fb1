/** Writes the pair report of two run folders. */
import { writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { pairPage } from "./page.ts";
import { readPaired } from "./runs.ts";

/** Writes `beside-<name of A>.html` into B's folder, and returns its path. */
export function writePair(folderA: string, folderB: string): string {
  const path = join(folderB, `beside-${basename(resolve(folderA))}.html`);
  writeFileSync(path, pairPage([readPaired("A", folderA), readPaired("B", folderB)]));
  return path;
}
