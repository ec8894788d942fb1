/** A snapshot transfer counts as interrupted only if its sender's metrics show that. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { FaultContext } from "../../../../src/harness/faults/fault.ts";
import { interruptTransfer } from "../../../../src/harness/faults/members/interrupt-transfer.ts";

/** The sender reports each of `scrapes` in turn, and the wait ends after the last. */
async function interrupt(...scrapes: [inFlight: number, failed: number][]): Promise<unknown> {
  const over = new AbortController();
  let kills = 0;
  const cluster = {
    members: [{ name: "n1" }, { name: "n2" }],
    nameOfId: new Map([[2n, "n2"]]),
    servesLinearizable: async () => true,
    kill: async () => kills++,
    async httpGet() {
      const [inFlight, failed] = scrapes.shift() ?? [];
      if (scrapes.length === 0) over.abort();
      const prefix = "etcd_network_snapshot_send";
      const body = `${prefix}_inflights_total{To="2"} ${inFlight}\n${prefix}_failures{To="2"} ${failed}\n`;
      return { status: 200, body };
    },
  };
  const context = { cluster, interrupted: over.signal, undo() {}, log() {} } as unknown as FaultContext;
  const isObserved = await interruptTransfer("n2", "receiver", 0, context);
  return { isObserved, kills };
}

test("a transfer that was in flight and then fails has been interrupted", async () => {
  assert.deepEqual(await interrupt([1, 0], [1, 0], [1, 0], [0, 1]), { isObserved: true, kills: 1 });
});

test("no transfer, one that ends too soon, and an earlier failure are no interruption", async () => {
  assert.deepEqual(await interrupt([0, 0]), { isObserved: false, kills: 0 });
  assert.deepEqual(await interrupt([1, 0], [0, 0]), { isObserved: false, kills: 0 });
  assert.deepEqual(await interrupt([1, 0], [1, 1], [0, 1]), { isObserved: false, kills: 1 });
});
