/**
 * A short auth comparison with the newest Go etcd, if it is cached. The seed is fixed; `npm run test:differential` uses
 * new ones.
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { NEWEST_ETCD } from "../../../src/harness/model/newest-etcd.ts";
import { cacheFolder } from "../../../src/harness/targets/go-etcd-build.ts";
import { compareUsers } from "./users.ts";

const binary = join(cacheFolder(process.env), NEWEST_ETCD, "etcd");
const skip = existsSync(binary) ? false : `no etcd ${NEWEST_ETCD} in ${binary}`;

test("etcd-ts allows and denies the same calls as Go etcd", { skip }, async () => {
  const difference = await compareUsers({ seed: 20_261_223, calls: 600, binary });
  assert.equal(difference, null, difference ?? "");
});
