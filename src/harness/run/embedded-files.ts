/** Writes out the files that a pack embeds for its applications. */
import { lstatSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { PACKAGE_FOLDER } from "../host/package.ts";
import { PlanError } from "../plan/error.ts";
import { readPlanText } from "../plan/text.ts";
import { REDACTED } from "../secrets/find.ts";

/** The key of the files' texts by their paths, relative to the pack. The plan parser ignores it. */
export const FILES_KEY = "x-files";
/** The key of the list of what a pack's recipient must supply. */
export const SUPPLY_KEY = "x-supply";
/** A path of `FILES_KEY`. Its folder is named after the content, so that two packs do not share files. */
const PACKED_PATH = /^files-[0-9a-f]{8}(?:\/(?!\.\.?(?:\/|$))[^/\\\0]+)+$/;

/** The line of `SUPPLY_KEY` that marks an embedded file as redacted. */
export function supplyLineOf(path: string): string {
  return `the secrets in ${path}`;
}

/**
 * Writes the files of the pack `text` into `folder`, except those that exist, so that edits survive the next run. Call
 * it only with the user's consent. Throws `PlanError`, also while a file lacks a secret: the application
 * would fail, and that could pass for the packed failure.
 */
export function unpackFiles(text: string, name: string, folder: string): void {
  const { [FILES_KEY]: files, [SUPPLY_KEY]: supply } = readPlanText(text, name).value as Readonly<
    Record<string, unknown>
  >;
  const entries = Object.entries(files ?? {});
  const [wrong] = entries.find(([path, content]) => !PACKED_PATH.test(path) || typeof content !== "string") ?? [];
  if (wrong !== undefined) throw new PlanError(`${name}: ${FILES_KEY}: "${wrong}" is not a file that a pack can have`);
  try {
    for (const [path, content] of entries as [string, string][]) {
      makeFolders(folder, dirname(path));
      const file = join(folder, path);
      if (!exists(file)) writeFileSync(file, content, { flag: "wx", mode: content.startsWith("#!") ? 0o755 : 0o644 });
    }
    // Scripts may import this package, such as its client.
    for (const root of new Set(entries.map(([path]) => path.split("/")[0]))) {
      const modules = join(folder, `${root}/node_modules`);
      if (!exists(modules)) mkdirSync(modules, { recursive: true });
      const link = join(modules, "faultline");
      if (lstatSync(modules).isDirectory() && !exists(link)) symlinkSync(PACKAGE_FOLDER, link);
    }
  } catch (error) {
    throw new PlanError(`${name}: cannot write its files: ${(error as Error).message}`);
  }
  const incomplete = entries
    .filter(([path]) => Array.isArray(supply) && supply.includes(supplyLineOf(path)))
    .map(([path]) => join(folder, path))
    .filter((file) => lstatSync(file).isFile() && readFileSync(file, "utf8").includes(REDACTED));
  if (incomplete.length > 0)
    throw new PlanError(`${name} lacks a withheld value: replace ${REDACTED} in ${incomplete.join(", ")}`);
}

/** Creates each folder of `path` inside `root`. Throws at a link, which could lead anywhere. */
function makeFolders(root: string, path: string): void {
  let folder = root;
  for (const name of path.split("/")) {
    folder = join(folder, name);
    if (!exists(folder)) mkdirSync(folder, { recursive: true });
    if (!lstatSync(folder).isDirectory()) throw new Error(`${folder} is a link or a file, not a folder`);
  }
}

/** Unlike for `existsSync`, a link to nothing exists. */
function exists(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}
