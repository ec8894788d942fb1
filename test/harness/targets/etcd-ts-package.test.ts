/** What is said about a folder that does not hold a built package of faultline. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { findInPackage } from "../../../src/harness/targets/etcd-ts.ts";
import { temporaryFolder } from "../../support/resources.ts";

test("a folder without a server is rejected in one line, with the remedy", async (t) => {
  const root = join(temporaryFolder(t), "store");
  const refused = (why: string | RegExp) =>
    assert.rejects(findInPackage(root, { environment: {} }), {
      name: "TargetError",
      message: typeof why === "string" ? `${root} ${why}` : why,
    });
  const expected = "expected a checkout or an installed package of faultline";
  await refused(`does not exist: ${expected}`);
  mkdirSync(root);
  await refused(`has no package.json: ${expected}`);
  const installed = join(root, "node_modules", "faultline");
  mkdirSync(installed, { recursive: true });
  await refused(`has no package.json: write ts=${installed}`);
  for (const [manifest, why] of [
    ["null", `holds no package, not faultline: write ts=${installed}`],
    ['{"name":"other"}', `holds other, not faultline: write ts=${installed}`],
    ["{", /^[^\n]*JSON[^\n]*$/],
    ['{"name":"faultline"}', "is not built: run npm ci && npm run build there"],
  ]) {
    writeFileSync(join(root, "package.json"), manifest);
    await refused(why);
  }
});
