/** Finds the files that a plugin consists of, to copy it to another machine. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";

/** A string literal that is a relative path, as in an import, `require` or `new URL`. */
const RELATIVE_LITERAL = /["'`](\.\.?\/[^"'`\n]+)["'`]/g;
const SCRIPT = /\.[cm]?[jt]s$/;

interface PluginFile {
  /** An absolute path. */
  readonly path: string;
  /** What to copy in place of the file's content, if not all of that is needed. */
  readonly text?: string;
}

/** The plugin's file, and those that it names by relative paths, directly or not. Packages are left out. */
export function* filesOfPlugin(path: string, seen: Set<string> = new Set()): Generator<PluginFile> {
  if (seen.has(path)) return;
  seen.add(path);
  yield { path };
  if (!SCRIPT.test(path)) return;
  yield* packageType(dirname(path));
  for (const [, relative = ""] of readFileSync(path, "utf8").matchAll(RELATIVE_LITERAL)) {
    const named = ["", ".js", ".json"].map((ending) => resolve(dirname(path), relative + ending)).find(isFile);
    if (named !== undefined) yield* filesOfPlugin(named, seen);
  }
}

/** The nearest package.json decides whether a .js file is an ES module. Only that field of it is copied. */
function packageType(folder: string): readonly PluginFile[] {
  const path = join(folder, "package.json");
  if (!isFile(path)) return dirname(folder) === folder ? [] : packageType(dirname(folder));
  const { type } = JSON.parse(readFileSync(path, "utf8")) as { readonly type?: string };
  return [{ path, text: JSON.stringify({ type }) }];
}

export function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}
