/** What `--kube-pull-secret` sends to the API server. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { faultlineInProcess } from "../../../support/in-process.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { MockCluster } from "./mock-cluster.ts";

const OWN = { auth: "b3duOm93bg==" };
const ETCD = { username: "etcd", password: "etcd-password" };
const AUTHS = {
  "https://own.test/v1/": { ...OWN, identitytoken: "unused-token" },
  "own.test/other-team": { auth: "dGVhbTp0ZWFt" },
  "*.etcd.test": ETCD,
  "https://index.docker.io/v1/": { auth: "aHViOmh1Yg==" },
};

/** The `auths` of each Secret that the command creates. The API server refuses its pods, which ends it. */
async function sentBy(t: TestContext, image: string, ...args: readonly string[]): Promise<readonly unknown[]> {
  const folder = temporaryDirectory(t);
  const mock = await MockCluster.start(t, folder);
  const sent: unknown[] = [];
  mock.fault = ({ kind, body }) => {
    if (kind === "POST secrets") {
      const { stringData } = body as unknown as { stringData: { ".dockerconfigjson": string } };
      sent.push(JSON.parse(stringData[".dockerconfigjson"]).auths);
    }
    return kind === "POST pods" || kind === "POST jobs" ? [403, "Forbidden", "exceeded quota: q"] : null;
  };
  const file = join(folder, "config.json");
  writeFileSync(file, `\ufeff${JSON.stringify({ auths: AUTHS })}\r\n`);
  const cluster = ["--runtime", "kubernetes", "--kube-context", "mock", "--kubeconfig", mock.kubeconfig];
  const out = args[0] === "run" ? ["--out", folder] : [];
  await faultlineInProcess(...args, ...cluster, ...out, "--kube-image", image, "--kube-pull-secret", file);
  return sent;
}

test("a run sends the logins for faultline's image and its members' images, and no other", async (t) => {
  t.mock.property(process, "env", { ...process.env, FAULTLINE_ETCD_IMAGE: "eu.etcd.test/etcd" });
  const own = { "https://own.test/v1/": OWN };
  assert.deepEqual(await sentBy(t, "own.test/faultline:1", "run", "quickstart"), [own]);
  assert.deepEqual(await sentBy(t, "own.test/faultline:1", "run", "quickstart", "--target", "etcd@3.7.5"), [
    { ...own, "*.etcd.test": ETCD },
  ]);
});

test("a fan-out sends only the login for faultline's image, if there is one", async (t) => {
  assert.deepEqual(await sentBy(t, "own.test/faultline:1", "sim", "--seeds", "2"), [{ "https://own.test/v1/": OWN }]);
  assert.deepEqual(await sentBy(t, "public.test/faultline:1", "sim", "--seeds", "2"), [{}]);
});
