/** What remains of a log that outgrows its limit while its writer keeps it open. */
import assert from "node:assert/strict";
import { closeSync, mkdirSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { LogTrimmer } from "../../../../src/harness/stored/epochs/log-trimmer.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

/** Its lines are numbered, and take 100 bytes each. */
function openLog(t: TestContext) {
  const folder = temporaryDirectory(t);
  const path = join(folder, "logs", "n1.log");
  mkdirSync(join(folder, "logs"));
  const log = openSync(path, "a");
  t.after(() => closeSync(log));
  const trimmer = new LogTrimmer(folder, { headBytes: 150, tailBytes: 250 });
  let lines = 0;
  const trimmedAfter = (last: number): string => {
    while (lines < last) writeSync(log, `${String(++lines).padEnd(99)}\n`);
    trimmer.trim();
    return readFileSync(path, "utf8")
      .replace(/^faultline: .*/gm, "gap")
      .replace(/ *\n/g, " ")
      .trim();
  };
  return { trimmer, trimmedAfter };
}

test("a long log keeps whole lines of its start and its end", (t) => {
  const { trimmedAfter } = openLog(t);
  assert.deepEqual([6, 7, 8, 50].map(trimmedAfter), ["1 2 3 4 5 6", "1 2 gap 6 7", "1 2 gap 6 7 8", "1 2 gap 49 50"]);
});

test("the lines before the first failure stay, and those before a later one do not", (t) => {
  const { trimmer, trimmedAfter } = openLog(t);
  trimmedAfter(20);
  trimmer.keepAll();
  trimmedAfter(40);
  trimmer.keepAll();
  assert.equal(trimmedAfter(60), "1 2 gap 19 20 gap 59 60");
});
