/** The JSON logger: its format, and its behaviour on write errors. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, renameSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { RotationRules } from "../../../src/env/node/rotating-file.ts";
import { nodeTrace } from "../../../src/env/node/trace.ts";
import { temporaryFolder } from "../../support/resources.ts";

const SHORT: RotationRules = { maxBytes: 1, maxAgeMs: null, maxBackups: null, isLocalTime: false, isCompressed: false };
const FULL = "/dev/full";

function folderOf(context: TestContext): string {
  const folder = temporaryFolder(context);
  return folder;
}

test("a line has level, timestamp and caller, and disabled levels write nothing", (context) => {
  const path = join(folderOf(context), "log");
  const trace = nodeTrace("info", [path]);
  trace.debug("quiet");
  trace.warn("said", { more: 1 });
  const { ts, caller, ...others } = JSON.parse(readFileSync(path, "utf8"));
  assert.deepEqual(others, { level: "warn", more: 1, msg: "said" });
  assert.ok(Math.abs(Date.parse(ts) - Date.now()) < 60_000);
  assert.match(caller, /^node\/trace\.test\.[jt]s:\d+$/);
});

test("logging to a full disk does not throw", { skip: existsSync(FULL) ? false : `there is no ${FULL}` }, (context) => {
  const path = join(folderOf(context), "log");
  symlinkSync(FULL, path);
  for (const rotation of [null, SHORT]) {
    const trace = nodeTrace("info", [path], rotation);
    for (let i = 0; i < 3; i++) trace.info("lost");
  }
});

test("a log file that was moved away is recreated at the next rotation", (context) => {
  const path = join(folderOf(context), "log");
  const trace = nodeTrace("info", [path], SHORT);
  trace.info("first");
  renameSync(path, `${path}.moved`);
  trace.info("second");
  assert.match(readFileSync(path, "utf8"), /"msg":"second"/);
  assert.match(readFileSync(`${path}.moved`, "utf8"), /"msg":"first"/);
});
