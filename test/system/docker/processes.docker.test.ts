/** What a run knows of the processes in its containers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { procEntries, procFile } from "../../../src/harness/host/pid.ts";
import { adoptedPids } from "../../../src/harness/host/run-processes.ts";
import { engineFor, launch, timeout } from "./support.ts";

/** The processes of Docker's `userland-proxy` for a published port. An engine without it has none. */
function forwardersOf(url: string): readonly number[] {
  const pids = procEntries("").map(Number).filter(Number.isInteger);
  return pids.filter((pid) => procFile(pid, "cmdline").includes(`\0-host-port\0${new URL(url).port}\0`));
}

test("the proxy's API needs the token in its URL", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { cluster } = await launch(t, engine, { members: 1 });
  assert.equal((await fetch(`${cluster.proxyUrl}/proxies`)).status, 200);
  assert.equal((await fetch(new URL("/proxies", cluster.proxyUrl))).status, 401);
});

test("members, the proxy and the forwarders of their ports count as the run's own", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { cluster } = await launch(t, engine, { members: 1 });
  assert.match((await cluster.host.nodeVersion()).memberNode, /^v\d+\.\d+\.\d+$/);
  if (cluster.memberPids.length === 0) return t.skip("the engine's containers run on another machine");
  assert.equal(cluster.helperPids.length, 1);

  const [{ clientEndpoint, directClientEndpoint }] = cluster.members;
  const assertAllAdopted = (): void => {
    const forwarders = [cluster.proxyUrl, clientEndpoint, directClientEndpoint].flatMap(forwardersOf);
    t.diagnostic(`${forwarders.length} forwarders`);
    assert.deepEqual(new Set(adoptedPids()), new Set([...cluster.memberPids, ...cluster.helperPids, ...forwarders]));
  };
  assertAllAdopted();
  await cluster.kill("n1");
  await cluster.restart("n1");
  assertAllAdopted();
  await cluster.stop();
  assert.deepEqual(adoptedPids(), []);
});
