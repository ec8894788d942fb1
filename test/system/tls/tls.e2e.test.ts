/** `clientTls` and `clients.tokens` through the commands and the library. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { Login } from "../../../src/client/login.ts";
import { EtcdClient } from "../../../src/client/node.ts";
import { issue } from "../../../src/env/node/pki.ts";
import { MemberHttp } from "../../../src/harness/host/member-http.ts";
import { clusterPlanText } from "../../../src/harness/run/managed-cluster.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { launchCluster } from "../../../src/index.ts";
import { holdCluster } from "../../../src/library/hold.ts";
import { ETCD_TS } from "../../harness/cluster/programs.ts";
import { temporaryDirectory } from "../../harness/cluster/support.ts";
import { isInstalled } from "../../support/etcd-server.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyCases, nightlyTest } from "../../support/nightly.ts";
import { assertSecureRun, SECURE_PLAN, secureRole } from "./plan.ts";

const WITH_GO_ETCD = { skip: !isInstalled("etcd") && "etcd is not on the PATH" };

function workspace(t: TestContext): Workspace {
  const place = new Workspace(SECURE_PLAN);
  t.after(() => place.remove());
  return place;
}

async function isServed(endpoint: string, tls: object): Promise<boolean> {
  const http = new MemberHttp(endpoint, tls);
  const response = await http.get("/version", 10_000).finally(() => http.close());
  return response?.status === 200;
}

test("a run on Go etcd passes with mutual TLS and JSON Web Tokens", WITH_GO_ETCD, (t) =>
  assertSecureRun(workspace(t), "--target", "etcd"),
);

test("a target file gets the keys through its placeholders", async (t) => {
  const place = workspace(t);
  const target = join(place.folder, "store.json");
  writeFileSync(target, JSON.stringify({ name: "store", roles: [secureRole(ETCD_TS.command)] }));
  await assertSecureRun(place, "--target", target);
});

test("a target file whose client URL stays http is told so", WITH_GO_ETCD, async (t) => {
  const place = workspace(t);
  const target = join(place.folder, "store.json");
  const text = JSON.stringify({ name: "store", roles: [secureRole(["etcd"])] });
  writeFileSync(target, text.replaceAll("{scheme}", "http"));
  const { code, stderr } = await place.run("--target", target).ended;
  assert.match(stderr, /role server: n1 serves its clients only without TLS; write its client URL as `\{scheme\}/);
  assert.equal(code, 69);
});

for (const clientTls of ["mutual", ...nightlyCases(true)] as const)
  test(`with clientTls: ${clientTls}, a client's own endpoints admit whom the members admit`, async (t) => {
    const out = temporaryDirectory(t, () => cluster.stop());
    const cluster = await launchCluster({ members: 1, clients: 1, clientTls, out });
    const { tls, tlsFiles } = cluster;
    const { cert, key } = issue("", { by: issue("faultline CA") });
    for (const endpoint of [...cluster.endpoints, ...cluster.clients[0].endpoints]) {
      assert.equal(await isServed(endpoint, tls), true);
      assert.equal(await isServed(endpoint, { ca: tls.ca }), clientTls === true);
      assert.equal(await isServed(endpoint, { ca: tls.ca, cert, key }), clientTls === true);
      assert.equal(await isServed(endpoint.replace("https:", "http:"), {}), false);
    }
    assert.equal(readFileSync(tlsFiles.cacert, "utf8"), tls.ca);
    await cluster.stop();
    assert.equal(existsSync(dirname(tlsFiles.cacert)), false);
  });

test("once authentication is enabled under mutual TLS, a client logs in and gets a JSON Web Token", async (t) => {
  const out = temporaryDirectory(t, () => stop());
  const settings = { members: 1, clientTls: "mutual", flags: { "bcrypt-cost": 4 }, clients: { tokens: "jwt" } };
  const loaded = await loadPlanText(clusterPlanText(settings), "plan", ".", {});
  const { session, stop } = await holdCluster(loaded, { out, log: () => undefined });
  const { members, tls } = session.cluster;
  const user = new Login({ username: "root", password: "secret" });
  const client = new EtcdClient({ endpoints: [members[0].clientEndpoint], tls, user });
  t.after(() => client.close());
  await client.auth.addUser({ name: "root", password: "secret" });
  await client.auth.grantRole("root", "root");
  const watch = (key: string): Promise<number> =>
    new Promise((created, closed) => client.watch.watch({ key }, { created, events: () => undefined, closed }));
  await watch("a");
  await client.auth.enable();
  await Promise.all([client.kv.put({ key: "a" }), client.kv.put({ key: "b" })]);
  // The watch stream was opened without a token, although the client has one by now.
  await watch("b");
  const [header] = user.token.split(".");
  assert.equal(JSON.parse(Buffer.from(header, "base64url").toString()).alg, "RS256");
});

nightlyTest("`bench http` reads through Go's gateway with mutual TLS", WITH_GO_ETCD, async (t) => {
  const settings = ["--target", "etcd", "--members", "1", "--connections", "1", "--duration", "300ms", "--json"];
  const { stdout } = await faultline(
    "bench",
    "http",
    "--client-tls",
    "mutual",
    ...settings,
    "--out",
    workspace(t).reports,
  );
  const { clientTls, measurements } = JSON.parse(stdout);
  assert.equal(clientTls, "mutual");
  assert.deepEqual(
    measurements.map(({ perSecond, failed }) => [perSecond > 0, failed]),
    [
      [true, 0],
      [true, 0],
    ],
  );
});

nightlyTest("Go etcd conforms under mutual TLS, where it denies a caller without a token", WITH_GO_ETCD, async (t) => {
  const settings = ["--target", "etcd", "--members", "1", "--only", "auth.login", "--out", workspace(t).reports];
  const { code, stdout, stderr } = await faultline("conformance", "--client-tls", "mutual", ...settings);
  assert.equal(code, 0, stdout + stderr);
});
