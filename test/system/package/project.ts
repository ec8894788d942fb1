/** A project outside the repository that has installed the packed tarball, and has the files that the docs show. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { before } from "node:test";
import { writeDocumentedFiles } from "../../docs/files.ts";
import { temporaryFolder } from "../../support/resources.ts";

/** Without NODE_TEST_CONTEXT, a nested `node --test` runs its files instead of reporting to this runner. */
export const USER_ENVIRONMENT = { ...process.env, NODE_TEST_CONTEXT: undefined };

/**
 * Installs the tarball before the file's first test, and removes the project after its last. The `tools` are linked
 * from this repository's packages, because the tier may run where no registry can be reached.
 */
export function installedProject(...tools: readonly string[]) {
  const project = temporaryFolder();
  const exec = (expected: number, command: string, cwd = project): string => {
    const [program = "", ...args] = command.split(" ");
    const options = { cwd, env: USER_ENVIRONMENT, encoding: "utf8", timeout: 300_000 } as const;
    const { status, stdout, stderr } = spawnSync(program, args, options);
    assert.equal(status, expected, `${command}\n${stdout}\n${stderr}`);
    return stdout + stderr;
  };
  before(() => {
    // `prepack` would delete dist, which the tests run from.
    exec(0, `npm pack --ignore-scripts --pack-destination ${project}`, process.cwd());
    const [tarball] = readdirSync(project);
    writeFileSync(join(project, "package.json"), '{ "private": true, "type": "module" }');
    exec(0, `npm install --no-audit --no-fund --prefer-offline --ignore-scripts ./${tarball}`);
    for (const name of tools) {
      mkdirSync(dirname(join(project, "node_modules", name)), { recursive: true });
      symlinkSync(resolve("node_modules", name), join(project, "node_modules", name));
    }
    writeDocumentedFiles(project);
  });
  return { project, exec };
}
