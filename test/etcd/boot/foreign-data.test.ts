/** Tests that Go etcd's data and unfinished restores are not opened, and that the error suggests the right command. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SILENT } from "../../../src/env/trace.ts";
import { boltFileOf } from "../../../src/etcd/bolt/write.ts";
import { lockDataDirectory } from "../../../src/etcd/boot/data-directory.ts";
import { EnvironmentError } from "../../../src/etcd/boot/environment.ts";
import { whyForeignData } from "../../../src/etcd/boot/foreign-data.ts";
import { type Config, parseConfig } from "../../../src/etcd/config/config.ts";
import { temporaryFolder } from "../../support/resources.ts";

const CLUSTER = "a=http://127.0.0.1:1,b=http://127.0.0.1:2";

function configOf(dataDir: string): Config {
  const cluster = [`--initial-cluster=${CLUSTER}`, "--initial-advertise-peer-urls=http://127.0.0.1:2"];
  const parsed = parseConfig(["--name=b", `--data-dir=${dataDir}`, ...cluster, "--initial-cluster-token=it's"], {});
  assert.ok(parsed.kind === "config");
  return parsed.config;
}

test("Go etcd's data and an unfinished restore are refused, while our own data and an empty directory are accepted", async (context) => {
  const folder = temporaryFolder(context);
  const snap = join(folder, "member", "snap");
  const config = configOf(`${folder}/`);
  assert.equal(await whyForeignData(config), null);
  mkdirSync(snap, { recursive: true });
  writeFileSync(join(snap, "db"), new Uint8Array(8192));
  assert.equal(await whyForeignData(config), null);
  const pages: Uint8Array[] = [];
  for await (const page of (await boltFileOf([])).read()) pages.push(page);
  // Simulate a torn first meta page.
  pages[0]?.fill(0);
  writeFileSync(join(snap, "db"), Buffer.concat(pages));
  const [, command] = (await whyForeignData(config))?.split(`start with --data-dir=${folder}-ts: `) ?? [];
  assert.equal(
    command,
    `etcd-ts snapshot restore ${snap}/db --skip-hash-check --data-dir=${folder}-ts --name=b --initial-cluster=${CLUSTER} ` +
      "--initial-advertise-peer-urls=http://127.0.0.1:2 '--initial-cluster-token=it'\\''s'",
  );
  mkdirSync(join(folder, "member.restoring"));
  await assert.rejects(
    lockDataDirectory(config, SILENT),
    (error: Error) =>
      error instanceof EnvironmentError && /remove \S+\/member\.restoring and restore/.test(error.message),
  );
});
