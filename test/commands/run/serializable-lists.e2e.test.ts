/** Serializable lists on real stores: those of a member that is cut off are stale but pass, and wrong ones fail. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { stalenessOf } from "../../../src/harness/model/verdict.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { isInstalled } from "../../support/etcd-server.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import type { ListBug } from "./broken-lists-main.ts";

const PARTITIONED = `
name: lists
seed: 1
keys: { count: 40, perRange: 10, valueBytes: 32 }
clients: { deadline: 1s, workers: 2 }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 5s, mix: { range: 1, range-serializable: 4, put: 4, delete: 1 } }
faults: [{ name: cut, partition: { isolate: follower }, at: 1s, duration: 3s }]
`;

async function passesWithStaleLists(t: TestContext, target: string): Promise<void> {
  const place = new Workspace(PARTITIONED);
  t.after(() => place.remove());
  const { code, stdout, stderr } = await place.run("--target", target).ended;
  assert.equal(code, 0, stdout + stderr);
  const [folder] = place.runs().filter((path) => path.endsWith("-lists-1"));
  const { checks, sideStaleness = [], serializableAsLinearizable } = readVerdict(folder);
  assert.equal(checks.find(({ check }) => check === "serializable")?.verdict, "valid");
  assert.equal(serializableAsLinearizable, "invalid");
  const hit = stalenessOf("range-serializable", sideStaleness).find(({ side }) => side === "hit");
  assert.ok(hit !== undefined && hit.outdated > 0 && hit.worstAgeNs > 0, JSON.stringify(sideStaleness));
  assert.equal((await faultline("check", folder)).code, 0);
}

test("the lists of a member of etcd-ts that is cut off are outdated, and pass", (t) => passesWithStaleLists(t, "ts"));

nightlyTest(
  "the lists of a member of Go etcd that is cut off are outdated, and pass",
  { skip: !isInstalled("etcd") && "etcd is not installed" },
  (t) => passesWithStaleLists(t, "etcd"),
);

/** The exit code of a run on one broken member, and what its checks found. */
async function resultWith(t: TestContext, bug: ListBug, mix: string, deviations: readonly string[] = []) {
  const place = new Workspace(`
name: broken
seed: 1
keys: { count: 9, valueBytes: 32, preload: true }
clients: { connectionsPerMember: 1, deadline: 10s, watchersPerMember: 0 }
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: 1s, mix: ${mix} }]
checks: [linearizable, serializable]`);
  t.after(() => place.remove());
  const command = [
    ...[process.execPath, fileURLToPath(new URL("broken-lists-main.js", import.meta.url)), bug],
    ...["--data-dir={data}", "--listen-peer-urls=http://{peer}"],
    ...["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"],
  ];
  const target = join(place.folder, "store.yaml");
  writeFileSync(target, JSON.stringify({ name: "store", deviations, roles: [{ name: "store", count: 1, command }] }));
  const { code, stdout, stderr } = await place.run("--target", target).ended;
  const folder = place.runs().find((path) => path.endsWith("-broken-1")) ?? assert.fail(stdout + stderr);
  const found = readVerdict(folder).checks.flatMap(({ check, findings }) => findings.map(({ rule }) => [check, rule]));
  return { code, found };
}

const WITH_WRITES = "{ range-serializable: 2, put: 1 }";

test("lists from a cache break the rule of monotonic reads, unless the store declares its deviation", async (t) => {
  assert.deepEqual(await resultWith(t, "cached", WITH_WRITES), { code: 2, found: [["serializable", "Monotonic"]] });
  assert.deepEqual(await resultWith(t, "cached", WITH_WRITES, ["cached-serializable-reads"]), { code: 0, found: [] });
});

test("the digest exposes a wrong key that is not the list's sample, whatever the store declares", async (t) => {
  assert.deepEqual(await resultWith(t, "wrong-version", "{ range-serializable: 1 }", ["cached-serializable-reads"]), {
    code: 2,
    found: [["serializable", "Field the digest of its keys"]],
  });
});
