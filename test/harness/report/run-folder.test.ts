/** What the reports make of a run folder's plan and target, and of damaged files. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { EXIT } from "../../../src/harness/model/exit.ts";
import { writePair } from "../../../src/harness/report/pair/write.ts";
import { writeReport } from "../../../src/harness/report/run/write.ts";
import { exitCodeOfError } from "../../../src/harness/run/error.ts";
import { typedEnvironment } from "../../../src/harness/stored/upgrade/qualifiers.ts";
import { folderOf, pageOf, sectionOf } from "./pages.ts";
import { partitionedRun } from "./partitioned-run.ts";

const RUN = partitionedRun([]);

test("the report shows the plan's description as text, and one member in the singular", async () => {
  const environment = typedEnvironment({ ...RUN.samples.environment, target: "etcd-ts, 1 members, processes" });
  const plan = { ...RUN.plan, description: "Reads <b>only</b>." };
  const page = await pageOf({ ...RUN, plan, samples: { ...RUN.samples, environment } });
  assert.match(page, /etcd-ts, 1 member, processes.*Reads &lt;b&gt;only/s);
  assert.doesNotMatch(page, /1 members/);
});

test("a damaged server.json costs only its section, and a damaged samples.json is a one-line error", async () => {
  const folder = await folderOf(RUN);
  writeFileSync(join(folder, "server.json"), '{"members":[{"member":"n1"}]}');
  const note = /left out: .*server\.json is damaged/;
  assert.match(sectionOf(readFileSync(await writeReport(folder), "utf8"), "server"), note);
  assert.match(readFileSync(writePair(folder, folder), "utf8"), note);
  for (const text of ["{}", "null", "not\nJSON"]) {
    writeFileSync(join(folder, "samples.json"), text);
    await assert.rejects(
      writeReport(folder),
      (error: Error) => exitCodeOfError(error) === EXIT.usage && /^.*samples\.json.*$/.test(error.message),
    );
  }
});
