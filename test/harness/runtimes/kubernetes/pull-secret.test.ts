/** Which keys of a Docker config.json the kubelet matches to an image. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keysFor } from "../../../../src/harness/runtimes/kubernetes/namespace/pull-secret.ts";

const HUB = "https://index.docker.io/v1/";

test("a login is used if its host, its port and the start of its path match the image's repository", () => {
  for (const [image, used, unused] of [
    [
      "eu.reg.test/team/app:1",
      ["eu.reg.test", "http://eu.reg.test/", "https://eu.reg.test/v2/", "eu.reg.test/v1/team", "eu.reg.test/team/app"],
      ["reg.test", "eu.reg.test.example", "eu.reg.test:443", "eu.reg.test/v2", "eu.reg.test/other", "EU.reg.test", HUB],
    ],
    [
      "eu.reg.test/team/app:1",
      ["*.reg.test", "e*.*.test", "*.*.*", "eu.reg.test/te"],
      ["*", "*.test", "eu.reg.test/*"],
    ],
    ["reg.test/app:1@sha256:00", ["reg.test/app"], ["reg.test/app:1", "reg.test/app/", "regxtest", "*.reg.test", ""]],
    ["reg.test:5000/app", ["reg.test:5000", "*.test:5000"], ["reg.test", "reg.*", "reg.test:*", "reg.test:500", HUB]],
    ["localhost:5000/app", ["localhost:5000"], ["localhost", HUB]],
    ["[::1]:5000/app", ["[::1]:5000"], ["[::2]:5000", HUB]],
    ["node:26", [HUB, "index.docker.io"], ["node", "registry-1.docker.io", "index.docker.io/library"]],
    ["index.docker.io/team/app", [HUB], ["docker.io/other"]],
    // Docker Hub's usual key is only the fallback.
    ["node:26", ["docker.io", "docker.io/library/node"], [HUB, "docker.io/node"]],
    ["team/app", ["docker.io/team"], [HUB, "team"]],
  ] as const)
    assert.deepEqual(keysFor(image, [...unused, ...used]), used, image);
});
