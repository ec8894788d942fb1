/**
 * The fixture is a data directory from release 0.1.0 (commit f09421d): 300 keys, each written twice, then compacted and
 * immediately defragmented. That release crashed on it, at the time and at every later start. It must open with all its
 * data.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { unpackFixture } from "./fixtures.ts";

test("a defragmented data directory that crashed release 0.1.0 opens with all its keys", async (context) => {
  const folder = temporaryFolder(context);
  unpackFixture("format-1-defragmented", folder);
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort, flags: [`--data-dir=${folder}`] });
  const options = { network: nodeStreams, clock: nodeClock, prng: new Prng(1), timeoutMs: 60_000 };
  const client = new EtcdClient({ ...options, endpoints: [server.endpoint] });
  context.after(() => client.close());
  const [key, rangeEnd] = ["k/", "k0"].map((text) => Buffer.from(text)) as [Buffer, Buffer];
  for (const start of ["first", "second"]) {
    server.start();
    await server.ready();
    const { kvs, header } = await client.kv.range({ key, rangeEnd });
    assert.equal(header?.revision, 7, start);
    assert.deepEqual(
      kvs.map((kv) => [kv.version, Buffer.from(kv.value).equals(Buffer.alloc(3000, 1))]),
      Array.from({ length: 300 }, () => [2, true]),
    );
    // This compaction crashed release 0.1.0.
    await client.kv.compact({ revision: 7, physical: true }).catch((error: Error) => {
      assert.match(error.message, /required revision has been compacted/);
    });
    await server.kill("SIGTERM");
  }
});
