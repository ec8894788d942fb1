/** An application from an image, against members in containers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ensureBase } from "../../../src/harness/runtimes/docker/images/images.ts";
import { withApps } from "../../harness/apps/runtimes/support.ts";
import { engineFor, timeout } from "./support.ts";

/** Takes a lease through the JSON gateway, at the URL that the member advertises. */
const SCRIPT = `
const post = async (url, path, body) => (await fetch(url + path, { method: "POST", body })).json();
const list = await post(process.env.ETCD_ENDPOINTS, "/v3/cluster/member/list", "{}");
await post(list.members[0].clientURLs[0], "/v3/lease/grant", '{"TTL": 600}');
console.log(["/.dockerenv", "/run/.containerenv"].some(fs.existsSync) ? "leased " + process.env.PASSED_BY_NAME : "leased");
process.on("SIGTERM", () => process.exit());
setInterval(() => {}, 1000);`;

test("an instance runs from its image with its variables, is recognized at the advertised URL, takes faults and probes", {
  timeout,
}, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const context = { environment: engine.environment, log: () => undefined, signal: new AbortController().signal };
  const { reference: image } = await ensureBase({ ...engine, ...context });
  process.env["PASSED_BY_NAME"] = "in a container";
  const apps = [
    { name: "a", image, passEnv: ["PASSED_BY_NAME"], command: ["node", "-e", `(async () => {${SCRIPT}})()`] },
  ];
  await withApps(t, { runtime: "docker", proxy: "embedded", apps }, async (rig) => {
    const { events, printed, fault } = rig;
    await printed("a-n1", "leased in a container");
    for (const kind of ["revoke-lease", "pause", "kill"])
      assert.equal(await fault({ [kind]: { app: "a", member: "n1" } }), null);
    await printed("a-n1", "leased in a container", 2);
    const kinds = events.map(({ kind }) => kind).join(" ");
    assert.equal(kinds, "started output lease-revoked paused resumed exited started output");
    const probe = ["sh", "-c", "seq 20000; exit 3"];
    const { code, output } = await rig.apps.run("a", probe, t.signal, { instance: "a-n1", purpose: "probe" });
    assert.equal(code, 3);
    assert.equal(output, Array.from({ length: 20_000 }, (_, i) => `${i + 1}\n`).join(""));
  });
});
