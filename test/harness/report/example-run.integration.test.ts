/** The example run is up to date with the current checks and report, and keeps its recording. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { filesUnder } from "../../../src/bundle/files.ts";
import { RUN_FILES, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { unpackedPage } from "./pages.ts";
import { EXAMPLE, renew } from "./renew-example.ts";

const folder = temporaryFolder();

const ADVICE = "if this is intended, run `npm run program -- harness/report/renew-example`";
const RENEWED_FILES = [RUN_FILES.verdict, RUN_FILES.report];

/** A hash of all files that a renewal must leave alone. Hidden ones, such as a file manager's, do not count. */
function recordingDigest(run: string): string {
  const hash = createHash("sha256");
  for (const file of filesUnder(run, ".").filter((name) => !RENEWED_FILES.includes(name) && !/(^|\/)\./.test(name)))
    hash.update(`\0${file}\0`).update(readFileSync(join(run, file)));
  return hash.digest("hex").slice(0, 16);
}

test("the example keeps its recorded run, because a new one would add megabytes to the git history", () => {
  assert.equal(recordingDigest(EXAMPLE), "4b7e8ebd584a482d", `only ${RENEWED_FILES.join(", ")} may change`);
});

test("re-checking and re-rendering the example run reproduces its stored verdict and report", async () => {
  cpSync(EXAMPLE, folder, { recursive: true });
  await renew(folder);
  assert.equal(recordingDigest(folder), recordingDigest(EXAMPLE), "the renewal has changed the recorded run");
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
