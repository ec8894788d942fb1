/** A stored run whose leases have keys, and whose samples tell what each member served, still opens whole. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { measuredSentences } from "../../../src/harness/report/text/measured/sentences.ts";
import { checkRunFolder } from "../../../src/harness/run/layouts.ts";
import { readRun } from "../../../src/harness/stored/read-run.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../support/resources.ts";

/** A run of etcd-ts in which the follower n2 is cut off. Never regenerate it. */
const FOLDER = "test/harness/stored/c48592aad";

test("c48592aad: the plan keeps its settings, and the samples what each member's watchers got", () => {
  const { plan, samples } = readRun(FOLDER);
  assert.deepEqual([plan.leases.attachKeys, plan.clients.plainWatcher], [true, true]);
  const { memberWatches } = samples.stretches.find(({ name }) => name === "cut");
  assert.deepEqual(
    memberWatches.map(({ member, state }) => `${member} ${state}`),
    ["n1 served", "n2 stopped", "n3 served"],
  );
  assert.match(measuredSentences(samples, readVerdict(FOLDER))[1], /^During cut, n2 .* or watch events, but /);
});

test("c48592aad: check gives the stored verdicts again", async (t) => {
  const folder = temporaryFolder(t);
  cpSync(FOLDER, folder, { recursive: true });
  const verdictsOf = ({ checks }) => checks.map(({ check, verdict }) => `${check} ${verdict}`);
  const verdict = await checkRunFolder(folder, BUILT_IN);
  assert.deepEqual(verdictsOf(verdict), verdictsOf(readVerdict(FOLDER)));
  assert.ok(verdictsOf(verdict).includes("lease valid"));
});
