/** Tests that the program imports little before dispatching a command, so that --help and --version are fast. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { test } from "node:test";

const STATIC_IMPORT = /(?:^|\n)\s*(?:import|export)\s(?!type\s)[^;]*?from\s+"([^"]+)"/g;

test("start-up imports only commander and a few files; commands are loaded on demand", () => {
  const files = new Set<string>();
  const packages = new Set<string>();
  const visit = (file: string): void => {
    if (files.has(file)) return;
    files.add(file);
    for (const [, name = ""] of readFileSync(file, "utf8").matchAll(STATIC_IMPORT))
      if (name.startsWith(".")) visit(normalize(join(dirname(file), name)));
      else if (!name.startsWith("node:")) packages.add(name);
  };
  visit("src/main.ts");
  visit("src/commands/program.ts");
  assert.deepEqual([...packages], ["commander"]);
  assert.ok(files.size < 12, [...files].join(" "));
});
