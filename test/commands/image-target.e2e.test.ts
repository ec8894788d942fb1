/** Tests the refusals of image targets, and of etcd-ts in place of Go etcd, that need no Docker engine. */
import assert from "node:assert/strict";
import { realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { shellWord } from "../../src/base/shell-word.ts";
import { PACKAGE_FOLDER } from "../../src/harness/host/package.ts";
import { mockEngine } from "../harness/runtimes/docker/mock-engine.ts";
import { faultline, Workspace } from "../support/faultline.ts";
import { assertShows } from "../support/shown.ts";

const IMAGE = "etcd@image:example/etcd:v1";
const place = new Workspace();
after(() => place.remove());

function written(name: string, content: object): string {
  const file = join(place.folder, name);
  writeFileSync(file, JSON.stringify(content));
  return file;
}

test("etcd-ts is refused as a binary of Go etcd", async () => {
  const link = join(place.folder, "etcd");
  symlinkSync(join(PACKAGE_FOLDER, "dist/src/etcd/main.js"), link);
  const { code, stderr } = await place.run("--target", `etcd=${link}`).ended;
  assert.equal(code, 69, stderr);
  assertShows(stderr, shellWord(`ts=${realpathSync(PACKAGE_FOLDER)}`));
});

test("an image that only a file names does not reach the engine without --trust", async (t) => {
  const engine = await mockEngine(t);
  const before = process.env["DOCKER_HOST"];
  t.after(() => {
    if (before === undefined) delete process.env["DOCKER_HOST"];
    else process.env["DOCKER_HOST"] = before;
  });
  process.env["DOCKER_HOST"] = `tcp://${engine.at}`;
  const phases = [{ name: "steady", open: { ratePerSecond: 10 }, duration: "2s", mix: { put: 1 } }];
  const plan = { name: "own", runtime: "docker", phases };
  const upgrade = { upgrade: { to: IMAGE }, phase: "steady", at: "1s" };
  const entry = { plan: "small.yaml", comparePrevious: true, set: { "flags.snapshot-count": 10 } };
  const suite = { name: "own", budget: "5m", fitSettings: true, against: "ts", plans: [entry] };
  for (const command of [
    ["run", written("target.yaml", { ...plan, target: IMAGE })],
    ["run", written("upgrade.yaml", { ...plan, target: "etcd", faults: [upgrade] })],
    ["suite", written("targets.yaml", { ...suite, targets: [IMAGE] })],
    ["suite", written("against.yaml", { ...suite, against: IMAGE }), "--list"],
    ["suite", written("reference.yaml", { ...suite, reference: IMAGE })],
  ]) {
    const { code, stderr } = await faultline(...command, "--runtime", "docker", "--out", place.reports);
    assert.equal(code, 64, stderr);
    assertShows(stderr, IMAGE, "--trust");
  }
  const own = await faultline("run", written("ts.yaml", { ...plan, target: "ts@image:example/etcd:v1" }));
  assertShows(own.stderr, "ts@image:example/etcd:v1", "--trust");
  assert.deepEqual(engine.requests, []);
});
