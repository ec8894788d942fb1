/** What is said about a kubeconfig, or the output of its credential plugin, that cannot be used. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseCredential } from "../../../../src/harness/runtimes/kubernetes/api/credential-plugin.ts";
import { readContext } from "../../../../src/harness/runtimes/kubernetes/api/kubeconfig.ts";
import { temporaryFolder } from "../../../support/resources.ts";

test("a context that is missing or contradicts itself is refused", (t) => {
  const kubeconfig = join(temporaryFolder(t), "config");
  const read = (context: string, cluster: object, user: object = {}) => {
    const contexts = [{ name: "named", context: { cluster: "c", user: "u" } }];
    writeFileSync(
      kubeconfig,
      JSON.stringify({ contexts, clusters: [{ name: "c", cluster }], users: [{ name: "u", user }] }),
    );
    return () => readContext(context, kubeconfig, {});
  };
  const server = "https://cluster.test";
  assert.throws(read("other", { server }), /^PlanError: there is no context "other" in .*; there are: named$/);
  assert.throws(read("named", {}), /has no cluster with a valid server URL$/);
  const contradiction = { server, "certificate-authority-data": "Y2E=", "insecure-skip-tls-verify": true };
  assert.throws(read("named", contradiction), /has both a certificate-authority and insecure-skip-tls-verify$/);
  assert.throws(
    read("named", { server }, { "as-groups": ["a"] }),
    /impersonates a UID, groups or extra fields, but no user \(as\)$/,
  );
});

test("a plugin's output that is no credential is not quoted", () => {
  assert.throws(() => parseCredential("login", "secret"), {
    message: "login printed no ExecCredential with a token, or with a certificate and its key",
  });
});
