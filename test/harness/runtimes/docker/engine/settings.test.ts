/** What is said about a setting for the Docker engine that cannot be used. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readJson } from "../../../../../src/harness/runtimes/docker/engine/config.ts";
import { BIND_VARIABLE, namedBindAddress } from "../../../../../src/harness/runtimes/docker/engine/published.ts";
import { temporaryFolder } from "../../../../support/resources.ts";

test("a configuration file that holds no object is named", (t) => {
  const file = join(temporaryFolder(t), "config.json");
  writeFileSync(file, "{");
  assert.throws(() => readJson(file), { message: `${file} is not a JSON object` });
});

test("the address of all interfaces is refused", async () => {
  await assert.rejects(namedBindAddress({ [BIND_VARIABLE]: "0.0.0.0" }), {
    message: `${BIND_VARIABLE} must be the host name or the IPv4 address of one interface, not "0.0.0.0"`,
  });
});
