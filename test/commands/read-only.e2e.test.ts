/** The commands that read a stored run, in a folder that they cannot write to. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { constants, gunzipSync, gzipSync } from "node:zlib";
import { wasNotStored } from "../../src/harness/run/layouts.ts";
import { FAULTLINE } from "../support/faultline.ts";
import { nightlyCases } from "../support/nightly.ts";
import { temporaryFolder } from "../support/resources.ts";
import { assertShows } from "../support/shown.ts";
import { smallDisk, whyNoSmallDisk } from "../support/small-disk.ts";

const WHOLE = "test/harness/stored/8f0eb037/whole";
const IN_EPOCHS = "test/harness/stored/8f0eb037/epochs";
const KILLED = "test/harness/run/killed-run";
/** Without this capability, permissions bind root too. */
const AS_USER = process.getuid?.() === 0 ? ["setpriv", "--bounding-set=-dac_override", "--inh-caps=-dac_override"] : [];

function faultline(...args: readonly string[]) {
  const [program, ...rest] = [...AS_USER, process.execPath, FAULTLINE, ...args];
  return spawnSync(program, rest, { encoding: "utf8", env: { ...process.env, NO_COLOR: "1" } });
}

/** Makes one read of the killed run return a value that was never written. */
function plantViolation(folder: string): void {
  const file = join(folder, "history.jsonl.gz");
  const text = gunzipSync(readFileSync(file), { finishFlush: constants.Z_SYNC_FLUSH }).toString();
  writeFileSync(file, gzipSync(text.replace(/"kv":\{"value":"\d+"/, '"kv":{"value":"999999"')));
}

/** Copies the run, and returns the copy's folder, which is read-only after `edit`. */
type Copier = (t: TestContext, run: string, edit?: (folder: string) => void) => string;

const withoutPermission: Copier = (t, run, edit) => {
  let folder = "";
  t.after(() => chmodSync(folder, 0o755));
  folder = temporaryFolder(t);
  cpSync(run, folder, { recursive: true });
  edit?.(folder);
  chmodSync(folder, 0o555);
  return folder;
};

const onReadOnlyDisk: Copier = (t, run, edit) => {
  const disk = smallDisk(16);
  t.after(() => disk.end());
  cpSync(run, disk.folder, { recursive: true });
  edit?.(disk.folder);
  disk.makeReadOnly();
  return disk.folder;
};

for (const [where, copy, skip] of [
  ["without permission to write", withoutPermission, false],
  ...nightlyCases(["on a read-only file system", onReadOnlyDisk, whyNoSmallDisk]),
] as const) {
  test(`${where}, check gives the verdict of a whole run and of one in epochs, with a warning`, { skip }, (t) => {
    for (const run of [WHOLE, IN_EPOCHS]) {
      const { status, stdout, stderr } = faultline("check", copy(t, run), "--json");
      assert.equal(status, 0, stderr);
      assert.ok(wasNotStored(JSON.parse(stdout)), stdout);
    }
  });

  test(`${where}, check fails a killed run, and does not offer a report that it cannot get`, { skip }, (t) => {
    const folder = copy(t, KILLED, plantViolation);
    const { status, stdout, stderr } = faultline("check", folder);
    assert.equal(status, 2, stderr);
    assertShows(stdout, join(folder, "events.jsonl"));
    assert.deepEqual(readdirSync(folder), readdirSync(KILLED));
    const concluded = copy(t, KILLED, (writable) => {
      plantViolation(writable);
      assert.ok(faultline("check", writable).stdout.includes(` report ${writable}`));
    });
    const again = faultline("check", concluded);
    assert.equal(again.status, 2, again.stderr);
    assert.ok(!again.stdout.includes(` report ${concluded}`), again.stdout);
  });

  test(`${where}, pack works, and a command that must write there names the folder in one line`, { skip }, (t) => {
    const [whole, killed] = [copy(t, WHOLE), copy(t, KILLED, plantViolation)];
    assert.equal(faultline("pack", whole).status, 0);
    for (const [command, folder] of [
      ["report", whole],
      ["pack", killed],
    ]) {
      const { status, stderr } = faultline(command, folder);
      assert.equal(status, 69, stderr);
      assert.match(stderr, new RegExp(`^.*${RegExp.escape(folder)} .*\\n$`));
    }
  });
}
