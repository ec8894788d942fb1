/** What a real run records of its applications' traffic, with TLS and authentication. */
import { deepEqual, equal, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import { readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { Workspace } from "../../../support/faultline.ts";

const APP = fileURLToPath(new URL("../runtimes/app.js", import.meta.url));
/** Logs in and takes a lease through the JSON gateway, without a deadline that a slow host could miss. */
const GRANT = `
const [name, password] = process.env.ETCDCTL_USER.split(":");
const post = (path, body, headers) =>
  fetch(process.env.ETCD_ENDPOINTS + path, { method: "POST", body: JSON.stringify(body), headers });
const login = await (await post("/v3/auth/authenticate", { name, password })).json();
const response = await post("/v3/lease/grant", { TTL: 60 }, { Authorization: login.token });
process.exit(response.ok ? 0 : 1);`;

test("a fault lasts until the lease has ended, and the requests of `verify` are not contact", async (t) => {
  const plan = {
    name: "traffic",
    seed: 1,
    members: 1,
    clients: { users: 1 },
    apps: [
      { name: "user", command: [process.execPath, APP], tls: true, ready: { line: "^watching" } },
      { name: "idle", command: ["sleep", "600"], verify: [process.execPath, "--input-type=module", "--eval", GRANT] },
    ],
    phases: [{ name: "steady", duration: "200ms" }],
    faults: [{ "revoke-lease": { app: "user" }, phase: "steady", until: "lease-expired" }],
  };
  const workspace = new Workspace(JSON.stringify(plan));
  t.after(() => workspace.remove());
  const { stdout, stderr } = await workspace.run("--trust").ended;
  const [folder = ""] = workspace.runs();
  match(stdout + stderr, /user-n1 .*\b600 s/);
  const lines = gunzipSync(readFileSync(join(folder, "apps.jsonl.gz")))
    .toString()
    .trim()
    .split("\n");
  const facts = lines
    .map((line) => JSON.parse(line))
    .filter(({ kind }) => ["contact", "lease-ended", "unobserved"].includes(kind))
    // The client checks on a quiet member from time to time.
    .filter(({ traffic }) => traffic !== "other")
    .map(({ instance, traffic, by, reason }) => `${instance} ${traffic ?? by ?? reason}`);
  deepEqual(facts, ["user-n1 lease", "user-n1 watch", "user-n1 fault"]);
  const verified = readVerdict(folder).checks.find(({ check }) => check === "app-verify");
  equal(verified?.verdict, "valid");
  deepEqual(
    verified.situations?.filter(({ arose }) => !arose).map(({ app }) => app),
    ["idle"],
  );
});
