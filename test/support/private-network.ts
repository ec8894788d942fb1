/** Runs a test inside a private network namespace, where it may write packet filter rules. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import {
  adoptPrivateNetwork,
  currentNetwork,
  type NetworkUse,
  obstacleTo,
  unshareCommand,
} from "../../src/harness/host/private-network.ts";

const TIMEOUT_MS = 180_000;
const [NAME, OUTER] = ["FAULTLINE_TEST_NAME", "FAULTLINE_TEST_OUTER_NETWORK"];

/** The skip reason for a test that needs these rules, or false if it can run. */
export function skipWithout(use: NetworkUse): string | false {
  const obstacle = obstacleTo(use);
  return obstacle !== null && `${obstacle.problem}; ${obstacle.remedy}`;
}

/** Declares a test that executes its file, `fileUrl`, again in a new namespace. Only `body` runs there. */
export function testInPrivateNetwork(
  name: string,
  { use, fileUrl }: { readonly use: NetworkUse; readonly fileUrl: string },
  body: (t: TestContext) => Promise<void>,
): void {
  const outer = process.env[OUTER];
  if (outer !== undefined) {
    if (process.env[NAME] !== name) return;
    adoptPrivateNetwork(outer);
    test(name, body);
    return;
  }
  test(name, { skip: skipWithout(use) }, () => {
    const [unshare = "", ...flags] = unshareCommand();
    const command = [...flags, process.execPath, "--enable-source-maps", "--test-reporter=tap", fileURLToPath(fileUrl)];
    const env = { ...process.env, [NAME]: name, [OUTER]: currentNetwork() ?? "", NODE_TEST_CONTEXT: undefined };
    const { status, stdout, stderr } = spawnSync(unshare, command, { env, encoding: "utf8", timeout: TIMEOUT_MS });
    assert.equal(status, 0, stdout + stderr);
    assert.match(stdout, /^# pass 1$/m);
  });
}
