/** Rebuilds a bundle only if one of its inputs has changed. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { replaceFile } from "./code-cache.ts";
import { areAsRecorded, filesUnder } from "./files.ts";

/** Calls `write`, which returns its inputs, unless they and the `outputs` are as the last call left them. */
type Update = (name: string, outputs: readonly string[], write: () => Promise<readonly string[]>) => Promise<void>;

/**
 * Returns the `Update` of one build of the package in `root`, to which all inputs are relative. The sources are read
 * before and after the bundler reads them, so the next build makes up for an edit during this one.
 */
export function incrementalUpdate(root: string, commonInputs: readonly string[]): Update {
  const read = (input: string): Buffer =>
    existsSync(join(root, input)) ? readFileSync(join(root, input)) : Buffer.alloc(0);
  const contents = new Map([...commonInputs, ...filesUnder(root, "src")].map((input) => [input, read(input)]));
  const digestOf = (sources: readonly string[]): string => {
    const hash = createHash("sha256");
    for (const input of [...commonInputs, ...sources]) hash.update(`${input}\0`).update(contents.get(input) ?? "");
    return hash.digest("hex");
  };
  return async (name, outputs, write) => {
    // Outside dist/src, so that it is not packed.
    const record = join(root, "dist", `.${name}.bundleinfo`);
    if (existsSync(record) && areAsRecorded(outputs, [record])) {
      const { sources, digest } = JSON.parse(readFileSync(record, "utf8"));
      if (digest === digestOf(sources)) return;
    }
    rmSync(record, { force: true });
    const sources = (await write()).filter((input) => input.startsWith("src/"));
    if (sources.every((source) => contents.get(source)?.equals(read(source))))
      replaceFile(record, JSON.stringify({ sources, digest: digestOf(sources) }));
  };
}
