/** Tests that the contributing page and package.json agree on the npm scripts, and that programs exist. */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { pageFiles } from "./markdown.ts";

const SCRIPTS = Object.keys(JSON.parse(readFileSync("package.json", "utf8")).scripts);

test("the contributing page says when to run each npm script", () => {
  const page = readFileSync("docs/internals/contributing.md", "utf8");
  const section = /^## Scripts\n(.*?)^## /ms.exec(page)?.[1] ?? "";
  assert.deepEqual(
    SCRIPTS.filter((name) => !new RegExp(`\`(npm (run )?)?${name}[\` ]`).test(section)),
    [],
  );
});

test("every npm script that a page names exists", () => {
  const named = /(?<=npm run )[a-z][\w:-]*|(?<=`)(?:test|bench|generate):[\w-]+/g;
  const unknown = pageFiles().flatMap((file) =>
    (readFileSync(file, "utf8").match(named) ?? []).filter((name) => !SCRIPTS.includes(name)),
  );
  assert.deepEqual(unknown, []);
});

test("every program that a page names exists", () => {
  const contributing = readFileSync("docs/internals/contributing.md", "utf8");
  const tables = /^### After a change to one area\n(.*?)^## /ms.exec(contributing)?.[1] ?? "";
  const listed = tables.match(/(?<=`)(?:bench|client|commands|docs|etcdctl|harness|proto|system)\/[\w/-]+(?=`)/g) ?? [];
  const run = pageFiles().flatMap(
    (file) => readFileSync(file, "utf8").match(/(?<=npm run program -- )[a-z][\w/-]*/g) ?? [],
  );
  assert.ok(listed.length > 30 && run.length > 0);
  assert.deepEqual(
    [...listed, ...run].filter((name) => !existsSync(`test/${name}.ts`) && !existsSync(`test/${name}/main.ts`)),
    [],
  );
});
