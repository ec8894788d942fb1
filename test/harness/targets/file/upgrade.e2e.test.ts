/** A rolling upgrade from one target file to another, through the whole command. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { faultline, Workspace } from "../../../support/faultline.ts";

const SERVER = fileURLToPath(new URL("../../../../src/etcd/main.js", import.meta.url));
const PLAN = `
name: tiny
keys: { count: 64 }
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: 4s, mix: { put: 1, get-linearizable: 3 } }]
faults: [{ upgrade: { to: ts }, at: 1s, duration: 1s }]
checks: [linearizable]
`;

const workspace = new Workspace(PLAN);
after(() => workspace.remove());

function targetFile(name: string, dataDir: string): string {
  const urls = ["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"];
  const command = [process.execPath, SERVER, `--data-dir=${dataDir}`, "--listen-peer-urls=http://{peer}", ...urls];
  const file = join(workspace.folder, `${name}.json`);
  writeFileSync(file, JSON.stringify({ name, roles: [{ name: "server", count: 1, command }] }));
  return file;
}

function upgradeTo(file: string) {
  const from = targetFile("old", "{data}/db");
  return faultline(
    "run",
    workspace.plan,
    "--target",
    from,
    "--upgrade-to",
    file,
    "--seed",
    "1",
    "--out",
    workspace.reports,
  );
}

test("the new file's command takes over the data", async () => {
  const { code, stdout, stderr } = await upgradeTo(targetFile("new", "{data}/db"));
  assert.equal(code, 0, stderr + stdout);
});

test("a new file whose command starts without the data fails", async () => {
  const { code, stdout, stderr } = await upgradeTo(targetFile("forgetful", "{data}/elsewhere"));
  assert.equal(code, 2, stderr + stdout);
});
