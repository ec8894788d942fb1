/** The location and version of the installed faultline package. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** The package's root folder, which holds dist/src. */
export const PACKAGE_FOLDER: string = fileURLToPath(new URL("../../../../", import.meta.url));

export function faultlineVersion(): string {
  const text = readFileSync(new URL("../../../../package.json", import.meta.url), "utf8");
  return (JSON.parse(text) as { version: string }).version;
}
