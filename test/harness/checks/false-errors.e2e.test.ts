/** Whole commands on stores that claim a compaction or a future revision, or that keep API servers from compacting. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { Finding } from "../../../src/harness/model/verdict.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";

function workspace(t: TestContext, settings: object): Workspace {
  const phases = [{ name: "load", open: { ratePerSecond: 50 }, duration: "2s", mix: { update: 1 } }];
  const plan = { name: "errors", seed: 1, members: 1, keys: { count: 20 }, clients: { deadline: "30s" }, phases };
  const place = new Workspace(JSON.stringify({ ...plan, ...settings }));
  t.after(() => place.remove());
  return place;
}

function conformance(place: Workspace, target: string, row: string) {
  return faultline("conformance", "--target", target, "--only", row, "--out", place.reports, "--json");
}

function findingsOf(place: Workspace): readonly Finding[] {
  return readVerdict(place.runs()[0]).checks.flatMap(({ findings }) => findings);
}

test("a store that cancels its up-to-date watchers at each compaction fails a run", async (t) => {
  const place = workspace(t, { compactions: { every: "300ms" }, clients: { deadline: "30s", users: 1 } });
  const { code, stdout, stderr } = await place.run("--target", "mutant:watch-cancelled").ended;
  equal(code, 2, stdout + stderr);
  ok(
    findingsOf(place).some((finding) => finding.rule === "Resumable" && finding.class === "wrong cancellation"),
    stdout,
  );
});

nightlyTest("that store is not safe under Kubernetes", async (t) => {
  const { code, stdout, stderr } = await conformance(workspace(t, {}), "mutant:watch-cancelled", "compact");
  equal(code, 2, stdout + stderr);
  const { answer, failed } = JSON.parse(stdout).targets[0].verdicts.find(({ profile }) => profile === "kubernetes");
  deepEqual([answer, failed], ["no", ["compact.watch-synced"]]);
});

nightlyTest('a store fails that answers "future revision" for one that it has shown to the client', async (t) => {
  const place = workspace(t, {
    api: { clients: 2, ratePerSecond: 100, mix: { historical: 3, serializable: 3, put: 1 } },
  });
  const { code, stdout, stderr } = await place.run("--target", "mutant:future-revision").ended;
  equal(code, 2, stdout + stderr);
  match(
    findingsOf(place).find((finding) => finding.class === "wrong error")?.text ?? "",
    /serializable.*future revision/,
  );
});

nightlyTest("a store on which every API server loses passes only with own-compaction", async (t) => {
  const place = workspace(t, {
    kubernetes: { apiServers: 2, pageKeys: 10, keysPerLease: 50, listEvery: "200ms", compactEvery: "200ms" },
  });
  const command = [
    ...[process.execPath, fileURLToPath(new URL("own-compactor-main.js", import.meta.url))],
    ...["--data-dir={data}", "--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"],
    "--listen-peer-urls=http://127.0.0.1:0",
  ];
  const target = join(place.folder, "store.yaml");
  const assertCode = async (deviations: readonly string[], code: number): Promise<void> => {
    const roles = [{ name: "store", count: 1, command }];
    writeFileSync(target, JSON.stringify({ name: "store", profile: "kubernetes", deviations, roles }));
    const run = await place.run("--target", target).ended;
    const row = await conformance(place, target, "txn.compaction-key");
    deepEqual([run.code, row.code], [code, code], run.stdout + run.stderr + row.stdout + row.stderr);
  };
  await assertCode([], 2);
  await assertCode(["own-compaction"], 0);
});
