/** Chooses the declaration files that the package ships: those that an entry of its `exports` can reach. */
import { relative } from "node:path";

const PACKED_FOLDER = "dist/src";

/** The declaration files of the modules among `exports`, relative to the package's root. */
export function entryDeclarations(exports: Readonly<Record<string, string>>): string[] {
  return Object.values(exports)
    .filter((file) => file.endsWith(".js"))
    .map((file) => file.replace(/\.js$/, ".d.ts"));
}

/** The lines of dist/src/.npmignore that leave out every declaration file except `reached`. */
export function declarationRules(reached: readonly string[]): string {
  const own = reached.map((file) => relative(PACKED_FOLDER, file)).filter((file) => !file.startsWith(".."));
  return ["*.d.ts", ...own.sort().map((file) => `!/${file}`), ""].join("\n");
}
