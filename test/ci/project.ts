/** Runs test/run.ts on a small project of test files. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { temporaryFolder } from "../support/resources.ts";

const IMPORTS = `
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, beforeEach, describe, test } from "node:test";
import { log } from "./log.js";
`;
export const PASSES = 'test("passes", () => {});';

/**
 * Runs a project with a file test/NAME.test.ts for each entry, or test/NAME for a text file. Files in one process see
 * the same array `log`.
 */
export function run(files: Readonly<Record<string, string>>, args = ["unit"], env = {}, nodeOptions: string[] = []) {
  const cwd = temporaryFolder();
  for (const folder of ["test", "dist/test"]) mkdirSync(join(cwd, folder), { recursive: true });
  writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
  writeFileSync(join(cwd, "dist/test/log.js"), "export const log = [];");
  for (const helper of ["effort", "nightly"])
    for (const path of [`test/support/${helper}.ts`, `dist/test/support/${helper}.js`]) cpSync(path, join(cwd, path));
  for (const [name, text] of Object.entries(files)) {
    if (name.endsWith(".txt")) {
      writeFileSync(join(cwd, "test", name), text);
      continue;
    }
    writeFileSync(join(cwd, `test/${name}.test.ts`), IMPORTS + text);
    writeFileSync(join(cwd, `dist/test/${name}.test.js`), IMPORTS + text.replaceAll('.ts"', '.js"'));
  }
  const { status, stdout } = spawnSync(process.execPath, [...nodeOptions, resolve("dist/test/run.js"), ...args], {
    cwd,
    env: { PATH: process.env["PATH"], ...env },
    encoding: "utf8",
  });
  const failed = [...stdout.matchAll(/^again: .* test\/(.*)\.test\.ts$/gm)].map(([, name]) => name);
  return { cwd, status, stdout, failed, totals: stdout.trimEnd().split("\n").at(-1) };
}
