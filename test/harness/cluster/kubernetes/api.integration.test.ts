/** Connecting to a named context, against a fake API server on 127.0.0.1. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { KubernetesApi } from "../../../../src/harness/cluster/kubernetes/api/api.ts";
import { openClient } from "../../../../src/harness/cluster/kubernetes/api/client.ts";
import { kubernetesSettings } from "../../../../src/harness/cluster/kubernetes/settings.ts";
import { temporaryDirectory } from "../support.ts";

test("requests go to the named context, are repeated only if that is safe, and fail in one line", async (t) => {
  const requests: string[] = [];
  const statuses = [503, 200, 503];
  const fake = createServer(({ method, url, headers }, response) => {
    requests.push(`${method} ${url} ${headers.authorization}`);
    response
      .writeHead(statuses.shift() ?? 500, { date: "Thu, 01 Jan 2015 00:00:00 GMT", connection: "close" })
      .end("{}");
  }).listen(0, "127.0.0.1");
  t.after(() => fake.close());
  await once(fake, "listening");
  const server = `http://127.0.0.1:${(fake.address() as AddressInfo).port}`;
  const names = ["current", "named"];
  const kubeconfig = join(temporaryDirectory(t), "config");
  const config = {
    "current-context": "current",
    clusters: names.map((name) => ({
      name,
      cluster: { server: `${server}/${name}`, "insecure-skip-tls-verify": true },
    })),
    users: names.map((name) => ({ name, user: { token: name } })),
    contexts: names.map((name) => ({ name, context: { cluster: name, user: name } })),
  };
  writeFileSync(kubeconfig, JSON.stringify(config));
  const open = (context: string) =>
    openClient(kubernetesSettings({ context, image: "i" }, {}), { KUBECONFIG: kubeconfig });
  await assert.rejects(open("other"), /^PlanError: there is no context "other" in .*; there are: current, named$/);

  const api = new KubernetesApi(await open("named"));
  await api.call("GET", "/a");
  await assert.rejects(api.call("POST", "/b"), /responds with 503/);
  assert.deepEqual(requests, ["GET /named/a Bearer named", "GET /named/a Bearer named", "POST /named/b Bearer named"]);
  assert.equal(new Date(api.serverTimeMs ?? 0).getUTCFullYear(), 2015);

  await once(fake.close(), "close");
  await assert.rejects(
    api.call("GET", "/a", { retryMs: 0 }),
    /cannot reach the API server of context named .*ECONNREFUSED/,
  );
});
