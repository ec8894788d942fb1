/** A network fault counts only if the members, and not just our probes, use the proxies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { watchLinkUse } from "../../../../src/harness/faults/network/link-use.ts";
import { clientLinks, peerLinks } from "../../../../src/harness/faults/network/links.ts";
import { probeLinks } from "../../../../src/harness/faults/network/probe-link.ts";
import { fakeCluster, sendThrough } from "../support.ts";

test("our probes are no evidence, and silent followers are if both talk to the leader through proxies", async (t) => {
  const fake = await fakeCluster(t, { hasTraffic: false });
  const whyUnused = await watchLinkUse(peerLinks("n1", "n3"), fake);
  const whyNoClient = await watchLinkUse(clientLinks("n1"), fake);
  await probeLinks([...fake.listen.keys()], fake.toxiproxy);
  assert.match(await whyUnused(), /sent nothing through its proxies in the whole run/);
  assert.match(await whyNoClient(), /no traffic in the whole run/);
  await sendThrough(fake.listen.get("peer-n2-n1"));
  assert.notEqual(await whyUnused(), null);
  await sendThrough(fake.listen.get("peer-n2-n3"));
  assert.equal(await whyUnused(), null);
});

test("earlier traffic is no evidence if the members then serve for long without any", async (t) => {
  const fake = await fakeCluster(t);
  const now = t.mock.method(performance, "now", () => 0);
  const whyUnused = await watchLinkUse(peerLinks("n1", "n2"), fake);
  fake.claims.servesLinearizable = true;
  assert.equal(await whyUnused(), null, "a fault may be shorter than a heartbeat");
  now.mock.mockImplementation(() => 3000);
  assert.match(await whyUnused(), /served, but sent nothing through any proxy/);
  fake.claims.servesLinearizable = false;
  assert.equal(await whyUnused(), null, "another fault may have stopped the members");
  fake.claims.servesLinearizable = true;
  await sendThrough(fake.listen.get("peer-n2-n3"));
  assert.equal(await whyUnused(), null);
});
