/** The example run that the README shows is up to date with the current checks and report. */
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { RUN_FILES, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { unpackedPage } from "./pages.ts";
import { EXAMPLE, renew } from "./renew-example.ts";

const folder = mkdtempSync(join(tmpdir(), "faultline-example-"));
after(() => rmSync(folder, { recursive: true, force: true }));

const ADVICE = "if this is intended, run `npm run generate:example`";

test("re-checking and re-rendering the example run reproduces its stored verdict and report", async () => {
  cpSync(EXAMPLE, folder, { recursive: true });
  await renew(folder);
  assert.deepEqual(readVerdict(folder), readVerdict(EXAMPLE), `the verdict differs: ${ADVICE}`);
  const [now, then] = [folder, EXAMPLE].map(linesOfPage) as [string[], string[]];
  const first = now.findIndex((line, i) => line !== then[i]);
  const difference =
    first < 0 ? "" : `line ${first + 1} is\n${now[first]?.slice(0, 500)}\nand was\n${then[first]?.slice(0, 500)}`;
  assert.ok(first < 0 && now.length === then.length, `the report differs: ${ADVICE}\n${difference}`);
});

/** The report's lines with its plots' data decompressed, since gzip output differs between Node versions. */
function linesOfPage(run: string): string[] {
  const page = readFileSync(join(run, RUN_FILES.report), "utf8");
  const unpacked = unpackedPage(page);
  assert.notEqual(unpacked, page, "the report embeds its plots' data");
  return unpacked.split("\n");
}
