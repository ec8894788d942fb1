/** A single run names a known bug only on the evidence that a hunt needs, and still fails. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { combine } from "../../../src/harness/checks/verdict.ts";
import { withKnownBugs } from "../../../src/harness/diagnosis/known-bugs.ts";
import type { BuildIdentity } from "../../../src/harness/model/build.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { issueUrl, matchText } from "../../../src/harness/model/known-bug.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../src/harness/run/layouts.ts";
import { readRunHeader } from "../../../src/harness/stored/open-run.ts";
import { RUN_FILES, readVerdict, writeVerdict } from "../../../src/harness/stored/run-files.ts";
import { writeHistory } from "../history/write-history.ts";
import { exampleRun } from "../report/example.ts";
import { folderOf } from "../report/pages.ts";

const REASON = "membership: too many learner members in cluster";
const CRASH: RunEvent = {
  atNs: 5e9,
  kind: "member-exited",
  member: "n1",
  code: 1,
  signal: null,
  planned: false,
  crashed: true,
  reason: REASON,
};
const VERDICT = combine({
  run: "example",
  planned: [],
  checks: [],
  silentPhases: [],
  staleness: [],
  serializableAsLinearizable: "unknown",
  interruptedBy: null,
  crashed: ["n1"],
  crashReasons: [REASON],
  doubts: [],
});

async function bugsOf(
  changes: Partial<BuildIdentity>,
  { logged = "promote member", isGoEtcd = true } = {},
): Promise<readonly string[] | undefined> {
  const run = exampleRun();
  const build = { version: "3.5.19", commit: null, dirty: false, ...changes };
  const samples = { ...run.samples, environment: { ...run.samples.environment, build } };
  const events: RunEvent[] = [{ atNs: 0, kind: "member-started", member: "n1", pid: 1 }, CRASH];
  const folder = await folderOf({ ...run, samples, events, records: [] }, { n1: [[2, logged]] });
  const header = await readRunHeader(folder);
  if (isGoEtcd) await writeHistory(join(folder, RUN_FILES.history), { ...header, implementation: "go-etcd" }, []);
  writeVerdict(folder, await withKnownBugs(folder, VERDICT));
  const { knownBugs, outcome } = readVerdict(folder);
  assert.deepEqual(outcome, VERDICT.outcome);
  await checkRunFolder(folder, BUILT_IN);
  assert.deepEqual(readVerdict(folder).knownBugs, knownBugs, "after checking again");
  return knownBugs?.map(matchText);
}

test("an affected release matches the bug, and a fixed one or a build from a checkout only resembles it", async () => {
  assert.deepEqual(await bugsOf({}), ["matches etcd 19557, fixed in 3.5.20"]);
  assert.deepEqual(await bugsOf({ version: "3.5.20" }), ["resembles etcd 19557"]);
  assert.deepEqual(await bugsOf({ tree: "abc" }), ["resembles etcd 19557"]);
});

test("no bug is named without its trigger, on another store or without records", async () => {
  assert.equal(await bugsOf({}, { logged: "serving" }), undefined);
  assert.equal(await bugsOf({}, { isGoEtcd: false }), undefined);
  assert.equal(await withKnownBugs(await folderOf(exampleRun()), VERDICT), VERDICT);
});

test("only a reported bug has an issue", () => {
  assert.deepEqual(["15271", "prev-kv", "1/../x"].map(issueUrl), [
    "https://github.com/etcd-io/etcd/issues/15271",
    null,
    null,
  ]);
});
