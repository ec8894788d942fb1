/** What every test that overloads a real member requires: the protection that it provokes delays no other client. */
import assert from "node:assert/strict";
import type { EtcdClient } from "../../src/client/node.ts";
import type { ServerProcess } from "./etcd-server.ts";

/** The default timeout of etcdctl and of the client. */
const IN_TIME = { timeoutMs: 5000 };
const PAGE = { key: "bystander/", rangeEnd: "bystander0" };
/** Large enough for the page to be paced by the small memory budgets of tests. */
const PAGE_BYTES = 128 * 1024;

/** Requires that a small read, a Defragment and a probe are served. Writes one key, and compacts all history. */
export async function assertBystandersServed(server: ServerProcess, client: EtcdClient): Promise<void> {
  const { header } = await client.kv.put({ key: PAGE.key, value: Buffer.alloc(PAGE_BYTES) }, IN_TIME);
  assert.equal((await client.kv.range(PAGE, IN_TIME)).kvs.length, 1);
  await client.kv.compact({ revision: header?.revision ?? 0 }, IN_TIME);
  await client.maintenance.defragment(IN_TIME);
  for (const path of ["/livez", "/readyz"]) assert.equal(await server.health(path), 200, path);
}
