/** Tests that the contributing page and package.json agree on the npm scripts. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { pageFiles } from "./markdown.ts";

const SCRIPTS = Object.keys(JSON.parse(readFileSync("package.json", "utf8")).scripts);

test("the contributing page says when to run each npm script", () => {
  const page = readFileSync("docs/internals/contributing.md", "utf8");
  const section = /^## Scripts\n(.*?)^## /ms.exec(page)?.[1] ?? "";
  assert.deepEqual(
    SCRIPTS.filter((name) => !section.includes(`\`${name}\``)),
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
