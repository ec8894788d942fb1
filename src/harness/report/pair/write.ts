/** Writes the pair report of two run folders. */

import { basename, join, resolve } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { redact } from "../../secrets/known.ts";
import { addSecretsOfRun } from "../../stored/quoted-secrets.ts";
import { pairPage } from "./page.ts";
import { readPaired } from "./runs.ts";

/** Writes `beside-<name of A>.html` into B's folder, and returns its path. */
export function writePair(folderA: string, folderB: string): string {
  const path = join(folderB, `beside-${basename(resolve(folderA))}.html`);
  for (const folder of [folderA, folderB]) addSecretsOfRun(folder);
  replaceFile(path, pairPage(redact([readPaired("A", folderA), readPaired("B", folderB)])));
  return path;
}
