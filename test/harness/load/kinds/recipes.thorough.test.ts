/** The workload `recipes` with its check, against real members in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { checkRecipes } from "../../../../src/harness/checks/recipes/recipes.ts";
import { Account } from "../../../../src/harness/history/account.ts";
import { Accountant } from "../../../../src/harness/load/account/accountant.ts";
import type { WorkloadContext } from "../../../../src/harness/load/kind.ts";
import { RECIPES } from "../../../../src/harness/load/kinds/recipes/kind.ts";
import type { CustomRecord } from "../../../../src/harness/model/history.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import { LogicalCluster } from "../../../client/logical-cluster.ts";

/**
 * Runs two clients, of which the second knows only one follower, and freezes that when the client has just been
 * elected. With `revokes`, the store then ends the client's lease early, as in etcd issue 15247.
 */
async function run(revokes: boolean, heals = true): Promise<CheckResult> {
  const cluster = await LogicalCluster.start();
  const records: CustomRecord[] = [];
  const nowNs = (): number => cluster.clock.nowMs * 1e6;
  const { follower, leader, clock } = cluster;
  const members = cluster.startingWith(follower).map((name) => ({ name, address: { host: name, port: 2379 } }));
  const account = new Account();
  const context: Partial<WorkloadContext> = {
    members,
    accountant: new Accountant({ account, workload: "recipes", members, clock, nowNs, deadlineMs: 1000 }),
    client: () => cluster.connect().etcd.client,
    keyPrefix: "~recipes/",
    record: (name, data, startNs = nowNs()) =>
      void records.push({ type: "custom", name, startNs, endNs: nowNs(), data }),
    nowNs,
    prng: new Prng(1),
    deadlineMs: 1000,
    signal: new AbortController().signal,
    network: cluster.network(),
    clock,
  };
  const plan = { clients: 2, names: 1, ttlSeconds: 3, holdMs: 400 };
  const workload = await cluster.run(RECIPES.open(plan, context as WorkloadContext));
  const ended = new AbortController();
  const running = workload.during?.(0, ended.signal);
  const { etcd } = cluster.connect({ endpoints: [leader] });
  const leaders = etcd.observe("~recipes/held/elections/0");
  while ((await cluster.run(leaders.next())).value?.value !== "client 1") {}
  const elected = await cluster.run(etcd.list("~recipes/held/elections/0/"));
  await cluster.advance(5);
  cluster.freeze(follower);
  const lease = elected.find(({ value }) => value === "client 1")?.lease ?? 0n;
  if (revokes) await cluster.run(etcd.client.lease.revoke(lease));
  await cluster.advance(4500);
  if (heals) cluster.heal();
  await cluster.advance(2000);
  ended.abort();
  await cluster.run(Promise.resolve(running).then(() => workload.finish?.()));
  workload.close?.();
  const failing = account.entries.flatMap(({ outcome, member }) => (outcome === "unknown" ? member : []));
  assert.ok(failing.includes(follower), "the library's requests are in the account");
  return checkRecipes(records);
}

test("the library passes when a holder's only member freezes", async () => {
  const { verdict, summary } = await run(false);
  assert.equal(verdict, "valid", summary);
  assert.match(summary, /\([1-9] holds? lost, [1-9]\d* writes? fenced off/);
});

test("the check finds two holders when the store ends a lease early", async () => {
  const { rules, findings } = await run(true);
  assert.ok(findings.some((each) => each.class === "two holders"));
  assert.ok(!rules?.includes("Fencing"), "fencing holds even then");
});

test("a member that is still away when its client gives up leaves only that client's views unchecked", async () => {
  const { verdict, summary, unchecked } = await run(false, false);
  assert.equal(verdict, "valid", summary);
  assert.match(String(unchecked), /client 1,/);
});
