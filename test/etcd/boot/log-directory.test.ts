/**
 * Tests that a misplaced WAL is never mistaken for a first start, which would lose the member's vote and acknowledged
 * entries.
 */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { SILENT } from "../../../src/env/trace.ts";
import { lockDataDirectory } from "../../../src/etcd/boot/data-directory.ts";
import { hasLog, otherLogDirectory, whyLogIsElsewhere } from "../../../src/etcd/boot/log-directory.ts";
import { type Config, parseConfig } from "../../../src/etcd/config/config.ts";
import { temporaryFolder } from "../../support/resources.ts";

function folderOf(context: TestContext): string {
  const folder = temporaryFolder(context);
  return folder;
}

function configOf(folder: string, walDir?: string): Config {
  const flags = walDir === undefined ? [] : [`--wal-dir=${walDir}`];
  const parsed = parseConfig([`--data-dir=${folder}/data`, ...flags], {});
  assert.ok(parsed.kind === "config");
  return parsed.config;
}

test("a data directory whose WAL is not at the configured location is refused and not modified", async (context) => {
  const folder = folderOf(context);
  const [usual, moved] = [configOf(folder), configOf(folder, `${folder}/logs`)];
  const reasons = (): readonly (string | null)[] => [usual, moved].map(whyLogIsElsewhere);
  assert.deepEqual(reasons(), [null, null], "nothing is there");
  mkdirSync(`${folder}/logs/wal`, { recursive: true });
  mkdirSync(`${folder}/data/member/snap`, { recursive: true });
  writeFileSync(`${folder}/data/member/snap/db`, "");
  assert.deepEqual([usual, moved].map(hasLog), [false, true]);
  assert.match(String(reasons()[0]), /^no WAL for the data in \S+: start with the previous --wal-dir$/);
  assert.match(String(whyLogIsElsewhere(configOf(folder, `${folder}/other`))), /found in \S+\/other: start with/);
  assert.equal(reasons()[1], null);
  await assert.rejects(lockDataDirectory(usual, SILENT), /start with the previous --wal-dir$/);
  assert.deepEqual(readdirSync(`${folder}/data/member`), ["snap"]);
  mkdirSync(`${folder}/data/member/wal`);
  assert.match(String(reasons()[1]), /found two WALs, \S+\/data\/member\/wal and \S+\/logs\/wal: move/);
  renameSync(`${folder}/logs/wal`, `${folder}/away`);
  assert.match(String(reasons()[1]), /the WAL is in \S+\/data\/member\/wal: remove the flag, or move the WAL/);
  assert.equal(reasons()[0], null);
});

test("--wal-dir may name the default location", (context) => {
  const folder = folderOf(context);
  for (const usual of [`${folder}/data/member/wal/`, `${folder}/data/member`])
    assert.equal(otherLogDirectory(configOf(folder, usual)), null);
  assert.equal(otherLogDirectory(configOf(folder, `${folder}/logs`)), `${folder}/logs`);
});

test("the error for an unusable directory names its flag", async (context) => {
  const folder = folderOf(context);
  writeFileSync(`${folder}/file`, "");
  const reason = /^EnvironmentError: --wal-dir \S+\/file\/logs cannot be used: ENOTDIR/;
  await assert.rejects(lockDataDirectory(configOf(folder, `${folder}/file/logs`), SILENT), reason);
});
