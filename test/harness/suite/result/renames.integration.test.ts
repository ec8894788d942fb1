/** The command reads the earlier names of a suite's entries. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { faultline } from "../../../support/faultline.ts";
import { accepting, regressed, suiteText } from "./renamed-entries.ts";

test("the command reads earlier names from its reports directory, which a shard need not have", async (t) => {
  const fake = await regressed(t);
  const file = join(fake.reports, "suite.yaml");
  writeFileSync(file, suiteText(["new"], accepting("old")));
  const list = async (out: string, ...more: string[]) =>
    (await faultline("suite", file, "--list", "--out", join(fake.reports, out), ...more)).code;
  assert.deepEqual(await Promise.all([list("."), list("empty"), list("empty", "--shard", "1/2")]), [0, 64, 0]);
});
