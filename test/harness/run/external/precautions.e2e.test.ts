/** Runs against an external cluster with a small quota, and as a user with rights on one prefix. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { clientOf } from "../../../../src/harness/cluster/client.ts";
import { run } from "../../../../src/index.ts";
import { PermissionType } from "../../../../src/proto/gen/authpb.ts";
import { freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../../support/etcd-server.ts";
import { nightlyCases } from "../../../support/nightly.ts";
import { temporaryFolder } from "../../../support/resources.ts";

const READS = { name: "steady", open: { ratePerSecond: 100 }, duration: "300ms", mix: { "get-linearizable": 1 } };
const WRITES = { ...READS, mix: { "get-linearizable": 1, put: 1 } };

async function startStore(t: TestContext, kind: ServerKind) {
  const [clientPort] = (await freePorts(t, 1)) as [number];
  const flags = [`--quota-backend-bytes=${2 ** 24}`, "--bcrypt-cost=4"];
  const server = new ServerProcess(t, { kind, clientPort, flags });
  server.start();
  await server.ready();
  const client = clientOf([server.clientUrl], { prng: new Prng(1) });
  const out = temporaryFolder();
  t.after(() => {
    client.close();
    rmSync(out, { recursive: true });
  });
  const common = { name: "plan", seed: 1, target: `endpoints=${server.endpoint}`, clients: { deadline: "30s" } };
  return { client, runPlan: (plan: object, access = {}) => run({ ...common, ...plan }, { out, access }) };
}

for (const [kind, workers] of [...nightlyCases(["etcd", 1]), ["etcd-ts", 2]] as const)
  test(`a burst of four times the quota leaves an external ${kind} writable`, async (t) => {
    const unavailable = whyUnavailable(kind);
    if (unavailable !== null) return t.skip(unavailable);
    const { client, runPlan } = await startStore(t, kind);
    const { verdict } = await runPlan({
      keys: { valueBytes: 2 ** 18 },
      clients: { workers, deadline: "30s" },
      phases: [{ name: "burst", closed: { concurrency: 256 }, duration: "20s", mix: { put: 1 } }],
    });
    assert.equal(verdict.outcome.status, "INCONCLUSIVE");
    assert.equal(verdict.outcome.reasons[0]?.cause, "near-quota");
    await client.kv.put({ key: "other", value: new Uint8Array(2 ** 20) });
    await assert.rejects(runPlan({ phases: [WRITES] }, { quota: "1KB" }), /^(?!.*preload).* 1\.00 KB; .*--quota/s);
    assert.equal((await runPlan({ phases: [READS] }, { quota: "1KB" })).status, "PASS");
  });

test("a user with rights on one prefix passes, and a missing right is named", async (t) => {
  const { client, runPlan } = await startStore(t, "etcd-ts");
  const { auth } = client;
  for (const name of ["root", "team"]) {
    await auth.addUser({ name, password: "secret-word" });
    await auth.addRole(name);
    await auth.grantRole(name, name);
  }
  for (const [folder, permType] of [
    ["team", PermissionType.READWRITE],
    ["shown", PermissionType.READ],
  ] as const)
    await auth.grantPermission({ name: "team", perm: { permType, key: `${folder}/`, rangeEnd: `${folder}0` } });
  await auth.enable();
  const runIn = (prefix: string, plan: object = {}) =>
    runPlan({ keys: { prefix, count: 5 }, phases: [WRITES], ...plan }, { user: "team:secret-word" });

  const { outcome, checks } = (await runIn("team/")).verdict;
  assert.equal(outcome.status, "PASS");
  assert.match(outcome.notes.find(({ waived }) => waived?.by === "default-check")?.summary ?? "", /team .*HashKV/);
  const listed = await runIn("team/", { checks: [...checks.map(({ check }) => check), "hashes"] });
  assert.deepEqual(
    listed.verdict.outcome.reasons.map(({ cause }) => cause),
    ["missing-right"],
  );
  const recipes = await runIn("team/", { recipes: { clients: 2, hold: "20ms" } });
  assert.notEqual(recipes.status, "FAIL", recipes.headline);
  assert.doesNotMatch(JSON.stringify(recipes.verdict.outcome.reasons), /denied|missing-right/i);
  await assert.rejects(runIn("other/"), /team .*\bread\b.* other\//);
  await assert.rejects(runIn("shown/"), /team .*\bwrite\b.* shown\//);
  assert.equal((await runIn("shown/", { phases: [READS] })).status, "PASS");
});
