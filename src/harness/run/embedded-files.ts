/** The files of a plan's applications in a pack: which ones a pack holds, and how they are written out again. */
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, isAbsolute, join, relative, resolve } from "node:path";
import { PACKAGE_FOLDER } from "../host/package.ts";
import type { App } from "../model/apps.ts";
import { PlanError } from "../plan/error.ts";
import { PLAN_MAX_BYTES, readPlanText } from "../plan/text.ts";
import { filesOfPlugin, isFile } from "../plugins/files.ts";

/** The key of the files' texts by their paths, relative to the pack. The plan parser ignores it. */
export const FILES_KEY = "x-files";
/** The rest of a plan file's size is for the plan, the evidence and indentation. */
const FILES_MAX_BYTES = PLAN_MAX_BYTES / 2;
/** A path of `FILES_KEY`. Its folder is named after the content, so that two packs do not share files. */
const PACKED_PATH = /^(files-[0-9a-f]{8})(?:\/(?!\.\.?(?:\/|$))[^/\\\0]+)+$/;

interface PackedApps {
  /** With working directories that are relative to the pack. */
  readonly apps: readonly App[];
  readonly files: Readonly<Record<string, string>>;
  /** Absolute paths of the files that the commands name but the pack lacks: they are binary, or there is no room. */
  readonly missing: readonly string[];
}

/** Reads the files that the applications' commands name by relative paths, and those that scripts among them import. */
export function packApps(apps: readonly App[]): PackedApps {
  const all = [...new Map(apps.flatMap(filesOfApp).map((file) => [file.path, file])).values()];
  const isInside = (folder: string, path: string): boolean => !/^\.\.(\/|$)/.test(relative(folder, path));
  const places = [...apps.map(({ dir }) => dir), ...all.flatMap(({ path, text }) => (text === undefined ? path : []))];
  let root = places[0] as string;
  while (!places.every((place) => isInside(root, place))) root = dirname(root);
  const [texts, missing] = [new Map<string, string>(), [] as string[]];
  let room = FILES_MAX_BYTES;
  for (const { path, text } of all) {
    const bytes = text !== undefined ? Buffer.from(text) : statSync(path).size > room ? null : readFileSync(path);
    if (bytes === null || !isUtf8(bytes)) missing.push(path);
    else {
      // The package.json that sets the type of the scripts may be far above them.
      texts.set(isInside(root, path) ? relative(root, path) : basename(path), bytes.toString());
      room -= bytes.length;
    }
  }
  const hash = createHash("sha256").update(JSON.stringify([...texts]));
  const folder = `files-${hash.digest("hex").slice(0, 8)}`;
  return {
    apps: apps.map((app) => ({
      ...app,
      dir: filesOfApp(app).length > 0 ? join(folder, relative(root, app.dir)) : ".",
    })),
    files: Object.fromEntries([...texts].map(([path, text]) => [join(folder, path), text])),
    missing,
  };
}

function filesOfApp({
  dir,
  command = [],
  prepare = [],
  verify = [],
  env,
}: App): readonly { path: string; text?: string }[] {
  return [...command, ...prepare, ...verify, ...Object.values(env)]
    .map((word) => word.replace(/^--?[\w.-]+=/, "").replace(/^\{dir\}\//, ""))
    .filter((word) => !isAbsolute(word) && isFile(resolve(dir, word)))
    .flatMap((word) => [...filesOfPlugin(resolve(dir, word))]);
}

/**
 * Writes the files of the pack `text` into `folder`, except those that exist, so that edits survive the next run. Call
 * it only with the user's consent. Throws `PlanError`.
 */
export function unpackFiles(text: string, name: string, folder: string): void {
  const { [FILES_KEY]: files } = readPlanText(text, name).value as Readonly<Record<string, unknown>>;
  const entries = Object.entries(files ?? {});
  const [wrong] = entries.find(([path, content]) => !PACKED_PATH.test(path) || typeof content !== "string") ?? [];
  if (wrong !== undefined) throw new PlanError(`${name}: ${FILES_KEY}: "${wrong}" is not a file that a pack can have`);
  try {
    for (const [path, content] of entries as [string, string][]) {
      const [file, modules] = [join(folder, path), join(folder, PACKED_PATH.exec(path)?.[1] ?? "", "node_modules")];
      // Scripts may import this package, such as its client.
      if (mkdirSync(modules, { recursive: true }) !== undefined)
        symlinkSync(PACKAGE_FOLDER, join(modules, "faultline"));
      mkdirSync(dirname(file), { recursive: true });
      if (!existsSync(file)) writeFileSync(file, content, { mode: content.startsWith("#!") ? 0o755 : 0o644 });
    }
  } catch (error) {
    throw new PlanError(`${name}: cannot write its files: ${(error as Error).message}`);
  }
}
