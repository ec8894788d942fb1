/** Tells whether an optional dependency is installed, and how to get it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_FOLDER } from "./package.ts";

/** Null if the package is installed. Otherwise the end of a sentence, with the command that installs its version. */
export function whyNotInstalled(name: string): string | null {
  try {
    import.meta.resolve(name);
    return null;
  } catch {
    const manifest = JSON.parse(readFileSync(join(PACKAGE_FOLDER, "package.json"), "utf8")) as {
      readonly optionalDependencies: Readonly<Record<string, string>>;
    };
    return `the package ${name}, which is not installed: npm install ${name}@${manifest.optionalDependencies[name]}`;
  }
}
