/** The name by which printed commands start faultline. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { test } from "node:test";
import { shellLine } from "../../../src/base/shell-word.ts";
import { programText } from "../../../src/commands/shared/this-invocation.ts";
import { temporaryFolder } from "../../support/resources.ts";

const root = temporaryFolder();

/** Creates a package in `folder` and a link to its program in `bin`. Returns the link. */
function install(folder: string, bin: string): string {
  const main = join(root, folder, "dist/src/main.js");
  const link = join(root, bin, "faultline");
  for (const file of [main, link]) mkdirSync(dirname(file), { recursive: true });
  writeFileSync(main, "", { mode: 0o755 });
  symlinkSync(main, link);
  return link;
}

const GLOBAL = install("lib/faultline", "bin");
const LOCAL = install("app/node_modules/faultline", "app/node_modules/.bin");
const OF_CLONE = install("clone", "_npx/node_modules/.bin");

const byPath = (script: string): string => shellLine("node", [relative(".", script)]);

test("commands say faultline only if the PATH finds this installation first", () => {
  const PATH = `${dirname(LOCAL)}:${dirname(GLOBAL)}`;
  assert.equal(programText(LOCAL, { PATH }), "faultline");
  assert.equal(programText(GLOBAL, { PATH }), byPath(GLOBAL));
  assert.equal(programText(GLOBAL, {}), byPath(GLOBAL));
});

test("commands say npx only if it needs no download, and do not rely on the PATH of npm", () => {
  const underNpm = (command: string, script: string, project: string): string =>
    programText(script, {
      PATH: dirname(script),
      npm_command: command,
      npm_config_user_agent: "npm",
      npm_config_local_prefix: join(root, project),
    });
  assert.equal(underNpm("exec", LOCAL, "app"), "npx --no-install faultline");
  assert.equal(underNpm("exec", OF_CLONE, "clone"), "npx --no-install faultline");
  assert.equal(underNpm("exec", OF_CLONE, "app"), byPath(OF_CLONE));
  assert.equal(underNpm("run-script", LOCAL, "app"), byPath(LOCAL));
  assert.equal(underNpm("run-script", GLOBAL, "app"), "faultline");
});

test("an alias states its name", () => {
  assert.equal(programText("dist/src/main.js", { FAULTLINE_PROGRAM: "faultline" }), "faultline");
  assert.equal(programText("dist/src/main.js", { FAULTLINE_PROGRAM: "" }), "node dist/src/main.js");
});
