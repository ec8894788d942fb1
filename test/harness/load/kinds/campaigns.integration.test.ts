/** Runs the election workload against etcd-ts and (if installed) Go etcd, and checks its records. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../src/env/node/streams.ts";
import { checkLocks } from "../../../../src/harness/checks/lock.ts";
import { Recorder } from "../../../../src/harness/history/recorder.ts";
import { readRecord } from "../../../../src/harness/history/records.ts";
import { Keys } from "../../../../src/harness/load/keys.ts";
import { Campaigns } from "../../../../src/harness/load/kinds/locks/campaigns.ts";
import { eventually, freePorts, ServerProcess, whyUnavailable } from "../../../support/etcd-server.ts";

for (const kind of ["etcd-ts", "etcd"] as const) {
  test(`${kind}: candidates lead in turn, are observed, and cannot proclaim after resigning`, {
    skip: whyUnavailable(kind) ?? false,
  }, async (context) => {
    const [port] = (await freePorts(context, 1)) as [number];
    const server = new ServerProcess(context, { kind, clientPort: port });
    server.start();
    await server.ready();
    const recorder = new Recorder({ members: [], clients: [], watchers: [], phases: [], keyText: String });
    const campaigns = new Campaigns(
      { clients: 3, names: 2, ttlSeconds: 60, holdMs: 1 },
      {
        members: [{ name: "n1", address: { host: "127.0.0.1", port } }],
        network: nodeStreams,
        clock: nodeClock,
        nowNs: () => Math.round(nodeClock.monotonicMs() * 1e6),
        prng: new Prng(3),
        deadlineMs: 60_000,
        keys: new Keys({ prefix: "k/", count: 1 }),
        recorder,
      },
    );
    context.after(() => campaigns.close());
    const phase = new AbortController();
    const running = campaigns.run(phase.signal);
    const number = (action: string, outcome = "ok"): number =>
      recorder.lists().locks.filter((record) => record.action === action && record.outcome.kind === outcome).length;
    await eventually(async () => number("resign") > 20 && number("observe") > 20, "some leaders");
    phase.abort();
    await running;
    const { locks, leases } = recorder.lists();
    const { verdict, findings } = checkLocks(locks, leases);
    assert.deepEqual([verdict, findings], ["valid", []]);
    const elected = number("campaign");
    assert.deepEqual(
      [number("proclaim"), number("line"), number("leader"), number("resign"), number("proclaim", "failed")],
      [elected, elected, 2 * elected, elected, elected],
    );
    assert.deepEqual(JSON.parse(JSON.stringify(locks)).map(readRecord), locks);
  });
}
