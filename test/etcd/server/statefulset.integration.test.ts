/** Members with --statefulset, and their view of Kubernetes. Longer scenarios are in test/system/kubernetes. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { issue } from "../../../src/env/node/pki.ts";
import { SILENT, type Trace } from "../../../src/env/trace.ts";
import { lastKnownReplicas, replicasReader } from "../../../src/etcd/server/statefulset/replicas.ts";
import { freePorts } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { Pods, urlOf } from "./pods.ts";

test("new pods create a cluster, and a pod leaves it when it is scaled away but not when it restarts", async (t) => {
  const pods = new Pods(t, await freePorts(t, 10));
  // The stored format of a pod that is still waiting.
  mkdirSync(join(pods.volume(1), "member"), { recursive: true });
  writeFileSync(join(pods.volume(1), "member/pending-id"), "1f\n");
  await Promise.all([0, 1, 2].map((ordinal) => pods.start(ordinal)));
  const three = await pods.settle(3);
  assert.equal(three[1], "31");
  assert.ok(!existsSync(join(pods.volume(1), "member/pending-id")));

  await pods.stop(2);
  await pods.start(2);
  assert.deepEqual(await pods.settle(3), three);

  pods.replicas = 2;
  await pods.stop(2);
  assert.ok(existsSync(join(pods.volume(2), "member.removed")));
  assert.deepEqual(await pods.settle(2), three.slice(0, 2));
});

test("on the way to one member, a pod gives the other time to close its clients' connections before removing it", async (t) => {
  const pods = new Pods(t, await freePorts(t, 10));
  await Promise.all([0, 1, 2].map((ordinal) => pods.start(ordinal)));
  const [first] = await pods.settle(3);

  pods.replicas = 1;
  const startMs = performance.now();
  const stopped = pods.stop(1, 2);
  await pods.until(() => pods.log.some((line) => /followed .*"remove"/.test(line)), "a member is removed");
  const waitedMs = performance.now() - startMs;
  await stopped;
  // A lower bound does not depend on the machine's speed. test/system/kubernetes checks that no write fails.
  assert.ok(waitedMs >= 3_000, `${waitedMs} ms`);
  assert.deepEqual(await pods.settle(1), [first]);
});

test("a pod that has begun to leave goes on when the Kubernetes API fails", async (t) => {
  const pods = new Pods(t, await freePorts(t, 10));
  await Promise.all([0, 1, 2].map((ordinal) => pods.start(ordinal)));
  const [first] = await pods.settle(3);

  pods.replicas = 1;
  const stopped = pods.stop(1, 2);
  await pods.until(() => pods.log.some((line) => line.includes("may still have clients")), "a pod waits");
  pods.replicas = null;
  await stopped;
  assert.deepEqual(await pods.settle(1), [first]);
});

test("after a lost quorum, new pods join the one volume that is left", async (t) => {
  const pods = new Pods(t, await freePorts(t, 10));
  // A cluster that was created without --statefulset.
  const flags = [`--initial-cluster=${[0, 1, 2].map((ordinal) => `etcd-${ordinal}=${urlOf(ordinal)}`)}`];
  await Promise.all([0, 1, 2].map((ordinal) => pods.start(ordinal, flags)));
  const before = await pods.settle(3);
  await pods.stop(0, 1, 2);
  for (const ordinal of [0, 1]) rmSync(pods.volume(ordinal), { recursive: true });
  await pods.start(2, ["--force-new-cluster"]);
  await pods.stop(2);
  await Promise.all([0, 1, 2].map((ordinal) => pods.start(ordinal)));
  assert.deepEqual(
    (await pods.settle(3)).map((id) => before.includes(id)),
    [false, false, true],
  );
});

test("a departure follows the replicas until a read fails, and then keeps the last number without asking again", async () => {
  const readFourTimes = async (responses) => {
    const read = lastKnownReplicas(async () => responses.shift());
    return { results: [await read(), await read(), await read(), await read()], unread: responses };
  };
  assert.deepEqual(await readFourTimes([1, 3, null, 5]), { results: [1, 3, 3, 3], unread: [5] });
  assert.deepEqual(await readFourTimes([null, 1]), { results: [null, null, null, null], unread: [1] });
});

test("the replicas are read with the service account, and are unknown after any failure", async (t) => {
  const ca = issue("ca");
  let response: readonly [status: number, body: string] = [200, '{"spec":{"replicas":5}}'];
  const requests: string[] = [];
  const server = createServer(issue("api", { by: ca, hosts: ["127.0.0.1"] }), ({ url, headers }, reply) => {
    requests.push(`${url} ${headers.authorization}`);
    reply.writeHead(response[0]).end(response[1]);
  }).listen(0, "127.0.0.1");
  t.after(() => void server.close());
  await once(server, "listening");
  const account = temporaryFolder();
  const files = { "ca.crt": ca.cert, token: "secret", namespace: "space" };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(account, name), text);
  const port = String((server.address() as AddressInfo).port);
  const errors: string[] = [];
  const trace: Trace = { ...SILENT, warn: (_, fields) => void errors.push(String(fields?.["error"])) };
  const read = replicasReader(
    "etcd",
    trace,
    { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: port },
    account,
  );

  assert.equal(await read(), 5);
  assert.deepEqual(requests, ["/apis/apps/v1/namespaces/space/statefulsets/etcd Bearer secret"]);
  for (const [status, body, error] of [
    [403, "{}", /may not get the StatefulSet etcd/],
    [404, '{"spec":{"replicas":1}}', /status 404/],
    [200, '{"spec":{}}', /spec.replicas must be/],
    [200, '{"spec":{"replicas":3,"ordinals":{"start":2}}}', /ordinals.start must be 0/],
    [200, "<html>", /JSON/],
  ] as const) {
    response = [status, body];
    assert.deepEqual([await read(), await read()], [null, null]);
    assert.equal(errors.length, 1);
    assert.match(errors.pop() ?? "", error);
  }
  writeFileSync(join(account, "ca.crt"), issue("other").cert);
  const sent = requests.length;
  assert.deepEqual([await read(), requests.length], [null, sent], "an unverified server gets no token");
});
