/** Which runs launch proxies, as their logs show, and what their outputs say about it. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { PATH_TEXTS } from "../../../src/harness/report/text/method.ts";
import { readPlan, readSamples } from "../../../src/harness/stored/run-files.ts";
import { FAULTLINE, Workspace } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";

const PLAN = `
name: calm
members: 1
keys: { count: 4 }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 1s, mix: { put: 1, get-linearizable: 1 } }
`;
const SERVER = join(dirname(FAULTLINE), "etcd", "main.js");
const FRONT = fileURLToPath(new URL("../../harness/cluster/roles/front.js", import.meta.url));

test("without faults, the peers and the roles of a target file connect directly, also those that use SOCKS5", async (t) => {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const flags = [
    "--name={name}",
    "--data-dir={data}",
    "--listen-client-urls=http://{client}",
    "--advertise-client-urls=http://{client}",
    "--listen-peer-urls=http://{peer}",
    "--initial-advertise-peer-urls={peerUrl}",
    "--initial-cluster={peers}",
  ];
  const db = { name: "db", peerDialing: "socks5", ready: "leader", command: [process.execPath, SERVER, ...flags] };
  const front = {
    name: "front",
    command: [process.execPath, FRONT, "{client.port}", "{link.db}", "{data}/child"],
    stopSignal: "SIGINT",
  };
  for (const [roles, logs] of [
    [[{ ...db, count: 2 }], ["n1.log", "n2.log"]],
    [
      [{ ...db, count: 1 }, front],
      ["db-n1.log", "n1.log"],
    ],
  ]) {
    const target = join(place.folder, "store.json");
    writeFileSync(target, JSON.stringify({ name: "store", roles }));
    const { code, stdout, stderr } = await place.run("--target", target).ended;
    assert.equal(code, 0, stderr + stdout);
    assertShows(stdout, PATH_TEXTS.direct);
    const run = place.runs().toSorted().at(-1) as string;
    assert.deepEqual(readdirSync(join(run, "logs")).sort(), logs);
    assert.equal(readSamples(run).environment.path, "direct");
    assertShows(readFileSync(join(run, "report.html"), "utf8"), PATH_TEXTS.direct);
  }
});

test("if one combination of --vary needs proxies, all have them, also when they are repeated alone", async (t) => {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const vary = "topology=null,{sites: [east, west], rtt: 2ms}";
  const { code, stdout, stderr } = await place.run("--members", "2", "--vary", vary, "--repeat", "1", "--json").ended;
  assert.equal(code, 0, stderr + stdout);
  const { combinations, networkPaths } = JSON.parse(stdout);
  assert.deepEqual(networkPaths, ["embedded"]);
  const run = join(place.runs()[0] as string, combinations[0].runs[0].run);
  assert.ok(readdirSync(join(run, "logs")).includes("toxiproxy.log"));
  assert.equal(readPlan(run).proxy, "embedded");
  assert.match(readSamples(run).command, /--set proxy=embedded/);
});
