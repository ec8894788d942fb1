/** When a bundle is rebuilt. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { incrementalUpdate } from "../../src/bundle/incremental.ts";
import { temporaryFolder } from "../support/resources.ts";

test("a source that is edited during a build is bundled by the next one, and then no more", async (t) => {
  const root = temporaryFolder(t);
  for (const folder of ["src/store", "dist"]) mkdirSync(join(root, folder), { recursive: true });
  const source = "src/store/main.ts";
  writeFileSync(join(root, source), "original");
  const bundled: string[] = [];
  for (let build = 0; build < 3; build++)
    await incrementalUpdate(root, [])("store", [], async () => {
      bundled.push(readFileSync(join(root, source), "utf8"));
      writeFileSync(join(root, source), "edited");
      return [source];
    });
  assert.deepEqual(bundled, ["original", "edited"]);
});

test("a source that is edited during a build and then reverted is bundled again, as is an edited bundle", async (t) => {
  const root = temporaryFolder(t);
  for (const folder of ["src", "dist"]) mkdirSync(join(root, folder));
  const source = join(root, "src/main.ts");
  const bundle = join(root, "dist/bundle.js");
  const build = async (textDuringBuild: string): Promise<string> => {
    writeFileSync(source, "original");
    await incrementalUpdate(root, [])("store", [bundle], async () => {
      writeFileSync(source, textDuringBuild);
      writeFileSync(bundle, textDuringBuild);
      return ["src/main.ts"];
    });
    return readFileSync(bundle, "utf8");
  };
  await build("edited");
  assert.equal(await build("original"), "original");
  utimesSync(join(root, "dist/.store.bundleinfo"), 0, 0);
  writeFileSync(bundle, "edited");
  assert.equal(await build("original"), "original");
});
