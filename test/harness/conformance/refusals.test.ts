/** What the rows on certificates and tokens say about a store that does not refuse a caller. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterKeys } from "../../../src/harness/cluster/keys.ts";
import { GRPC, HTTP } from "../../../src/harness/conformance/admission.ts";
import { selectRows } from "../../../src/harness/conformance/catalogue.ts";
import { withExit } from "../../../src/harness/conformance/clusters.ts";
import { Probe } from "../../../src/harness/conformance/probe.ts";
import { runRows } from "../../../src/harness/conformance/runner.ts";
import { Scope } from "../../../src/harness/conformance/scope.ts";
import { Store } from "../../../src/harness/conformance/store.ts";

const keys = new ClusterKeys(["tls", "mutualTls", "jwt"], []);

async function resultOf(id: string): Promise<string> {
  const store = new Store({ channels: [], scope: new Scope("/own/"), isDisposable: true, timeoutMs: 1000 });
  const secured = { keys, endpoints: ["client"], httpEndpoints: id.includes("split") ? ["http"] : [] };
  const context = { store, secured, loadMs: 0, outage: null, signal: new AbortController().signal };
  const [{ status, detail }] = (await runRows(selectRows({ only: [id] }), context)).values();
  return `${status}: ${detail}`;
}

test("a row names the listener, the caller and the transport of an admission", async (t) => {
  for (const protocol of [GRPC, HTTP]) t.mock.method(protocol, "attempt", async () => ({ outcome: "admitted" }));
  for (const [id, listener, caller] of [
    ["tls.no-certificate", "client", "no certificate"],
    ["tls.foreign", "client", "a self-signed certificate"],
    ["tls.expired", "client", "an expired certificate"],
    ["tls.split-revoked", "HTTP", "a revoked certificate"],
  ])
    assert.equal(
      await resultOf(id),
      `wrong: GET /version: the ${listener} listener admitted a caller with ${caller} over TLSv1.3`,
    );
});

test("a listener that refuses a valid certificate leaves its row untested", async (t) => {
  for (const protocol of [GRPC, HTTP]) t.mock.method(protocol, "attempt", async () => ({ outcome: "refused" }));
  assert.equal(
    await resultOf("tls.expired"),
    "not-tested: KV.Range: the client listener did not serve a valid certificate (it was refused)",
  );
});

test("a row names the token that was accepted", async (t) => {
  const root = { token: `.${Buffer.from('{"username":"root","revision":1}').toString("base64url")}.` };
  // The steps that prepare a row need a store, so their results are replaced.
  t.mock.method(Probe.prototype, "given", (step) => Promise.allSettled([step]).then(() => ({ root })));
  t.mock.method(Probe.prototype, "defer", () => undefined);
  t.mock.method(Probe.prototype, "attempt", async () => ({ header: { revision: 1 }, kvs: [] }));
  for (const [id, token] of [
    ["token.forged", "a token that another key has signed"],
    ["token.expired", "an expired token"],
    ["token.no-user", "a token that has no username"],
  ])
    assert.equal(
      await resultOf(id),
      `wrong: with ${token}, KV.Range: succeeded, expected 'etcdserver: invalid auth token'`,
    );
});

test("an exit makes a row wrong, and names the member and the reason", () => {
  const { status, detail } = withExit({ status: "supported", exchanges: [] }, { member: "n1", reason: "no claim" });
  assert.equal(`${status}: ${detail}`, "wrong: n1 crashed: no claim");
});
