/** The location and version of the installed faultline package. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** A test may run the source, which is nearer to the root than dist/src. `compiledUrl` would slow down every start. */
const PATH_TO_ROOT = import.meta.url.endsWith(".ts") ? "../../../" : "../../../../";

/** The package's root folder, which holds dist/src. */
export const PACKAGE_FOLDER: string = fileURLToPath(new URL(PATH_TO_ROOT, import.meta.url));

export function faultlineVersion(): string {
  const text = readFileSync(join(PACKAGE_FOLDER, "package.json"), "utf8");
  return (JSON.parse(text) as { version: string }).version;
}
