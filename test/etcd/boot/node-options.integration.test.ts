/** Checks `MEMBER_NODE_OPTIONS` against what the type checker cannot see: the Dockerfile and Node's own option list. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { MEMBER_NODE_OPTIONS, nodeCommand } from "../../../src/base/node-options.ts";

test("the image runs Node with a member's options", () => {
  const dockerfile = readFileSync(new URL("../../../../docker/Dockerfile", import.meta.url), "utf8");
  const found = [...dockerfile.matchAll(/^ENTRYPOINT (.*)$/gm)].map(([, list]) => JSON.parse(list ?? ""));
  for (const main of ["/app/dist/src/etcd/main.js", "/app/dist/src/mutants/main.js"])
    assert.deepEqual(
      found.find((entrypoint) => entrypoint.includes(main)),
      nodeCommand("node", MEMBER_NODE_OPTIONS, main),
    );
});

test("the current Node version recognizes every member option", () => {
  const { status, stdout } = spawnSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
  assert.equal(status, 0);
  const ofNode = process.allowedNodeEnvironmentFlags;
  for (const option of MEMBER_NODE_OPTIONS) {
    const [name] = option.split("=") as [string];
    assert.ok(ofNode.has(name) || stdout.includes(name), option);
  }
});
