/** A remote Docker engine publishes no port without consent. The engine is a mock that can create nothing. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { mockEngine } from "../harness/runtimes/docker/mock-engine.ts";
import { faultline, Workspace } from "../support/faultline.ts";

const place = new Workspace();
after(() => place.remove());

test("a remote engine is refused before anything is built, until its address is named", async (t) => {
  const engine = await mockEngine(t);
  const before = process.env;
  t.after(() => {
    process.env = before;
  });
  // The address is from the documentation range of RFC 5737, and is never dialled.
  process.env = { ...before, DOCKER_HOST: `tcp://${engine.at}`, TESTCONTAINERS_HOST_OVERRIDE: "192.0.2.7" };
  const options = ["--runtime", "docker", "--out", place.reports];
  // A launch begins by looking for the containers that killed runs have left.
  const hasLaunched = () => engine.requests.some((request) => request.startsWith("GET /containers"));
  for (const command of [["run", "short"], ["up"], ["suite", "pull-request"]]) {
    const { code, stderr } = await faultline(...command, ...options);
    assert.equal(code, 69, stderr);
    assert.match(stderr, /FAULTLINE_DOCKER_BIND_ADDRESS=192\.0\.2\.7\n/);
  }
  assert.equal(hasLaunched(), false);

  process.env["FAULTLINE_DOCKER_BIND_ADDRESS"] = "192.0.2.7";
  const { stderr } = await faultline("run", "short", ...options);
  assert.doesNotMatch(stderr, /FAULTLINE_DOCKER_BIND_ADDRESS/);
  assert.equal(hasLaunched(), true, stderr);
});
