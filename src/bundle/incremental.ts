/** Rebuilds a bundle only if one of its inputs has changed. */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { replaceFile } from "./code-cache.ts";

/** Calls `write`, which returns its inputs, unless all `outputs` exist and no input has changed since the last call. */
type Update = (name: string, outputs: readonly string[], write: () => Promise<readonly string[]>) => Promise<void>;

/**
 * Returns the `Update` of one build of the package in `root`, to which all inputs are relative. The sources are read
 * before the bundler reads them, so the next build notices an edit that is made during this one.
 */
export function incrementalUpdate(root: string, commonInputs: readonly string[]): Update {
  const allSources = readdirSync(join(root, "src"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(root, join(parentPath, name)));
  const contents = new Map<string, Buffer>();
  for (const input of [...commonInputs, ...allSources])
    if (existsSync(join(root, input))) contents.set(input, readFileSync(join(root, input)));
  const digestOf = (sources: readonly string[]): string => {
    const hash = createHash("sha256");
    for (const input of [...commonInputs, ...sources]) hash.update(`${input}\0`).update(contents.get(input) ?? "");
    return hash.digest("hex");
  };
  return async (name, outputs, write) => {
    // Outside dist/src, so that it is not packed.
    const record = join(root, "dist", `.${name}.bundleinfo`);
    if ([record, ...outputs].every(existsSync)) {
      const { sources, digest } = JSON.parse(readFileSync(record, "utf8"));
      if (digest === digestOf(sources)) return;
    }
    const sources = (await write()).filter((input) => input.startsWith("src/"));
    replaceFile(record, JSON.stringify({ sources, digest: digestOf(sources) }));
  };
}
