/** Tests `faultline init` on saved scrapes that hold several members. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { MemberRates } from "../../../src/harness/starter/member-rates.ts";
import { type ObservedLoad, observedLoad } from "../../../src/harness/starter/observed-load.ts";
import { readScrapes } from "../../../src/harness/starter/sources.ts";
import { temporaryFolder } from "../../support/resources.ts";

const IDS = ["a", "b", "c"];

/** A cluster in which each member serves 40 reads and 20 puts per second. */
function federated(seconds: number, { ids = IDS, job = "etcd", isDated = false } = {}): string {
  const timestamp = isDated ? ` ${1_700_000_000_000 + seconds * 1000}` : "";
  const lines = ids.flatMap((id) => {
    const labels = `instance="${id}",job="${job}"`;
    return [
      `etcd_server_has_leader{${labels}} 1`,
      `etcd_server_id{${labels},server_id="${id}"} 1`,
      `etcd_debugging_mvcc_keys_total{${labels}} 1000`,
      `etcd_mvcc_put_total{${labels}} ${20 * ids.length * seconds}`,
      `grpc_server_started_total{grpc_method="Range",${labels}} ${40 * seconds}`,
      `grpc_server_started_total{grpc_method="Put",${labels}} ${20 * seconds}`,
      `grpc_server_started_total{grpc_method="Put",instance="${id}",job="proxy"} ${500 * seconds}`,
      ...ids
        .filter((to) => to !== id)
        .map((to) => `etcd_network_peer_sent_bytes_total{To="${to}",${labels}} ${seconds}`),
    ];
  });
  return lines.map((line) => `${line}${timestamp}\n`).join("");
}

async function loadOf(before: string, after: string, intervalMs?: number): Promise<ObservedLoad> {
  const folder = temporaryFolder();
  writeFileSync(join(folder, "before"), before);
  writeFileSync(join(folder, "after"), after);
  const members = await readScrapes(`${join(folder, "before")},${join(folder, "after")}`, intervalMs);
  return observedLoad(members.map((readings) => new MemberRates(readings)));
}

test("each member of a federated scrape counts once, and other jobs do not count", async () => {
  const { members, keys, mix, warnings } = await loadOf(
    federated(100),
    federated(160, { ids: IDS.toReversed() }),
    60_000,
  );
  assert.deepEqual([members, keys, mix["get-linearizable"], mix.put, warnings], [3, 1000, 120, 60, []]);
});

test("the samples' timestamps override the interval and the files' times", async () => {
  const before = federated(100, { isDated: true });
  const after = federated(130, { isDated: true });
  assert.equal((await loadOf(before, after, 60_000)).mix.put, 60);
  assert.equal((await loadOf(before, after)).mix.put, 60);
  await assert.rejects(loadOf(before, before, 60_000), /not newer than the first/);
});

test("scrapes that are not of the same members of one cluster are refused", async () => {
  const cases: readonly (readonly [(seconds: number) => string, RegExp])[] = [
    [(seconds) => federated(seconds) + federated(seconds, { ids: ["x", "y"] }), /different clusters/],
    [(seconds) => federated(seconds) + federated(seconds, { job: "pods" }), /named twice/],
    [(seconds) => federated(seconds).replaceAll(/instance="."/g, ""), /no label tells the members/],
    [(seconds) => federated(seconds, { ids: seconds === 100 ? IDS : ["a", "b"] }), /instance="c".*only one of/],
    [() => "etcd_server_has_leader 1\n".repeat(33), /more than 32 members/],
  ];
  for (const [scrape, error] of cases) await assert.rejects(loadOf(scrape(100), scrape(160), 60_000), error);
});
