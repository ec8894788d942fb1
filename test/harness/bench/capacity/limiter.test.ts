/** Tests which limiter is blamed when the host is saturated. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostOf, largestUser, otherCores } from "../../../../src/harness/bench/capacity/limiter.ts";

const HOST = { cores: 2, sharesHost: true };

test("the forwarders of containers are the harness's, and not other programs", () => {
  const used = { memberCores: { n1: 0.5 }, generatorCores: 0.25, proxyCores: 0.25, hostCores: 2 };
  assert.deepEqual([otherCores(used, HOST), largestUser(used, HOST)], [1, "host"]);
  const withForwarders = { ...used, helperCores: 1 };
  assert.deepEqual([otherCores(withForwarders, HOST), largestUser(withForwarders, HOST)], [0.25, "proxy"]);
});

test("a run that uses up its CPU limit is saturated, however idle or busy the rest of the node is", () => {
  const node = { cores: 64, usableCores: 1 };
  const host = hostOf(node, { target: { kind: "ts" }, runtime: "process" });
  const used = { memberCores: { n1: 0.6 }, generatorCores: 0.3, proxyCores: null };
  for (const hostCores of [0.9, 64]) assert.equal(largestUser({ ...used, hostCores }, host), "server");
  assert.equal(
    largestUser({ ...used, memberCores: { n1: 0.2 }, generatorCores: 0.7, hostCores: 30 }, host),
    "generator",
  );
  assert.equal(largestUser({ ...used, generatorCores: 0.2, hostCores: 30 }, host), null);

  const withContainers = hostOf(node, { target: { kind: "ts" }, runtime: "docker" });
  assert.equal(largestUser({ ...used, hostCores: 30 }, withContainers), null);
  assert.equal(largestUser({ ...used, generatorCores: 0.9, hostCores: 30 }, withContainers), "generator");
});
