/** What counts as evidence that a member has received a snapshot. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { expectSnapshot } from "../../../../src/harness/faults/members/snapshot-counters.ts";

const SENT_TO_N2 = 'etcd_network_snapshot_send_success{To="b2"} 1';
const SENT_TO_N3 = 'etcd_network_snapshot_send_success{To="c3"} 1';
const RECEIVED = 'etcd_network_snapshot_receive_success{From="a1"} 1';

/** The metrics of the members that respond. */
type Metrics = Readonly<Record<string, string>>;

async function hasN2Received(before: Metrics, after: Metrics, { restartsN1 = false } = {}): Promise<boolean | null> {
  let metrics = before;
  const cluster = {
    members: ["n1", "n2", "n3"].map((name) => ({ name, pid: 1 })),
    spares: [],
    nameOfId: new Map([
      [0xb2n, "n2"],
      [0xc3n, "n3"],
    ]),
    httpGet: async (name: string) => (name in metrics ? { status: 200, body: Buffer.from(metrics[name]) } : null),
  };
  const hasSnapshot = await expectSnapshot(cluster, "n2");
  metrics = after;
  if (restartsN1) cluster.members[0].pid++;
  return await hasSnapshot();
}

test("the receiver's counter shows a snapshot, and so does a sender's, also after its restart", async () => {
  assert.equal(await hasN2Received({}, { n2: RECEIVED }), true);
  assert.equal(await hasN2Received({ n1: "" }, { n1: SENT_TO_N2 }), true);
  assert.equal(await hasN2Received({ n1: SENT_TO_N2 }, { n1: SENT_TO_N2, n2: "" }, { restartsN1: true }), true);
});

test("a snapshot for another member, or an earlier one, does not count", async () => {
  assert.equal(await hasN2Received({ n1: "" }, { n1: SENT_TO_N3, n2: "" }), false);
  assert.equal(await hasN2Received({ n1: SENT_TO_N2 }, { n1: SENT_TO_N2, n2: "" }), false);
});

test("metrics that cannot be read are not taken for zero", async () => {
  assert.equal(await hasN2Received({}, { n1: SENT_TO_N2, n2: "" }), false);
  assert.equal(await hasN2Received({ n1: "" }, { n1: "" }), null);
});
