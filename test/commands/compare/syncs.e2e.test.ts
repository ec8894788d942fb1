/** `faultline compare` on tmpfs, where no disk counts the flushes of a build. */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { durabilityProviso, unsynced } from "../../../src/harness/bench/compare/syncs.ts";
import { filesystemOf } from "../../../src/harness/host/environment.ts";
import { faultline } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";
import { PLAN, workspace } from "./tiny-costs.ts";

const skip = existsSync("/dev/shm") && filesystemOf("/dev/shm") === "tmpfs" ? false : "/dev/shm is not a tmpfs";

function inMemory(t: TestContext): string {
  const folder = mkdtempSync("/dev/shm/faultline-test-");
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** etcd-ts as a target file with one member. */
function targetFile(name: string, ...flags: string[]): string {
  const command = [
    ...[process.execPath, resolve("dist/src/etcd/main.js"), "--data-dir={data}", "--listen-peer-urls=http://{peer}"],
    ...["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}", ...flags],
  ];
  const path = join(workspace.folder, `${name}.yaml`);
  writeFileSync(path, JSON.stringify({ name, roles: [{ name: "member", count: 1, command }] }));
  return path;
}

function compare(t: TestContext, a: string, b: string) {
  const options = ["--plan", PLAN, "--set", "costs.cases=[idle]", "--seed", "7", "--out", inMemory(t), "--json"];
  return faultline("compare", a, b, ...options);
}

for (const [name, build] of [
  ["a mutant that skips its syncs", () => "mutant:skip-sync"],
  ["--unsafe-no-fsync", () => targetFile("unsafe", "--unsafe-no-fsync")],
] as const)
  test(`${name} fails by its own count of WAL syncs`, { skip }, async (t) => {
    const { code, stdout, stderr } = await compare(t, "ts", build());
    assert.equal(code, 2, stderr + stdout);
    assertShows(JSON.parse(stdout).headline, unsynced({ flushed: 0, isOwnCount: true }));
  });

test("without a count of syncs, the verdict says that durability was not verified", { skip }, async (t) => {
  const build = targetFile("silent", `--listen-client-http-urls=unix://${join(inMemory(t), "http")}`);
  const { code, stdout, stderr } = await compare(t, "ts", build);
  assert.equal(code, 0, stderr + stdout);
  const { headline, outcome } = JSON.parse(stdout);
  assertShows(headline, durabilityProviso(outcome));
});
