/** Writes out the complete files that the docs show, so that tests run exactly what readers copy. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { readPages } from "./markdown.ts";

/** Writes every code block whose first line is a comment with a file name into `folder`; returns the names. */
export function writeDocumentedFiles(folder: string): readonly string[] {
  return readPages()
    .flatMap(({ blocks }) => blocks)
    .flatMap(({ text }) => {
      const name = /^(?:\/\/|#) ([\w.-]+\.(?:mjs|ts|yaml))\n/.exec(text)?.[1];
      if (name === undefined) return [];
      writeFileSync(join(folder, name), `${text}\n`);
      return [name];
    });
}
